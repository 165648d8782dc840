//! Data formats used on hosts: XML, keys, digests, shell command lines and Python
//! regular expressions. Nothing here reads or changes a host.

pub mod authorized_keys;
pub mod command_line;
pub mod compression;
pub mod crypt;
pub mod digest;
pub mod exact_json;
pub mod ini;
pub mod json_numbers;
pub mod key_document;
pub mod key_id;
pub mod openpgp;
pub mod paths;
pub mod percent;
pub mod program_path;
pub mod python_ini;
pub mod python_regex;
pub mod random;
pub mod sealed_stream;
pub mod shell;
pub mod size;
pub mod test_support;
pub mod text;
pub mod xml;

//! Data formats used on hosts: XML, keys, digests, account files, shell command lines and Python
//! regular expressions.

pub mod authorized_keys;
pub mod calendar;
pub mod command_line;
pub mod digest;
pub(crate) mod exact_json;
pub mod ini;
pub mod openpgp;
pub mod passwd;
pub mod path_serialization;
pub mod percent;
pub mod python_regex;
pub mod shell;
pub mod xml;

//! Formats that hosts keep and send: text in many encodings, XML, keys, digests, regular expressions of Python.

pub mod authorized_keys;
pub mod calendar;
pub mod command_line;
pub mod digest;
pub mod openpgp;
pub mod passwd;
pub mod path_serialization;
pub mod python_regex;
pub mod shell;
pub mod xml;

//! Modules that edit parts of text files.

pub mod blockinfile;
pub mod config_keys;
pub mod genesis;
pub mod ini_file;
pub mod lineinfile;
pub mod replace;
pub mod xml;

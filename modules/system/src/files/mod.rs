//! Modules for files and directories.

pub mod acl;
pub mod archives;
pub mod assemble;
pub mod copy;
pub mod edit;
pub mod file;
pub mod filesize;
pub mod find;
pub mod slurp;
pub mod stat;
pub mod synchronize;
pub mod tempfile;

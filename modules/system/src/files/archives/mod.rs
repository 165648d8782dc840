//! Modules that create and extract archives.

pub mod archive;
pub mod unarchive;

//! Edits files as a whole or line by line.

mod crontab_listing;
pub mod crontabs;
pub mod lines;
pub mod temporary;
pub mod whole_file;

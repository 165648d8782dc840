//! File ownership, permissions and attributes.

pub mod flags;
pub mod mode;
pub mod ownership;
pub mod path_info;

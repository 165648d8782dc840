//! File ownership, permissions and attributes.

pub mod described;
pub mod flags;
pub mod mode;
pub mod ownership;

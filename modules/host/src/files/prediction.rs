//! Predicts file operations in a plan without performing them.

pub(super) mod assumptions;
pub(super) mod directory_cache;
mod packaged_files;
pub(super) mod permissions;
mod queries;
mod recursive;
pub(super) mod uncertain_files;

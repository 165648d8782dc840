//! Devices, mounts, the kernel, and settings that are managed through external programs.

pub mod devices;
pub mod kernel;
pub mod mount_check;
mod mount_hiding;
mod mount_holders;
pub(crate) mod mount_options;
mod mount_records;
pub mod mount_table;
pub mod mounts;
pub mod settings;
pub use mount_options::warn_about_undeclared_restrictions;

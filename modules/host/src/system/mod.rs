//! Devices, mounts, the kernel, and settings that are managed through external programs.

pub mod devices;
pub mod kernel;
pub mod mount_check;
pub(crate) mod mount_options;
mod mount_records;
pub mod mount_table;
mod mount_holders;
pub mod mounts;
pub mod settings;

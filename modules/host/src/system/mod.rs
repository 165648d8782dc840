//! Devices, mounts, the kernel and settings that only programs can change.

pub mod devices;
pub mod kernel;
pub mod mount_check;
mod mount_options;
pub mod mount_table;
pub mod mounts;
pub mod settings;

//! Modules for disks, file systems and volumes.

pub mod crypttab;
pub mod filesystem;
pub mod gluster;
pub mod lvm;
pub mod mount;
pub mod parted;
pub mod zfs;

//! Services: systemd units, and OpenRC and sysvinit scripts.

pub mod init_scripts;
pub mod systemd;

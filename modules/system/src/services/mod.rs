//! Modules for services, systemd units and scheduled jobs.

pub mod cron;
pub mod launchd;
pub mod service;
pub mod supervisorctl;
pub mod systemd;
pub mod systemd_unit;
pub mod sysvinit;

//! Modules that gather facts about a host.

pub mod ec2_metadata_facts;
pub mod getent;
pub mod mount_facts;
pub mod package_facts;
pub mod service_facts;
pub mod setup;

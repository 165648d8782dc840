//! Clients for cloud providers and virtualisation platforms.

pub mod aws;
pub mod azure;
pub mod google;
mod oauth;
pub mod openstack;
pub mod vsphere;

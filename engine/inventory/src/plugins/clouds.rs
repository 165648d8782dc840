//! Inventory plugins for cloud providers.

pub(super) mod aws_ec2;
pub(super) mod aws_rds;
pub(super) mod azure_rm;
pub(super) mod digitalocean;
pub(super) mod gcp_compute;
pub(super) mod hcloud;
pub(super) mod linode;
pub(super) mod openstack;
pub(super) mod vultr;

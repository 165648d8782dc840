//! Modules for containers, clusters and virtual machines.

pub mod docker;
pub mod helm;
pub mod kubernetes;
pub mod libvirt;
pub mod podman;

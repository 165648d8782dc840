//! Inventory plugins for hypervisors and container platforms.

pub(super) mod docker_containers;
pub(super) mod kubernetes;
pub(super) mod libvirt;
pub(super) mod proxmox;
pub(super) mod vmware;

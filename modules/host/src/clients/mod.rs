//! Clients for the services that modules use: HTTP, the Docker Engine and ZooKeeper.

pub mod docker;
pub mod http;
pub mod zookeeper;

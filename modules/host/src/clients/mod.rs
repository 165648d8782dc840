//! Clients for the services that modules use: HTTP, the Docker Engine and ZooKeeper.

pub mod docker;
pub mod http;
mod silent_endpoints;
pub mod zookeeper;

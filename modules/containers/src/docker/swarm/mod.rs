//! Modules for Docker Swarm: the cluster and its nodes, services, stacks, secrets and configs.

pub mod cluster;
pub mod config;
mod difference;
pub mod info;
pub mod node;
pub mod secret;
pub mod secrets_and_configs;
pub mod service;
mod service_info;
pub mod spec;
pub mod stack;

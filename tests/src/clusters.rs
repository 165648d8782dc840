//! Multi-machine services for tests: NATS, Ethereum and Kubernetes.

pub mod bus;
pub mod ethereum;
pub mod kubernetes;

//! Distributed key-value stores: Consul, etcd and ZooKeeper.
pub mod consul;
pub mod etcd;
pub mod znode;

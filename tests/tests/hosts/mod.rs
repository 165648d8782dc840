//! Connections, agents and modules on real hosts.

mod access;
mod agent_delivery;
mod bus;
mod bus_logins;
mod connections;
mod containers;
mod databases;
mod disks;
mod file_metadata;
mod firewall;
mod guard;
mod harness;
mod ledger;
mod mounts;
mod queries;
mod reboots;
mod revocation;
mod selinux;
mod services;
mod sessions;
mod shared_records;
mod systems;
mod unreadable_ledgers;
mod verified_programs;

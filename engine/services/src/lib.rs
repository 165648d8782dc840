//! Clients and authentication for the services that provide hosts and secrets. This crate is
//! independent of inventories and lookups.
//!
//! Clients get their environment variables and home directory from an [`Environment`], so they only
//! contact the services that it configures.

mod clouds;
mod environment;
mod failure;
mod parallel;
mod rest;
mod retry;
pub mod sops;
pub mod test_support;
pub mod vault;
mod xml;

pub use clouds::aws::percent_encode;
pub use clouds::{aws, azure, google, openstack, vsphere};
pub use environment::Environment;
pub use failure::{Failure, Result};
pub use parallel::map_parallel;
pub use rest::{Api, next_page_path};
pub use retry::{parse_json_body, send_idempotent};

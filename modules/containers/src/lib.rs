//! Modules for containers, clusters and virtual machines.
#![cfg_attr(
    test,
    expect(
        clippy::disallowed_methods,
        reason = "tests inspect the real system, not only the test host"
    )
)]

pub mod docker;
pub mod helm;
pub mod kubernetes;
pub mod libvirt;
pub mod podman;
mod shared_arguments;

// The `arguments!` macro refers to this crate.
pub use contract;

//! The registry of all modules, and the agent that runs them on a host. The modules themselves are
//! in internal crates, and are re-exported here by subject.
#![cfg_attr(
    test,
    expect(
        clippy::disallowed_methods,
        reason = "tests inspect the real system, not only the test host"
    )
)]

pub mod agent;
mod arguments_macro;
mod compat;
pub mod registry;
#[cfg(test)]
mod tests;

pub use ::system::{
    accounts, commands, facts, files, network, packages, selinux, services, settings as system,
    source_control, storage, web,
};
// The `arguments!` macro refers to this crate.
#[doc(hidden)]
pub use contract;
pub use contract::{module, shared_arguments};
pub use protocol::{self, choices};
pub use {certificates, containers, databases, host};

#[doc(hidden)]
pub use crate::compat::*;

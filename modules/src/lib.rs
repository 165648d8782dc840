//! The registry of all modules, and the agent that runs them on a host. The modules themselves are
//! in internal crates. The released ones are re-exported here, by subject.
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

pub use crate::compat::exports::{
    accounts, certificates, commands, containers, databases, facts, files, network, packages,
    selinux, services, shared_arguments, source_control, storage, system, web,
};
// The `arguments!` macro refers to this module.
#[doc(hidden)]
pub use crate::compat::exports::contract;
pub use crate::compat::exports::contract::module;
// These crates are public themselves.
pub use host;
pub use protocol::{self, choices};

#[doc(hidden)]
pub use crate::compat::*;

//! The modules by subject, their registry, and the agent that runs them on a host.
#![cfg_attr(
    test,
    expect(
        clippy::disallowed_methods,
        reason = "tests look at the real system beside the host they test"
    )
)]

pub mod accounts;
pub mod agent;
pub mod certificates;
pub mod commands;
mod compat;
pub mod containers;
pub mod databases;
pub mod facts;
pub mod files;
pub mod module;
pub mod network;
pub mod packages;
pub mod registry;
pub mod selinux;
pub mod services;
pub mod shared_arguments;
pub mod source_control;
pub mod storage;
pub mod system;
#[cfg(test)]
mod tests;
pub mod web;

pub use host;
pub use protocol::{self, choices};

#[doc(hidden)]
pub use crate::compat::*;

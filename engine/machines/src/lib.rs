//! Local QEMU virtual machines that an inventory declares.
//!
//! A [`Cluster`] is the declaration, a [`Store`] holds the machines that exist, and a [`Plan`] lists
//! the differences. Only [`Plan::apply`], [`stop`] and a [`PanicWatch`] change anything. QEMU is
//! controlled through its monitor socket; the only processes that receive signals are this
//! process's own children.

// All output must go through `terminal::output`, which escapes control characters.
#![warn(clippy::print_stdout, clippy::print_stderr)]

mod accelerator;
mod addresses;
mod boot;
mod cloud_init;
mod console;
mod declaration;
mod disks;
mod download;
mod error;
mod fat;
mod host_names;
mod images;
mod interrupt;
mod lifecycle;
mod network;
mod plan;
mod presets;
mod probe;
mod process;
mod progress;
mod qemu;
mod resources;
mod seed;
mod spec;
mod ssh;
mod state;
#[cfg(test)]
mod tests;

pub use console::PanicWatch;
pub use declaration::{Cluster, Machine};
pub use interrupt::Interrupts;
pub use lifecycle::{Outcome, StopMode, stop};
pub use plan::{Plan, Selection};
pub use ssh::USER;
pub use state::{Instance, Store};

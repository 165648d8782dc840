//! The controller: reads inventories and playbooks, plans and applies them through agents on the
//! hosts, and reports the results.

// All output must go through `report::output`, which escapes control characters.
#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod apply;
pub mod check;
pub mod cli;
mod compat;
pub mod event;
pub mod graph;
pub mod install;
pub mod inventory;
pub mod plan;
pub mod playbook;
pub mod remote;
pub mod report;
pub mod transport;
pub mod vars;

#[doc(hidden)]
pub use crate::compat::*;

// The types that this crate's interface uses, so that programs need no second dependency.
pub use language::diagnostic as error;
pub use language::{plugins, template, vault, yaml};

/// Source files, locations in them, and access to the controller's files.
pub mod source {
    #[doc(hidden)]
    pub use crate::compat::source::*;
    pub use language::files::{inputs, listed, near, output, planned, project};
    pub use language::source::{Place, Source};
}

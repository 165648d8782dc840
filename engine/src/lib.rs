//! The controller: reads inventories and playbooks, plans and applies them through agents on the
//! hosts, and reports the results.
//!
//! This crate contains the command line. Everything else is re-exported by name from internal
//! crates. `docs/versioning.md` defines the stable API.

// All output must go through `terminal::output`, which escapes control characters.
#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod check;
pub mod cli;
mod compat;

pub use crate::compat::exports::{
    apply, event, graph, install, inventory, plan, playbook, remote, report, transport, vars,
};

#[doc(hidden)]
pub use crate::compat::*;

// The types that this crate's interface uses, so that programs need no second dependency.
pub use language::diagnostic as error;
pub use language::{plugins, template, vault, yaml};

/// Source files, locations in them, and access to the controller's files.
pub mod source {
    #[doc(hidden)]
    pub use crate::compat::source::*;
    pub use language::files::{
        format_path_list, inputs, output, planned, project, similar_file_name,
    };
    pub use language::source::{Source, SourceLocation};
}

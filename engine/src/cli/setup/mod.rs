//! Turns a command line into a run: configuration, options, passwords, inventory and the session.

pub(crate) mod config;
mod config_file;
pub(crate) mod default_inventory;
mod engine_section;
pub(crate) mod guest_panics;
pub(crate) mod inventory;
pub(crate) mod options;
pub(crate) mod passwords;
pub(crate) mod playbooks;
pub(crate) mod runtime;
pub(crate) mod session;
mod settings;
pub(crate) mod unsupported;

//! Turns a command line into a run: configuration, options, passwords and the session.

pub(crate) mod config;
mod config_file;
pub(crate) mod options;
pub(crate) mod passwords;
pub(crate) mod playbooks;
pub(crate) mod session;
mod settings;
mod unsupported;

//! The language of playbooks and inventories: YAML with source locations, vaults, templates, Python
//! plugins and collections on disk. This crate has no concept of plays or hosts.

// All output must go through the program's reporters.
#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod collections;
pub mod commands;
pub mod configuration;
pub mod confinement;
pub mod core_version;
pub mod diagnostic;
pub mod environment;
pub mod files;
pub mod locks;
pub mod offline;
pub mod outside;
pub mod plugins;
pub mod printable;
pub mod python;
pub mod python_literal;
pub mod source;
pub mod template;
mod vars_plugin_search;
pub mod vars_plugins;
pub mod vault;
pub mod yaml;

/// The ansible-core version whose language this crate implements, unless a project selects another
/// with the setting `ansible_core_version`.
pub const ANSIBLE_CORE_VERSION: &str = "2.21.5";

//! Parses a task's action, written as a mapping or as a `key=value` string, and describes the known
//! actions.

pub(super) mod action;
pub mod action_arguments;
pub mod actions;
pub mod controller_actions;
mod file_mode;
pub(super) mod key_value;

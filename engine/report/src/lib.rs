//! Renders plans and runs for people and for programs.

// All output must go through `terminal::output`, which escapes control characters.
#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod ansible;
mod escaped_events;
pub mod listeners;
pub mod live;
pub mod minimal;
pub mod plan;
pub mod profile;
mod program_output;
pub mod resume_hint;
mod similar_messages;
pub mod tree;

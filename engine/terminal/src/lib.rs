//! Writes to the user's terminal and reads from it: colours, escaping of untrusted text, and prompts.
//!
//! This is an internal crate with no stable interface. Other programs should use `engine`.

// All output must go through `terminal::output`, which escapes control characters.
#![warn(clippy::print_stdout, clippy::print_stderr)]

mod compat;
pub mod escape;
pub mod output;
pub mod paint;
pub mod plural;
pub mod prompt;
pub mod wrap;

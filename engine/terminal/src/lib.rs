//! Writes to the user's terminal and reads from it: colours, escaping of untrusted text, and prompts.

// All output must go through `terminal::output`, which escapes control characters.
#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod escape;
pub mod output;
pub mod paint;
pub mod plural;
pub mod prompt;
pub mod wrap;

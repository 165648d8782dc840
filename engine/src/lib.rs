//! The command line of the controller, and the static checks of `engine check`.

// All output must go through `terminal::output`, which escapes control characters.
#![warn(clippy::print_stdout, clippy::print_stderr)]

mod check;
pub mod cli;

//! Runs playbooks: resolves variables, compiles plays into task graphs, and plans or applies them.
//!
//! This is an internal crate with no stable interface. Other programs should use `engine`.

// All output must go through `terminal::output`, which escapes control characters.
#![warn(clippy::print_stdout, clippy::print_stderr)]
// The compiler follows every nested future of a task to prove that it is `Send`.
#![recursion_limit = "256"]

pub mod apply;
mod compat;
pub mod declarations;
pub mod explain;
pub mod graph;
pub mod rules;
#[doc(hidden)]
pub mod unstable;
pub mod vars;

//! Runs playbooks: resolves variables, compiles plays into task graphs, and plans or applies them.

// All output must go through `terminal::output`, which escapes control characters.
#![warn(clippy::print_stdout, clippy::print_stderr)]
// The compiler follows every nested future of a task to prove that it is `Send`.
#![recursion_limit = "256"]

pub mod apply;
pub mod declarations;
pub mod explain;
pub mod graph;
pub mod rules;
pub mod vars;

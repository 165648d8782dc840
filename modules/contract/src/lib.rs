//! The contract between a module and the agent: the macros that declare a module, its registry
//! entry, and the harness that tests it.

pub mod module;
pub mod shared_arguments;
pub mod test_support;

// The macros refer to these crates, so that their users need no further dependency.
pub use {host, protocol};

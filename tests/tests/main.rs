//! Tests on real hosts and of the repository's documentation, one file per topic. They share one
//! test binary because linking takes longer than many of the tests, so declare each new file in its
//! directory's `mod.rs`.

mod bench;
mod clusters;
mod hosts;
mod plugin_options;
mod readme;
mod runs;
mod terminal;
mod tiers;
mod workflows;

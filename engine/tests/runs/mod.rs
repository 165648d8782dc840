//! Whole runs of the program on this machine: what is kept of them, what keeps them apart, and how they end.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod ahead;
mod broken;
mod control_flow;
mod drift;
mod generated;
mod kept;
mod linear_order;
mod local;
mod lock;
mod logging;
mod orphans;
mod prune;
mod schedule;
mod stored_secrets;

//! Complete local runs: their stored state, locking and termination.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod async_jobs;
mod control_flow;
mod copied_modes;
mod deleted_secrets;
mod destroy;
mod drift;
mod generated;
mod genesis;
mod genesis_founders;
mod host_state;
mod interruptions;
mod last_result;
mod leftover_handlers;
mod linear_order;
mod live_output;
mod local;
mod lock;
mod logging;
mod originals;
mod orphans;
mod outside_secrets;
mod ownership;
mod pipelining;
mod programs;
mod prune;
mod prune_decision;
mod prune_order;
mod prune_selection;
mod prune_skipped;
mod python_library;
mod python_plugins;
mod reconnections;
mod removal_limit;
mod revocation;
mod schedule;
mod secret_matrix;
mod secret_properties;
mod shortcuts;
mod stored_records;
mod stored_secrets;
mod trees;
mod undo;
mod warm_python;

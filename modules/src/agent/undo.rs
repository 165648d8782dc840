//! Paths that earlier releases exported. Pruning is in [`host::ledger`].

#[doc(hidden)]
pub use crate::compat::agent_undo::*;

//! Paths that earlier releases exported. Pruning is in [`host::ledger`].

#[doc(hidden)]
pub use protocol::messages::Kept;
pub use protocol::messages::RetainedResource;

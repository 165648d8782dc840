//! The records of runs on a host, and the ways to take their changes back: the ledger with its undo
//! data, and the rollback after a lockout.
//!
//! This code uses the rest of the crate to read and change the system. The rest reaches it only
//! through methods of [`Host`](crate::Host), such as `track_change` and `before_change`. Many of
//! those are released, so the records cannot be a crate of their own.

pub mod ledger;
pub mod rollback;
pub(crate) mod secret_files;

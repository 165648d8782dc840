//! The records of runs on a host, and the ways to take their changes back: the ledger with its undo
//! data, and the rollback after a lockout.
//!
//! The records build on the code that reads and changes the system. That code reaches the
//! records only through methods of [`Host`](crate::Host), such as `track_change`.

pub mod ledger;
pub mod rollback;
pub(crate) mod secret_files;

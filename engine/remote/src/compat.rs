//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.

pub use crate::{HostLedger as Kept, LockingRun as Claimant, PendingResponse as Asked};

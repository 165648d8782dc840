//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.

// Only Clippy warns, so that other programs that deny warnings still build.
#[cfg_attr(clippy, deprecated)]
mod methods;
pub(crate) mod requests;

pub use crate::{
    ConnectPhase as Step, ContentStore as Contents, HostLedger as Kept, LockingRun as Claimant,
    PendingResponse as Asked,
};

//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.

mod methods;

pub use crate::{
    ConnectPhase as Step, ContentStore as Contents, HostLedger as Kept, LockingRun as Claimant,
    PendingResponse as Asked,
};

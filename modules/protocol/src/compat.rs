//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

pub(crate) mod messages {
    pub use crate::messages::{
        LockAnswer as Claimed, PendingHandler as Owed, QueuePosition as Turn,
        RetainedResource as Kept, RollbackState as Guarded, RollbackTimer as Guard,
        RunIdentity as Claim,
    };
}

pub(crate) mod outcome {
    pub use crate::outcome::ModuleError as Halt;
}

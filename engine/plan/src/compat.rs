//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

// Only Clippy warns, so that other programs that deny warnings still build.
#[cfg_attr(clippy, deprecated)]
mod methods;
mod review;
mod task_name;

pub use crate::{
    PlannedResult as Row, SerialBatch as Wave, UndeclaredResources as Left, field_diff as differs,
    fingerprint as seal,
};

pub(crate) mod fingerprint {
    pub use crate::fingerprint::{Fingerprint as Seal, Fingerprinter as Sealer};
}

pub(crate) mod event {
    pub use crate::event::{SerialBatch as Wave, TaskInfo as TaskName};
}

pub(crate) mod saved {
    pub use crate::saved::{
        ExtraVarsSource as Extra, PlanOptions as Command, SavedPlan as Saved,
        is_saved_plan as is_saved,
    };
}

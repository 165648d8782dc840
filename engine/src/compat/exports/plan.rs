//! The plan: what a run would do or has done, by play, task and host.

pub use crate::event;
#[doc(hidden)]
pub use crate::plan::fingerprint as seal;
pub use ::plan::{
    HIDDEN_CHANGE, HostResult, Plan, PlannedChange, PlannedField, PlannedPlay, PlannedResult,
    PlannedTask, Recorder, SerialBatch, Totals, UndeclaredResources, field_diff,
};
#[doc(hidden)]
pub use ::plan::{Left, Row, Wave, differs};

/// What a reviewer needs to know about a plan besides its changes: the groups of its hosts, what it
/// was compared with, and the verdicts of rules.
pub mod annotations {
    pub use ::plan::annotations::{Annotations, Base, Snapshot, UndoSummary};
}

/// Compares a saved plan with the current state.
pub mod compare {
    pub use ::plan::compare::{
        ARGUMENTS_FIELD, Comparison, Confirm, Deviation, Guard, GuardedRun, TaskReview, deviations,
    };
}

/// Fingerprints allow values to be compared without revealing them.
pub mod fingerprint {
    pub use ::plan::fingerprint::{Fingerprint, Fingerprinter};
    #[doc(hidden)]
    pub use ::plan::fingerprint::{Seal, Sealer};
}

/// Checks a plan against `--fail-on` and against the protected resources of its hosts.
pub mod rules {
    pub use ::plan::rules::{ChangeClass, Verdict, check_class, check_protection};
}

/// Saved plans: JSON in the `engine-plan` format, without secrets or full file contents.
pub mod saved {
    #[doc(hidden)]
    pub use ::plan::saved::{Command, Extra, Saved, is_saved};
    pub use ::plan::saved::{
        Commits, ExtraVarsSource, Extras, FORMAT, PlanOptions, SavedPlan, VERSION, is_saved_plan,
        now,
    };
}

/// Explains what has changed since a plan was created: which lines of a file, and why a host
/// differs.
pub mod staleness {
    pub use ::plan::staleness::{host_mismatch_reason, is_unreachable};
}

/// Unified diffs of texts, in the format of `diff -u` (POSIX).
pub mod unified_diff {
    pub use ::plan::unified_diff::{CONTEXT_LINES, unified, unified_with_context};
}

/// Actions that tasks perform without reporting a change, mostly commands with `changed_when:
/// false`.
pub mod unreported {
    pub use ::plan::unreported::{Unreported, UnreportedAction};
}

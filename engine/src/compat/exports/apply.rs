//! Runs playbooks: plays run in order, each as a graph of steps, against live hosts or, when
//! planning, against an overlay of them.

#[doc(hidden)]
pub use ::run::apply::{
    Aim, Ask, Confirmation, Disturbed, Gone, Listing, PlayUse, Prune, Reviewed, Setup, Unanswered,
    Undone, Unknown,
};
pub use ::run::apply::{
    CommandLine, Counts, DestroyScope, DriftCoverageGaps, HostExit, InjectedDrift, MoreSettings,
    OfflineSettings, PENDING_HANDLER, PlayListing, PlayOccurrence, Progress, PromptFn, Prompts,
    PruneSettings, ReviewedPlan, Run, RunSetup, Settings, StepConfirmation, TargetFilter,
    UncheckedTask, UndoScope, UndoSettings, UndoTarget, UnfinishedHost, UnknownDrift,
    UnknownDriftReason, UserLedger,
};

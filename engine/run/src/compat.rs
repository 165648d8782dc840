//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

mod injected_drift;
// Only Clippy warns, so that other programs that deny warnings still build.
#[cfg_attr(clippy, deprecated)]
mod methods;
pub(crate) mod settings;

/// Documented items of `apply`, unlike the aliases below.
pub(crate) mod apply_settings {
    pub use super::injected_drift::InjectedDrift;
    pub use super::settings::{MoreSettings, OfflineSettings, RunSetup, Settings, UndoSettings};
}

pub(crate) mod apply {
    pub use crate::apply::{
        HostExit as Gone, InjectedDrift as Disturbed, PlayListing as Listing,
        PlayOccurrence as PlayUse, PromptFn as Ask, PruneSettings as Prune,
        ReviewedPlan as Reviewed, RunSetup as Setup, StepConfirmation as Confirmation,
        TargetFilter as Aim, UnfinishedHost as Undone, UnknownDrift as Unanswered,
        UnknownDriftReason as Unknown,
    };
}

pub(crate) mod graph {
    pub use crate::graph::{Cached as Found, SectionKind as Part, dependencies as outlook};
}

pub(crate) mod graph_dependencies {
    pub use crate::graph::dependencies::{Dependencies as Outlook, ExternalReads as Needs};
}

pub(crate) mod graph_scheduler {
    pub use crate::graph::scheduler::{
        GraphEdit as Growth, ReleaseHandle as Continuation, ReleaseHandle as Way,
    };
}

pub(crate) mod vars {
    pub use crate::vars::{
        ExpectedEffects as Promise, ExpectedFacts as Facts, HostVariables as HostMemory,
        HostVariables as Memory, PendingView as Sight, PlayHostLists as VisibleHosts,
        PlayHostLists as Shown, SectionKind as Part, UncertainNames as Names,
        UncertainVariables as Open, VariableSources as Levels, parse_extra_vars as extra_vars,
    };
}

pub(crate) mod graph_compile {
    pub use crate::graph::compile::{
        Expansion as Unfolded, find_task_file as task_file, missing_file_error as missing_file,
    };
}

pub(crate) mod graph_dag {
    pub use crate::graph::dag::{
        OrderingRules as Order, add_barrier as barrier, copy_predecessors as wait_as,
        insert_before as insert, observes_other_hosts as observes,
    };
}

//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

mod methods;

pub(crate) mod apply {
    pub use crate::apply::{
        HostExit as Gone, ReviewedPlan as Reviewed, TargetFilter as Aim, UnfinishedHost as Undone,
        UnknownDrift as Unanswered, UnknownDriftReason as Unknown,
    };
}

pub(crate) mod graph {
    pub use crate::graph::dependencies as outlook;
}

pub(crate) mod graph_dependencies {
    pub use crate::graph::dependencies::Dependencies as Outlook;
}

pub(crate) mod graph_scheduler {
    pub use crate::graph::scheduler::Continuation as Way;
    pub use crate::graph::scheduler::GraphEdit as Growth;
}

pub(crate) mod vars {
    pub use crate::vars::{
        ExpectedEffects as Promise, ExpectedFacts as Facts, HostMemory as Memory,
        PendingView as Sight, UncertainNames as Names, UncertainVariables as Open,
        VisibleHosts as Shown,
    };
}

pub(crate) mod graph_compile {
    pub use crate::graph::compile::Expansion as Unfolded;
}

pub(crate) mod graph_dag {
    pub use crate::graph::dag::observes_other_hosts as observes;
}

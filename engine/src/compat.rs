//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

mod methods;

pub use crate::graph::scheduler as schedule;

pub(crate) mod apply {
    pub use crate::apply::{
        HostExit as Gone, ReviewedPlan as Reviewed, TargetFilter as Aim, UnfinishedHost as Undone,
        UnknownDrift as Unanswered, UnknownDriftReason as Unknown,
    };
}

pub(crate) mod check {
    pub use crate::check::Severity as Weight;
}

pub(crate) mod graph {
    pub use crate::graph::dependencies as outlook;
}

pub(crate) mod graph_dependencies {
    pub use crate::graph::dependencies::Dependencies as Outlook;
}

pub(crate) mod graph_scheduler {
    pub use crate::graph::scheduler::Continuation as Way;
}

pub(crate) mod plan {
    pub use crate::plan::fingerprint as seal;
}

pub(crate) mod plan_fingerprint {
    pub use crate::plan::fingerprint::{Fingerprint as Seal, Fingerprinter as Sealer};
}

pub(crate) mod playbook {
    pub use language::collections::redirects as routing;
}

pub(crate) mod remote {
    pub use crate::remote::{HostLedger as Kept, LockingRun as Claimant, PendingResponse as Asked};
}

pub(crate) mod report {
    pub use crate::report::plan::{html, junit, markdown, text as plan_text};
    pub use crate::report::{ansible as familiar, resume_hint as undone};
}

pub(crate) mod report_ansible {
    pub use crate::report::ansible::AnsibleOutput as Familiar;
}

pub(crate) mod source {
    pub use language::files::file_cache::FileCache as Unchanged;
}

pub(crate) mod transport_container {
    pub use crate::transport::container::{
        ContainerConnection as Inside, ContainerVariables as Told,
    };
}

pub(crate) mod transport {
    pub use crate::transport::container as inside;
    pub use crate::transport::container::ContainerConnection as Inside;
}

pub(crate) mod vars {
    pub use crate::vars::{
        ExpectedEffects as Promise, ExpectedFacts as Facts, HostMemory as Memory,
        PendingView as Sight, UncertainNames as Names, UncertainVariables as Open,
        VisibleHosts as Shown,
    };
}

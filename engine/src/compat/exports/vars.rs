//! The variables of a run: each host's variables, resolved by Ansible's 22 levels of precedence.

pub use ::run::vars::{
    Context, ExpectedEffects, ExpectedFacts, FactCache, Fleet, Gathering, HostScope, HostVariables,
    Login, MAGIC, Options, PendingView, PlayHostLists, PlayInstance, RoleInstance, RoleRun,
    Section, SectionKind, TaskResults, UncertainNames, UncertainVariables, VariableSources,
    parse_extra_vars,
};
#[doc(hidden)]
pub use ::run::vars::{
    Facts, HostMemory, Levels, Memory, Names, Open, Part, Promise, Shown, Sight, VisibleHosts,
    extra_vars,
};

/// The state of a plan that predicts an apply.
pub mod prediction {
    pub use ::run::vars::prediction::Prediction;
}

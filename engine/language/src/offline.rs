//! Tolerant loading, for the commands that evaluate a project without running it: `engine diff`,
//! `engine check` and `engine explain`.
//!
//! In a *tolerant* process, whatever the project needs but this machine lacks is unknown, and has a
//! [`Cause`]. An error in the project is recorded as a [`Mistake`], and the rest still loads. The
//! commands that plan or apply never call [`enable`], so for them nothing here has any effect.

mod assumptions;
mod cause;
mod checkout;
mod findings;
mod idle_roles;
mod ignore_rules;
mod recorder;
mod variables;

use crate::confinement;
pub(crate) use assumptions::changed_variables;
pub use assumptions::{
    assume_project_variables, assume_role, set_changed_variables, set_own_roles,
    variables_directory,
};
pub use cause::{Cause, CauseKind};
pub use checkout::{
    deployed_root, is_in_repository, is_private, locate_project_file, relocate, set_checkout,
};
pub use findings::{ExpectedTask, FileUse, Findings, Mistake, UnevaluatedTask};
pub use idle_roles::{is_idle_role, set_idle_roles};
pub use recorder::{
    causes, findings, mistakes, record_evaluated_task, record_expected_task, record_file,
    record_handler, record_mistake, record_read, record_task, record_unevaluated,
    record_unselected, record_variable, record_variable_directory, record_warning, tolerate,
    without_use,
};
use std::sync::atomic::{AtomicBool, Ordering};
pub use variables::{
    find_hidden_sources, hidden_sources, intended_name, is_marker, marker, marker_identity,
    substitute_variables,
};

static IS_ENABLED: AtomicBool = AtomicBool::new(false);

/// Makes this process tolerant until it exits. It must not change any host afterwards.
pub fn enable() {
    IS_ENABLED.store(true, Ordering::Relaxed);
}

/// Returns true if [`enable`] was called, or if the process is confined.
pub fn is_tolerant() -> bool {
    IS_ENABLED.load(Ordering::Relaxed) || confinement::is_active()
}

//! What a run does with its tasks.

use crate::declarations::Collector;
use crate::explain::Inspector;
use std::sync::Arc;

/// What a run does with its tasks. A task's `check_mode` keyword can override it for that task.
#[derive(Debug, Clone)]
pub enum Mode {
    /// Changes the hosts.
    Apply,
    /// Predicts an apply, in which `ansible_check_mode` is false. The run's fleet must have a
    /// `prediction`.
    Plan {
        /// True if an apply will be restricted to the result, which must then also list the
        /// skipped programs that may run.
        will_be_applied: bool,
    },
    /// Ansible's check mode, in which `ansible_check_mode` is true.
    Check {
        /// As for `Plan`.
        will_be_applied: bool,
    },
    /// Like `Plan`, but contacts no host. For an untrusted project, the process must be confined
    /// (see `language::confinement`).
    Offline {
        /// Receives what the tasks declare.
        collector: Arc<Collector>,
        /// `engine explain`: inspects the variables and tasks.
        inspector: Option<Arc<Inspector>>,
    },
}

impl Mode {
    pub(crate) fn is_apply(&self) -> bool {
        matches!(self, Mode::Apply)
    }

    pub(crate) fn is_plan(&self) -> bool {
        matches!(self, Mode::Plan { .. })
    }

    /// Returns true if tasks are evaluated as a later apply would evaluate them.
    pub(crate) fn predicts_apply(&self) -> bool {
        matches!(self, Mode::Plan { .. } | Mode::Offline { .. })
    }

    /// Returns true if an apply will be restricted to the result of this run.
    pub(crate) fn will_be_applied(&self) -> bool {
        matches!(self, Mode::Plan { will_be_applied: true } | Mode::Check { will_be_applied: true })
    }

    pub(crate) fn is_offline(&self) -> bool {
        matches!(self, Mode::Offline { .. })
    }

    /// Returns the collector of an offline run.
    pub(crate) fn collector(&self) -> Option<&Collector> {
        match self {
            Mode::Offline { collector, .. } => Some(collector),
            _ => None,
        }
    }

    /// Returns the inspector of `engine explain`.
    pub(crate) fn inspector(&self) -> Option<&Inspector> {
        match self {
            Mode::Offline { inspector, .. } => inspector.as_deref(),
            _ => None,
        }
    }
}

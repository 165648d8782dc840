//! The state of a plan that predicts an apply.
//!
//! Such a plan sets `ansible_check_mode` to false, so that it shows what the apply will do.
//! Playbooks use that variable to stop check mode from running tasks and lookups with real effects,
//! and a plan must not execute more than check mode would. The plan therefore tracks what depends
//! on the variable and only simulates those tasks, even if they have `check_mode: false`.

use super::{read, write};
use std::cell::Cell;
use std::collections::HashSet;
use std::sync::RwLock;
use std::sync::atomic::{AtomicBool, Ordering};

tokio::task_local! {
    /// True once the current task has read something that depends on `ansible_check_mode`. It is
    /// task-local because templates also read variables through scopes that belong to no task, such
    /// as `hostvars`.
    static DEPENDS_ON_CHECK_MODE: Cell<bool>;
}

/// Exists only in a plan. Tracks what depends on `ansible_check_mode`, on any host.
#[derive(Default)]
pub struct Prediction {
    dependent_variables: RwLock<HashSet<String>>,
    /// Path prefixes of included tasks.
    dependent_includes: RwLock<Vec<String>>,
    handlers_are_dependent: AtomicBool,
    /// True if check mode may have ended the play or changed the inventory.
    later_tasks_are_dependent: AtomicBool,
    forbids_execution: bool,
}

impl Prediction {
    /// Creates the state of a plan in which no lookup runs a program or sends a request.
    pub fn without_execution() -> Prediction {
        Prediction { forbids_execution: true, ..Prediction::default() }
    }

    pub(super) fn forbids_execution(&self) -> bool {
        self.forbids_execution
    }

    /// Returns true if the value of a variable depends on `ansible_check_mode`.
    pub(super) fn variable_depends_on_check_mode(&self, name: &str) -> bool {
        name == "ansible_check_mode" || read(&self.dependent_variables).contains(name)
    }

    /// Records that the current task reads a variable.
    pub(super) fn record_read(&self, name: &str) {
        if self.variable_depends_on_check_mode(name) {
            mark_depends_on_check_mode();
        }
    }

    /// Returns true if check mode might not reach the task with this path.
    pub(crate) fn task_depends_on_check_mode(&self, path: &str, is_handler: bool) -> bool {
        self.later_tasks_are_dependent.load(Ordering::Relaxed)
            || is_handler && self.handlers_are_dependent.load(Ordering::Relaxed)
            || read(&self.dependent_includes).iter().any(|prefix| path.starts_with(prefix))
    }

    /// Marks a variable as dependent on `ansible_check_mode`.
    pub(crate) fn mark_variable_dependent(&self, name: &str) {
        write(&self.dependent_variables).insert(name.to_owned());
    }

    /// Marks the tasks of the include with this path as dependent on `ansible_check_mode`.
    pub(crate) fn mark_include_dependent(&self, path: &str) {
        let (prefix, mut includes) = (format!("{path}["), write(&self.dependent_includes));
        if !includes.iter().any(|known| prefix.starts_with(known)) {
            includes.push(prefix);
        }
    }

    /// Marks all handlers as dependent on `ansible_check_mode`.
    pub(crate) fn mark_handlers_dependent(&self) {
        self.handlers_are_dependent.store(true, Ordering::Relaxed);
    }

    /// Marks all remaining tasks as dependent on `ansible_check_mode`.
    pub(crate) fn mark_later_tasks_dependent(&self) {
        self.later_tasks_are_dependent.store(true, Ordering::Relaxed);
    }
}

/// Runs a task and tracks whether it depends on `ansible_check_mode`. `depends` is the initial
/// value.
pub(crate) fn track_check_mode_dependence<F: Future>(
    depends: bool,
    task: F,
) -> impl Future<Output = F::Output> {
    DEPENDS_ON_CHECK_MODE.scope(Cell::new(depends), task)
}

/// Records that the current task depends on check mode.
pub(crate) fn mark_depends_on_check_mode() {
    // Nothing is executed outside of tasks.
    let _ = DEPENDS_ON_CHECK_MODE.try_with(|depends| depends.set(true));
}

/// Renders the templates of a task that may never run, without executing any lookup.
pub(crate) fn without_executing<T>(render: impl FnOnce() -> T) -> T {
    DEPENDS_ON_CHECK_MODE.sync_scope(Cell::new(true), render)
}

/// Returns true if the current task must not execute anything, because Ansible's check mode might
/// not run it in the same way.
pub(crate) fn must_not_execute() -> bool {
    DEPENDS_ON_CHECK_MODE.try_with(Cell::get).unwrap_or(false)
}

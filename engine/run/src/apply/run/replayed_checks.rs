//! The health checks whose results a resumed run has taken from the journal.
//!
//! Later tasks must see those results, or they would decide differently halfway through their work.
//! But a cluster may have lost a member since, so the checks run again before the host's next
//! change. They cannot run at their own position: the checks of a finished wave would fail on the
//! very member that the resumed run is going to repair.

use super::Run;
use super::batch::Batch;
use super::host_queue::{QueueSlot, QueueSnapshot};
use crate::graph::Step;
use crate::vars::HostScope;
use futures::future::BoxFuture;
use language::diagnostic::{Diagnostic, Result};
use language::locks::lock;
use plan::event::TaskInfo;
use protocol::value::Value;
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use tokio::sync::OnceCell;

/// The variables that a task has registered or set.
pub(crate) type Assignments = Vec<(String, Value)>;

/// Runs a task again within the queue slot of a later one. The task layer provides it, because
/// module calls cannot import that layer.
pub(crate) type Repeat = for<'a> fn(
    &'a Arc<Run>,
    &'a ReplayedTask,
    (&'a QueueSlot, &'a QueueSnapshot),
) -> BoxFuture<'a, Result<Assignments>>;

/// The part that a task has in a health check.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum CheckKind {
    /// It examines a system.
    Query,
    /// It is a command that only `changed_when: false` marks as a query. Roles also use that keyword
    /// to hide changes, such as emptying a directory that a later task fills.
    PossibleQuery,
    /// `set_fact`, after a query.
    Assignment,
    /// `assert` or `fail`, after a query.
    Assertion,
}

/// A task that can run again as it did at its own position.
pub(crate) struct ReplayedTask {
    pub(crate) kind: CheckKind,
    pub(crate) batch: Arc<Batch>,
    pub(crate) step: Arc<Step>,
    pub(crate) info: Arc<TaskInfo>,
    pub(crate) host: String,
    /// Has its own copy of the host's variables, which later tasks may overwrite.
    pub(crate) scope: HostScope,
    pub(crate) ignores_failure: bool,
    pub(crate) repeat: Repeat,
    /// All hosts of the batch share the result of a `run_once` task.
    pub(crate) result: OnceCell<Result<Assignments>>,
}

/// The most that some replayed tasks had done to a host.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Impact {
    #[default]
    None,
    Change,
    /// A service was stopped or restarted, or the host was rebooted. An earlier check has then
    /// served its purpose, and may be unable to pass until the remaining tasks have run.
    Downtime,
}

/// Consecutive queries, with the tasks that evaluate their results.
#[derive(Clone, Default)]
struct Check {
    tasks: Vec<Arc<ReplayedTask>>,
    later_impact: Impact,
}

/// What the module calls of a host's current task have asked for.
#[derive(Default)]
pub(crate) struct CallEffects {
    pub(crate) has_http_write: bool,
    pub(crate) names_resource: bool,
    pub(crate) causes_downtime: bool,
}

#[derive(Default)]
pub(crate) struct HostChecks {
    pending: Vec<Check>,
    /// True while further tasks belong to the last pending check.
    pub(crate) is_open: bool,
    pub(crate) current_task: CallEffects,
    has_failed: bool,
}

impl HostChecks {
    pub(crate) fn push(&mut self, task: Arc<ReplayedTask>) {
        match self.pending.last_mut().filter(|_| self.is_open) {
            Some(check) => check.tasks.push(task),
            None => self.pending.push(Check { tasks: vec![task], ..Check::default() }),
        }
        self.is_open = true;
    }

    /// Records a task that is not part of a check, and could have changed something.
    pub(crate) fn record_other_task(&mut self, impact: Impact) {
        self.is_open = false;
        for check in self.pending.iter_mut().rev().take_while(|check| check.later_impact < impact) {
            check.later_impact = impact;
        }
    }
}

/// The checks that each host has yet to repeat.
#[derive(Default)]
pub(crate) struct ReplayedChecks(Mutex<HashMap<String, HostChecks>>);

impl ReplayedChecks {
    pub(crate) fn with_host<T>(&self, host: &str, update: impl FnOnce(&mut HostChecks) -> T) -> T {
        update(lock(&self.0).entry(host.to_owned()).or_default())
    }

    pub(crate) fn has_pending(&self, host: &str) -> bool {
        lock(&self.0).get(host).is_some_and(|checks| !checks.pending.is_empty())
    }

    pub(crate) fn has_failed(&self, host: &str) -> bool {
        lock(&self.0).get(host).is_some_and(|checks| checks.has_failed)
    }
}

impl Run {
    /// Repeats a host's pending checks before a task of `batch` changes something.
    ///
    /// # Errors
    /// A check fails. The host must then stop, regardless of `ignore_errors` and `rescue`.
    pub(crate) async fn repeat_checks(
        self: &Arc<Run>,
        host: &str,
        batch: &Arc<Batch>,
        position: (&QueueSlot, &QueueSnapshot),
    ) -> Result<()> {
        let checks = &self.replayed_checks;
        // They stay pending until they pass, because the task's `timeout` may cancel this future.
        for check in checks.with_host(host, |checks| checks.pending.clone()) {
            let result = check.repeat(self, batch, position).await;
            result.inspect_err(|_| checks.with_host(host, |checks| checks.has_failed = true))?;
        }
        checks.with_host(host, |checks| (checks.pending, checks.is_open) = (Vec::new(), false));
        Ok(())
    }
}

impl Check {
    async fn repeat(
        &self,
        run: &Arc<Run>,
        batch: &Arc<Batch>,
        position: (&QueueSlot, &QueueSnapshot),
    ) -> Result<()> {
        let last_assertion = self.tasks.iter().rposition(|task| task.kind == CheckKind::Assertion);
        let mut new_values = Assignments::new();
        for (index, task) in self.tasks.iter().enumerate() {
            let is_query = matches!(task.kind, CheckKind::Query | CheckKind::PossibleQuery);
            let is_registered = task.step.task().is_some_and(|task| task.register.is_some());
            let is_asserted = Some(index) <= last_assertion && (is_registered || !is_query);
            let can_stop_host = is_asserted || is_query && !task.ignores_failure;
            let has_guarded_earlier_play =
                self.later_impact != Impact::None && !Arc::ptr_eq(&task.batch, batch);
            if !can_stop_host || has_guarded_earlier_play {
                continue;
            }
            if let Some(warning) = self.reason_to_skip(task, is_asserted) {
                if is_query {
                    run.warn(warning);
                }
                continue;
            }
            let repeat = || {
                // A query keeps its old arguments, which are the reviewed ones.
                if !is_query {
                    task.scope.assign(&new_values);
                }
                (task.repeat)(run, task, position)
            };
            let assignments = task.result.get_or_init(repeat).await.clone()?;
            new_values.extend(assignments);
        }
        Ok(())
    }

    fn reason_to_skip(&self, task: &ReplayedTask, is_asserted: bool) -> Option<Diagnostic> {
        let warning = Diagnostic::input(format!(
            "`{}` is not repeated, so its result may be out of date",
            task.info.name
        ));
        match self.later_impact {
            Impact::Downtime => Some(
                warning.note("a later task has already stopped or restarted a service or the host"),
            ),
            Impact::Change if task.kind == CheckKind::PossibleQuery && !is_asserted => {
                Some(warning.hint("if the command only checks something, add `check_mode: false`"))
            }
            _ => None,
        }
    }
}

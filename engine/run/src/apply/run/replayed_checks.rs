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
use indexmap::IndexMap;
use language::diagnostic::{Diagnostic, Result};
use language::locks::lock;
use plan::event::TaskInfo;
use protocol::value::Value;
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
    /// A possible query that is retried. Most are health checks, but some hide a change, such as a drain.
    RetriedQuery,
    /// `set_fact`, after a query.
    Assignment,
    /// `assert` or `fail`, after a query.
    Assertion,
}

impl CheckKind {
    fn may_hide_change(self) -> bool {
        matches!(self, CheckKind::PossibleQuery | CheckKind::RetriedQuery)
    }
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
    /// True if it is repeated only before a change in a play with `serial`. Other plays often have
    /// preconditions that their own changes invalidate, such as an empty data directory.
    pub(crate) needs_serial: bool,
    /// True if its failure would have kept all hosts from a later rolling update.
    pub(crate) is_preflight: bool,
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
    /// How many of the first tasks precede a possible query that may have reverted them.
    before_hidden_command: usize,
    /// True if a later `run_once` task has changed something, perhaps on behalf of this host.
    has_later_shared_change: bool,
}

/// What the module calls of a host's current task have asked for.
#[derive(Default)]
pub(crate) struct CallEffects {
    pub(crate) has_http_write: bool,
    /// True for a write that no API uses for queries, unlike `POST`.
    pub(crate) has_certain_http_write: bool,
    pub(crate) names_resource: bool,
    pub(crate) causes_downtime: bool,
}

#[derive(Default)]
pub(crate) struct HostChecks {
    pending: Vec<Check>,
    /// True while further tasks belong to the last pending check.
    pub(crate) is_open: bool,
    pub(crate) current_task: CallEffects,
    /// What the replayed tasks of the current play had done.
    impact: Impact,
    pub(crate) has_failed: bool,
}

impl HostChecks {
    pub(crate) fn push(&mut self, task: Arc<ReplayedTask>) {
        match self.pending.last_mut().filter(|_| self.is_open) {
            Some(check) => check.tasks.push(task),
            None => self.pending.push(Check { tasks: vec![task], ..Check::default() }),
        }
        self.is_open = true;
    }

    /// Records a command or request that may hide a change, and is repeated only with `serial`.
    pub(crate) fn record_hidden_command(&mut self) {
        let is_new = |check: &&mut Check| check.before_hidden_command < check.tasks.len();
        for check in self.pending.iter_mut().rev().take_while(is_new) {
            check.before_hidden_command = check.tasks.len();
        }
    }

    /// Records a change by a `run_once` task. Unlike the host's own change, it ends no preflight.
    pub(crate) fn record_shared_change(&mut self) {
        self.is_open = false;
        for check in
            self.pending.iter_mut().rev().take_while(|check| !check.has_later_shared_change)
        {
            check.has_later_shared_change = true;
        }
    }

    /// Records a task that is not part of a check, and could have changed something.
    pub(crate) fn record_other_task(&mut self, impact: Impact) {
        (self.is_open, self.impact) = (false, self.impact.max(impact));
        for check in self.pending.iter_mut().rev().take_while(|check| check.later_impact < impact) {
            check.later_impact = impact;
        }
    }
}

/// The checks that each host has yet to repeat.
#[derive(Default)]
pub(crate) struct ReplayedChecks {
    hosts: Mutex<IndexMap<String, HostChecks>>,
    /// The checks of earlier plays that guard the current rolling update on all hosts.
    preflights: Mutex<Vec<Check>>,
}

impl ReplayedChecks {
    pub(crate) fn with_host<T>(&self, host: &str, update: impl FnOnce(&mut HostChecks) -> T) -> T {
        update(lock(&self.hosts).entry(host.to_owned()).or_default())
    }

    /// Drops the checks that have guarded the changes of earlier plays.
    pub(crate) fn begin_play(&self, has_serial: bool) {
        let mut preflights = Vec::new();
        for host in lock(&self.hosts).values_mut() {
            host.pending.retain(|check| check.later_impact == Impact::None);
            (host.is_open, host.impact) = (false, Impact::None);
            let is_preflight =
                |check: &&Check| has_serial && check.tasks.iter().any(|task| task.is_preflight);
            preflights.extend(host.pending.iter().filter(is_preflight).cloned());
        }
        // The rolling update itself may have made changes since.
        preflights.iter_mut().for_each(|check| check.later_impact = Impact::Change);
        *lock(&self.preflights) = preflights;
    }

    pub(crate) fn has_pending(&self, host: &str) -> bool {
        let has_preflights = !lock(&self.preflights).is_empty();
        has_preflights
            || lock(&self.hosts).get(host).is_some_and(|checks| !checks.pending.is_empty())
    }

    pub(crate) fn has_failed(&self, host: &str) -> bool {
        lock(&self.hosts).get(host).is_some_and(|checks| checks.has_failed)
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
        let (mut pending, impact) =
            checks.with_host(host, |host| (host.pending.clone(), host.impact));
        let needs_preflights = impact != Impact::Downtime;
        if needs_preflights {
            pending.extend(lock(&checks.preflights).iter().cloned());
        }
        for check in pending {
            let result = check.repeat(self, batch, position, impact).await;
            result.inspect_err(|_| checks.with_host(host, |checks| checks.has_failed = true))?;
        }
        checks.with_host(host, |checks| (checks.pending, checks.is_open) = (Vec::new(), false));
        if needs_preflights {
            lock(&checks.preflights).clear();
        }
        Ok(())
    }
}

impl Check {
    async fn repeat(
        &self,
        run: &Arc<Run>,
        batch: &Arc<Batch>,
        position: (&QueueSlot, &QueueSnapshot),
        host_impact: Impact,
    ) -> Result<()> {
        // Only the risk of losing a quorum outweighs that of repeating a hidden change on one wave.
        let guards_restart = batch.has_serial() && host_impact != Impact::Downtime;
        let last_assertion = self.tasks.iter().rposition(|task| task.kind == CheckKind::Assertion);
        let mut new_values = Assignments::new();
        for (index, task) in self.tasks.iter().enumerate() {
            let is_query = task.kind == CheckKind::Query || task.kind.may_hide_change();
            let is_registered = task.step.task().is_some_and(|task| task.register.is_some());
            let is_asserted = Some(index) <= last_assertion && (is_registered || !is_query);
            let can_stop_host = is_asserted || is_query && !task.ignores_failure;
            // One hidden change may complete another, so they are repeated together.
            let may_complete_change =
                task.kind.may_hide_change() && self.later_impact == Impact::None;
            if !(can_stop_host || may_complete_change) || task.needs_serial && !batch.has_serial() {
                continue;
            }
            if !is_query && new_values.is_empty() {
                continue;
            }
            let may_be_reverted = task.kind.may_hide_change()
                && (self.later_impact != Impact::None
                    || self.has_later_shared_change
                    || index < self.before_hidden_command && !batch.has_serial());
            let is_likely_check = is_asserted || task.kind == CheckKind::RetriedQuery;
            let is_too_risky = may_be_reverted && !(is_likely_check && guards_restart);
            if let Some(warning) = self.reason_to_skip(task, is_too_risky) {
                if is_query && !task.result.initialized() {
                    run.warn(warning);
                }
                continue;
            }
            let repeat = || {
                // A query keeps its old arguments, which are the reviewed ones.
                if !is_query {
                    task.scope.assign(&new_values);
                }
                if may_be_reverted {
                    run.warn(repeated_alone(task));
                }
                (task.repeat)(run, task, position)
            };
            let assignments = task.result.get_or_init(repeat).await.clone()?;
            new_values.extend(assignments);
        }
        Ok(())
    }

    fn reason_to_skip(&self, task: &ReplayedTask, is_too_risky: bool) -> Option<Diagnostic> {
        let warning = Diagnostic::input(format!(
            "`{}` is not repeated, so its result may be out of date",
            task.info.name
        ));
        match self.later_impact {
            Impact::Downtime => Some(
                warning.note("a later task has already stopped or restarted a service or the host"),
            ),
            _ => is_too_risky.then(|| {
                warning.hint("if the command only checks something, add `check_mode: false`")
            }),
        }
    }
}

fn repeated_alone(task: &ReplayedTask) -> Diagnostic {
    let ReplayedTask { host, info, .. } = task;
    let summary = format!(
        "{host}: `{}` runs again as a health check, without the completed tasks after it",
        info.name
    );
    Diagnostic::input(summary).hint("if it changes something, apply again without `--resume`")
}

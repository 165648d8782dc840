//! The state of each host in a run: failures, blocks, notified handlers, counts.

mod blocks;
mod notifications;

use super::records::skipped::DeclaredTasks;
use crate::vars::RoleInstance;
use blocks::BlockState;
use language::locks::lock;
use plan::event::{Counts, TaskInfo, UnfinishedHost};
use playbook::Task;
use protocol::hash_map::{HashMap, IndexMap};
use protocol::value::Map;
use protocol::wire::RollbackTimer;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// Why a host has left a play.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HostExit {
    /// A task failed.
    Failed,
    /// The host was unreachable.
    Unreachable,
    /// The host was ended by `meta: end_host` or similar.
    Ended,
    /// The host's state differs from what the saved plan expects.
    Stale,
}

#[derive(Debug, Default)]
struct HostProgress {
    host_exit: Option<HostExit>,
    blocks: HashMap<u32, BlockState>,
    /// True after a failure that no `rescue` handles, even while `always` sections are left to run.
    has_unrescued_failure: bool,
    notified: BTreeSet<usize>,
    /// The handlers for which it is unknown at plan time whether they are notified.
    may_not_be_notified: BTreeSet<usize>,
    /// The rollback timers of the changes that notified handlers.
    rollback_timers: HashMap<usize, RollbackTimer>,
    /// Each notified name, with its handlers that have not run yet.
    pending: HashMap<String, BTreeSet<usize>>,
    /// The inverse of `pending`.
    names_by_handler: HashMap<usize, BTreeSet<String>>,
    /// The key of the task that led to each handler's notification.
    notifier_keys: HashMap<usize, Arc<str>>,
    /// The handler that started last.
    current_handler: Option<usize>,
    failure_variables: Map,
    ended_roles: Vec<Arc<RoleInstance>>,
    /// Roles that have run a task. The key is the first use of the role with the same parameters.
    roles_run: HashMap<usize, Arc<RoleInstance>>,
    counts: Counts,
    declared: DeclaredTasks,
    /// The number of tasks that were not reached.
    unreached_count: usize,
    /// The first task that was not reached.
    first_unreached: Option<String>,
    /// The task that is running.
    current: Option<Arc<TaskInfo>>,
    /// When the last task finished.
    last_task_end: Option<Instant>,
}

/// The state of all hosts. A host is added at its first step.
#[derive(Debug, Default)]
pub struct Progress {
    hosts: Mutex<IndexMap<String, HostProgress>>,
    /// Totals across all hosts, kept only for the counts that every task checks.
    total: Mutex<Counts>,
    has_observable_command: AtomicBool,
    /// The latest entry of each skipped task, for other hosts to share.
    skip_pool: Mutex<DeclaredTasks>,
}

impl Progress {
    fn with_host<T>(&self, host: &str, update: impl FnOnce(&mut HostProgress) -> T) -> T {
        let mut hosts = lock(&self.hosts);
        match hosts.get_mut(host) {
            Some(progress) => update(progress),
            None => update(hosts.entry(host.to_string()).or_default()),
        }
    }

    /// Returns how long a task that just finished occupied its host: since `started`, or since the
    /// previous task ended if it started before its turn. Records the current time as the task's
    /// end.
    pub(crate) fn record_task_duration(&self, host: &str, started: Instant) -> Duration {
        let now = Instant::now();
        let last = self.with_host(host, |h| h.last_task_end.replace(now));
        now.saturating_duration_since(last.map_or(started, |last| last.max(started)))
    }

    /// Why the host has left the play, if it has.
    pub(crate) fn exit_reason(&self, host: &str) -> Option<HostExit> {
        lock(&self.hosts).get(host).and_then(|h| h.host_exit)
    }

    /// Removes the host from the play.
    pub fn remove_from_play(&self, host: &str, exit: HostExit) {
        self.with_host(host, |h| h.host_exit = Some(exit));
    }

    /// Resets the host's block and handler state for a new play. A host that left the previous play
    /// without failing takes part again.
    pub(crate) fn enter_play(&self, host: &str) {
        self.with_host(host, |h| {
            h.blocks.clear();
            h.has_unrescued_failure = false;
            h.ended_roles.clear();
            h.roles_run.clear();
            h.notified.clear();
            h.rollback_timers.clear();
            h.may_not_be_notified.clear();
            h.pending.clear();
            h.names_by_handler.clear();
            h.notifier_keys.clear();
            if h.host_exit == Some(HostExit::Ended) {
                h.host_exit = None;
            }
        });
    }

    /// `meta: end_role`: ends this use of a role on the host.
    pub fn end_role(&self, host: &str, role: &Arc<RoleInstance>) {
        self.with_host(host, |h| h.ended_roles.push(role.clone()));
    }

    /// Records that a task of this role ran on the host.
    pub(crate) fn record_role_run(&self, host: &str, role: &Arc<RoleInstance>) {
        self.with_host(host, |h| {
            h.roles_run.entry(Self::role_key(role)).or_insert_with(|| role.clone());
        });
    }

    /// Returns true if this use of a role should be skipped as a duplicate: it or one of its parent
    /// roles runs only once, and another use of that role has already run on the host.
    pub(crate) fn is_duplicate_role(&self, host: &str, role: Option<&Arc<RoleInstance>>) -> bool {
        let mut run_once_roles =
            std::iter::successors(role, |r| r.parent.as_ref()).filter(|r| r.once).peekable();
        run_once_roles.peek().is_some()
            && self.with_host(host, |h| {
                run_once_roles.any(|role| {
                    h.roles_run
                        .get(&Self::role_key(role))
                        .is_some_and(|earlier_use| !Arc::ptr_eq(earlier_use, role))
                })
            })
    }

    /// Returns the address of a role's first use, which identifies all its uses with the same
    /// parameters.
    fn role_key(role: &Arc<RoleInstance>) -> usize {
        Arc::as_ptr(role.first.as_ref().unwrap_or(role)) as usize
    }

    /// Returns true if a role or one of its parent roles has ended on the host.
    pub(crate) fn has_role_ended(&self, host: &str, role: Option<&Arc<RoleInstance>>) -> bool {
        let mut chain = std::iter::successors(role, |r| r.parent.as_ref());
        role.is_some()
            && self.with_host(host, |h| {
                chain.any(|role| {
                    h.ended_roles.iter().any(|ended_role| Arc::ptr_eq(ended_role, role))
                })
            })
    }

    /// Records that the host did not reach a task.
    pub(crate) fn mark_task_unreached(&self, host: &str, name: impl FnOnce() -> String) {
        self.with_host(host, |h| {
            h.unreached_count += 1;
            h.first_unreached.get_or_insert_with(name);
        });
    }

    /// Records that a task has started.
    pub fn begin_task(&self, host: &str, task: &Arc<TaskInfo>) {
        self.with_host(host, |h| {
            h.current = Some(task.clone());
            h.declared.record_started(&task.place);
        });
    }

    /// Records that the running task has finished.
    pub(crate) fn end_task(&self, host: &str) {
        self.with_host(host, |h| h.current = None);
    }

    /// Returns the hosts with tasks or handlers left to run. The count of tasks is `usize::MAX`
    /// while one is still running.
    pub fn unfinished_hosts(&self) -> Vec<UnfinishedHost> {
        let hosts = lock(&self.hosts);
        let is_unfinished = |h: &HostProgress| {
            h.unreached_count > 0
                || h.current.is_some()
                || matches!(
                    h.host_exit,
                    Some(HostExit::Failed | HostExit::Unreachable | HostExit::Stale)
                )
        };
        let to_unfinished = |(host, h): (&String, &HostProgress)| {
            let mut handlers: Vec<String> = h.pending.keys().cloned().collect();
            handlers.sort();
            // While a task is running, the number of remaining tasks is unknown.
            let tasks = if h.current.is_some() { usize::MAX } else { h.unreached_count };
            UnfinishedHost {
                host: host.clone(),
                tasks,
                first: h
                    .current
                    .as_ref()
                    .map(|task| task.name.clone())
                    .or_else(|| h.first_unreached.clone()),
                handlers,
            }
        };
        let hosts = hosts.iter().filter(|(_, h)| is_unfinished(h)).map(to_unfinished);
        hosts.filter(|host| host.tasks > 0 || !host.handlers.is_empty()).collect()
    }

    /// Records a skipped task.
    pub(crate) fn record_skipped(&self, host: &str, task: &Task, name: &str, location: &str) {
        self.with_host(host, |h| h.declared.record_skipped(task, name, location));
    }

    /// Updates the tasks that were seen but not run.
    pub(crate) fn update_declared(&self, host: &str, update: impl FnOnce(&mut DeclaredTasks)) {
        self.with_host(host, |h| update(&mut h.declared));
    }

    /// Like `update_declared`, for the one task whose definition has this digest.
    pub(crate) fn update_skipped_task(
        &self,
        host: &str,
        definition: &str,
        update: impl FnOnce(&mut DeclaredTasks),
    ) {
        self.update_declared(host, |tasks| {
            // An entry that grows with each item of an include would be copied every time.
            let is_new = !tasks.0.has_entry(definition);
            update(tasks);
            if is_new {
                tasks.0.share_entry(definition, &mut lock(&self.skip_pool).0);
            }
        });
    }

    /// The tasks that were seen but not run.
    pub fn declared_tasks(&self, host: &str) -> DeclaredTasks {
        self.with_host(host, |h| h.declared.clone())
    }

    /// Updates a host's counts.
    pub(crate) fn update_counts(&self, host: &str, change: impl FnOnce(&mut Counts)) {
        self.with_host(host, |h| {
            let before = h.counts;
            change(&mut h.counts);
            let total = &mut *lock(&self.total);
            for (total, before, after) in [
                (&mut total.changed, before.changed, h.counts.changed),
                (&mut total.undecided, before.undecided, h.counts.undecided),
                (&mut total.unknown, before.unknown, h.counts.unknown),
            ] {
                *total = *total + after - before;
            }
        });
    }

    /// Returns true if nothing is known to have changed on any host.
    pub(crate) fn has_no_known_changes(&self) -> bool {
        let total = lock(&self.total);
        total.changed + total.undecided == 0
    }

    /// Returns true if nothing that was done or planned so far can affect a later task.
    pub(crate) fn has_no_possible_effects(&self) -> bool {
        let total = lock(&self.total);
        total.changed + total.unknown == 0
    }

    /// Records that the plan registers the result of a command that `--observe` can run.
    pub(crate) fn record_observable_command(&self) {
        self.has_observable_command.store(true, Ordering::Relaxed);
    }

    /// Returns true if the plan registers the result of a command that `--observe` can run.
    pub fn has_observable_command(&self) -> bool {
        self.has_observable_command.load(Ordering::Relaxed)
    }

    /// The counts of all hosts, in the order in which they appeared.
    pub fn counts(&self) -> Vec<(String, Counts, Option<HostExit>)> {
        lock(&self.hosts).iter().map(|(name, h)| (name.clone(), h.counts, h.host_exit)).collect()
    }

    /// Returns one host's result counts and why it left the play, if it did; `None` if it has no
    /// part in the run.
    pub(crate) fn counts_of(&self, host: &str) -> Option<(Counts, Option<HostExit>)> {
        lock(&self.hosts).get(host).map(|h| (h.counts, h.host_exit))
    }
}

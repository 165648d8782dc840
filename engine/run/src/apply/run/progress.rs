//! The state of each host in a run: failures, blocks, notified handlers, counts.

use super::records::skipped::DeclaredTasks;
use crate::graph::{Section, SectionKind};
use crate::vars::RoleInstance;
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
struct BlockState {
    failed: bool,
    /// True if it is unknown at plan time whether the block fails.
    may_fail: bool,
    /// True if the plan has reached one of the block's tasks. Any task can fail in the apply.
    has_started: bool,
    /// True if the plan has changes in the block.
    has_changes: bool,
    /// In a plan, the variables that the block's tasks set.
    variables: BTreeSet<String>,
    rescue_failed: bool,
    always_failed: bool,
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

impl HostProgress {
    fn clear_errors(&mut self) {
        self.host_exit =
            self.host_exit.map(|exit| if exit == HostExit::Stale { exit } else { HostExit::Ended });
        self.has_unrescued_failure = false;
        // A host that is about to be rescued still runs the `rescue`. Other failures recorded in
        // blocks are cleared, but a plan still has to know which blocks may fail.
        self.blocks.retain(|_, block| !block.rescue_failed && !block.always_failed);
        if self.blocks.values().all(|block| !block.failed) {
            self.failure_variables.clear();
        }
    }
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

    /// Returns true if the host should currently run a step in these block sections.
    pub(crate) fn is_active_in(&self, host: &str, sections: &[Section]) -> bool {
        self.with_host(host, |h| {
            h.host_exit.is_none()
                && sections.iter().all(|s| {
                    let block = h.blocks.entry(s.block).or_default();
                    match s.part {
                        SectionKind::Body => !block.failed,
                        SectionKind::Rescue => block.failed && !block.rescue_failed,
                        SectionKind::Always => !block.always_failed,
                    }
                })
        })
    }

    /// Records that a task in these sections sets variables, whose values a `rescue` may not see.
    pub(crate) fn record_block_variables<'n>(
        &self,
        host: &str,
        sections: &[Section],
        names: impl Iterator<Item = &'n String>,
    ) {
        let names: Vec<&String> = names.collect();
        for section in sections.iter().filter(|section| section.rescues && !names.is_empty()) {
            self.with_host(host, |h| {
                let variables = &mut h.blocks.entry(section.block).or_default().variables;
                variables.extend(names.iter().map(|name| (*name).clone()));
            });
        }
    }

    /// Returns the variables that were set in the blocks that these sections rescue.
    pub(crate) fn rescued_variables(&self, host: &str, sections: &[Section]) -> Vec<String> {
        self.with_host(host, |h| {
            let rescues = sections.iter().filter(|section| section.part == SectionKind::Rescue);
            let blocks = rescues.filter_map(|section| h.blocks.get(&section.block));
            blocks.flat_map(|block| block.variables.iter().cloned()).collect()
        })
    }

    /// Records that it is unknown at plan time whether a step in these sections fails.
    pub(crate) fn mark_failure_uncertain(&self, host: &str, sections: &[Section]) {
        self.with_host(host, |h| {
            for section in sections.iter().filter(|s| s.part == SectionKind::Body && s.rescues) {
                h.blocks.entry(section.block).or_default().may_fail = true;
            }
        });
    }

    /// Records that the plan has a task in these sections, which is expected to succeed.
    pub(crate) fn record_task_in_blocks(
        &self,
        host: &str,
        sections: &[Section],
        has_changes: bool,
    ) {
        self.with_host(host, |h| {
            for section in sections.iter().filter(|s| s.part == SectionKind::Body && s.rescues) {
                let block = h.blocks.entry(section.block).or_default();
                block.has_started = true;
                block.has_changes |= has_changes;
            }
        });
    }

    /// Returns true if these sections rescue a block in which the plan has changes.
    pub(crate) fn rescues_change(&self, host: &str, sections: &[Section]) -> bool {
        self.with_host(host, |h| {
            let rescues = sections.iter().filter(|section| section.part == SectionKind::Rescue);
            rescues
                .filter_map(|section| h.blocks.get(&section.block))
                .any(|block| block.has_changes)
        })
    }

    /// Returns true if a plan cannot predict whether the host reaches a step in a `rescue`.
    pub(crate) fn may_rescue(&self, host: &str, sections: &[Section]) -> bool {
        self.reaches_rescue_if(host, sections, |block| block.may_fail)
    }

    /// Returns true if the host would reach a step in a `rescue` if any of the planned tasks failed.
    pub(crate) fn would_rescue_if_task_fails(&self, host: &str, sections: &[Section]) -> bool {
        self.reaches_rescue_if(host, sections, |block| block.may_fail || block.has_started)
    }

    /// Returns true if the host reaches a step in these sections, assuming that the blocks for
    /// which `fails` holds fail.
    fn reaches_rescue_if(
        &self,
        host: &str,
        sections: &[Section],
        fails: impl Fn(&BlockState) -> bool,
    ) -> bool {
        self.with_host(host, |h| {
            let block = |s: &Section| h.blocks.get(&s.block);
            let may_fail =
                |s: &Section| block(s).is_some_and(|block| fails(block) && !block.failed);
            h.host_exit.is_none()
                && sections.iter().all(|s| match s.part {
                    SectionKind::Body => block(s).is_none_or(|block| !block.failed),
                    SectionKind::Rescue => {
                        may_fail(s)
                            || block(s).is_some_and(|block| block.failed && !block.rescue_failed)
                    }
                    SectionKind::Always => block(s).is_none_or(|block| !block.always_failed),
                })
        })
    }

    /// Returns true if the host has left the play, or has a failure that already excludes it from
    /// steps in these sections. Returns false for a host that only skips a `rescue` because its
    /// block succeeded.
    pub(crate) fn has_failed_in(&self, host: &str, sections: &[Section]) -> bool {
        self.with_host(host, |h| {
            let has_failed = |section: &Section| {
                h.blocks.get(&section.block).is_some_and(|block| match section.part {
                    SectionKind::Body => block.failed,
                    SectionKind::Rescue => block.rescue_failed,
                    SectionKind::Always => block.always_failed,
                })
            };
            h.host_exit.is_some() || sections.iter().any(has_failed)
        })
    }

    /// Handles a failed step: execution continues in the innermost block with a `rescue` or
    /// `always`, or the host leaves the play. Returns true if a `rescue` follows, either
    /// immediately or after an inner block's `always`.
    pub(crate) fn record_failure(&self, host: &str, sections: &[Section], failure: Map) -> bool {
        let is_rescued =
            sections.iter().any(|section| section.part == SectionKind::Body && section.rescues);
        self.with_host(host, |h| {
            if is_rescued && !failure.is_empty() {
                h.failure_variables = failure;
            }
            h.has_unrescued_failure |= !is_rescued;
            Self::propagate_failure(h, sections);
        });
        is_rescued
    }

    /// Returns how the host leaves the play if `meta` ends it now. Skipping the rest of an `always`
    /// section must not turn a failure into a success.
    pub(crate) fn exit_if_ended(&self, host: &str) -> HostExit {
        if self.with_host(host, |h| h.has_unrescued_failure) {
            HostExit::Failed
        } else {
            HostExit::Ended
        }
    }

    /// Marks the enclosing blocks as failed, innermost first, until one has a `rescue` or an
    /// `always`. Without either, the host leaves the play.
    fn propagate_failure(host: &mut HostProgress, sections: &[Section]) {
        for section in sections.iter().rev() {
            let block = host.blocks.entry(section.block).or_default();
            match section.part {
                SectionKind::Body => {
                    block.failed = true;
                    if section.rescues {
                        return;
                    }
                    block.rescue_failed = true;
                }
                SectionKind::Rescue => (block.failed, block.rescue_failed) = (true, true),
                SectionKind::Always => {
                    block.always_failed = true;
                    continue;
                }
            }
            if section.always {
                // `always` still runs. The end of the block propagates the failure.
                return;
            }
        }
        host.host_exit = Some(HostExit::Failed);
    }

    /// Ends a block. An unrescued failure is propagated to the enclosing blocks.
    pub(crate) fn end_block(&self, host: &str, block: &Section, outer: &[Section]) {
        self.with_host(host, |h| {
            let state = h.blocks.remove(&block.block).unwrap_or_default();
            if h.host_exit.is_some() {
                return;
            }
            if state.failed && state.rescue_failed || state.always_failed {
                Self::propagate_failure(h, outer);
            }
        });
    }

    /// `ansible_failed_task` and `ansible_failed_result` of the last failure.
    pub(crate) fn failure_variables(&self, host: &str) -> Map {
        self.with_host(host, |h| h.failure_variables.clone())
    }

    /// Marks handlers as notified. `is_certain` is false if the notification is uncertain at plan time.
    pub fn notify(&self, host: &str, name: &str, handlers: &[usize], is_certain: bool) {
        self.with_host(host, |h| {
            for handler in handlers {
                match is_certain {
                    true => drop(h.may_not_be_notified.remove(handler)),
                    false if h.notified.contains(handler) => {}
                    false => drop(h.may_not_be_notified.insert(*handler)),
                }
            }
            h.notified.extend(handlers);
            if !handlers.is_empty() {
                h.pending.entry(name.to_string()).or_default().extend(handlers);
            }
            handlers.iter().for_each(|handler| {
                _ = h.names_by_handler.entry(*handler).or_default().insert(name.to_string())
            });
        });
    }

    /// Updates a pending name that notified the handlers `before`, and now stands for `after`.
    pub(crate) fn redirect_notification(
        &self,
        host: &str,
        name: &str,
        before: &[usize],
        after: &[usize],
    ) {
        self.with_host(host, |h| {
            let Some(pending) = h.pending.get_mut(name) else { return };
            let is_certain = pending.iter().any(|old| !h.may_not_be_notified.contains(old));
            let timer = pending.iter().find_map(|old| h.rollback_timers.get(old)).cloned();
            let key = pending.iter().find_map(|old| h.notifier_keys.get(old)).cloned();
            for &added in after.iter().filter(|handler| !before.contains(handler)) {
                pending.insert(added);
                h.names_by_handler.entry(added).or_default().insert(name.to_owned());
                if h.notified.insert(added) && !is_certain {
                    h.may_not_be_notified.insert(added);
                }
                h.rollback_timers.extend(timer.clone().map(|timer| (added, timer)));
                h.notifier_keys.extend(key.clone().map(|key| (added, key)));
            }
            for overridden in before.iter().filter(|handler| !after.contains(handler)) {
                pending.remove(overridden);
                let names = h.names_by_handler.entry(*overridden).or_default();
                if names.remove(name) && names.is_empty() {
                    h.notified.remove(overridden);
                    h.may_not_be_notified.remove(overridden);
                }
            }
        });
    }

    pub(crate) fn is_notification_uncertain(&self, host: &str, handler: usize) -> bool {
        self.with_host(host, |h| h.may_not_be_notified.contains(&handler))
    }

    pub(crate) fn mark_notification_uncertain(&self, host: &str, handler: usize) {
        self.with_host(host, |h| h.may_not_be_notified.insert(handler));
    }

    /// Returns true if this handler's notification is uncertain at plan time, and clears that flag.
    pub(crate) fn take_uncertain_notification(&self, host: &str, handler: usize) -> bool {
        self.with_host(host, |h| h.may_not_be_notified.remove(&handler))
    }

    /// Attaches to handlers the `revert_after` rollback timer of the change that notified them.
    pub(crate) fn attach_rollback_timer(
        &self,
        host: &str,
        handlers: &[usize],
        timer: &RollbackTimer,
    ) {
        self.with_host(host, |h| {
            h.rollback_timers.extend(handlers.iter().map(|handler| (*handler, timer.clone())))
        });
    }

    /// Returns the `revert_after` rollback timer attached to a handler, if any.
    pub(crate) fn rollback_timer_of(&self, host: &str, handler: usize) -> Option<RollbackTimer> {
        self.with_host(host, |h| h.rollback_timers.get(&handler).cloned())
    }

    /// Records that a handler has run. Returns the notified names whose handlers have now all run.
    pub(crate) fn record_handler_finished(&self, host: &str, handler: usize) -> Vec<String> {
        self.with_host(host, |h| {
            let mut finished_names = Vec::new();
            for name in h.names_by_handler.remove(&handler).unwrap_or_default() {
                if h.pending
                    .get_mut(&name)
                    .is_some_and(|handlers| handlers.remove(&handler) && handlers.is_empty())
                {
                    h.pending.remove(&name);
                    finished_names.push(name);
                }
            }
            finished_names
        })
    }

    /// Returns true if this name was notified, and one of its handlers has not run yet.
    pub(crate) fn is_pending(&self, host: &str, name: &str) -> bool {
        self.with_host(host, |h| h.pending.contains_key(name))
    }

    /// The notified names with handlers that have not run yet.
    pub(crate) fn pending_notifications(&self, host: &str) -> Vec<String> {
        self.with_host(host, |h| h.pending.keys().cloned().collect())
    }

    /// Returns true if a handler was notified, and marks it as running.
    pub(crate) fn take_notified(&self, host: &str, handler: usize) -> bool {
        self.with_host(host, |h| {
            let was_notified = h.notified.remove(&handler);
            if was_notified {
                h.current_handler = Some(handler);
            }
            was_notified
        })
    }

    /// Records the key of the task that led to the notification of these handlers.
    pub(crate) fn set_notifier_key(&self, host: &str, handlers: &[usize], key: Option<Arc<str>>) {
        let Some(key) = key else { return };
        self.with_host(host, |h| {
            h.notifier_keys.extend(handlers.iter().map(|handler| (*handler, key.clone())))
        });
    }

    /// Returns the key of the task that led to the running handler.
    pub(crate) fn current_notifier_key(&self, host: &str) -> Option<Arc<str>> {
        self.with_host(host, |h| h.notifier_keys.get(&h.current_handler?).cloned())
    }

    /// Returns true if the host has failed, even if it still has an `always` section to run.
    pub(crate) fn has_failed(&self, host: &str) -> bool {
        self.with_host(host, |h| {
            h.has_unrescued_failure || h.host_exit.is_some_and(|exit| exit != HostExit::Ended)
        })
    }

    /// Returns true if a handler was notified and has not started.
    pub(crate) fn is_notified(&self, host: &str, handler: usize) -> bool {
        self.with_host(host, |h| h.notified.contains(&handler))
    }

    /// Returns true if any handler was notified.
    pub(crate) fn any_notified(&self, host: &str) -> bool {
        self.with_host(host, |h| !h.notified.is_empty())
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

    /// `meta: clear_host_errors`: a failed host takes part again from the next play on.
    pub(crate) fn clear_errors_of(&self, host: &str) {
        self.with_host(host, HostProgress::clear_errors);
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

    /// Returns the names by which a handler was notified.
    pub(crate) fn notified_names(&self, host: &str, handler: usize) -> Vec<String> {
        self.with_host(host, |h| {
            h.names_by_handler.get(&handler).into_iter().flatten().cloned().collect()
        })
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

#[cfg(test)]
mod tests {
    use super::*;

    fn section(block: u32, part: SectionKind, rescues: bool, always: bool) -> Section {
        Section { block, part, rescues, always }
    }

    #[test]
    fn rescue_handles_a_failure() {
        let p = Progress::default();
        let body = [section(1, SectionKind::Body, true, true)];
        assert!(p.record_failure("h", &body, Map::default()));
        assert!(!p.is_active_in("h", &body));
        assert!(p.is_active_in("h", &[section(1, SectionKind::Rescue, true, true)]));
        assert!(p.is_active_in("h", &[section(1, SectionKind::Always, true, true)]));
        p.end_block("h", &body[0], &[]);
        assert_eq!(p.exit_reason("h"), None);
    }

    #[test]
    fn always_runs_and_the_failure_propagates() {
        let p = Progress::default();
        let body = [section(1, SectionKind::Body, false, true)];
        assert!(!p.record_failure("h", &body, Map::default()));
        assert!(p.is_active_in("h", &[section(1, SectionKind::Always, false, true)]));
        p.end_block("h", &body[0], &[]);
        assert_eq!(p.exit_reason("h"), Some(HostExit::Failed));
    }

    #[test]
    fn failing_rescue_fails_the_outer_block() {
        let p = Progress::default();
        let outer = section(1, SectionKind::Body, true, false);
        p.record_failure(
            "h",
            &[outer.clone(), section(2, SectionKind::Body, true, false)],
            Map::default(),
        );
        p.record_failure(
            "h",
            &[outer.clone(), section(2, SectionKind::Rescue, true, false)],
            Map::default(),
        );
        assert!(p.is_active_in("h", &[section(1, SectionKind::Rescue, true, false)]));
        assert_eq!(p.exit_reason("h"), None);
    }

    #[test]
    fn failure_outside_a_block_removes_the_host() {
        let p = Progress::default();
        assert!(!p.record_failure("h", &[], Map::default()));
        assert_eq!(p.exit_reason("h"), Some(HostExit::Failed));
    }
}

//! Enforces a reviewed plan during a run: looks up what each task may do, and records deviations.

use super::decision::{self, Entry, Impact, UnlistedChange};
use super::difference::{self, Difference};
use super::loader::load_change;
use super::stand_ins::{IncludedTasks, UnknownHosts};
use super::{Deviation, TaskReview, find_matching_row, is_unknown_include};
use crate::calls::{CallIndex, Grant, HostCalls, ReviewedCall, TaskCalls};
use crate::event::{Event, Observer, Status, TaskInfo, TaskResult};
use crate::unreported::{Unreported, UnreportedAction};
use crate::{Plan, PlannedChange, PlannedResult, PlannedTask};
use language::files::pinned;
use language::locks::lock;
use protocol::change::Action;
use protocol::kind::Kind;
use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Mutex, OnceLock};

/// The callback for a host that deviates from the plan.
type OnDeviation = Box<dyn Fn(&str) + Send + Sync>;

/// Asks the user whether a task may make the unreviewed changes in its only row. Blocks until they
/// answer.
pub type Confirm = Arc<dyn Fn(&PlannedTask) -> bool + Send + Sync>;

/// The position of a task in a plan: the indexes of its play and of the task.
type Position = (usize, usize);

/// Enforces a saved plan: a host is stopped if it would make any other change.
pub struct Guard {
    saved: Plan,
    /// The positions of each task, keyed by path.
    tasks: HashMap<Arc<str>, Vec<Position>>,
    /// Actions that run without reporting a change, by host and task path.
    unreported: HashMap<(String, String), Vec<UnreportedAction>>,
    calls: CallIndex,
    included_tasks: IncludedTasks,
    unknown_hosts: UnknownHosts,
    /// True if no task may use a grant of its declared state.
    is_strict: bool,
    allowance_uses: Mutex<indexmap::IndexSet<AllowanceUse>>,
    confirm: Option<Confirm>,
    /// Called with each host that must stop.
    on_deviation: OnceLock<OnDeviation>,
    deviations: Mutex<Vec<Deviation>>,
    hosts: Mutex<HashMap<String, HostState>>,
}

#[derive(Default)]
struct HostState {
    has_deviated: bool,
    has_foreign_change: bool,
    /// True if somebody else has changed the result of a read-only task, and so perhaps a condition.
    has_foreign_result: bool,
    /// True once a task has made a change that the plan only allows. It may notify handlers.
    has_used_allowance: bool,
    /// True once a task in a `rescue` has run. The plan approves its handlers without listing them.
    has_run_rescue: bool,
    /// The running tasks, by step ID, that were allowed to make a change which the plan does not list.
    approved_tasks: HashSet<u32>,
    /// Path prefixes of the tasks of includes that the plan shows as known after apply.
    unknown_includes: Vec<String>,
    /// The same for the includes that may have tasks which the plan does not list.
    open_includes: Vec<String>,
    /// Planned changes of tasks that failed and were ignored or rescued.
    unapplied_changes: Vec<PlannedChange>,
    /// Handler runs that have happened. Each reviewed run may happen once.
    completed_handler_runs: HashSet<Position>,
    /// The reviews of running tasks by step ID. All items of a loop share one review.
    running: HashMap<u32, Arc<TaskReview>>,
}

/// A change that the plan did not list, but allowed.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct AllowanceUse {
    /// The host.
    pub host: String,
    /// The task: `name (file:line)`.
    pub task: String,
    /// The resource, and what happens to it.
    pub change: String,
    /// True if nothing allowed the change, which became known only afterwards.
    pub is_unreviewed: bool,
}

/// How the call that wants to make a change compares with the plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallStatus {
    /// The call was reviewed.
    Granted(Grant),
    /// The plan restricts only the task's changes.
    NotRecorded,
    /// The task is bound to its reviewed calls, and this is not one of them.
    Differs,
}

/// A run that applies a saved plan under a [`Guard`].
pub trait GuardedRun: Send + Sync + 'static {
    /// Removes a host that has deviated from the plan.
    fn drop_stale_host(&self, host: &str);
}

impl Guard {
    /// Makes the run drop a host, as stale, as soon as that host deviates from this saved plan.
    pub fn attach_to(&self, run: &std::sync::Arc<impl GuardedRun>) {
        let run = std::sync::Arc::downgrade(run);
        self.on_deviation(move |host| {
            if let Some(run) = run.upgrade() {
                run.drop_stale_host(host);
            }
        });
    }

    /// Creates the guard that a run consults before each change. With `is_strict`, no task may make a change that
    /// the plan does not list merely because it follows a command. With `confirm`, the user can approve
    /// unreviewed changes.
    pub fn new(
        saved: Plan,
        unreported_actions: Vec<Unreported>,
        calls: Vec<HostCalls>,
        is_strict: bool,
        confirm: Option<Confirm>,
    ) -> Guard {
        let mut tasks: HashMap<Arc<str>, Vec<Position>> = HashMap::new();
        for (play_index, play) in saved.plays.iter().enumerate() {
            for (task_index, task) in play.tasks.iter().enumerate() {
                tasks.entry(task.path.clone()).or_default().push((play_index, task_index));
            }
        }
        let mut unreported: HashMap<(String, String), Vec<UnreportedAction>> = HashMap::new();
        for Unreported { action, hosts } in unreported_actions {
            for host in hosts {
                unreported.entry((host, action.path.clone())).or_default().push(action.clone());
            }
        }
        let calls = CallIndex::new(calls);
        let paths =
            tasks.keys().map(|path| &**path).chain(unreported.keys().map(|(_, path)| &**path));
        Guard {
            included_tasks: IncludedTasks::new(paths.chain(calls.paths())),
            unknown_hosts: UnknownHosts::new(&saved),
            saved,
            tasks,
            unreported,
            calls,
            is_strict,
            allowance_uses: Mutex::default(),
            confirm,
            on_deviation: OnceLock::new(),
            deviations: Mutex::default(),
            hosts: Mutex::default(),
        }
    }

    /// Returns the changes that were made although the plan did not list them.
    pub fn allowance_uses(&self) -> Vec<AllowanceUse> {
        lock(&self.allowance_uses).iter().cloned().collect()
    }

    /// Returns the saved plan that the run is checked against.
    pub fn saved_plan(&self) -> &Plan {
        &self.saved
    }

    /// Sets the callback that stops a host when it deviates from the saved plan.
    pub(crate) fn on_deviation(&self, stop: impl Fn(&str) + Send + Sync + 'static) {
        // This is only called once, so it cannot fail.
        let _ = self.on_deviation.set(Box::new(stop));
    }

    /// Returns the recorded deviations from the saved plan.
    pub fn deviations(&self) -> Vec<Deviation> {
        lock(&self.deviations).clone()
    }

    /// Returns true if the host was stopped because it deviated from the plan.
    pub fn has_stopped(&self, host: &str) -> bool {
        lock(&self.hosts).get(host).is_some_and(|state| state.has_deviated)
    }

    /// Returns what the plan permits a task to do on a host.
    pub fn task_review(&self, task: &TaskInfo, host: &str) -> Arc<TaskReview> {
        let mut hosts = lock(&self.hosts);
        let state = hosts.entry(host.to_owned()).or_default();
        if let Some(review) = state.running.get(&task.id) {
            return review.clone();
        }
        let review = Arc::new(self.build_review(task, host, state));
        state.running.insert(task.id, review.clone());
        review
    }

    /// Returns false if the task can make no change, unless the operator approves it.
    pub fn may_permit_changes(&self, task: &TaskInfo, host: &str) -> bool {
        let mut hosts = lock(&self.hosts);
        let state = hosts.entry(host.to_owned()).or_default();
        // `task_review` would keep a review that the host's earlier tasks may still extend.
        let review = state.running.get(&task.id).cloned();
        let review = review.unwrap_or_else(|| Arc::new(self.build_review(task, host, state)));
        review.permit().changes().next().is_some()
            || review.calls().highest_grant() > Some(Grant::ListedChanges)
            || !matches!(self.entry_of(task, host, state, &review), Entry::Task)
    }

    fn build_review(&self, task: &TaskInfo, host: &str, state: &HostState) -> TaskReview {
        let keys = self.reviewed_keys(task, host, state);
        let rows: Vec<&PlannedResult> =
            (keys.iter().flat_map(|key| self.planned_rows(task, key, host)))
                .filter(|(position, _)| !state.completed_handler_runs.contains(position))
                .map(|(_, row)| row)
                .collect();
        let unreported: Vec<_> =
            keys.iter().flat_map(|key| self.planned_actions(task, key, host)).collect();
        // An edited file must not grant more than it displays.
        let shows_arguments = rows.iter().any(|row| row.is_unknown())
            || unreported.iter().any(|action| action.unknown && !action.is_skipped);
        let highest = if shows_arguments { Grant::Arguments } else { Grant::DeclaredState };
        let calls = keys.iter().flat_map(|key| self.planned_calls(task, key, host));
        TaskReview::new(
            rows.into_iter(),
            &unreported,
            &state.unapplied_changes,
            TaskCalls::new(calls.filter(|call| call.grant <= highest)),
        )
    }

    /// Returns the keys of the plan's entries that a task is held to.
    fn reviewed_keys<'a>(
        &'a self,
        task: &'a TaskInfo,
        host: &str,
        state: &HostState,
    ) -> Vec<&'a str> {
        match enclosing(&state.unknown_includes, task) {
            Some(prefix) if !self.has_entry(task, host) => {
                self.included_tasks.instances(prefix, &task.path)
            }
            _ => vec![&*task.path],
        }
    }

    fn has_entry(&self, task: &TaskInfo, host: &str) -> bool {
        let key = &*task.path;
        self.planned_rows(task, key, host).next().is_some()
            || self.planned_actions(task, key, host).next().is_some()
            || self.planned_calls(task, key, host).next().is_some()
    }

    fn planned_actions(
        &self,
        task: &TaskInfo,
        key: &str,
        host: &str,
    ) -> impl Iterator<Item = &UnreportedAction> {
        let key = (self.unknown_hosts.planned_name(key, host).to_owned(), key.to_owned());
        let actions = self.unreported.get(&key);
        actions.into_iter().flatten().filter(move |action| task.handler == action.is_handler)
    }

    fn planned_calls(
        &self,
        task: &TaskInfo,
        key: &str,
        host: &str,
    ) -> impl Iterator<Item = &Arc<ReviewedCall>> {
        let host = self.unknown_hosts.planned_name(key, host);
        self.calls.of_task(host, key).iter().filter(move |call| task.handler == call.is_handler)
    }

    /// Decides whether a task may make the changes in `found`. If they were not reviewed and the user does not
    /// confirm them, records the deviation and stops the host.
    pub async fn approve_call(
        &self,
        task: &TaskInfo,
        host: &str,
        mut found: PlannedResult,
        call: CallStatus,
    ) -> bool {
        if self.has_stopped(host) {
            return false;
        }
        // The agent also asks about listed changes: if it got only an excerpt of them, or if the call's
        // arguments differ. Listed changes of an unreviewed call are refused, because a change does not
        // show all that matters, such as a command's directory or input.
        let mut unreviewed = found.clone();
        let mut differences = self.retain_unreviewed(task, host, &mut unreviewed);
        let changed_inputs = pinned::changed_paths();
        if !changed_inputs.is_empty() {
            differences =
                changed_inputs.iter().map(|path| difference::changed_input(path)).collect();
        } else if !differences.is_empty() {
            found = unreviewed;
        } else if call == CallStatus::Differs {
            differences.push(difference::other_arguments());
        } else {
            return true;
        }
        if changed_inputs.is_empty() && self.use_allowance(task, host, &found.changes, call) {
            return true;
        }
        tracing::debug!(
            host,
            changes = found.changes.len(),
            "changes are not in the reviewed plan"
        );
        if let Some(confirm) = self.confirm.clone() {
            let unreviewed_task =
                PlannedTask { hosts: [(host.to_owned(), found)].into(), ..PlannedTask::of(task) };
            if tokio::task::spawn_blocking(move || confirm(&unreviewed_task))
                .await
                .is_ok_and(|is_confirmed| is_confirmed)
            {
                pinned::accept(&changed_inputs);
                lock(&self.hosts)
                    .entry(host.to_owned())
                    .or_default()
                    .approved_tasks
                    .insert(task.id);
                return true;
            }
        }
        self.stop_host(task, host, differences);
        false
    }

    /// Stops a host on which somebody else has changed these resources of a task.
    pub fn reject_foreign_changes(&self, task: &TaskInfo, host: &str, found: &PlannedResult) {
        let changes = found.changes.iter().map(load_change);
        lock(&self.hosts).entry(host.to_owned()).or_default().has_foreign_change = true;
        self.stop_host(task, host, changes.map(|it| difference::foreign_change(&it)).collect());
    }

    /// Records that somebody else has changed the result of one of a host's read-only tasks.
    pub fn report_foreign_result(&self, host: &str) {
        lock(&self.hosts).entry(host.to_owned()).or_default().has_foreign_result = true;
    }

    /// Returns true if no call on a host counts as reviewed any more, so that every change must be
    /// submitted to `approve_call`.
    pub fn distrusts(&self, host: &str) -> bool {
        self.has_stopped(host) || !pinned::changed_paths().is_empty()
    }

    /// Returns true if the host was stopped by `reject_foreign_changes`.
    pub fn has_foreign_change(&self, host: &str) -> bool {
        lock(&self.hosts).get(host).is_some_and(|state| state.has_foreign_change)
    }

    /// Returns true, and records the changes, if the task may make them although they are not listed.
    fn use_allowance(
        &self,
        task: &TaskInfo,
        host: &str,
        changes: &[PlannedChange],
        call: CallStatus,
    ) -> bool {
        let review = self.task_review(task, host);
        let mut hosts = lock(&self.hosts);
        let state = hosts.entry(host.to_owned()).or_default();
        let impact_of = |change: &PlannedChange| {
            let least = if playbook::controller_actions::has_no_end_state(playbook::short_name(
                &task.module,
            )) {
                Impact::RunsCommand
            } else if change.action == Action::Run || is_external(task, &change.kind) {
                Impact::RunsProgram
            } else {
                Impact::Converges
            };
            review.impact_of(change).max(least)
        };
        // This stands for a dry run that failed. The real changes follow.
        let is_failed_dry_run = |change: &PlannedChange| {
            change.action == Action::Run && change.resource_kind() == Kind::Task
        };
        let real_changes = changes.iter().filter(|change| !is_failed_dry_run(change));
        // The plan lets only the apply's own steps enable a skipped task.
        let is_enabled_by_others =
            state.has_foreign_result && call == CallStatus::Granted(Grant::IfReached);
        let may_be_rescue_handler = task.handler && state.has_run_rescue;
        let unlisted = UnlistedChange {
            entry: self.entry_of(task, host, state, &review),
            call: if is_enabled_by_others { CallStatus::NotRecorded } else { call },
            impact: real_changes.clone().map(impact_of).max().unwrap_or(Impact::Converges),
            follows_unlisted_change: state.has_used_allowance || may_be_rescue_handler,
            is_strict: self.is_strict && !may_be_rescue_handler,
        };
        if !decision::is_allowed(unlisted) {
            tracing::debug!(host, ?unlisted, "the plan does not allow unlisted changes");
            return false;
        }
        tracing::debug!(host, changes = changes.len(), "the plan allows unlisted changes");
        state.has_used_allowance = true;
        state.approved_tasks.insert(task.id);
        lock(&self.allowance_uses).extend(real_changes.map(|change| AllowanceUse {
            host: host.to_owned(),
            task: format!("{} ({})", task.name, task.place),
            change: difference::describe(&load_change(change)),
            is_unreviewed: false,
        }));
        true
    }

    fn entry_of(
        &self,
        task: &TaskInfo,
        host: &str,
        state: &HostState,
        review: &TaskReview,
    ) -> Entry {
        if enclosing(&state.open_includes, task).is_some() && !self.has_entry(task, host) {
            Entry::Unlisted
        } else if self
            .planned_actions(task, &task.path, host)
            .any(|it| it.is_skipped && !it.is_possible_removal)
        {
            Entry::SkippedProgram
        } else if task.handler {
            Entry::Handler { has_calls: review.calls().highest_grant().is_some() }
        } else {
            Entry::Task
        }
    }

    /// Removes the reviewed changes from `found`, and returns how the others differ from the plan.
    fn retain_unreviewed(
        &self,
        task: &TaskInfo,
        host: &str,
        found: &mut PlannedResult,
    ) -> Vec<Difference> {
        let review = self.task_review(task, host);
        let mut all_differences = Vec::new();
        found.changes.retain(|change| {
            let differences = review.differences(change);
            let is_unreviewed = !differences.is_empty();
            all_differences.extend(differences);
            is_unreviewed
        });
        all_differences
    }

    /// Records a task's differences from the plan as deviations, and stops the host.
    fn stop_host(&self, task: &TaskInfo, host: &str, differences: Vec<Difference>) {
        let task = format!("{} ({})", task.name, task.place);
        let deviation = |(what, expected, found)| Deviation {
            host: host.to_owned(),
            task: task.clone(),
            what,
            expected,
            found,
        };
        lock(&self.deviations).extend(differences.into_iter().map(deviation));
        lock(&self.hosts).entry(host.to_owned()).or_default().has_deviated = true;
        if let Some(stop) = self.on_deviation.get() {
            stop(host);
        }
    }

    /// Returns the plan's rows for a task on a host. A role's task and handler have one path if they are on the
    /// same line.
    fn planned_rows<'a>(
        &'a self,
        task: &'a TaskInfo,
        key: &str,
        host: &'a str,
    ) -> impl Iterator<Item = (Position, &'a PlannedResult)> {
        let host = self.unknown_hosts.planned_name(key, host);
        let positions = self.tasks.get(key).into_iter().flatten();
        positions.filter_map(move |&(play, task_index)| {
            let planned = &self.saved.plays[play];
            let row = planned.tasks[task_index]
                .hosts
                .get(host)
                .filter(|_| task.handler == planned.tasks[task_index].handler)?;
            Some(((play, task_index), row))
        })
    }

    /// Reports the changes of an external module that the plan does not list. The module ran
    /// because its check mode reported no change, so they are known only afterwards.
    fn report_unannounced_changes(&self, task: &TaskInfo, host: &str, result: &TaskResult) {
        let was_approved = lock(&self.hosts)
            .get_mut(host)
            .is_some_and(|state| state.approved_tasks.remove(&task.id));
        if was_approved || !result.changes.iter().any(|it| is_external(task, &it.kind)) {
            return;
        }
        let review = self.task_review(task, host);
        if review.permit().changes().next().is_some()
            || review.calls().highest_grant() >= Some(Grant::Arguments)
        {
            return;
        }
        const CAUSE: &str = "already done, although the module's check mode reported no change";
        let found = PlannedResult::of(result);
        let changes = found.changes.iter().map(load_change);
        if self.is_strict {
            let differences = changes
                .map(|change| difference::unplanned_change(&change))
                .map(|(what, expected, found)| (what, expected, format!("{found} ({CAUSE})")));
            return self.stop_host(task, host, differences.collect());
        }
        lock(&self.hosts).entry(host.to_owned()).or_default().has_used_allowance = true;
        lock(&self.allowance_uses).extend(changes.map(|change| AllowanceUse {
            host: host.to_owned(),
            task: format!("{} ({})", task.name, task.place),
            change: format!("{} ({CAUSE})", difference::describe(&change)),
            is_unreviewed: review.calls().highest_grant() < Some(Grant::IfReached),
        }));
    }

    /// Updates what later tasks may do on a host after one of its tasks has finished.
    fn finish_task(&self, task: &TaskInfo, host: &str, result: &TaskResult) {
        let rows: Vec<(Position, &PlannedResult)> =
            self.planned_rows(task, &task.path, host).collect();
        if !rows.iter().any(|(_, row)| row.is_unknown()) {
            self.report_unannounced_changes(task, host, result);
        }
        // A plan ends at a failure, so nobody has reviewed the tasks after it.
        let failed_in_plan = rows.iter().any(|(_, row)| row.failed && row.status == Status::Failed);
        if failed_in_plan && !result.is_failure() && self.confirm.is_none() {
            self.stop_host(
                task,
                host,
                vec![(
                    "the end of the reviewed part".into(),
                    "a failure".into(),
                    "no failure".into(),
                )],
            );
        }
        let mut hosts = lock(&self.hosts);
        let state = hosts.entry(host.to_owned()).or_default();
        state.running.remove(&task.id);
        state.has_run_rescue |= result.status != Status::Skipped
            && self.planned_actions(task, &task.path, host).any(|action| action.rescue.is_some());
        let keys = self.reviewed_keys(task, host, state);
        let calls = keys.iter().flat_map(|key| self.planned_calls(task, key, host));
        if calls.map(|call| call.grant).max() == Some(Grant::UnlistedTasks) {
            state.open_includes.push(format!("{}[", task.path));
        }
        if rows.iter().any(|&((play, index), row)| {
            is_unknown_include(&self.saved.plays[play].tasks[index], row)
        }) {
            state.unknown_includes.push(format!("{}[", task.path));
        }
        // A `rescue` or a retry usually makes the changes that the failed task was meant to make.
        if result.status == Status::Failed && !result.is_failure() {
            let planned = rows
                .iter()
                .filter(|(_, row)| !row.is_unknown() && !row.is_tolerated_failure())
                .flat_map(|(_, row)| &row.changes);
            state
                .unapplied_changes
                .extend(planned.filter(|change| change.action != Action::Run).cloned());
            // Later tasks may already have been prepared speculatively.
            state.running.clear();
        }
        if task.handler && !result.changes.is_empty() {
            let remaining_runs: Vec<_> = rows
                .iter()
                .filter(|(position, row)| {
                    !state.completed_handler_runs.contains(position) && row.is_reportable()
                })
                .collect();
            let this_run = find_matching_row(
                remaining_runs.iter().map(|(_, row)| *row),
                &PlannedResult::of(result),
            );
            state.completed_handler_runs.extend(this_run.map(|(index, _)| remaining_runs[index].0));
        }
    }
}

/// Returns true if a change of this kind comes from a module that is not built in. Such a change has
/// the module's name as its kind, which may also be the name of a built-in kind.
fn is_external(task: &TaskInfo, kind: &str) -> bool {
    Kind::of(kind) == Kind::Other
        || !playbook::controller_actions::is_built_in(playbook::short_name(&task.module))
}

/// Returns the path prefix of the outermost of these includes that contains a task.
fn enclosing<'p>(includes: &'p [String], task: &TaskInfo) -> Option<&'p str> {
    includes.iter().map(String::as_str).find(|prefix| task.path.starts_with(prefix))
}

impl Observer for Guard {
    /// Returns false, because the return values of tasks are not needed.
    fn needs_return_values(&self) -> bool {
        false
    }

    fn observe(&self, event: &Event) {
        if let Event::TaskDone { task, host, result } = event {
            self.finish_task(task, host, result);
        }
    }
}

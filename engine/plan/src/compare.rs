//! Compares a saved plan with the current state. Only values that were unknown may differ.

mod decision;
mod difference;
mod guard;
mod loader;
mod precheck;
mod stand_ins;
mod tampering;
mod task_review;

use super::calls::CallIndex;
use super::document::PlanDocument;
use super::unreported::Rescue;
use super::{Plan, PlannedChange, PlannedField, PlannedPlay, PlannedResult, PlannedTask};
pub use guard::{AllowanceUse, CallStatus, Confirm, Guard, GuardedRun};
use indexmap::IndexMap;
use loader::load_change;
use protocol::change::{Action, PartialContent};
use protocol::model::format1;
use std::collections::HashSet;
pub use task_review::{ARGUMENTS_FIELD, TaskReview};

/// A difference between a host and the saved plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Deviation {
    /// The host.
    pub host: String,
    /// The task: `name (file:line)`.
    pub task: String,
    /// The resource, and the attribute that differs.
    pub what: String,
    /// What the plan expects.
    pub expected: String,
    /// What was found.
    pub found: String,
}

/// Identifies a task across runs of the same input: its path, and whether it is a handler. A task and a handler on
/// the same line of their files share a path.
type TaskKey<'p> = (&'p str, bool);
type SavedRow<'p> = (&'p PlannedTask, &'p PlannedResult);

/// Returns a host's results by task. Several tasks may share a key, for example the handlers of a
/// role that is used twice.
fn rows_by_task<'p>(plan: &'p Plan, host: &str) -> IndexMap<TaskKey<'p>, Vec<SavedRow<'p>>> {
    let mut rows: IndexMap<TaskKey<'p>, Vec<SavedRow<'p>>> = IndexMap::new();
    for play in &plan.plays {
        for task in &play.tasks {
            if let Some(row) =
                task.hosts.get(host).filter(|row| row.is_reportable() || row.is_tolerated_failure())
            {
                let key = (&*task.path, task.handler);
                rows.entry(key).or_default().push((task, row));
            }
        }
    }
    rows
}

/// Returns the index of the planned result that matches `found`, preferring one with the same
/// resources. The bool is true if that result covers only the known items of a partly unknown loop.
fn find_matching_row<'p>(
    mut planned: impl Iterator<Item = &'p PlannedResult> + Clone,
    found: &PlannedResult,
) -> Option<(usize, bool)> {
    let names = |row: &PlannedResult| {
        row.changes
            .iter()
            .map(|change| (change.kind.clone(), change.name.clone()))
            .collect::<Vec<_>>()
    };
    let found_names = names(found);
    if let Some(matching_index) = planned.clone().position(|row| names(row) == found_names) {
        return Some((matching_index, false));
    }
    let unknown_index = planned.clone().position(PlannedResult::is_unknown);
    let find_known_index =
        || planned.clone().position(|row| !row.is_unknown() && !row.changes.is_empty());
    let partial_index =
        unknown_index.filter(|_| !found.is_unknown()).and_then(|_| find_known_index());
    partial_index
        .map(|index| (index, true))
        .or_else(|| unknown_index.or_else(|| planned.next().map(|_| 0)).map(|index| (index, false)))
}

/// Returns the names of a host's plays, keyed by their position in the input.
fn play_names<'p>(plan: &'p Plan, host: &str) -> IndexMap<&'p str, &'p str> {
    let number = |play: &'p PlannedPlay| {
        play.tasks.iter().find_map(|task| task.path.split_once('/')).map(|(number, _)| number)
    };
    let host_plays = plan.plays.iter().filter(|play| play.hosts.iter().any(|name| name == host));
    host_plays.filter_map(|play| Some((number(play)?, play.name.as_str()))).collect()
}

/// The rules for comparing two results.
#[derive(Clone, Copy)]
struct Rules {
    /// True if every planned change must be found.
    requires_all_changes: bool,
    /// True if the displayed text is compared too, because an edited plan could display anything.
    checks_displayed_text: bool,
    /// True if the plan knew only some of the task's changes, so additional changes are allowed.
    is_partly_known: bool,
}

/// How a saved plan is compared with a new one before it is applied.
#[derive(Clone, Copy)]
pub struct Comparison {
    /// True if a part of the plan may already have been applied.
    pub resumes: bool,
    /// False to compare only fingerprints, because more is redacted now than when the plan was
    /// saved.
    pub compares_text: bool,
}

impl Comparison {
    /// Returns the differences between the saved and the new plan of a host, and between their calls.
    pub fn deviations(
        self,
        (saved, saved_calls): (&Plan, &CallIndex),
        (new, new_calls): (&Plan, &CallIndex),
        host: &str,
    ) -> Vec<Deviation> {
        let rules = Rules {
            requires_all_changes: !self.resumes,
            checks_displayed_text: self.compares_text,
            is_partly_known: false,
        };
        let mut deviations = compare_host(saved, new, host, rules);
        for path in saved_calls.switched_tasks(new_calls, host) {
            let task =
                new.plays.iter().flat_map(|play| &play.tasks).find(|task| &*task.path == path);
            deviations.push(Deviation {
                host: host.to_string(),
                task: task
                    .map_or_else(|| path.to_owned(), |it| format!("{} ({})", it.name, it.place)),
                what: "the module".into(),
                expected: "built in".into(),
                found: "its original".into(),
            });
        }
        // A differing change is the more helpful message.
        if deviations.is_empty() {
            let changed = saved_calls.changed_tasks(new_calls, host);
            let tasks = new.host_results(host).map(|(task, _)| task);
            for task in tasks.filter(|task| changed.binary_search(&&*task.path).is_ok()) {
                let (what, expected, found) = difference::other_arguments();
                deviations.push(deviation(host, task, what, expected, found));
            }
            deviations.dedup();
        }
        deviations
    }
}

/// Returns a deviation for each task in the `rescue` of a change whose known arguments are no longer
/// the reviewed ones. The apply would refuse it just when its block has failed.
pub fn changed_rescues(
    saved_calls: &CallIndex,
    (new, new_calls): (&PlanDocument, &CallIndex),
    host: &str,
) -> Vec<Deviation> {
    let rescues = new.unreported().iter().map(|entry| &entry.action);
    let rescues: Vec<_> = rescues.filter(|it| it.rescue == Some(Rescue::OfChange)).collect();
    if rescues.is_empty() {
        return Vec::new();
    }
    let deviation = |path: &str| {
        let action = rescues.iter().find(|action| action.path == path)?;
        let (what, expected, found) = difference::other_arguments();
        let task = format!("{} ({})", action.task, action.place);
        Some(Deviation { host: host.into(), task, what, expected, found })
    };
    saved_calls.changed_tasks(new_calls, host).into_iter().filter_map(deviation).collect()
}

/// Returns a deviation for each task of a host that needs a permission from a field that the saved plan lacks.
/// Its apply would stop there, halfway.
pub fn missing_permissions(saved: &PlanDocument, new: &PlanDocument, host: &str) -> Vec<Deviation> {
    let unreported = new.unreported().iter().filter(|_| saved.unreported.is_none());
    let unreported = unreported.filter(|entry| entry.hosts.iter().any(|name| name == host));
    let mut tasks: Vec<(&str, &str)> = unreported
        .filter(|entry| entry.action.is_expected())
        .map(|entry| (&*entry.action.task, &*entry.action.place))
        .collect();
    let unknown =
        new.plan.host_results(host).filter(|(_, row)| saved.calls.is_none() && row.is_unknown());
    tasks.extend(unknown.map(|(task, _)| (&*task.name, &*task.place)));
    let deviation = |(name, place)| Deviation {
        host: host.into(),
        task: format!("{name} ({place})"),
        what: "what the task may do".into(),
        expected: "nothing".into(),
        found: "something that the plan does not record".into(),
    };
    tasks.into_iter().map(deviation).collect()
}

/// Compares a host's results in a new plan with the saved plan under `rules`, and returns the
/// deviations.
fn compare_host(saved: &Plan, new: &Plan, host: &str, rules: Rules) -> Vec<Deviation> {
    let mut deviations = Vec::new();
    if rules.checks_displayed_text {
        let current = play_names(new, host);
        let renamed = play_names(saved, host)
            .into_iter()
            .filter_map(|(number, old)| Some((old, *current.get(number)?)))
            .filter(|(old, current)| old != current);
        deviations.extend(renamed.map(|(old, current)| Deviation {
            host: host.into(),
            task: current.into(),
            what: "the play's name".into(),
            expected: old.into(),
            found: current.into(),
        }));
    }
    let resumes = !rules.requires_all_changes;
    let (mut allows_unplanned_tasks, mut unapplied_changes) = (false, Vec::new());
    let mut pairs = pair_results(saved, new, host);
    if pairs.iter().any(Pair::is_unexpected_failure) {
        // The failure is a deviation, and nothing is known about the tasks that it prevented.
        let reached: HashSet<_> = new.host_results(host).map(|(task, _)| &task.path).collect();
        pairs.retain(|pair| {
            pair.found.is_some()
                || pair.expected.is_some_and(|(task, _)| reached.contains(&task.path))
        });
    }
    for pair in pairs {
        let Pair { expected, found, is_partly_known } = pair;
        allows_unplanned_tasks |= expected.is_some_and(|(task, row)| is_unknown_include(task, row));
        let Some((task, _)) = found.or(expected) else { continue };
        let rules = Rules { is_partly_known, ..rules };
        if let Some(((planned, _), (current, _))) =
            expected.zip(found).filter(|_| rules.checks_displayed_text)
        {
            deviations.extend(header_difference(planned, current).map(
                |(what, expected, found)| deviation(host, task, what.into(), expected, found),
            ));
        }
        if let Some(((_, planned), (_, current))) = expected.zip(found)
            && planned.delegate != current.delegate
            && !has_unknown_delegate(planned)
            && !current.failed
        {
            let [planned, current] = [planned, current].map(|row| row.machine(host).to_owned());
            deviations.push(deviation(
                host,
                task,
                "the machine to change".into(),
                planned,
                current,
            ));
            continue;
        }
        let unchanged_row = PlannedResult::unchanged_result();
        let found = found.map_or(&unchanged_row, |(_, row)| row);
        let expected = expected.map(|(_, row)| row);
        let remaining = expected.filter(|_| resumes).map(|row| without_repeats(row, found));
        let found = remaining.as_ref().unwrap_or(found);
        if is_unexpected_handled_failure(expected, found) {
            allows_unplanned_tasks = true;
            let changes = expected.iter().flat_map(|row| &row.changes);
            unapplied_changes.extend(changes.map(load_change));
        }
        if pair.is_unexpected_failure() {
            let reason = found.reason.clone().unwrap_or_default();
            deviations.push(deviation(
                host,
                task,
                task.module.clone(),
                "no failure".into(),
                reason,
            ));
        } else if rules.checks_displayed_text
            && expected.is_some_and(|row| row.failed)
            && !found.failed
            && found.is_reportable()
        {
            // For a failure, the plan shows only the reason.
            deviations.push(deviation(
                host,
                task,
                task.module.clone(),
                "a failure".into(),
                "something to do".into(),
            ));
        } else if !(allows_unplanned_tasks && expected.is_none()) {
            deviations.extend(
                precheck::differences(expected, found, rules, &unapplied_changes)
                    .into_iter()
                    .map(|(what, expected, found)| deviation(host, task, what, expected, found)),
            );
        }
    }
    deviations
}

/// Drops the updates of planned resources whose new values are unknown, such as a hash with a random
/// salt. Every plan finds them again, even after the interrupted apply has made them. If the task does
/// run, the host still holds it to the plan.
fn without_repeats(planned: &PlannedResult, found: &PlannedResult) -> PlannedResult {
    let mut remaining = found.clone();
    remaining.changes.retain(|change| {
        let is_same =
            |other: &PlannedChange| (&other.kind, &other.name) == (&change.kind, &change.name);
        let is_unknown = |field: &PlannedField| field.partial == Some(PartialContent::Gaps);
        change.action != Action::Update
            || change.fields.is_empty()
            || !change.fields.iter().all(is_unknown)
            || !planned.changes.iter().any(is_same)
    });
    remaining
}

/// A task's saved result and its current result.
struct Pair<'p> {
    expected: Option<SavedRow<'p>>,
    found: Option<SavedRow<'p>>,
    /// True if the saved plan knew only part of the result.
    is_partly_known: bool,
}

impl Pair<'_> {
    fn is_unexpected_failure(&self) -> bool {
        let has_failed = |row: Option<SavedRow<'_>>| row.is_some_and(|(_, row)| row.failed);
        has_failed(self.found) && !has_failed(self.expected)
    }
}

/// Pairs up the results of two plans: first all saved results, then those that only the new plan
/// has.
fn pair_results<'p>(saved: &'p Plan, new: &'p Plan, host: &str) -> Vec<Pair<'p>> {
    let (saved, mut new) = (rows_by_task(saved, host), rows_by_task(new, host));
    let mut pairs = Vec::new();
    for (key, mut planned) in saved {
        for found in new.get_mut(&key).map(std::mem::take).unwrap_or_default() {
            // A loop has rows for each of its delegates.
            planned.sort_by_key(|(_, row)| row.delegate != found.1.delegate);
            let candidate_count =
                planned.partition_point(|(_, row)| row.delegate == found.1.delegate).max(1);
            let candidates = planned.iter().take(candidate_count).map(|(_, row)| *row);
            let matching_row = find_matching_row(candidates, found.1);
            let (expected, is_partly_known) = matching_row
                .map_or((None, false), |(index, is_partly_known)| {
                    (Some(planned.remove(index)), is_partly_known)
                });
            pairs.push(Pair { expected, found: Some(found), is_partly_known });
        }
        pairs.extend(planned.into_iter().map(|planned| Pair {
            expected: Some(planned),
            found: None,
            is_partly_known: false,
        }));
    }
    pairs.extend(new.into_values().flatten().map(|found| Pair {
        expected: None,
        found: Some(found),
        is_partly_known: false,
    }));
    pairs
}

fn deviation(
    host: &str,
    task: &PlannedTask,
    what: String,
    expected: String,
    found: String,
) -> Deviation {
    Deviation {
        host: host.into(),
        task: format!("{} ({})", task.name, task.place),
        what,
        expected,
        found,
    }
}

/// Returns true if the machine that a task changes is known only after apply.
fn has_unknown_delegate(row: &PlannedResult) -> bool {
    row.delegate.as_deref().is_some_and(|name| format1::is_unknown(&name.into()))
}

/// Returns true for an include whose result was unknown at plan time, so its tasks are not in the
/// plan.
fn is_unknown_include(task: &PlannedTask, row: &PlannedResult) -> bool {
    row.is_unknown() && playbook::short_name(&task.module).starts_with("include")
}

/// Returns true if a task unexpectedly failed and was rescued or ignored, so tasks that are not in
/// the plan may follow.
fn is_unexpected_handled_failure(expected: Option<&PlannedResult>, found: &PlannedResult) -> bool {
    found.is_tolerated_failure() && !expected.is_some_and(PlannedResult::is_tolerated_failure)
}

/// Returns (what, planned, current) if a task's module or name differs from the plan. Names are
/// compared only for tasks with a single host.
fn header_difference(
    planned: &PlannedTask,
    current: &PlannedTask,
) -> Option<(&'static str, String, String)> {
    if planned.module != current.module {
        return Some(("the module", planned.module.clone(), current.module.clone()));
    }
    // The name may contain a variable that differs between hosts.
    let has_single_host = planned.hosts.len() == 1 && current.hosts.len() == 1;
    (has_single_host && planned.name != current.name)
        .then(|| ("the task's name", planned.name.clone(), current.name.clone()))
}

impl PlannedResult {
    /// Returns a successful result without changes.
    fn unchanged_result() -> PlannedResult {
        use crate::event::{Changed, Status};
        PlannedResult {
            status: Status::Ok,
            changed: Changed::No,
            failed: false,
            reason: None,
            guess: None,
            delegate: None,
            changes: Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests;

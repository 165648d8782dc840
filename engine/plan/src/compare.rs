//! Compares a saved plan with the current state. Only values that were unknown may differ.

mod guard;
mod task_review;

use super::fingerprint::{Fingerprint, is_minimum_version};
use super::staleness::CommonSide;
use super::{Plan, PlannedChange, PlannedField, PlannedPlay, PlannedTask, Row, part, staleness};
pub use guard::Confirm;
pub use guard::{Guard, GuardedRun};
use indexmap::IndexMap;
use language::printable::brief;
use language::vault::REDACTED;
use protocol::change::{Action, BELOW, OR_NEWER, Partial};
use protocol::protection::{FILE_COUNT, MIN_FILE_COUNT, is_path_kind as is_path};
use protocol::value::Value;
use std::collections::{HashMap, VecDeque};
use std::path::Path;
pub use task_review::ARGUMENTS_FIELD;
pub use task_review::TaskReview;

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

/// Identifies a task across runs of the same input.
#[derive(Debug, PartialEq, Eq, Hash)]
enum Key<'p> {
    /// The task's path.
    Path(&'p str),
    /// For plans without paths: the play name and the task's source location.
    Place(&'p str, &'p str),
}

/// Returns true if a plan's tasks have paths. Only plans from version 0.1.0 do not.
fn has_paths(plan: &Plan) -> bool {
    plan.plays.iter().flat_map(|play| &play.tasks).any(|task| !task.path.is_empty())
}

type SavedRow<'p> = (&'p PlannedTask, &'p Row);

/// Returns a host's results by task. Several tasks may share a key, for example the handlers of a
/// role that is used twice.
fn rows<'p>(plan: &'p Plan, host: &str, by_path: bool) -> IndexMap<Key<'p>, Vec<SavedRow<'p>>> {
    let mut rows: IndexMap<Key<'p>, Vec<SavedRow<'p>>> = IndexMap::new();
    for play in &plan.plays {
        for task in &play.tasks {
            if let Some(row) = task
                .hosts
                .get(host)
                .filter(|row| row.is_worth_showing() || row.is_tolerated_failure())
            {
                let key = if by_path {
                    Key::Path(&task.path)
                } else {
                    Key::Place(&play.name, &task.place)
                };
                rows.entry(key).or_default().push((task, row));
            }
        }
    }
    rows
}

/// Returns the index of the planned result that matches `found`, preferring one with the same
/// resources. The bool is true if that result covers only the known items of a partly unknown loop.
fn find_matching_row<'p>(
    mut planned: impl Iterator<Item = &'p Row> + Clone,
    found: &Row,
) -> Option<(usize, bool)> {
    let names = |row: &Row| {
        row.changes
            .iter()
            .map(|change| (change.kind.clone(), change.name.clone()))
            .collect::<Vec<_>>()
    };
    let found_names = names(found);
    if let Some(matching_index) = planned.clone().position(|row| names(row) == found_names) {
        return Some((matching_index, false));
    }
    let unknown_index = planned.clone().position(Row::is_unknown);
    let find_known_index =
        || planned.clone().position(|row| !row.is_unknown() && !row.changes.is_empty());
    let partial_index =
        unknown_index.filter(|_| !found.is_unknown()).and_then(|_| find_known_index());
    partial_index
        .map(|index| (index, true))
        .or_else(|| unknown_index.or_else(|| planned.next().map(|_| 0)).map(|index| (index, false)))
}

/// Returns the names of a host's plays, keyed by their position in the input.
fn plays<'p>(plan: &'p Plan, host: &str) -> IndexMap<&'p str, &'p str> {
    let number = |play: &'p PlannedPlay| {
        play.tasks.iter().find_map(|task| task.path.split_once('/')).map(|(number, _)| number)
    };
    let own = plan.plays.iter().filter(|play| play.hosts.iter().any(|own| own == host));
    own.filter_map(|play| Some((number(play)?, play.name.as_str()))).collect()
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
    /// True if the saved plan is from a release that treated some values as known which are now
    /// known only after apply. These are checked when their task runs.
    is_legacy: bool,
}

/// Returns the differences between the saved and the new plan of a host. `resumes` is true if part
/// of the plan may already have been applied.
pub fn deviations(saved: &Plan, new: &Plan, host: &str, resumes: bool) -> Vec<Deviation> {
    Comparison { resumes, compares_text: true, is_legacy: false }.deviations(saved, new, host)
}

/// How a saved plan is compared with a new one before it is applied.
#[derive(Clone, Copy)]
pub struct Comparison {
    /// True if a part of the plan may already have been applied.
    pub resumes: bool,
    /// False to compare only fingerprints, because more is redacted now than when the plan was
    /// saved.
    pub compares_text: bool,
    /// True if the plan was saved by a release that did not list unreported actions.
    pub is_legacy: bool,
}

impl Comparison {
    /// Returns the differences between the saved and the new plan of a host.
    pub fn deviations(self, saved: &Plan, new: &Plan, host: &str) -> Vec<Deviation> {
        let Comparison { resumes, compares_text, is_legacy } = self;
        compare_host(
            saved,
            new,
            host,
            Rules {
                requires_all_changes: !resumes,
                checks_displayed_text: compares_text,
                is_partly_known: false,
                is_legacy,
            },
        )
    }
}

/// Compares a host's results in a new plan with the saved plan under `rules`, and returns the
/// deviations.
fn compare_host(saved: &Plan, new: &Plan, host: &str, rules: Rules) -> Vec<Deviation> {
    let mut deviations = Vec::new();
    if rules.checks_displayed_text {
        let current = plays(new, host);
        let renamed = plays(saved, host)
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
    let (mut allows_unplanned_tasks, mut unapplied_changes) = (false, Vec::new());
    for Pair { expected, found, is_partly_known } in pair_results(saved, new, host) {
        let rules = Rules { is_partly_known, ..rules };
        allows_unplanned_tasks |= expected.is_some_and(|(task, row)| is_unknown_include(task, row));
        let Some((task, _)) = found.or(expected) else { continue };
        if let Some(((planned, _), (current, _))) =
            expected.zip(found).filter(|_| rules.checks_displayed_text)
        {
            deviations.extend(header_difference(planned, current).map(
                |(what, expected, found)| deviation(host, task, what.into(), expected, found),
            ));
        }
        let unchanged_row = Row::unchanged_result();
        let found = found.map_or(&unchanged_row, |(_, row)| row);
        let expected = expected.map(|(_, row)| row);
        if is_unexpected_handled_failure(expected, found) {
            allows_unplanned_tasks = true;
            unapplied_changes.extend(expected.iter().flat_map(|row| &row.changes));
        }
        if found.failed && !expected.is_some_and(|row| row.failed) {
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
            && found.is_worth_showing()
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
                differences(expected, found, rules, &unapplied_changes)
                    .into_iter()
                    .map(|(what, expected, found)| deviation(host, task, what, expected, found)),
            );
        }
    }
    deviations
}

/// A task's saved result and its current result.
struct Pair<'p> {
    expected: Option<SavedRow<'p>>,
    found: Option<SavedRow<'p>>,
    /// True if the saved plan knew only part of the result.
    is_partly_known: bool,
}

/// Pairs up the results of two plans: first all saved results, then those that only the new plan
/// has.
fn pair_results<'p>(saved: &'p Plan, new: &'p Plan, host: &str) -> Vec<Pair<'p>> {
    let by_path = has_paths(saved);
    let (saved, mut new) = (rows(saved, host, by_path), rows(new, host, by_path));
    let mut pairs = Vec::new();
    for (key, mut planned) in saved {
        for found in new.get_mut(&key).map(std::mem::take).unwrap_or_default() {
            let matching_row = find_matching_row(planned.iter().map(|(_, row)| *row), found.1);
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

/// Returns true for an include whose result was unknown at plan time, so its tasks are not in the
/// plan.
fn is_unknown_include(task: &PlannedTask, row: &Row) -> bool {
    row.is_unknown() && playbook::short_name(&task.module).starts_with("include")
}

/// Returns true if a task unexpectedly failed and was rescued or ignored, so tasks that are not in
/// the plan may follow.
fn is_unexpected_handled_failure(expected: Option<&Row>, found: &Row) -> bool {
    found.is_tolerated_failure() && !expected.is_some_and(Row::is_tolerated_failure)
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

/// Returns the differences between a task's planned and found results as (resource, expected,
/// found). The changes in `unapplied_changes`, planned for tasks that failed, may be made by this
/// one.
fn differences(
    expected: Option<&Row>,
    found: &Row,
    rules: Rules,
    unapplied_changes: &[&PlannedChange],
) -> Vec<(String, String, String)> {
    let no_differences = Vec::new();
    let planned = match expected {
        Some(row) if row.is_unknown() => return no_differences,
        Some(row) => &row.changes,
        None => &no_planned_changes(),
    };
    if found.is_unknown() {
        if rules.is_legacy {
            return no_differences;
        }
        let reason = found.reason.clone().unwrap_or_default();
        return vec![(
            "what the task depends on".into(),
            "known".into(),
            format!("{reason} (known after apply)"),
        )];
    }
    let mut all = Vec::new();
    // Use a queue, because the changes are usually in the same order.
    let mut unmatched: VecDeque<&PlannedChange> = found.changes.iter().collect();
    // A newer version may depend on other packages.
    let may_add_dependencies = planned.iter().any(has_unknown_version)
        && found.changes.iter().any(is_package_install_or_update);
    let is_expected =
        |change: &PlannedChange| may_add_dependencies && is_package_install_or_update(change);
    for change in planned {
        match find_matching_change(change, &unmatched).and_then(|index| unmatched.remove(index)) {
            Some(other) if other.action != change.action && !has_unknown_before_state(change) => {
                all.push((resource_label(change), describe_change(change), describe_change(other)))
            }
            Some(other) => all.extend(field_differences(change, other, rules)),
            // Something earlier may already have made this change.
            None if rules.requires_all_changes
                && !has_unknown_before_state(change)
                && !is_expected(change) =>
            {
                all.push((
                    resource_label(change),
                    describe_change(change),
                    "no such change is needed".into(),
                ))
            }
            None => {}
        }
    }
    unmatched.retain(|found| {
        !is_expected(found)
            && !planned.iter().any(|change| {
                creates_planned_parent(change, found) || only_sets_attributes_below(change, found)
            })
    });
    // If a failed task was ignored, a later one may make its change.
    let is_same = |planned: &PlannedChange, found: &PlannedChange| {
        (&planned.kind, &planned.name) == (&found.kind, &found.name)
    };
    unmatched.retain(|found| {
        !unapplied_changes.iter().any(|planned| {
            is_same(planned, found) && field_differences(planned, found, rules).is_empty()
        })
    });
    if !rules.is_partly_known {
        all.extend(
            unmatched.into_iter().map(|change| {
                (resource_label(change), "no change".into(), describe_change(change))
            }),
        );
    }
    all
}

/// Returns the index of the found change that corresponds to a planned one.
fn find_matching_change(
    planned: &PlannedChange,
    found: &VecDeque<&PlannedChange>,
) -> Option<usize> {
    let is_same_resource =
        |other: &PlannedChange| (&planned.kind, &planned.name) == (&other.kind, &other.name);
    if !has_unknown_before_state(planned) || planned.fields.is_empty() {
        return found.iter().position(|other| is_same_resource(other));
    }
    // Some of a unit's changes may not be needed. For a file to be removed, the old content was
    // unknown.
    let shares_field = |other: &PlannedChange| {
        other.fields.iter().any(|field| {
            planned.fields.iter().any(|planned_field| planned_field.name == field.name)
        })
    };
    let is_matching_removal = |other: &PlannedChange| {
        let both_delete = planned.action == Action::Delete && other.action == Action::Delete;
        both_delete && is_path(&planned.kind) && is_path(&other.kind) && planned.name == other.name
    };
    found.iter().position(|other| {
        is_same_resource(other) && shares_field(other) || is_matching_removal(other)
    })
}

/// Returns true for the number of files in a directory that is removed. Only plans count them, and
/// the number may change before the apply.
pub(crate) fn is_file_count(change: &PlannedChange, field: &PlannedField) -> bool {
    change.action == Action::Delete && matches!(field.name.as_str(), FILE_COUNT | MIN_FILE_COUNT)
}

/// Returns true if `found` creates a parent directory of a planned file, where a package was
/// expected to provide both.
fn creates_planned_parent(planned: &PlannedChange, found: &PlannedChange) -> bool {
    let creates_directory =
        found.action == Action::Create && found.kind == "directory" && is_path(&planned.kind);
    creates_directory
        && has_unknown_before_state(planned)
        && planned.name != found.name
        && Path::new(&planned.name).starts_with(&found.name)
}

/// Returns true if `found` only sets the mode, owner or group under a directory whose contents were
/// unknown to `planned`.
fn only_sets_attributes_below(planned: &PlannedChange, found: &PlannedChange) -> bool {
    let is_below = planned.fields.iter().any(|field| field.name == BELOW)
        && Path::new(&found.name).starts_with(&planned.name);
    let only_attributes = || {
        found.fields.iter().all(|field| matches!(field.name.as_str(), "mode" | "owner" | "group"))
    };
    is_below && is_path(&found.kind) && found.action == Action::Update && only_attributes()
}

fn no_planned_changes() -> Vec<PlannedChange> {
    Vec::new()
}

/// Returns a change's resource as `kind name`, shortened for messages.
fn resource_label(change: &PlannedChange) -> String {
    format!("{} {}", change.kind, brief(&Value::str(&change.name), 100))
}

/// Describes a change in a few words, such as `to create` or `to change (mode, owner)`.
fn describe_change(change: &PlannedChange) -> String {
    let verb = match change.action {
        Action::Create => "to create",
        Action::Update => "to change",
        Action::Delete => "to remove",
        Action::Run => "to run",
    };
    let names: Vec<&str> = change.fields.iter().map(|f| f.name.as_str()).collect();
    if change.action == Action::Update && !names.is_empty() {
        format!("{verb} ({})", names.join(", "))
    } else {
        verb.into()
    }
}

/// Returns true for a package whose version is known only after apply.
fn has_unknown_version(change: &PlannedChange) -> bool {
    let is_unresolved = |field: &PlannedField| {
        is_minimum_version(&change.kind, &field.name, &field.after) || is_unknown(&field.after)
    };
    is_package_install_or_update(change)
        && change.fields.iter().any(|field| field.name == "version" && is_unresolved(field))
}

/// Returns true if a value is the "known after apply" placeholder.
fn is_unknown(value: &Value) -> bool {
    value.to_json() == Value::unknown("").to_json()
}

/// Returns true if a package's version is now "the planned version or newer", because the host's
/// package lists have gone stale. The exact version is checked against the plan once they are
/// refreshed.
fn is_planned_version_or_newer(planned: &PlannedField, current: &PlannedField) -> bool {
    let minimum_version = current.after.as_str().and_then(|version| version.strip_suffix(OR_NEWER));
    minimum_version.is_some() && minimum_version == planned.after.as_str()
}

/// Returns true if a service that the plan restarts or reloads, without knowing whether it would be
/// running, is started instead.
fn starts_instead_of_restarting(planned: &PlannedField, current: &PlannedField) -> bool {
    let restarts =
        planned.name == "state" && matches!(planned.after.as_str(), Some("restarted" | "reloaded"));
    restarts && has_unknown_old_value(planned) && current.after.as_str() == Some("started")
}

/// Returns true for any package change other than a removal.
fn is_package_install_or_update(change: &PlannedChange) -> bool {
    change.kind == "package" && change.action != Action::Delete
}

/// Returns true if a planned change covers the action of a found one. If the plan did not know
/// whether the resource would exist, creating and updating it are interchangeable. Removing it is
/// not.
fn covers_action(planned: &PlannedChange, found: &PlannedChange) -> bool {
    planned.action == found.action
        || has_unknown_before_state(planned)
            && planned.action != Action::Delete
            && found.action != Action::Delete
}

/// Returns true if the plan did not know the state before the change.
fn has_unknown_before_state(change: &PlannedChange) -> bool {
    change.fields.iter().any(has_unknown_old_value)
        || change.fields.is_empty() && change.brought_by.is_some()
}

/// Returns true if the plan did not know an attribute's value before the change.
fn has_unknown_old_value(field: &PlannedField) -> bool {
    field.seal.as_ref().is_some_and(|fingerprint| fingerprint.before.is_none())
}

/// Compares the attributes of a planned and a found change. Returns each difference as (attribute,
/// expected, found).
fn field_differences(
    planned: &PlannedChange,
    found: &PlannedChange,
    rules: Rules,
) -> Vec<(String, String, String)> {
    let name = |field: &str| format!("{}: {field}", resource_label(planned));
    let mut differences = Vec::new();
    for field in planned.fields.iter().filter(|field| !is_file_count(planned, field)) {
        let Some(other) = found.fields.iter().find(|f| f.name == field.name) else {
            if rules.requires_all_changes && !has_unknown_old_value(field) {
                differences.push((
                    name(&field.name),
                    format_value(field, &field.before),
                    "as declared".into(),
                ));
            }
            continue;
        };
        let is_now_unknown = other.partial.is_some()
            || other.seal.as_ref().is_some_and(|fingerprint| {
                fingerprint.before.is_none() || fingerprint.after.is_none()
            });
        if rules.is_legacy
            && rules.checks_displayed_text
            && is_now_unknown
            && field.seal != other.seal
        {
            continue;
        }
        let old_value_differs = |(saved, current): (&Fingerprint, &Fingerprint)| {
            saved.before.is_some() && saved.before != current.before
        };
        if field.seal.as_ref().zip(other.seal.as_ref()).is_some_and(old_value_differs) {
            let found = staleness::describe_changed_lines(field, other, CommonSide::After)
                .unwrap_or_else(|| format_value(other, &other.before));
            differences.push((name(&field.name), format_value(field, &field.before), found));
            continue;
        }
        if field.partial.is_some() && other.partial != field.partial {
            if !matches_known_part(field, other) {
                differences.push((
                    format!("{} to be", name(&field.name)),
                    "the text that is shown".into(),
                    "another text".into(),
                ));
            }
            continue;
        }
        if planned.kind == "package" && is_planned_version_or_newer(field, other)
            || starts_instead_of_restarting(field, other)
        {
            continue;
        }
        let edited_plan_messages = || {
            (
                "as shown".to_owned(),
                "not what would be applied: the plan file was edited".to_owned(),
            )
        };
        let (Some(fingerprint), Some(current)) = (&field.seal, &other.seal) else {
            if rules.checks_displayed_text
                && (field.seal.is_some() != other.seal.is_some()
                    || !is_displayed_correctly(field, other))
            {
                differences.push((
                    name(&field.name),
                    edited_plan_messages().0,
                    edited_plan_messages().1,
                ));
            }
            continue;
        };
        if fingerprint.after.is_some() && !fingerprint.has_same_new_value(current) {
            let found = staleness::describe_changed_lines(field, other, CommonSide::Before)
                .unwrap_or_else(|| format_value(other, &other.after));
            differences.push((
                format!("{} to be", name(&field.name)),
                format_value(field, &field.after),
                found,
            ));
        } else if rules.checks_displayed_text
            && !is_minimum_version(&planned.kind, &field.name, &field.after)
            && !is_displayed_correctly(field, other)
        {
            differences.push((
                name(&field.name),
                edited_plan_messages().0,
                edited_plan_messages().1,
            ));
        }
    }
    // A new resource has attributes that no task declares.
    let is_created = has_unknown_before_state(planned) && found.action == Action::Create;
    let is_implied_by_creation = |f: &&PlannedField| {
        is_created && matches!(f.name.as_str(), "state" | "mode" | "owner" | "group")
    };
    let was_not_recorded = |f: &&PlannedField| rules.is_legacy && f.name == ARGUMENTS_FIELD;
    let new = found.fields.iter().filter(|f| {
        planned.fields.iter().all(|p| p.name != f.name)
            && !is_implied_by_creation(f)
            && !was_not_recorded(f)
            && !is_file_count(found, f)
    });
    differences.extend(new.map(|field| {
        (name(&field.name), "as declared".into(), format_value(field, &field.before))
    }));
    differences
}

/// Returns true if the plan displays an attribute as it is now. Unknown parts must be marked as
/// such.
fn is_displayed_correctly(planned: &PlannedField, current: &PlannedField) -> bool {
    let (is_before_known, is_after_known) =
        planned.seal.as_ref().map_or((true, true), |fingerprint| {
            (fingerprint.before.is_some(), fingerprint.after.is_some())
        });
    let values_match = |is_known: bool, planned: &Value, current: &Value| {
        let (planned, current) = (planned.to_json(), current.to_json());
        planned == current || !is_known && planned == Value::unknown("").to_json()
    };
    match (&planned.diff, &current.diff) {
        (None, None) => {
            values_match(is_before_known, &planned.before, &current.before)
                && values_match(is_after_known, &planned.after, &current.after)
        }
        (Some(planned), Some(current)) if is_before_known => planned == current,
        // If the old content was unknown, the plan showed the whole text, which must contain every
        // line found now.
        (Some(planned), Some(current)) => {
            let planned = lines_after(planned);
            lines_after(current).iter().all(|(number, line)| planned.get(number) == Some(line))
        }
        (None, Some(_)) => !is_after_known || !is_before_known,
        (Some(_), None) => !is_before_known,
    }
}

/// Returns true if the current text matches the part that the plan showed. Content that neither
/// side shows is ignored.
fn matches_known_part(planned: &PlannedField, current: &PlannedField) -> bool {
    match (&planned.diff, &current.diff, planned.partial) {
        (Some(planned), Some(current), Some(Partial::Gaps)) => {
            part::produces_planned_text(planned, current)
        }
        (Some(planned), Some(current), _) => part::adds_only_planned_lines(planned, current),
        (None, None, Some(Partial::Gaps)) => match (planned.after.as_str(), current.after.as_str())
        {
            (Some(planned), Some(current)) => {
                current.contains(REDACTED) || part::matches_pattern(planned, current)
            }
            _ => true,
        },
        _ => true,
    }
}

/// Returns the lines of the new text that appear in a unified diff, by line number.
fn lines_after(diff: &str) -> HashMap<usize, &str> {
    let mut number = 0;
    let mut lines = HashMap::new();
    for line in diff.split_terminator('\n') {
        if let Some(range) = line.strip_prefix("@@ -").and_then(|rest| rest.split_once(" +")) {
            number =
                range.1.split([',', ' ']).next().and_then(|first| first.parse().ok()).unwrap_or(0);
        } else if let Some(text) = line.strip_prefix(['+', ' ']) {
            lines.insert(number, text);
            number += 1;
        }
    }
    lines
}

/// Returns an attribute's value shortened for a message, or "another text" if the attribute is
/// shown as a diff.
fn format_value(field: &PlannedField, value: &Value) -> String {
    match &field.diff {
        Some(_) => "another text".into(),
        None => brief(value, 60),
    }
}

impl Row {
    /// Returns a successful result without changes.
    fn unchanged_result() -> Row {
        use crate::event::{Changed, Status};
        Row {
            status: Status::Ok,
            changed: Changed::No,
            failed: false,
            reason: None,
            delegate: None,
            changes: Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests;

//! What a reviewed plan permits one task to do on one host.

use super::Rules;
use super::change::{
    covers_action, creates_planned_parent, describe_change, field_differences,
    has_unknown_before_state, has_unknown_version, is_package_install_or_update,
    only_sets_attributes_below, resource_label,
};
use crate::event::Status;
use crate::unreported::UnreportedAction;
use crate::{PlannedChange, PlannedField, PlannedResult, partial_match};
use host::review::UNPREDICTABLE_TASK;
use language::vault::REDACTED;
use protocol::change::Action;
use protocol::messages::ReviewedPackages;
use protocol::protection::is_path_kind as is_path;
use protocol::review::{ReviewedChange, ReviewedField};
use protocol::value::UNKNOWN_PLACEHOLDER;
use std::collections::HashSet;
use std::path::Path;

/// The attribute of a planned change that holds the arguments of an external module.
pub const ARGUMENTS_FIELD: &str = "module arguments";

/// A loop item's request carries at most this many changes per resource name, so that the total
/// size of all requests grows linearly. The agent queries the controller for the rest.
const MAX_SENT_PER_NAME: usize = 32;

/// A difference from the plan: the resource or attribute, what was expected, and what was found.
pub(super) type Difference = (String, String, String);

/// The reviewed changes and allowances of one task on one host.
#[derive(Default)]
pub struct TaskReview {
    /// Sorted by name.
    changes: Vec<PlannedChange>,
    /// Changes whose names are partly redacted or unknown.
    patterns: Vec<PlannedChange>,
    /// The kinds and names of unreported actions.
    unreported: HashSet<(String, String)>,
    /// The subjects that the task may act on if the plan shows it as known after apply. An empty
    /// subject matches anything.
    unknown_subjects: Vec<String>,
    /// True if a package's version is unknown, and so are its dependencies.
    has_unknown_package_version: bool,
    is_legacy: bool,
}

impl TaskReview {
    /// Collects what a task's rows and unreported actions permit. `inherited` are changes of
    /// earlier tasks that failed and were ignored or rescued: this task may make them instead.
    pub(super) fn new<'a>(
        rows: impl Iterator<Item = &'a PlannedResult>,
        unreported: &[UnreportedAction],
        inherited: &'a [PlannedChange],
        is_legacy: bool,
    ) -> TaskReview {
        let mut review = TaskReview { is_legacy, ..TaskReview::default() };
        let mut changes: Vec<&PlannedChange> = inherited.iter().collect();
        for row in rows {
            // Earlier releases did not list a task that may run if it was declared to change
            // nothing.
            let is_unknown = row.is_unknown() || is_legacy && row.status == Status::Unknown;
            if !is_unknown {
                changes.extend(&row.changes);
            } else if row.changes.is_empty() {
                review.unknown_subjects.push(String::new());
            } else {
                review
                    .unknown_subjects
                    .extend(row.changes.iter().map(|change| change.name.clone()));
                changes.extend(&row.changes);
            }
        }
        for action in unreported {
            if action.unknown {
                review.unknown_subjects.push(action.name.clone());
            } else {
                review.unreported.insert((action.kind.clone(), action.name.clone()));
            }
        }
        review.has_unknown_package_version =
            changes.iter().any(|change| has_unknown_version(change));
        (review.patterns, review.changes) =
            changes.into_iter().cloned().partition(|change| is_pattern(&change.name));
        review.changes.sort_by(|a, b| a.name.cmp(&b.name));
        review
    }

    /// Returns the review of a task that may do anything: one from an include that the plan shows
    /// as known after apply.
    pub(super) fn unrestricted() -> TaskReview {
        TaskReview { unknown_subjects: vec![String::new()], ..TaskReview::default() }
    }

    /// Returns true if the plan shows the task as known after apply for this subject: a path, a
    /// name or a command line.
    pub fn allows_subject(&self, subject: &str) -> bool {
        self.unknown_subjects.iter().any(|pattern| {
            pattern.is_empty() || partial_match::matches_pattern(pattern.trim(), subject.trim())
        })
    }

    /// Returns true if the plan comes from a release that did not list unreported actions, such as
    /// commands with `changed_when: false`.
    pub fn is_legacy(&self) -> bool {
        self.is_legacy
    }

    /// Returns true if the plan lists an external module with the arguments that `call` has in its
    /// field `ARGUMENTS_FIELD`. Arguments are compared by their fingerprint (`seal`).
    pub fn lists_external_module(&self, call: &PlannedChange) -> bool {
        let arguments = |change: &PlannedChange| {
            change.fields.iter().find(|field| field.name == ARGUMENTS_FIELD)?.seal.clone()
        };
        let is_same_module = |planned: &&PlannedChange| {
            planned.kind == call.name || (&planned.kind, &planned.name) == (&call.kind, &call.name)
        };
        let has_same_arguments =
            |planned: &PlannedChange| match arguments(planned).zip(arguments(call)) {
                Some((planned, current)) => planned.has_same_new_value(&current),
                None => self.is_legacy,
            };
        let is_unreported = self
            .unreported
            .iter()
            .any(|(kind, name)| *kind == call.name || (kind, name) == (&call.kind, &call.name));
        is_unreported
            || self
                .changes
                .iter()
                .chain(&self.patterns)
                .filter(is_same_module)
                .any(has_same_arguments)
    }

    /// Returns how a change differs from what was reviewed. The result is empty if the change is
    /// permitted.
    pub(super) fn differences(&self, found: &PlannedChange) -> Vec<Difference> {
        if self.permits_implicitly(found) {
            return Vec::new();
        }
        let rules = Rules {
            requires_all_changes: false,
            checks_displayed_text: false,
            is_partly_known: false,
            is_legacy: self.is_legacy,
        };
        let patterns = self
            .patterns
            .iter()
            .filter(|planned| partial_match::matches_pattern(&planned.name, &found.name));
        let mut closest_match: Option<Vec<Difference>> = None;
        for planned in self.changes_named(&found.name).iter().chain(patterns) {
            // The type of a file to be removed may be unknown at plan time.
            let removes = planned.action == Action::Delete
                && found.action == Action::Delete
                && has_unknown_before_state(planned);
            if planned.kind != found.kind
                && !(removes && is_path(&planned.kind) && is_path(&found.kind))
            {
                continue;
            }
            let differences = if covers_action(planned, found) {
                field_differences(planned, found, rules)
            } else {
                vec![(resource_label(planned), describe_change(planned), describe_change(found))]
            };
            if differences.is_empty() {
                return differences;
            }
            closest_match = closest_match
                .filter(|closest_match| closest_match.len() <= differences.len())
                .or(Some(differences));
        }
        closest_match.unwrap_or_else(|| {
            vec![(resource_label(found), "no change".into(), describe_change(found))]
        })
    }

    /// Returns true if a change is not listed itself but is implied by a listed one.
    fn permits_implicitly(&self, found: &PlannedChange) -> bool {
        let is_unreported = |(kind, name): &(String, String)| {
            *kind == found.kind
                && is_pattern(name)
                && partial_match::matches_pattern(name, &found.name)
        };
        let ancestors = Path::new(&found.name)
            .ancestors()
            .filter_map(Path::to_str)
            .flat_map(|name| self.changes_named(name));
        self.unreported.contains(&(found.kind.clone(), found.name.clone()))
            || self.unreported.iter().any(is_unreported)
            || self.has_unknown_package_version && is_package_install_or_update(found) && self.changes_named(&found.name).is_empty()
            // The task's changes are still checked when it records them.
            || found.kind == UNPREDICTABLE_TASK && !(self.changes.is_empty() && self.patterns.is_empty())
            || is_path(&found.kind) && self.changes_below(&found.name).iter().any(|planned| creates_planned_parent(planned, found))
            || is_path(&found.kind) && ancestors.into_iter().any(|planned| only_sets_attributes_below(planned, found))
    }

    /// Returns the changes to resources with this name.
    fn changes_named(&self, name: &str) -> &[PlannedChange] {
        self.changes_in_range(name, |other| other == name)
    }

    /// Returns the changes to paths below a directory.
    fn changes_below(&self, directory: &str) -> &[PlannedChange] {
        let prefix = format!("{}/", directory.trim_end_matches('/'));
        self.changes_in_range(&prefix, |other| other.starts_with(&prefix))
    }

    /// Returns the changes starting at the name `first`, for as long as their names satisfy
    /// `is_in_range`.
    fn changes_in_range(
        &self,
        first: &str,
        is_in_range: impl Fn(&str) -> bool,
    ) -> &[PlannedChange] {
        let rest =
            &self.changes[self.changes.partition_point(|change| change.name.as_str() < first)..];
        &rest[..rest.partition_point(|change| is_in_range(&change.name))]
    }

    /// Returns the changes that the agent can check by itself. For a loop item, `subject` selects
    /// those that it is likely to need.
    pub fn changes_for_agent(&self, subject: Option<&str>) -> Vec<ReviewedChange> {
        let Some(subject) =
            subject.filter(|_| self.changes.len() + self.unreported.len() > MAX_SENT_PER_NAME)
        else {
            let unreported = self.unreported.iter().map(|(kind, name)| reviewed_run(kind, name));
            return self.changes.iter().map(to_reviewed_change).chain(unreported).collect();
        };
        let ancestor_changes = Path::new(subject)
            .ancestors()
            .filter_map(Path::to_str)
            .flat_map(|name| self.changes_named(name).iter().take(MAX_SENT_PER_NAME));
        let command = ("command".to_owned(), subject.to_owned());
        let unreported = self.unreported.get(&command).map(|(kind, name)| reviewed_run(kind, name));
        ancestor_changes
            .chain(self.changes_below(subject))
            .map(to_reviewed_change)
            .chain(unreported)
            .collect()
    }

    /// Returns the reviewed packages, which the agent uses to decide whether the task may join an
    /// earlier task's transaction. `come` lists installs and updates, `go` lists removals, and
    /// `open` is true if the dependencies are unknown.
    pub fn packages(&self) -> ReviewedPackages {
        let version = |change: &PlannedChange| {
            let field = change.fields.iter().find(|field| field.name == "version")?;
            field.after.as_str().filter(|_| !has_unknown_version(change)).map(str::to_owned)
        };
        let packages = self.changes.iter().filter(|change| change.kind == "package");
        let (removals, installs): (Vec<_>, Vec<_>) =
            packages.partition(|change| change.action == Action::Delete);
        ReviewedPackages {
            come: installs
                .into_iter()
                .map(|change| (change.name.clone(), version(change)))
                .collect(),
            go: removals.into_iter().map(|change| change.name.clone()).collect(),
            open: self.has_unknown_package_version,
        }
    }
}

/// Returns true if a name has placeholders for unknown or redacted parts.
fn is_pattern(name: &str) -> bool {
    name.contains(UNKNOWN_PLACEHOLDER) || name.contains(REDACTED)
}

/// Returns the entry that permits the agent to run a command or similar action.
fn reviewed_run(kind: &str, name: &str) -> ReviewedChange {
    ReviewedChange::new(Some(Action::Run), kind.to_owned(), name.to_owned(), Vec::new())
}

/// Converts a planned change for the agent. Partly known content is omitted, because only the
/// controller can compare it.
fn to_reviewed_change(change: &PlannedChange) -> ReviewedChange {
    let field = |field: &PlannedField| {
        let fingerprint = field.seal.clone().filter(|_| field.partial.is_none())?;
        Some(ReviewedField::new(field.name.clone(), fingerprint.before, fingerprint.after))
    };
    let action = Some(change.action)
        .filter(|action| !has_unknown_before_state(change) || *action == Action::Delete);
    ReviewedChange::new(
        action,
        change.kind.clone(),
        change.name.clone(),
        change.fields.iter().filter_map(field).collect(),
    )
}

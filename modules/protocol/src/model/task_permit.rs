//! All changes that a reviewed plan permits one task to make, indexed so that each actual change is
//! checked only against the planned ones that can concern it.

use super::permit::{Verdict, check};
use super::planned::{Attribute, Certainty, PlannedValue, ResourceChange};
use crate::value::Value;
use serde::{Deserialize, Serialize};
use std::path::Path;

/// A loop item's request carries at most this many changes per resource name, so that the total
/// size of all requests grows linearly. The agent asks the controller about the rest.
const MAX_SENT_PER_NAME: usize = 32;

/// The planned changes of one task on one host.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct TaskPermit {
    /// The changes with exact names, sorted by name.
    exact: Vec<ResourceChange>,
    /// The changes whose names have gaps.
    patterns: Vec<ResourceChange>,
    /// The position in [`TaskPermit::changes`] of one that implies the most changes to resources
    /// that are not listed, such as dependencies.
    broadest: Option<usize>,
    /// In an excerpt: the paths whose previous state the plan did not know, sorted.
    unseen_paths: Vec<String>,
    /// True for an excerpt that lacks some of the changes.
    is_partial: bool,
}

impl TaskPermit {
    /// Creates the permit for these changes.
    pub fn new(changes: impl IntoIterator<Item = ResourceChange>) -> TaskPermit {
        let (patterns, mut exact): (Vec<_>, Vec<_>) =
            changes.into_iter().partition(|change| change.name_pattern.is_some());
        exact.sort_by(|a, b| a.resource.name.cmp(&b.resource.name));
        let all = || exact.iter().chain(&patterns);
        let broadest = all()
            .position(ResourceChange::has_open_version)
            .or_else(|| all().position(|change| change.certainty != Certainty::Unreported));
        TaskPermit { exact, patterns, broadest, unseen_paths: Vec::new(), is_partial: false }
    }

    /// Returns all planned changes.
    pub fn changes(&self) -> impl Iterator<Item = &ResourceChange> {
        self.exact.iter().chain(&self.patterns)
    }

    /// Returns true if no change is permitted.
    pub fn is_empty(&self) -> bool {
        self.exact.is_empty() && self.patterns.is_empty()
    }

    /// Returns true if a change to a resource with exactly this name is planned.
    pub fn lists(&self, name: &str) -> bool {
        !self.named(name).is_empty()
    }

    /// Returns true if the plan certainly has no change to a resource with this name.
    pub fn omits(&self, name: &str) -> bool {
        !self.is_partial && !self.lists(name)
    }

    /// Returns true if this excerpt's plan changes a path that an earlier task may create, so that
    /// it could not tell whether the path is a link.
    pub fn is_unseen_path(&self, path: &str) -> bool {
        self.unseen_paths.binary_search_by(|other| other.as_str().cmp(path)).is_ok()
    }

    /// Returns true if a planned change permits `actual`.
    pub fn permits(&self, actual: &ResourceChange) -> bool {
        self.verdicts(actual).any(|(_, verdict)| verdict.is_allowed())
    }

    /// Checks `actual` against each planned change that can concern it.
    pub fn verdicts<'a>(
        &'a self,
        actual: &'a ResourceChange,
    ) -> impl Iterator<Item = (&'a ResourceChange, Verdict<'a>)> {
        let named = self.named(&actual.resource.name);
        let ancestors = ancestors(&actual.resource.name).skip(1).flat_map(|name| self.named(name));
        // A package that the plan lists is held to its planned version.
        let is_listed_package = actual.installs_package() && !named.is_empty();
        let others =
            (self.patterns.iter().chain(self.broadest.and_then(|at| self.changes().nth(at))))
                .filter(move |planned| !(is_listed_package && planned.has_open_version()));
        let candidates =
            named.iter().chain(others).chain(ancestors).chain(self.below(&actual.resource.name));
        candidates.map(move |planned| (planned, check(planned, actual)))
    }

    /// Returns the changes that an agent can check by itself, reduced to their fingerprints. For a
    /// loop item, `subject` selects those that it is likely to need.
    ///
    /// The excerpt never permits more than the whole.
    pub fn excerpt(&self, subject: Option<&str>) -> TaskPermit {
        let selected: Vec<_> = match subject.filter(|_| self.exact.len() > MAX_SENT_PER_NAME) {
            None => self.exact.iter().collect(),
            Some(subject) => ancestors(subject)
                .flat_map(|name| self.named(name).iter().take(MAX_SENT_PER_NAME))
                .chain(self.below(subject))
                .collect(),
        };
        let exact: Vec<_> = selected.iter().copied().filter_map(fingerprints_only).collect();
        let is_whole = exact.len() == self.exact.len();
        let mut excerpt = TaskPermit::new(exact);
        // A package that is missing from the excerpt would pass as a dependency of another.
        excerpt.broadest.take_if(|_| !is_whole);
        excerpt.is_partial = !is_whole;
        let unseen = selected
            .into_iter()
            .filter(|change| change.is_unknown_before() && change.resource.kind().is_path());
        excerpt.unseen_paths = unseen.map(|change| change.resource.name.clone()).collect();
        excerpt.unseen_paths.sort();
        excerpt
    }

    fn named(&self, name: &str) -> &[ResourceChange] {
        self.range(name, |other| other == name)
    }

    /// Returns the changes to paths below a directory.
    fn below(&self, directory: &str) -> &[ResourceChange] {
        let prefix = format!("{}/", directory.trim_end_matches('/'));
        self.range(&prefix, |other| other.starts_with(&prefix))
    }

    /// Returns the changes from the name `first` on, for as long as their names are in range.
    fn range(&self, first: &str, is_in_range: impl Fn(&str) -> bool) -> &[ResourceChange] {
        let rest = &self.exact
            [self.exact.partition_point(|change| change.resource.name.as_str() < first)..];
        &rest[..rest.partition_point(|change| is_in_range(&change.resource.name))]
    }
}

/// Returns a name, and then its parent directories if it is a path.
fn ancestors(name: &str) -> impl Iterator<Item = &str> {
    Path::new(name).ancestors().filter_map(Path::to_str)
}

/// Returns a change without its values. Returns `None` if it cannot be checked that way: partly
/// known text must be compared with a redacted diff, which only the controller has.
fn fingerprints_only(change: &ResourceChange) -> Option<ResourceChange> {
    let reduce = |value: &PlannedValue| match value {
        PlannedValue::Known { fingerprint, .. } | PlannedValue::Secret { fingerprint, .. } => {
            Some(PlannedValue::Known {
                value: Value::Null,
                fingerprint: Some(fingerprint.clone()?),
            })
        }
        PlannedValue::Unknown { .. } => Some(PlannedValue::Unknown { cause: None }),
        PlannedValue::MinimumVersion(_) => Some(value.clone()),
        PlannedValue::Partial { .. } => None,
    };
    let attribute = |attribute: &Attribute| {
        Some(Attribute {
            name: attribute.name.clone(),
            before: reduce(&attribute.before)?,
            after: reduce(&attribute.after)?,
            diff: None,
        })
    };
    Some(ResourceChange {
        attributes: change.attributes.iter().map(attribute).collect::<Option<_>>()?,
        ..ResourceChange::new(change.action, change.resource.clone(), change.certainty)
    })
}

#[cfg(test)]
mod tests;

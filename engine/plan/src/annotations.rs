//! What a reviewer needs to know about a plan besides its changes: the groups of its hosts, what it
//! was compared with, and the verdicts of rules.

use crate::PlannedResult;
use crate::calls::{Grant, HostCalls};
use crate::causes::Cause;
use crate::hidden_values::SealedTrace;
use crate::review::Review;
use crate::rules::{ChangeClass, Verdict};
use indexmap::IndexMap;
use language::diagnostic::{Diagnostic, Kind, Result};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::path::Path;

/// The annotations of a plan. They are stored as top-level fields of its file.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Annotations {
    /// The plan's hosts by inventory group, without the group `all`.
    #[serde(skip_serializing_if = "IndexMap::is_empty")]
    pub groups: IndexMap<String, Vec<String>>,
    /// True if each result names the delegate of all its changes. Earlier releases recorded only
    /// the delegate of a loop's last item.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub names_delegates: bool,
    /// False for plans of releases that took more for granted: an HTTP answer after a change, a host's
    /// file after a command, and the removal of what a script may create.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub uses_footprints: bool,
    /// `--prune-only`.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub prune_only: Vec<protocol::change::ResourcePattern>,
    /// `--prune-except`.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub prune_except: Vec<protocol::change::ResourcePattern>,
    /// True if the plan was made with `--observe`.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_observed: bool,
    /// The ansible-core version whose rules the plan was made with, unless it is the default.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ansible_core: Option<String>,
    /// The reviewed calls. `None` in plans from releases that recorded only the subject of an
    /// unknown task, and in plans that cannot be applied.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub calls: Option<Vec<HostCalls>>,
    /// The registered results that the unknown tasks wait for.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub causes: BTreeSet<Cause>,
    /// The restarts that hit all hosts of a group at once.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub simultaneous_restarts: Vec<crate::restarts::SimultaneousRestart>,
    /// The texts that the plan replaces with placeholders.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) hidden: Vec<SealedTrace>,
    /// For a plan without `calls`: what its tasks would be granted if it were saved.
    #[doc(hidden)]
    #[serde(skip)]
    pub unsaved_grants: BTreeSet<Grant>,
    /// The revision that the planned one was compared with.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub base: Option<Base>,
    /// True if the changes are differences between two revisions, found without contacting hosts.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_diff: bool,
    /// The hosts of a diff that stand for those of an inventory that was not read.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub placeholder_hosts: Vec<String>,
    /// For a diff of roles without a project: the OS family of each made-up host.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    pub role_platforms: std::collections::BTreeMap<String, String>,
    /// For a diff: the assumption under which a play was evaluated, by the play's index.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    pub assumptions: std::collections::BTreeMap<usize, String>,
    /// The snapshot that a diff took its facts from.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub snapshot: Option<Snapshot>,
    /// What a diff found besides the changes to resources.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub review: Option<Review>,
    /// The changes that the base revision would make too.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    drift: BTreeSet<Position>,
    /// `--fail-on`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fail_on: Vec<ChangeClass>,
    /// The results of the rules that were checked.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub verdicts: Vec<Verdict>,
    /// Set if the plan is that of an undo.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undo: Option<UndoSummary>,
}

/// What an undo reverts, and what it does not.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct UndoSummary {
    /// The IDs of the runs, oldest first.
    pub runs: Vec<String>,
    /// The project of those runs.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub project: Option<String>,
    /// True if a host keeps those of the runs that had succeeded on it before its last change.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keeps_successes: bool,
    /// `--remove-packages`.
    pub removes_packages: bool,
    /// Descriptions of what is not undone. Each starts with its hosts.
    #[serde(rename = "remains")]
    pub unrestored: Vec<String>,
    /// The resources whose restoration may grant access again. Each starts with its hosts.
    pub access_warnings: Vec<String>,
}

impl UndoSummary {
    /// Returns `access_warnings` and what cannot be undone (`unrestored`) as warnings for a plan.
    pub fn warnings(&self) -> Vec<String> {
        let access = self.access_warnings.iter();
        let access = access.map(|text| format!("may restore access that was revoked on {text}"));
        access
            .chain(self.unrestored.iter().map(|text| format!("cannot be undone on {text}")))
            .collect()
    }
}

/// The revision that a plan or diff is relative to.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Base {
    /// The revision as the user named it.
    pub revision: String,
    /// The ID of its commit.
    pub commit: String,
}

impl Base {
    /// Creates a base from the revision's name and the ID of its commit.
    pub fn new(revision: String, commit: String) -> Base {
        Base { revision, commit }
    }
}

/// When the snapshot of a diff was recorded.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Snapshot {
    /// The time of recording, in RFC 3339.
    #[serde(rename = "made")]
    pub recorded_at: String,
    /// The snapshot's age when the diff was made.
    pub age_seconds: u64,
}

impl Snapshot {
    /// Describes a snapshot by its time of recording and its age.
    pub fn new(recorded_at: String, age_seconds: u64) -> Snapshot {
        Snapshot { recorded_at, age_seconds }
    }
}

/// The position of a change in a plan, or of a task's whole result if `change` is `None`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Position {
    play: usize,
    task: usize,
    host: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    change: Option<usize>,
}

impl Annotations {
    /// Reads the annotations from a plan file. A plan from a release without them has none.
    ///
    /// # Errors
    /// If the file cannot be read, or with kind `Stale` if it is damaged.
    pub fn read(path: &Path) -> Result<Annotations> {
        let bytes = std::fs::read(path).map_err(|e| language::files::file_read_error(path, &e))?;
        let corrupt_plan_error =
            || Diagnostic::new(Kind::Stale, format!("the plan `{}` is damaged", path.display()));
        serde_json::from_slice(&bytes)
            .map_err(|e| Box::new(corrupt_plan_error().note(e.to_string())))
    }

    /// Returns the lines that state what an apply may change beyond the listed changes, if anything.
    #[doc(hidden)]
    pub fn allowance(&self) -> Option<Vec<&'static str>> {
        let mut grants = self.unsaved_grants.clone();
        grants.extend(self.calls.iter().flatten().map(|entry| entry.call.grant));
        let mut lines = Vec::new();
        if grants.contains(&Grant::DeclaredState) || grants.contains(&Grant::IfReached) {
            lines.extend([
                "After a step with unlisted effects, such as a command, a task may also bring its",
                "resource to the declared state, but remove nothing more. `--strict` forbids it.",
            ]);
        }
        if grants.contains(&Grant::UnlistedTasks) {
            lines.extend([
                "An unknown include may have tasks that are not listed. They may create and change",
                "resources, but remove nothing and run no command. `--strict` forbids it.",
            ]);
        }
        (!lines.is_empty()).then_some(lines)
    }

    /// Returns true if a rule has rejected the plan.
    pub fn is_rejected(&self) -> bool {
        self.verdicts.iter().any(|verdict| !verdict.passed)
    }

    /// Returns true if the plan distinguishes drift from the changes of its commit.
    pub fn separates_drift(&self) -> bool {
        self.base.is_some() && !self.is_diff
    }

    /// Marks a change as drift, given the indexes of its play, its task and itself. With `None`,
    /// marks the task's whole result on the host.
    pub fn mark_drift(&mut self, play: usize, task: usize, host: &str, change: Option<usize>) {
        self.drift.insert(Position { play, task, host: host.to_owned(), change });
    }

    /// Returns true if a change, or with `None` a task's whole result, is marked as drift.
    pub fn is_drift(&self, play: usize, task: usize, host: &str, change: Option<usize>) -> bool {
        let is_marked =
            |change| self.drift.contains(&Position { play, task, host: host.to_owned(), change });
        self.separates_drift() && (is_marked(None) || is_marked(change))
    }

    /// Returns the part of a task's result on a host that is drift, or with `wants_drift` false,
    /// the rest. Returns `None` if there is no such part.
    pub fn filter_by_drift<'r>(
        &self,
        (play, task, host): (usize, usize, &str),
        row: &'r PlannedResult,
        wants_drift: bool,
    ) -> Option<Cow<'r, PlannedResult>> {
        let is_selected = |change| self.is_drift(play, task, host, change) == wants_drift;
        // A failure is reported once, whatever its task changed before it failed.
        if row.changes.is_empty() || row.failed {
            return is_selected(None).then_some(Cow::Borrowed(row));
        }
        let selected_indices: Vec<usize> =
            (0..row.changes.len()).filter(|index| is_selected(Some(*index))).collect();
        if selected_indices.len() == row.changes.len() {
            return Some(Cow::Borrowed(row));
        }
        let changes: Vec<_> =
            selected_indices.into_iter().map(|index| row.changes[index].clone()).collect();
        (!changes.is_empty()).then(|| Cow::Owned(PlannedResult { changes, ..row.clone() }))
    }
}

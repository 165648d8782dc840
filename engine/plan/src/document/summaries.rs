//! What a plan was compared with, and what an undo reverts.

use host::ledger::Commit;
use serde::{Deserialize, Serialize};

/// The git commits that a plan compares.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Commits {
    /// The commit that was planned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit: Option<Commit>,
    /// The commits that the hosts were last applied from.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub last_applied: Vec<Commit>,
}

impl Commits {
    /// Returns a sentence that names the commits, or `None` outside a git repository. The text is
    /// not escaped.
    pub fn describe(&self) -> Option<String> {
        const MAX_NAMED: usize = 3;
        let mut applied: Vec<String> =
            self.last_applied.iter().take(MAX_NAMED).map(ToString::to_string).collect();
        applied.extend((self.last_applied.len() > MAX_NAMED).then(|| "others".to_owned()));
        let applied = if applied.is_empty() {
            String::new()
        } else {
            format!(" Last applied: {}.", applied.join(", "))
        };
        Some(format!("Commit: {}.{applied}", self.commit.as_ref()?))
    }
}

/// What an undo reverts, and what it does not.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UndoSummary {
    /// The IDs of the runs, oldest first.
    pub runs: Vec<String>,
    /// The project of those runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub project: Option<String>,
    /// True if a host keeps those of the runs that had succeeded on it before its last change.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keeps_successes: bool,
    /// `--remove-packages`.
    pub removes_packages: bool,
    /// `--restore-revoked`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub restores_revoked: bool,
    /// `--continue`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub continues_unchecked: bool,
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

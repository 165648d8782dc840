//! The parts of a host's ledger that the controller and the agent exchange. Ledgers and journals store
//! them, so their fields must remain readable.

use crate::change::{Action, Change};
use serde::{Deserialize, Serialize};

/// One apply.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Run {
    /// The run ID: its start time and a few random digits.
    pub id: String,
    /// The project.
    pub project: String,
    /// The user and machine that started it: `user@machine`.
    pub by: String,
    /// The start time in RFC 3339 format, in UTC.
    pub began: String,
    /// The end time.
    pub ended: String,
    /// The results for the inventory hosts on this machine.
    pub hosts: Vec<HostRun>,
    /// The repository clone that it was run from, if the project has no explicit name and could be
    /// confused with another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clone: Option<String>,
}

/// The result of a run for one host.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct HostRun {
    /// The inventory name.
    pub host: String,
    /// The number of tasks that succeeded.
    pub ok: usize,
    /// The number of tasks that made changes.
    pub changed: usize,
    /// The number of tasks that failed.
    pub failed: usize,
    /// True if all of the project's tasks for this host ran, so that any missing task is no longer
    /// declared.
    pub complete: bool,
    /// True if only `--limit` keeps the run from being complete.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub limited: bool,
    /// Other names under which earlier runs recorded these tasks. Their entries are adopted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub formerly: Vec<TaskOwner>,
}

/// The project and host that a ledger task belongs to.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TaskOwner {
    /// The project.
    pub project: String,
    /// The host, by its name in the inventory.
    pub host: String,
}

/// Another project or host name under which the ledger has some of a run's tasks, as after a
/// rename.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnerOverlap {
    /// The name.
    pub name: TaskOwner,
    /// The number of tasks recorded under this name.
    pub tasks: usize,
    /// How many of those the run also declares.
    pub same: usize,
    /// The number of the run's tasks that are not among them.
    pub missing: usize,
    /// The start time of the last run under this name, if it is still in the history.
    pub last: String,
}

/// One resource of a host.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Resource {
    /// The kind: `file`, `unit`, `package`, …
    pub kind: String,
    /// The name.
    pub name: String,
    /// True if it is declared absent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub absent: bool,
    /// True if this project created it, or added a part to it (see `whole`).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub made: bool,
    /// True if it did not exist before this project added its part.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub whole: bool,
    /// A fingerprint of its last state, used to detect later edits, for kinds that support one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mark: Option<String>,
    /// True if a secret was written to it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub secret: bool,
}

/// The task details that the controller sends for the ledger, apart from the arguments.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TaskMetadata {
    /// The project.
    pub project: String,
    /// The inventory host.
    pub host: String,
    /// The task's name.
    pub name: String,
    /// Its location: `file:line`.
    pub place: String,
    /// A digest of its arguments, without secrets.
    pub identity: String,
    /// True if its arguments or environment contain a secret, in which case they are not recorded.
    pub secret: bool,
}

impl Resource {
    /// Returns the resource that a change affects; `None` for a command, which leaves nothing to
    /// manage.
    pub fn of(change: &Change) -> Option<Resource> {
        let absent = match change.action {
            Action::Create | Action::Update => false,
            Action::Delete => true,
            Action::Run => return None,
        };
        let is_created = change.action == Action::Create;
        Some(Resource {
            kind: change.kind.to_string(),
            name: change.name.clone(),
            absent,
            made: is_created,
            whole: false,
            mark: None,
            secret: false,
        })
    }

    /// Returns true if both are the same resource.
    pub fn is_same_resource(&self, other: &Resource) -> bool {
        (&self.kind, &self.name) == (&other.kind, &other.name)
    }
}

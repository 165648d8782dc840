//! The controller's request to run a module.

use super::{PendingHandler, bytes};
use crate::change::ResourcePattern;
use crate::ledger::{Resource, Task, TaskMetadata};
use crate::value::Map;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// One module run.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Request {
    /// The request ID, chosen by the controller and repeated in the response.
    pub id: u64,
    /// The module's short name.
    pub module: String,
    /// Its arguments, rendered, without secret marks.
    pub args: Map,
    /// If true, the host is changed. Otherwise changes are only recorded in the overlay.
    pub live: bool,
    /// If true, the overlay is cleared first. Set for a check-mode task in an apply.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fresh: bool,
    /// A stable ID that distinguishes the task from others that declare the same resources
    /// elsewhere; empty if there is none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub declarer: String,
    /// True if the run has not yet planned a change on any host, so a failure now would also occur
    /// in the apply.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub first: bool,
    /// True for a task that really runs during a plan (`check_mode: false`). The overlay is
    /// preserved.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub aside: bool,
    /// True if the task's author declares that its command changes nothing. A plan does not run it,
    /// but the host's state remains known.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub looks: bool,
    /// The task's environment variables.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub environment: Vec<(String, String)>,
    /// The task's working directory; `None` for the agent's own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder: Option<PathBuf>,
    /// The module's timeout in seconds; 0 for no limit.
    pub timeout: u64,
    /// The handlers that this task notifies. They are recorded before its first change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub owes: Vec<PendingHandler>,
    /// The task's details for the ledger; `None` if it is not recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub record: Option<TaskMetadata>,
    /// True if its arguments contain a secret, which makes the files that it writes secret too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub secret: bool,
    /// True if only its changes are used, not its return values, so expensive values may be
    /// omitted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unseen: bool,
    /// True if the task is replayed from the ledger, so content that is referenced by digest is
    /// unavailable.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub remembered: bool,
    /// A task to undo, instead of running a module.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undo: Option<Box<UndoRequest>>,
    /// Its position in the queue; `None` for a request that is never refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub turn: Option<QueuePosition>,
    /// The ID under which the host backs up whatever affects login access before changing it;
    /// `None` unless the connection uses SSH.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access: Option<String>,
    /// A timer that rolls back the task's changes unless a new connection disarms it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guard: Option<RollbackTimer>,
    /// The targeted resources. A task that manages none of them is only planned, not applied.
    /// `None` targets everything.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<Vec<ResourcePattern>>,
    /// Identifies the step in the host's journal, so that the run can be resumed; `None` if it is
    /// not journalled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub step: Option<Box<JournalStep>>,
    /// In a plan: set if [`crate::value::UNKNOWN_PLACEHOLDER`] replaces some values in the
    /// arguments, and describes what they depend on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gaps: Option<String>,
    /// The redacted form of the text that the task writes, if that text contains secrets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub covered: Option<String>,
    /// The package changes that the reviewed plan has for this task; no others are allowed. `None`
    /// if they are unrestricted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub packages: Option<ReviewedPackages>,
}

/// The package changes that a reviewed plan has for a task.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReviewedPackages {
    /// The packages to install, each with its version if the plan could determine it.
    pub come: Vec<(String, Option<String>)>,
    /// The packages to remove.
    pub go: Vec<String>,
    /// True if additional packages are allowed, because the plan could not determine one package's
    /// version.
    pub open: bool,
}

/// A request's position among the controller's requests for a host. A request that was sent ahead
/// of its turn is refused if another step has failed since it was made.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueuePosition {
    /// The number of its step.
    pub number: u64,
    /// The number of failures known when it was made.
    pub failures: u64,
    /// True if earlier steps had not finished yet.
    pub ahead: bool,
}

/// How long a change may lock the controller out before the host rolls it back.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RollbackTimer {
    /// The timer's ID. Tasks that share an ID are rolled back together.
    pub id: String,
    /// The timeout in seconds.
    pub seconds: u64,
    /// If true, a command is run again after everything else is restored, because it only applies
    /// the existing configuration.
    pub again: bool,
}

/// Identifies one module request (a step) in a host's journal, so that an interrupted run can be
/// resumed.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct JournalStep {
    /// The run under which it is journalled: this run, or the one that it resumes.
    pub run: String,
    /// The project.
    pub project: String,
    /// The inventory host.
    pub host: String,
    /// An ID that is the same in every run of the same tasks.
    pub id: String,
    /// True if it may have finished before its run was interrupted.
    pub resumes: bool,
    /// If true, the request only checks whether the step has finished.
    pub asks: bool,
    /// The key that encrypts the step's result if it is secret; otherwise empty.
    #[serde(with = "bytes")]
    pub key: Vec<u8>,
}

/// A task to undo.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct UndoRequest {
    /// The task.
    pub task: Task,
    /// The files of all tasks that are removed along with it.
    pub files: Vec<String>,
    /// If true, packages are removed too.
    pub packages: bool,
    /// The resources that another project or host still declares, each with that owner.
    pub others: Vec<(Resource, String)>,
    /// If true, the task is not undone. Instead, drift is injected into its resources, to test
    /// whether the task repairs it.
    pub disturbs: bool,
}

//! The controller's ledger queries and their responses.

use super::adoption::Adoption;
use super::drift::DriftScope;
use super::model::{Commit, TaskRecord};
use super::prune::Orphan;
use super::skipped::SkippedTasks;
use super::source::{InventoryId, RunScope};
use super::summary::PartSummary;
use super::undo::{StepRequest, UndoRecording, UndoStep};
use protocol::ledger::{OwnerOverlap, Run, TaskOwner};
use protocol::wire::{Encoded, LedgerQuery};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A query or update of one user's ledger.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Query {
    /// Returns the [`Summary`] for an inventory host.
    Summary(String),
    /// Returns the [`DriftReport`](super::DriftReport) for an inventory host, and optionally only
    /// one project.
    Drift(String, Option<String>),
    /// Returns the [`Inspection`] of the ledger as it would be if the run ended now.
    Inspect(RunReport),
    /// Returns the indexes of those orphans from another user's ledger that this run or this ledger
    /// still needs.
    Needed(RunReport, Vec<Orphan>),
    /// Removes the orphans of one task, and returns a [`KeptResource`] for each one that is kept.
    Remove {
        /// The project and the inventory host.
        owner: TaskOwner,
        /// The orphans.
        orphans: Vec<Orphan>,
        /// Whether packages are removed too.
        removes_packages: bool,
    },
    /// Returns the [`DeclaredAccounts`].
    Accounts,
    /// Supplies the run report for the `RecordRunEnd` message that follows.
    Finish(RunReport),
    /// Returns the [`UndoHistory`](super::undo::UndoHistory) of a project on an inventory host.
    UndoHistory(TaskOwner),
    /// Plans or performs a step of an undo, and returns its [`StepAnswer`](super::undo::StepAnswer).
    Undo(StepRequest),
    /// Like `Drift`, for one inventory.
    #[doc(hidden)]
    DriftIn(DriftScope),
    /// Lists or adopts existing resources.
    #[doc(hidden)]
    Adopt(Box<Adoption>),
}

/// The details of a run on one host that only the controller has.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RunReport {
    /// The run, with only this host.
    pub run: Run,
    /// The commit that it was started from.
    pub commit: Option<Commit>,
    /// The tasks that it did not evaluate.
    pub skipped: SkippedTasks,
    /// The users that its tasks became.
    pub users: BTreeSet<String>,
    /// The names of the tasks that declared resources on another host.
    pub delegated_tasks: BTreeSet<String>,
    /// The names of the plays that the host took part in.
    pub plays: BTreeSet<String>,
    /// True if the host was reached over several connections, so that one user may have several
    /// agents.
    pub has_several_connections: bool,
    /// True if the user interrupted it, and is waiting for it to end.
    pub is_interrupted: bool,
    /// The only role that the run covers. The tasks of all other roles remain declared.
    #[serde(default)]
    pub role: Option<String>,
    /// The run under which undo data is kept.
    #[serde(default)]
    pub recording: Option<UndoRecording>,
    /// The tasks whose effects no agent could record for an undo, each with the reason.
    #[serde(default)]
    pub irreversible: Vec<(String, String)>,
    /// The other tasks that ran commands, although they reported no change.
    #[serde(default)]
    pub unreported: Vec<String>,
    /// What the run is responsible for.
    #[doc(hidden)]
    #[serde(default)]
    pub scope: Box<RunScope>,
}

/// The ledger data that `ReadLedger` does not return.
#[derive(Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Summary {
    /// The commits of runs, by run ID.
    pub commits: BTreeMap<String, Commit>,
    /// The users that each project's tasks became.
    pub users: BTreeMap<String, BTreeSet<String>>,
    /// The IDs of the runs that were undos.
    #[serde(default)]
    pub undos: BTreeSet<String>,
    /// This user's part of the machine's record.
    #[doc(hidden)]
    #[serde(default)]
    pub part: PartSummary,
}

/// A ledger's view of the current run.
#[derive(Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Inspection {
    /// The user whose ledger it is.
    pub user: String,
    /// The resources that the run did not declare, in the order in which to remove them. Empty
    /// unless the run is complete.
    pub orphans: Vec<Orphan>,
    /// How many resources the project had before the run.
    pub managed_count: usize,
    /// Other names under which the ledger has the run's tasks.
    pub similar_deployments: Vec<OwnerOverlap>,
    /// The users that the project's tasks have ever become.
    pub users: BTreeSet<String>,
    /// Warnings about resources that another project declares differently.
    pub conflicts: Vec<String>,
    /// The commit of the project's last recorded run.
    pub last_commit: Option<Commit>,
    /// True if root has a ledger too, which this user cannot read.
    pub root_has_ledger: bool,
    /// Secrets that may appear in names.
    pub secrets: Vec<String>,
    /// The other projects and host names that have resources in the ledger.
    #[serde(default)]
    pub other_names: Vec<TaskOwner>,
    /// The roles whose tasks have resources of the project.
    #[serde(default)]
    pub roles: BTreeSet<String>,
    /// The inventories that tasks were applied with.
    #[doc(hidden)]
    #[serde(default)]
    pub inventories: Vec<(TaskOwner, InventoryId)>,
    /// The playbooks whose resources are left to another project, each with that project.
    #[doc(hidden)]
    #[serde(default)]
    pub handed_over: Vec<(String, String)>,
}

/// An orphan that was not removed.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct KeptResource {
    /// Its index in the query.
    pub index: usize,
    /// Why it is kept; empty if it is not worth mentioning.
    pub reason: String,
}

/// The user accounts that tasks declare, by the digests of their names.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct DeclaredAccounts(pub(super) BTreeSet<String>);

impl DeclaredAccounts {
    /// Returns true if a task declares the user, or an SSH key for the user.
    pub fn contains(&self, user: &str) -> bool {
        self.0.contains(&super::model::digest(user))
    }
}

impl RunReport {
    /// Starts the report of a run.
    pub fn of(run: Run) -> RunReport {
        RunReport { run, ..RunReport::default() }
    }

    /// Returns false if the task belongs to another inventory, or the run is limited to another role.
    pub(super) fn covers_task(&self, task: &TaskRecord) -> bool {
        (self.role.is_none() || self.role.as_deref() == task.role())
            && self.scope.covers_inventory(&task.source.inventory)
            && !self.scope.is_other_operators_copy(task)
    }
}

/// Returns false if the run is limited to a role, and the orphan's task is not in that role.
pub fn covers_orphan(report: &RunReport, orphan: &Orphan) -> bool {
    report.covers_task(&orphan.record)
}

impl Query {
    pub(crate) fn may_run_modules(&self) -> bool {
        matches!(self, Query::Drift(..) | Query::DriftIn(_) | Query::Remove { .. } | Query::Undo(_))
    }

    /// Returns the account that the query removes.
    fn removed_user(&self) -> Option<&str> {
        match self {
            Query::Remove { orphans, .. } => orphans
                .iter()
                .find_map(|orphan| orphan.user().filter(|_| orphan.retention.is_none())),
            Query::Undo(StepRequest { step: UndoStep::RemoveUser(name), .. }) => Some(name),
            _ => None,
        }
    }
}

/// Returns the message that carries a query.
pub fn ledger_query(query: &Query) -> LedgerQuery {
    LedgerQuery {
        query: Encoded::new(query),
        needs_full_agent: query.may_run_modules(),
        removed_user: query.removed_user().map(str::to_owned),
    }
}

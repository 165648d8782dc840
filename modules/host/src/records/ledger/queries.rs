//! The controller's ledger queries and their responses.

use super::adoption::Adoption;
use super::drift::DriftScope;
use super::model::Commit;
use super::orphan::Orphan;
use super::report::RunReport;
use super::revoked::RevokedAccess;
use super::source::InventoryId;
use super::undo::StepRequest;
use protocol::ledger::{OwnerOverlap, TaskOwner};
use protocol::wire::{Encoded, LedgerQuery};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// A query or update of one user's ledger.
#[derive(Debug, Serialize, Deserialize)]
pub enum Query {
    /// Returns the [`PartSummary`](super::PartSummary).
    Summary,
    /// Returns a [`PastRun`](super::PastRun) for each run on a host with one of these names.
    History(Vec<String>),
    /// Returns a [`DeclaredTask`](super::DeclaredTask) for each task of a project on a host.
    DeclaredTasks(TaskOwner),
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
    /// Returns the [`DriftReport`](super::DriftReport).
    Drift(DriftScope),
    /// Lists or adopts existing resources.
    Adopt(Box<Adoption>),
    /// Returns the access that the project has revoked.
    Revoked(RunReport),
    /// Returns the [`SkippedCommands`](super::SkippedCommands).
    SkippedCommands,
}

/// A ledger's view of the current run.
#[derive(Debug, Default, Serialize, Deserialize)]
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
    /// The digests of the commands that its last whole apply ran without a trigger or a guard.
    pub routine_commands: BTreeSet<String>,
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
    #[serde(default)]
    pub inventories: Vec<(TaskOwner, InventoryId)>,
    /// The playbooks whose resources are left to another project, each with that project.
    #[serde(default)]
    pub handed_over: Vec<(String, String)>,
    /// True if the project still declares any access.
    #[serde(default)]
    pub declares_access: bool,
    /// The revoked access that the run grants again.
    #[serde(default)]
    pub granted_again: Vec<RevokedAccess>,
}

/// An orphan that was not removed.
#[derive(Debug, Serialize, Deserialize)]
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
        self.0.contains(&super::encoding::digest(user))
    }
}

impl Query {
    pub(crate) fn may_run_modules(&self) -> bool {
        matches!(self, Query::Drift(_) | Query::Remove { .. } | Query::Undo(_))
    }
}

/// Returns the message that carries a query.
pub fn ledger_query(query: &Query) -> LedgerQuery {
    LedgerQuery { query: Encoded::new(query), needs_full_agent: query.may_run_modules() }
}

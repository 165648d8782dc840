//! Which recorded tasks a run is responsible for.

use super::model::TaskRecord;
use super::orphan::Orphan;
use super::source::{InventoryId, may_be_same_inventory};
use protocol::wire::PendingHandler;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;

/// What a run is responsible for on one host.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct RunScope {
    /// Its inventory.
    pub inventory: InventoryId,
    /// The earlier locations of that inventory.
    pub former_inventories: BTreeSet<InventoryId>,
    /// The playbook files whose plays it shares with other projects.
    pub playbooks: BTreeSet<String>,
    /// True if tags, `--target` or `--start-at-task` leave out some of the host's tasks.
    pub omits_tasks: bool,
    /// A digest of those options, if it omits tasks.
    pub selection: String,
    /// The names of the tasks that ran without `become`, if the machine has other operators.
    pub login_tasks: BTreeSet<String>,
    /// The home directories of those operators.
    pub operator_homes: BTreeSet<String>,
    /// True if every host has run every task, including those that it delegates.
    pub is_complete_everywhere: bool,
    /// True for `engine destroy`.
    pub is_destroy: bool,
    /// True if it removes orphans, or plans to.
    pub is_pruning: bool,
    /// The users that it logged in as, if there are several.
    pub logins: BTreeSet<String>,
    /// The machines that the host has delegated tasks to.
    pub delegates: BTreeSet<String>,
    /// The orphans that it was asked to remove.
    pub due_removals: Vec<Orphan>,
    /// The projects that it takes over because their playbooks were deleted or renamed.
    pub deleted_projects: BTreeSet<String>,
    /// The handlers that an undo cannot repeat: those of this apply, or of the runs that this undo reverts.
    pub unrepeatable_handlers: Vec<PendingHandler>,
    /// The digests of its commands, if they are all that an undo cannot revert.
    pub commands: BTreeSet<String>,
    /// The digests of the commands that it has run without a trigger or a guard.
    #[serde(default)]
    pub routine_commands: BTreeSet<String>,
    /// The health checks of its waves.
    pub checks: super::undo::WaveChecks,
    /// The time since it started.
    pub elapsed: Duration,
}

impl RunScope {
    /// Returns true if this is another operator's ledger, and the task manages that operator's own
    /// copy of a resource, as a path with `~` or a crontab is.
    pub(super) fn is_other_operators_copy(&self, task: &TaskRecord) -> bool {
        self.login_tasks.contains(&task.name)
            && std::env::var("HOME").is_ok_and(|home| {
                self.operator_homes.contains(&home)
                    && task.claims.iter().any(|claim| {
                        claim
                            .id
                            .whole()
                            .path()
                            .map_or(claim.id.part.is_some(), |path| path.starts_with(&home))
                    })
            })
    }

    /// Returns true if what was applied with this inventory belongs to the run.
    pub fn covers_inventory(&self, inventory: &[String]) -> bool {
        may_be_same_inventory(&self.inventory, inventory)
            || self.former_inventories.contains(inventory)
    }
}

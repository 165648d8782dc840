//! What the controller and an agent exchange about undo data.

use super::holds::{Assessment, Holds};
use super::resource::Resource;
use super::rollout::{Rollout, ServiceHealth, ServiceId};
use super::wave_checks::WaveChecks;
use crate::records::ledger::journal::encryption::RecordKeys;
use crate::records::ledger::run_numbers::number_from_time;
use protocol::ledger::TaskOwner;
use protocol::protection::Protection;
use protocol::wire::{Encoded, PendingHandler};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, HashSet};

/// How much undo data each user keeps for a project on a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct UndoLimits {
    /// The number of runs with changes. 0 turns undo data off.
    pub runs: usize,
    /// The total size.
    pub bytes: u64,
}

impl Default for UndoLimits {
    fn default() -> UndoLimits {
        UndoLimits { runs: 10, bytes: 256 << 20 }
    }
}

/// The run under which an agent keeps the undo data of a request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UndoRecording {
    pub(in crate::records::ledger) owner: TaskOwner,
    pub(in crate::records::ledger) run: String,
    pub(super) started: u64,
    pub(super) is_undo: bool,
    pub(super) limits: UndoLimits,
    #[serde(default)]
    pub(super) keys: RecordKeys,
    /// The operator whose own key `keys` is. `None` if they come from vault passwords.
    #[serde(default)]
    pub(super) key_owner: Option<String>,
    #[serde(default)]
    pub(super) inventory: Vec<String>,
    pub(super) controller: Option<String>,
    /// Unlike the other fields, this one differs between the requests of a run.
    #[serde(default)]
    pub(super) rollout: Rollout,
    #[serde(default)]
    pub(super) began_on_resume: bool,
    #[serde(default)]
    pub(super) has_only_recorded_tasks: bool,
}

impl UndoRecording {
    /// Sets whether the hosts' logs cover every task of the playbook.
    #[must_use]
    pub fn with_only_recorded_tasks(self, has_only_recorded_tasks: bool) -> UndoRecording {
        UndoRecording { has_only_recorded_tasks, ..self }
    }

    /// Describes a run by its ID and its start in microseconds since 1970.
    pub fn new(
        owner: TaskOwner,
        run: String,
        started: u64,
        is_undo: bool,
        limits: UndoLimits,
    ) -> UndoRecording {
        UndoRecording {
            owner,
            run,
            started,
            is_undo,
            limits,
            keys: RecordKeys::default(),
            key_owner: None,
            inventory: Vec::new(),
            controller: None,
            rollout: Rollout::default(),
            began_on_resume: false,
            has_only_recorded_tasks: false,
        }
    }

    /// Sets the sources of the run's inventory.
    #[must_use]
    pub fn with_inventory(self, inventory: Vec<String>) -> UndoRecording {
        UndoRecording { inventory, ..self }
    }

    /// Sets [`StoredRun::controller`].
    #[must_use]
    pub fn with_controller(self, controller: Option<String>) -> UndoRecording {
        UndoRecording { controller, ..self }
    }

    /// Sets how the request's changes are paced.
    #[must_use]
    pub fn with_rollout(self, rollout: Rollout) -> UndoRecording {
        UndoRecording { rollout, ..self }
    }

    /// Sets [`StoredRun::began_on_resume`], at the end of a run.
    #[must_use]
    pub fn with_began_on_resume(self, began_on_resume: bool) -> UndoRecording {
        UndoRecording { began_on_resume, ..self }
    }

    /// Sets the keys that encrypt previous contents.
    #[must_use]
    pub fn with_keys(self, keys: RecordKeys, key_owner: Option<String>) -> UndoRecording {
        UndoRecording { keys, key_owner, ..self }
    }

    pub(in crate::records::ledger) fn is_undo(&self) -> bool {
        self.is_undo
    }
}

/// Encodes a recording for a request. Returns `None` if undo data is turned off.
pub fn encode_undo_recording(recording: &UndoRecording) -> Option<Encoded> {
    (recording.limits.runs > 0).then(|| Encoded::new(recording))
}

/// The description of a run in one user's store. This is the content of `run.json`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct StoredRun {
    pub(super) version: u32,
    /// The run's ID.
    pub id: String,
    /// Its start in microseconds since 1970, by the controller's clock.
    pub started: u64,
    /// The number that the host gave it when it started. Earlier releases omit this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub number: Option<u64>,
    /// True if the run was an undo.
    pub is_undo: bool,
    /// True if the agent has recorded changes.
    pub has_changes: bool,
    /// True if those changes have been deleted to stay within the limits.
    pub is_expired: bool,
    /// How the run ended, followed by the runs that resumed it. A killed run has no entry.
    pub ends: Vec<RunEnd>,
    /// The host's name at the time, from which its keys were derived. Earlier releases omit it.
    pub host: Option<String>,
    /// The operators, as `USER@MACHINE`, whose own keys it has used for lack of a vault password.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub key_owners: BTreeSet<String>,
    /// True if a release up to 0.4.0 has used its operator's key, which it derived like a password.
    #[serde(rename = "has_personal_key", skip_serializing_if = "std::ops::Not::not")]
    pub has_stretched_key: bool,
    /// Identifies the controller that made it. Earlier releases omit this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub controller: Option<String>,
    /// The sources of its inventory; empty if unknown.
    pub inventory: Vec<String>,
    /// How it was paced. Earlier releases omit this.
    #[serde(skip_serializing_if = "Rollout::is_empty")]
    pub rollout: Rollout,
    /// True if the run reached this host only after it was resumed, so `ends` lacks its own end.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub began_on_resume: bool,
    /// True if the playbook has no task that only the end of the run would list, such as a command.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_only_recorded_tasks: bool,
    /// The length of the log when the run ended.
    pub(super) log_bytes: Option<u64>,
    /// A digest of the names of the resources that the run changed.
    pub(super) footprint: Option<String>,
}

impl StoredRun {
    /// Returns its position among the host's runs. A run with only a time in whole seconds is last
    /// within its second, so that it is reported instead of overlooked.
    pub fn position(&self) -> u64 {
        let started = Some(self.started).filter(|started| *started > 0);
        self.number.or(started).unwrap_or_else(|| number_from_time(&self.id) + 999_999)
    }

    /// Returns true if the run did anything that a user would want to undo. Changes hidden by
    /// `changed_when: false` alone do not count.
    pub fn is_significant(&self) -> bool {
        let is_reported = self.ends.is_empty() || self.ends.iter().any(|end| end.has_reported);
        self.has_changes && is_reported || self.ends.iter().any(|end| !end.irreversible.is_empty())
    }

    /// Returns true if the run, or the last run that resumed it, has succeeded.
    pub fn has_succeeded(&self) -> bool {
        self.ends.last().is_some_and(|end| end.has_succeeded)
    }

    /// Returns true for an undo that was interrupted or has failed.
    pub fn is_unfinished_undo(&self) -> bool {
        self.is_undo && !self.ends.iter().any(|end| end.has_succeeded)
    }
}

/// The end of a run on one host.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RunEnd {
    /// The run's own ID, which differs from that of a run that it has resumed.
    pub run: String,
    /// True if a task reported a change or a failure.
    pub has_reported: bool,
    /// True if no task failed and the run was not interrupted.
    pub has_succeeded: bool,
    /// The tasks whose effects no agent could record, each with the reason.
    pub irreversible: Vec<(String, String)>,
    /// The other tasks that ran commands, although they reported no change.
    pub unreported: Vec<String>,
    /// True if it selected only some of the host's tasks.
    pub omits_tasks: bool,
    /// The hosts that it has delegated tasks to.
    pub delegates: BTreeSet<String>,
    /// The handlers that an undo of the run leaves pending.
    pub handlers: Vec<PendingHandler>,
    /// The users that its tasks became.
    pub users: BTreeSet<String>,
    /// The number that the host gave this end. Earlier releases omit it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub number: Option<u64>,
    /// The digests of the commands behind `irreversible`, if commands are all that it lists.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub commands: BTreeSet<String>,
    /// The checks of its waves. An undo has those of the state that it restores.
    #[serde(skip_serializing_if = "WaveChecks::is_empty")]
    pub checks: WaveChecks,
}

/// What one user's agent has recorded about a project's runs on a host.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct UndoHistory {
    /// The user.
    pub user: String,
    /// The runs in the store of undo data.
    pub stored: Vec<StoredRun>,
    /// The runs in the ledger.
    pub recorded: Vec<LedgerRun>,
    /// The users that the project's tasks became, according to the ledger.
    pub users: BTreeSet<String>,
    /// True if root has undo data too, which this user cannot read.
    pub root_has_data: bool,
    /// The host's time, in the unit of run numbers.
    #[serde(default)]
    pub clock: u64,
}

/// A run in the ledger.
#[derive(Debug, Serialize, Deserialize)]
pub struct LedgerRun {
    /// Its ID.
    pub id: String,
    /// True if a task reported a change.
    pub has_changed: bool,
    /// True if it was an undo.
    pub is_undo: bool,
}

/// One step of an undo. The steps must run in this order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum UndoStep {
    /// Stops and disables services, while their unit files still exist.
    StopServices,
    /// Removes new paths, mounts and crontabs.
    RemovePaths,
    /// Restores the groups and users that were changed or removed.
    RestoreAccounts,
    /// Restores the paths and mounts that were changed or removed.
    RestorePaths,
    /// Restores crontabs and kernel parameters.
    RestoreSettings,
    /// Returns packages to their previous versions.
    RestorePackages,
    /// Starts, enables and masks services. Restarts and reloads them if the value is true.
    StartServices(bool),
    /// Restores firewall rules. Reloads ufw if the value is true.
    RestoreFirewall(bool),
    /// Removes one of [`StepAnswer::new_users`].
    RemoveUser(String),
    /// Removes new groups.
    RemoveGroups,
    /// Removes new packages if the value is true, and otherwise lists them.
    RemovePackages(bool),
    /// Precedes all other steps, and only finds out what they would do.
    Assess,
    /// Follows `Assess`, and finds the removals that another owner objects to.
    FindOwners,
    /// Only reads the state of these services, and of those that the undo restarts.
    CheckServices(Vec<ServiceId>),
}

/// A request to plan or perform one step of an undo.
#[derive(Debug, Serialize, Deserialize)]
pub struct StepRequest {
    pub(in crate::records::ledger) owner: TaskOwner,
    pub(in crate::records::ledger) runs: Vec<String>,
    pub(in crate::records::ledger) step: UndoStep,
    pub(super) protection: Protection,
    #[serde(default)]
    pub(super) context: StepContext,
}

/// What all steps of an undo on one machine share.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct StepContext {
    /// The keys of the runs to revert.
    pub(super) keys: RecordKeys,
    pub(super) removes_packages: bool,
    /// The size of the contents that the undo itself may back up.
    pub(super) backup_bytes: u64,
    pub(super) held: HashSet<Resource>,
    /// True once it is too late to remove a new account that has the ID of a former one.
    pub(super) keeps_id_holders: bool,

    /// For `FindOwners`: what any user would remove.
    pub(super) removals: Vec<Resource>,
}

impl StepContext {
    /// Creates a context in which nothing is held yet.
    pub fn new(keys: RecordKeys, removes_packages: bool, limits: UndoLimits) -> StepContext {
        let backup_bytes = if limits.runs == 0 { 0 } else { limits.bytes };
        StepContext {
            keys,
            removes_packages,
            backup_bytes,
            held: HashSet::new(),
            keeps_id_holders: false,

            removals: Vec::new(),
        }
    }

    /// Sets the resources that `FindOwners` checks.
    pub fn set_removals(&mut self, assessments: &[Assessment]) {
        let items = assessments.iter().flat_map(|assessment| &assessment.items);
        let removals = items.filter(|(_, item)| item.is_removal && !item.is_reverted);
        self.removals = removals.map(|(resource, _)| resource.clone()).collect();
    }

    /// Makes the following steps leave these resources alone.
    pub fn hold(&mut self, holds: &Holds) {
        self.removals.clear();
        self.held.extend(holds.held.iter().map(|(resource, _)| resource.clone()));
    }

    /// Makes the next assessment hold every account whose ID is still taken.
    pub fn keep_id_holders(&mut self) {
        self.keeps_id_holders = true;
    }
}

impl StepRequest {
    /// Creates the request for reverting `runs`, which are IDs from the oldest to the newest.
    pub fn new(
        owner: TaskOwner,
        runs: Vec<String>,
        step: UndoStep,
        protection: Protection,
    ) -> StepRequest {
        StepRequest { owner, runs, step, protection, context: StepContext::default() }
    }

    /// Sets what the steps share.
    #[must_use]
    pub fn with_context(self, context: StepContext) -> StepRequest {
        StepRequest { context, ..self }
    }
}

/// The result of an undo step: what it did not restore, and what it leaves to later steps.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct StepAnswer {
    /// The resources that are not restored, each with the reason.
    pub unrestored: Vec<(String, String)>,
    /// The users to remove. `RemovePaths` lists those that are in the way of `RestoreAccounts`, which
    /// lists the rest.
    pub new_users: Vec<String>,
    /// From `Assess`.
    #[serde(default)]
    pub assessment: Assessment,
    /// From `CheckServices`.
    #[serde(default)]
    pub services: ServiceHealth,
}

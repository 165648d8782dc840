//! What the controller reports about a run.

use super::model::{Commit, TaskRecord};
use super::orphan::Orphan;
use super::scope::RunScope;
use super::skipped::SkippedTasks;
use super::undo::messages::UndoRecording;
use protocol::ledger::Run;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The details of a run on one host that only the controller has.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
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
    #[serde(default)]
    pub scope: Box<RunScope>,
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

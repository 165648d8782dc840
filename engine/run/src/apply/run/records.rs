//! The records that hosts keep about runs, and how later runs use them.

pub(crate) mod commit;
mod former_inventories;
pub(crate) mod former_names;
pub(crate) mod handler_owners;
pub(crate) mod journal;
mod keys;
pub(crate) mod ledger;
pub(crate) mod open_changes;
mod partial_plays;
pub(crate) mod queries;
mod renames;
mod revocations;
pub(crate) mod routine;
pub(crate) mod run_id;
pub(crate) mod skipped;
pub(crate) mod source;
pub(crate) mod takeover;
mod takeover_inputs;
pub(crate) mod undo;
pub(crate) mod unfinished_tasks;
pub(crate) mod wave_checks;

use former_names::FormerNames;
use host::ledger::PartSummary;
use journal::Journal;
use ledger::RunStart;
use partial_plays::PartialPlays;
use queries::LedgerUsage;
use run_id::RunId;
use source::RunSource;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, OnceLock};
use tokio::sync::OnceCell;
use transport::bus::{RunHeartbeat, RunInputs};

/// The controller's side of the records that hosts and the message bus keep about a run.
pub(crate) struct RunRecords {
    /// The run's ID and start time.
    pub(crate) started: RunStart,
    /// The steps that hosts record so that the run can be resumed.
    pub(crate) journal: Journal,
    keys: keys::KeyCache,
    pub(crate) wave_checks: wave_checks::CheckLog,
    pub(crate) open_changes: open_changes::OpenChanges,
    /// The handlers of earlier runs that this one has reported as still pending.
    pub(crate) reported_handlers: Mutex<std::collections::HashSet<protocol::wire::PendingHandler>>,
    /// The hosts on which a change has left no undo data.
    unrecorded_hosts: Mutex<std::collections::HashSet<String>>,
    /// True if a task has replaced a password that an undo cannot restore.
    pub(crate) has_changed_password: std::sync::atomic::AtomicBool,
    /// Announces on the message bus that the run is still active.
    pub(crate) heartbeat: tokio::sync::Mutex<Option<RunHeartbeat>>,
    /// The inputs of the run that this one has taken over.
    original_inputs: OnceLock<RunInputs>,
    /// Former host and project names found in the hosts' ledgers.
    pub(crate) former_names: FormerNames,
    /// Root's part of the record of each host that another may have been cloned from.
    pub(crate) originals: Mutex<HashMap<String, Arc<OnceCell<Option<PartSummary>>>>>,
    pub(crate) guarded_tasks: unfinished_tasks::GuardedTasks,
    pub(crate) lacked_revocations: revocations::LackedRevocations,
    /// Where tasks have declared resources.
    pub(crate) ledger_usage: LedgerUsage,
    pub(crate) routine: routine::RoutineCommands,
    /// The plays that may be meant for more hosts than they have selected.
    pub(crate) partial_plays: PartialPlays,
    /// Where the run's tasks come from.
    pub(crate) source: RunSource,
}

impl RunRecords {
    /// Creates the records of a run that starts now.
    pub(crate) fn start(id: RunId) -> RunRecords {
        RunRecords {
            started: RunStart::now(id),
            journal: Journal::default(),
            keys: keys::KeyCache::default(),
            wave_checks: wave_checks::CheckLog::default(),
            open_changes: Default::default(),
            reported_handlers: Mutex::default(),
            unrecorded_hosts: Default::default(),
            has_changed_password: false.into(),
            heartbeat: tokio::sync::Mutex::default(),
            original_inputs: OnceLock::new(),
            former_names: FormerNames::default(),
            originals: Mutex::default(),
            guarded_tasks: Default::default(),
            lacked_revocations: Default::default(),
            ledger_usage: LedgerUsage::default(),
            routine: Default::default(),
            partial_plays: PartialPlays::default(),
            source: RunSource::default(),
        }
    }
}

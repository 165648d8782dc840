//! Gives each step of an undo its history. There are over twenty steps in the plan and the apply,
//! so the logs are read again only if they have changed.

use super::owner_changes::find_home_owners;
use crate::Host;
use crate::records::ledger::undo::history::History;
use crate::records::ledger::undo::messages::{StepRequest, StoredRun};
use crate::records::ledger::undo::resource::Resource;
use crate::records::ledger::undo::store;
use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::Arc;

/// Identifies the state of one run's undo data.
#[derive(PartialEq)]
struct RunVersion {
    metadata: StoredRun,
    log_stamp: Option<String>,
    directory: PathBuf,
}

struct LastHistory {
    runs: Vec<RunVersion>,
    recorded: Arc<History>,
    held: HashSet<Resource>,
    /// `recorded` without the `held` resources, and with the changes of ownership in homes.
    adjusted: Arc<History>,
}

/// Returns the history of the resources that a step may change.
pub(super) fn for_step(host: &mut Host, request: &StepRequest) -> Arc<History> {
    let runs: Vec<RunVersion> = request
        .runs
        .iter()
        .filter_map(|run| store::run_directory(&request.owner, run))
        .map(|directory| RunVersion {
            metadata: store::read_run_metadata(&directory),
            log_stamp: store::log_stamp(&directory),
            directory,
        })
        .collect();
    let last = host
        .memory
        .agent
        .take::<LastHistory>()
        .filter(|last| last.runs == runs && !last.recorded.is_damaged);
    let mut last = last.unwrap_or_else(|| {
        tracing::debug!(runs = runs.len(), "parsing the undo logs");
        let recorded = Arc::new(History::read(&request.owner, &request.runs));
        LastHistory { runs, held: HashSet::new(), adjusted: Arc::clone(&recorded), recorded }
    });
    let (owners, held) = (find_home_owners(host, &last.recorded), &request.context.held);
    if owners != last.adjusted.home_owners || *held != last.held {
        let mut adjusted = History::clone(&last.recorded);
        adjusted.set_home_owners(owners);
        // No step can change a resource that is not in its history.
        adjusted.resources.retain(|resource, _| !held.contains(resource));
        (last.adjusted, last.held) = (Arc::new(adjusted), held.clone());
    }
    let mut history = Arc::clone(&last.adjusted);
    host.memory.agent.set(last);
    super::keys::rebase_key_edits(host, &mut history, &request.context.keys);
    history
}

//! Decides which runs keep their undo data.

use super::messages::StoredRun;
use super::resource::Resource;
use crate::records::ledger::encoding::digest;
use crate::records::secret_files::original_of_backup;
use serde::Deserialize;
use serde::de::IgnoredAny;
use std::collections::{BTreeSet, HashSet};

/// The number of runs whose metadata is kept, as in the ledger's history.
const MAX_RUNS_WITH_METADATA: usize = 100;

pub(super) enum Fate {
    /// Its changes are deleted, and its metadata stays.
    Expire,
    Forget,
}

/// The part of a log record that names the resources which are about to change.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Subject {
    Before { resource: Resource },
    NewFiles { directory: String, files: Vec<(String, IgnoredAny)> },
}

/// Returns a digest of the names of the resources in a log. Backups have a new name in each run.
pub(super) fn footprint(log: &[u8]) -> String {
    let subjects = log
        .split(|byte| *byte == b'\n')
        .filter(|line| !line.starts_with(br#"{"after""#))
        .filter_map(|line| serde_json::from_slice(line).ok());
    let names: BTreeSet<String> = subjects
        .flat_map(|subject| match subject {
            Subject::Before { resource } => vec![resource.id.name],
            Subject::NewFiles { directory, files } => {
                files.into_iter().map(|(name, _)| [directory.as_str(), &name].concat()).collect()
            }
        })
        .filter(|name| original_of_backup(name.as_ref()).is_none())
        .collect();
    digest(Vec::from_iter(names).join("\n"))
}

/// Returns the runs to delete, given all runs from the oldest to the newest.
///
/// The last `limit` successful runs stay, and the failed ones between them. So that a scheduled
/// apply with an ever-changing file does not displace everything else, an older run also stays if it
/// changed other resources than all later ones, up to `limit` different sets of resources.
pub(super) fn surplus_runs(runs: &[StoredRun], limit: usize) -> Vec<(&StoredRun, Fate)> {
    let (mut surplus, mut footprints, mut kept) = (Vec::new(), HashSet::new(), 0);
    for (age, run) in runs.iter().rev().enumerate() {
        let has_data = run.has_changes && !run.is_expired;
        let counts = has_data && run.is_significant() && run.has_succeeded();
        if age >= MAX_RUNS_WITH_METADATA {
            surplus.push((run, Fate::Forget));
            continue;
        }
        let is_distinct = counts
            && footprints.len() < limit
            && footprints.insert(run.footprint.as_ref().unwrap_or(&run.id));
        if has_data && kept >= limit && !is_distinct {
            surplus.push((run, Fate::Expire));
        }
        kept += usize::from(counts);
    }
    surplus
}

//! Reads the past runs on hosts, from the ledgers of all users.

use super::record::MachineRecord;
use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use futures::future::{BoxFuture, join_all};
use host::ledger::{PastRun, Query};
use language::diagnostic::Result;
use std::collections::HashMap;

/// The past runs on one host.
pub struct HostHistory {
    /// The runs, oldest first.
    pub runs: Vec<PastRun>,
    /// True if the host has, or may have, a ledger that could not be read.
    pub is_incomplete: bool,
}

impl Run {
    /// Reads the histories of hosts concurrently. Runs under a host's former name are treated as its own.
    pub fn read_histories<'a>(
        &'a self,
        hosts: &'a [String],
    ) -> BoxFuture<'a, Vec<Result<HostHistory>>> {
        Box::pin(async move {
            let records = self.read_records(hosts).await;
            join_all(records.into_iter().map(async |record| self.read_history(record?).await)).await
        })
    }

    /// Reads the records of hosts concurrently. Warns about entries under a former name, and about
    /// ledgers that could not be read.
    pub(super) async fn read_records(&self, hosts: &[String]) -> Vec<Result<MachineRecord>> {
        let warnings = GroupedWarnings::default();
        let records = join_all(hosts.iter().map(|host| self.read_record(host))).await;
        for record in records.iter().flatten() {
            record.warn_about_unread_parts(&warnings);
            self.warn_if_renamed(record);
        }
        warnings.emit(self);
        records
    }

    async fn read_history(&self, record: MachineRecord) -> Result<HostHistory> {
        let query = Query::History(vec![record.host.clone(), record.recorded_name.clone()]);
        let mut runs: indexmap::IndexMap<String, PastRun> = indexmap::IndexMap::new();
        for part in &record.parts {
            // A run is in the ledger of each user that it has used.
            for past in self.query_ledger::<Vec<PastRun>>(&part.login, &query).await? {
                if let Some(known) = runs.get_mut(&past.run.id) {
                    known.commit = known.commit.take().or(past.commit);
                    known.is_undo |= past.is_undo;
                    known.is_destroy |= past.is_destroy;
                    known.changes.tasks.extend(past.changes.tasks);
                    known.changes.omitted_tasks += past.changes.omitted_tasks;
                } else {
                    runs.insert(past.run.id.clone(), past);
                }
            }
        }
        let generations = record.parts.iter().flat_map(|part| &part.summary.generations);
        let numbers: HashMap<&String, u64> = generations.map(|run| (&run.id, run.number)).collect();
        let mut runs: Vec<PastRun> = runs.into_values().collect();
        runs.sort_by_key(|past| numbers.get(&past.run.id).copied());
        Ok(HostHistory { runs, is_incomplete: !record.unread.is_empty() })
    }
}

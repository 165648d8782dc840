//! Holds a play's results in compact form until the plan is needed. A plan spends over 100 bytes on
//! each task and host, and a running play needs that memory for its hosts.

use crate::event::{Changed, Status};
use crate::{PlannedResult, PlannedTask};
use protocol::hash_map::IndexMap;

/// The results that are not yet in the tasks of the current play.
#[derive(Default)]
pub(super) struct ResultLog {
    hosts: IndexMap<String, ()>,
    /// For each task of the play, its results in order of arrival.
    tasks: Vec<Vec<Entry>>,
}

/// A result, with the index of its host.
enum Entry {
    Plain(u32, Status, Changed),
    Detailed(u32, Box<PlannedResult>),
}

impl ResultLog {
    /// Follows the insertion of a task into the play.
    pub(super) fn insert_task(&mut self, index: usize) {
        self.tasks.insert(index, Vec::new());
    }

    pub(super) fn add(&mut self, task_index: usize, host: &str, result: PlannedResult) {
        let known = self.hosts.get_index_of(host);
        let host = known.unwrap_or_else(|| self.hosts.insert_full(host.to_owned(), ()).0) as u32;
        self.tasks[task_index].push(match result {
            PlannedResult {
                status,
                changed,
                failed: false,
                reason: None,
                guess: None,
                delegate: None,
                ref changes,
            } if changes.is_empty() => Entry::Plain(host, status, changed),
            _ => Entry::Detailed(host, Box::new(result)),
        });
    }

    /// Moves the results to the play's tasks.
    pub(super) fn drain_into(&mut self, tasks: &mut [PlannedTask]) {
        let hosts: Vec<&String> = self.hosts.keys().collect();
        for (task, entries) in tasks.iter_mut().zip(&mut self.tasks) {
            task.hosts.reserve_exact(entries.len());
            for entry in std::mem::take(entries) {
                let (host, result) = match entry {
                    Entry::Plain(host, status, changed) => (host, plain_result(status, changed)),
                    Entry::Detailed(host, result) => (host, *result),
                };
                task.hosts.insert(hosts[host as usize].clone(), result);
            }
        }
    }
}

fn plain_result(status: Status, changed: Changed) -> PlannedResult {
    PlannedResult {
        status,
        changed,
        failed: false,
        reason: None,
        guess: None,
        delegate: None,
        changes: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_keep_their_task_order_and_details() {
        let task = serde_json::json!({"name": "", "module": "", "place": "", "hosts": {}});
        let mut tasks: Vec<PlannedTask> = vec![serde_json::from_value(task).unwrap(); 2];
        let plain = plain_result(Status::Skipped, Changed::No);
        let failed = PlannedResult { failed: true, ..plain_result(Status::Failed, Changed::Yes) };
        let results = [("b", plain.clone()), ("c", failed), ("a", plain)];
        let mut log = ResultLog::default();
        log.insert_task(0);
        for (host, result) in results.clone() {
            log.add(0, host, result);
        }
        log.insert_task(0);
        log.drain_into(&mut tasks);
        assert!(tasks[0].hosts.is_empty());
        assert_eq!(format!("{:?}", Vec::from_iter(&tasks[1].hosts)), format!("{results:?}"));
    }
}

//! Separates the changes of a live plan that its commit causes from drift.

use super::Comparison;
use plan::document::PlanDocument;
use plan::{Plan, PlannedChange, PlannedResult};
use protocol::model::resource::ResourceId;
use std::collections::{HashMap, HashSet};
use std::path::Path;

/// What differs from the base revision on one host.
#[derive(Default)]
struct HostDifferences<'a> {
    /// The names of the resources.
    names: HashSet<&'a str>,
    /// The changes of each task, by `file:line`.
    tasks: HashMap<&'a str, Vec<&'a PlannedChange>>,
    /// What is no longer declared.
    undeclared: &'a [ResourceId],
}

impl Comparison {
    /// Marks the changes of a live plan whose declarations are the same in the base revision. A change
    /// that is in doubt counts as caused by the commit.
    pub fn mark_drift(&self, document: &mut PlanDocument) {
        let live = std::mem::take(&mut document.plan);
        self.mark_drift_of(&live, document);
        document.plan = live;
    }

    fn mark_drift_of(&self, live: &Plan, document: &mut PlanDocument) {
        let mut hosts: HashMap<&str, HostDifferences<'_>> = HashMap::new();
        for host in self.plan.hosts() {
            hosts.entry(host).or_default();
        }
        for task in self.plan.plays.iter().flat_map(|play| &play.tasks) {
            for (host, row) in &task.hosts {
                let differing = hosts.entry(host.as_str()).or_default();
                differing.tasks.entry(task.place.as_str()).or_default().extend(&row.changes);
                // A restart by a handler does not explain other changes to its service.
                if !task.handler {
                    differing.names.extend(row.changes.iter().map(|change| change.name.as_str()));
                }
            }
        }
        for (host, location) in &self.untriggered_handlers {
            hosts.entry(host.as_str()).or_default().tasks.entry(location.as_str()).or_default();
        }
        for (host, resources) in &self.undeclared {
            hosts.entry(host.as_str()).or_default().undeclared = resources;
        }
        hosts.retain(|host, _| !self.uncertain_hosts.contains(*host));
        for (play_index, play) in live.plays.iter().enumerate() {
            for (task_index, task) in play.tasks.iter().enumerate() {
                for (host, row) in &task.hosts {
                    let Some(differing) = hosts.get(host.as_str()).filter(|_| !row.failed) else {
                        continue;
                    };
                    if row.changes.is_empty()
                        && row.is_unknown()
                        && !differing.tasks.contains_key(task.place.as_str())
                    {
                        document.mark_drift(play_index, task_index, host, None);
                    }
                    for (index, change) in row.changes.iter().enumerate() {
                        let is_from_commit = if play.undeclared {
                            differing.is_undeclared(change)
                        } else {
                            differing.explains(&task.place, row, change)
                        };
                        if !is_from_commit {
                            document.mark_drift(play_index, task_index, host, Some(index));
                        }
                    }
                }
            }
        }
    }
}

impl HostDifferences<'_> {
    fn is_undeclared(&self, change: &PlannedChange) -> bool {
        self.undeclared.iter().any(|resource| is_related(&resource.name, &change.name))
    }

    /// Returns true if a difference may be the reason for a change by the task at `location`.
    fn explains(&self, location: &str, row: &PlannedResult, change: &PlannedChange) -> bool {
        if self.names.contains(change.name.as_str()) {
            return true;
        }
        let Some(declared) = self.tasks.get(location) else { return false };
        // If every difference of the task has its own change, the others are other items of its loop.
        let is_planned = |declared: &&PlannedChange| {
            declared.kind == change.kind
                && row.changes.iter().any(|live| live.name == declared.name)
        };
        change.needed
            || declared.is_empty()
            || !declared.iter().all(is_planned)
            || declared.iter().any(|declared| is_related(&declared.name, &change.name))
    }
}

/// Returns true if a declared and a live name are equal, or are paths of which one contains the
/// other. A declared path may start with a home directory, which only the host knows.
fn is_related(declared: &str, live: &str) -> bool {
    let below_home = declared.strip_prefix('~').and_then(|path| path.split_once('/'));
    Path::new(declared).starts_with(live)
        || Path::new(live).starts_with(declared)
        || below_home.is_some_and(|(_, relative)| Path::new(live).ends_with(relative))
}

//! Finds the restarts that take down a service on all hosts of a group at once.

use crate::{Plan, PlannedChange};
use indexmap::IndexMap;
use protocol::model::format1::is_unknown;
use serde::{Deserialize, Serialize};
use std::collections::HashSet;
use std::fmt;
use std::sync::Arc;

/// A service or container that one task restarts on a whole group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SimultaneousRestart {
    name: String,
    group: String,
    hosts: usize,
}

impl fmt::Display for SimultaneousRestart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let SimultaneousRestart { name, group, hosts } = self;
        let group = if group == "all" { String::new() } else { format!(" of {group}") };
        write!(f, "restarts {name} on all {hosts} hosts{group} at once; `serial` avoids that")
    }
}

impl PlannedChange {
    /// Returns true if the change restarts a service or a container that is known to be running.
    pub(crate) fn is_restart(&self) -> bool {
        let kind = self.resource_kind();
        (kind.is_service() || kind.is_workload())
            && self.fields.iter().any(|field| {
                field.name == "restarted"
                    || field.after.as_str() == Some("restarted") && !is_unknown(&field.before)
            })
    }
}

/// Returns the restarts that hit all hosts of one of `groups`, outside the `throttled` tasks.
pub fn find(
    plan: &Plan,
    groups: &IndexMap<String, Vec<String>>,
    throttled: &HashSet<Arc<str>>,
) -> Vec<SimultaneousRestart> {
    let mut restarts = Vec::new();
    // Each wave is a play of its own.
    let tasks = plan.plays.iter().flat_map(|play| &play.tasks);
    for task in tasks.filter(|task| !throttled.contains(&*task.path)) {
        let mut hosts_by_name: IndexMap<&str, HashSet<&str>> = IndexMap::new();
        for (host, row) in task.hosts.iter().filter(|(_, row)| row.delegate.is_none()) {
            for change in row.changes.iter().filter(|change| change.is_restart()) {
                hosts_by_name.entry(&change.name).or_default().insert(host);
            }
        }
        for (name, hosts) in hosts_by_name {
            let is_hit = |members: &[String]| {
                members.len() > 1 && members.iter().all(|member| hosts.contains(member.as_str()))
            };
            let hit_groups =
                groups.iter().filter(|(group, members)| *group != "ungrouped" && is_hit(members));
            let largest =
                hit_groups.max_by_key(|(group, members)| (members.len(), *group != "all"));
            let restart = largest.map(|(group, members)| SimultaneousRestart {
                name: name.to_owned(),
                group: group.clone(),
                hosts: members.len(),
            });
            restarts.extend(restart.filter(|restart| !restarts.contains(restart)));
        }
    }
    restarts
}

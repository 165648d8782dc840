//! Plays that may be meant for more hosts than this run has selected. Their tasks count as skipped
//! on all other hosts, so that their resources are not pruned.

use super::skipped::DeclaredTasks;
use crate::apply::run::Run;
use crate::graph::Step;
use language::locks::{lock, read};
use language::yaml::Node;
use std::collections::HashSet;
use std::sync::{Arc, Mutex};

/// The plays whose selection proves nothing about the hosts that it omits.
#[derive(Default)]
pub(crate) struct PartialPlays(Mutex<Vec<PartialPlay>>);

struct PartialPlay {
    name: String,
    hosts: HashSet<String>,
    /// `None` if the play cannot be compiled.
    steps: Option<Vec<Arc<Step>>>,
}

impl PartialPlays {
    /// Records a play and the hosts that it has selected.
    pub(crate) fn record(&self, name: &str, hosts: &[String], steps: Option<Vec<Arc<Step>>>) {
        tracing::debug!(play = name, "the play's tasks count as skipped on all other hosts");
        let hosts = hosts.iter().cloned().collect();
        lock(&self.0).push(PartialPlay { name: name.to_owned(), hosts, steps });
    }

    /// Adds the tasks of the plays that omit `host` to `skipped`, and returns the plays' names.
    pub(super) fn add_skipped_tasks(&self, host: &str, skipped: &mut DeclaredTasks) -> Vec<String> {
        let mut names = Vec::new();
        for play in lock(&self.0).iter().filter(|play| !play.hosts.contains(host)) {
            let tasks = play.steps.iter().flatten().filter_map(|step| step.task());
            tasks.for_each(|task| skipped.add_omitted_task(task));
            names.push(play.name.clone());
        }
        names
    }

    /// Returns true if the tasks of any such play are unknown.
    pub(super) fn has_unknown_tasks(&self) -> bool {
        lock(&self.0).iter().any(|play| play.steps.is_none())
    }
}

impl Run {
    /// Returns true unless the playbook and the inventory alone say which hosts a play is for. Only
    /// then has an omitted host left the play. `pattern` is the rendered `node`, and selects `hosts`.
    pub(crate) fn is_partial_selection(
        &self,
        node: &Node,
        pattern: &str,
        hosts: &[String],
    ) -> bool {
        // A slice such as `web[0]` is a form of `run_once`, and `@file` is a form of `--limit`.
        if hosts.is_empty() || has_template(node) || pattern.contains(['[', '@']) {
            return true;
        }
        let inventory = read(&self.fleet.inventory);
        let depends_on_tasks = self.inventory.original().is_some_and(|original| {
            original.select(pattern).ok() != inventory.select(pattern).ok()
        });
        depends_on_tasks || !inventory.unmatched_pattern_warnings(pattern).is_empty()
    }
}

fn has_template(node: &Node) -> bool {
    node.as_str().is_some_and(|text| text.contains("{{") || text.contains("{%"))
        || node.as_list().is_some_and(|items| items.iter().any(has_template))
}

//! What a run has changed, for `engine history -v`.

use super::tracker::Declaration;
use serde::{Deserialize, Serialize};

/// The ledger keeps 100 runs of each project, and every run parses it.
const MAX_TASKS: usize = 20;
const MAX_RESOURCES_PER_TASK: usize = 3;

/// The first tasks of a run that have changed something.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RunChanges {
    /// Each task's name, the labels of its first changed resources, and the number of the others.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub tasks: Vec<(String, Vec<String>, usize)>,
    /// The number of further tasks.
    #[serde(skip_serializing_if = "super::encoding::is_default")]
    pub omitted_tasks: usize,
}

impl RunChanges {
    pub(super) fn of(declarations: &[Declaration]) -> RunChanges {
        let mut by_task: indexmap::IndexMap<(&str, &str), (Vec<String>, usize)> =
            Default::default();
        for declaration in declarations.iter().filter(|declaration| declaration.changed) {
            let task = &declaration.task;
            let (labels, omitted) = by_task.entry((&task.name, &task.place)).or_default();
            for finding in declaration.findings.iter().filter(|finding| finding.changed) {
                if labels.len() < MAX_RESOURCES_PER_TASK {
                    labels.push(format!("{} {}", finding.kind, finding.name));
                } else {
                    *omitted += 1;
                }
            }
        }
        let omitted_tasks = by_task.len().saturating_sub(MAX_TASKS);
        let tasks = by_task.into_iter().take(MAX_TASKS);
        let tasks = tasks.map(|((name, _), (labels, omitted))| (name.to_owned(), labels, omitted));
        RunChanges { tasks: tasks.collect(), omitted_tasks }
    }
}

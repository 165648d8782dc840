//! What a run has changed, for `engine history -v`.

use super::encoding::MASK;
use super::model::RunChanges;
use super::tracker::Declaration;

/// The ledger keeps 100 runs of each project, and every run parses it.
const MAX_TASKS: usize = 20;
const MAX_RESOURCES_PER_TASK: usize = 3;

impl RunChanges {
    /// A prune or an undo does not know which paths are secret, so it names none if the ledger
    /// `has_secret_paths`.
    pub(super) fn of(declarations: &[Declaration], has_secret_paths: bool) -> RunChanges {
        let mut by_task: indexmap::IndexMap<(&str, &str), (Vec<String>, usize)> =
            Default::default();
        for declaration in declarations.iter().filter(|declaration| declaration.changed) {
            let task = &declaration.task;
            let (labels, omitted) = by_task.entry((&task.name, &task.place)).or_default();
            for finding in declaration.findings.iter().filter(|finding| finding.changed) {
                if labels.len() < MAX_RESOURCES_PER_TASK {
                    let name = if has_secret_paths && declaration.owner.is_none() {
                        MASK
                    } else {
                        &finding.name
                    };
                    labels.push(format!("{} {name}", finding.kind));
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

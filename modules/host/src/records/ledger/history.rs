//! Lists a ledger's runs and tasks, for `engine history` and `engine test`.

use super::model::{
    Commit, Deployment, EDIT_KIND, Ledger, Origin, ResourceRecord, RunChanges, TaskRecord,
};
use protocol::ledger::{HostRun, Run, TaskOwner};
use protocol::model::resource::ResourceId;
use serde::{Deserialize, Serialize};
use std::collections::HashSet;

/// A recorded run on one inventory host.
#[derive(Debug, Serialize, Deserialize)]
pub struct PastRun {
    /// The run.
    pub run: Run,
    /// Its result for the host.
    pub result: HostRun,
    /// The commit that it applied.
    pub commit: Option<Commit>,
    /// True for an undo.
    pub is_undo: bool,
    /// True for a destroy.
    pub is_destroy: bool,
    /// What it has changed.
    pub changes: RunChanges,
}

/// A task that a project still declares.
#[derive(Debug, Serialize, Deserialize)]
pub struct DeclaredTask {
    /// Its name.
    pub name: String,
    /// Its `file:line`.
    pub place: String,
    /// Its module.
    pub module: String,
    /// Its arguments; `None` if they contain a secret or are too large.
    pub args: Option<serde_json::Value>,
    /// Its environment.
    pub environment: Vec<(String, String)>,
    /// The names of the resources that it has created, or has added a part to.
    pub created: Vec<String>,
}

impl Ledger {
    /// Returns the runs that targeted a host under one of these names, oldest first.
    pub(super) fn history(&self, names: &[String]) -> Vec<PastRun> {
        let runs = self.runs.iter().filter_map(|past| {
            let result = past.run.hosts.iter().find(|result| names.contains(&result.host))?;
            Some(PastRun {
                run: past.run.clone(),
                result: result.clone(),
                commit: past.commit.clone().map(|commit| Commit::new(commit.id, commit.dirty)),
                is_undo: past.is_undo,
                is_destroy: past.is_destroy,
                changes: past
                    .changes
                    .clone()
                    .unwrap_or_else(|| self.last_changes_of(&past.run.id, names)),
            })
        });
        runs.collect()
    }

    /// Returns what can be told about a run whose changes were not recorded: the tasks that it was
    /// the last to change, or the first to declare.
    fn last_changes_of(&self, run: &str, names: &[String]) -> RunChanges {
        let mut changes = RunChanges::default();
        for deployment in self.deployments.iter().filter(|it| names.contains(&it.host)) {
            for task in deployment.tasks.iter().filter(|task| task.last_changing_run == run) {
                let labels: Vec<String> = whole_resources(deployment, task)
                    .map(|(_, entry)| format!("{} {}", entry.kind, entry.name))
                    .collect();
                if !labels.is_empty() {
                    changes.tasks.push((format!("{}, changed or adopted", task.name), labels, 0));
                }
            }
        }
        changes
    }

    /// Returns the tasks that manage resources for an owner, in order.
    pub(super) fn declared_tasks_of(&self, owner: &TaskOwner) -> Vec<DeclaredTask> {
        let deployments = self.deployments.iter().filter(|deployment| deployment.belongs_to(owner));
        let tasks = deployments.flat_map(|deployment| {
            let tasks = deployment.declared_tasks();
            tasks.filter(|task| whole_resources(deployment, task).next().is_some()).map(|task| {
                DeclaredTask {
                    name: task.name.clone(),
                    place: task.place.clone(),
                    module: task.module.clone(),
                    args: task.args.clone(),
                    environment: task.environment.clone(),
                    created: created_resources(deployment, task),
                }
            })
        });
        tasks.collect()
    }
}

/// Returns a task's resources. A part of a file is represented by the file.
fn whole_resources<'a>(
    deployment: &'a Deployment,
    task: &'a TaskRecord,
) -> impl Iterator<Item = (&'a ResourceId, &'a ResourceRecord)> {
    let ids = task.claims.iter().map(|claim| &claim.id).filter(|id| id.part.is_none());
    ids.filter_map(|id| deployment.resources.get_key_value(id))
        .filter(|(_, entry)| entry.kind != EDIT_KIND)
}

fn created_resources(deployment: &Deployment, task: &TaskRecord) -> Vec<String> {
    let is_created = |id: &ResourceId| {
        deployment.resources.get(id).is_some_and(|entry| entry.origin == Origin::Created)
    };
    let ids = task.claims.iter().map(|claim| &claim.id);
    let with_new_part: HashSet<ResourceId> =
        ids.filter(|id| is_created(id)).filter_map(ResourceId::container).collect();
    whole_resources(deployment, task)
        .filter(|(id, entry)| !entry.absent && (is_created(id) || with_new_part.contains(*id)))
        .map(|(_, entry)| entry.name.clone())
        .collect()
}

//! Converts version 1 of `ledger.json`, which lists tasks with their resources, and the journals of
//! the same releases. Only the loaders of those files use this module.

mod modules;
pub(super) mod task;

use super::encoding::{digest, size_and_mtime};
use super::ids::named_id;
use super::model::{
    Claim, DriftCheck, EDIT_KIND, Ledger, ManagedProperties, Origin, RecordedContent,
    RemovalPolicy, ResourceRecord, TaskRecord, TaskStatus, VERSION, is_path_kind,
};
use super::tracker::{Declaration, Finding, edit_id};
use protocol::kind::Kind;
use protocol::ledger::{Resource, TaskMetadata, TaskOwner};
use protocol::model::resource::ResourceId;
use serde::{Deserialize, Serialize};
use std::collections::HashSet;
use std::path::Path;
use task::Task;

/// A task that ran, as a journal has it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct ExecutedTask {
    /// The task details from the controller.
    pub(super) record: TaskMetadata,
    /// The module.
    module: String,
    /// Its arguments.
    args: Option<serde_json::Value>,
    /// Its environment.
    environment: Vec<(String, String)>,
    /// True if it changed anything.
    changed: bool,
    /// The resources that it manages.
    resources: Vec<Resource>,
}

fn id_of(resource: &Resource) -> ResourceId {
    if is_path_kind(&resource.kind) {
        ResourceId::of_path(Path::new(&resource.name))
    } else {
        named_id(&resource.kind, &resource.name)
    }
}

/// Converts one resource of a version 1 task to the current ledger format. `edited` lists the files
/// to which any of the project's tasks adds a line or block.
fn migrate_resource(
    task: &TaskRecord,
    resource: &Resource,
    edited: &HashSet<ResourceId>,
) -> Vec<(Claim, ResourceRecord)> {
    let id = id_of(resource);
    let owns_files = modules::owns_files(&task.module);
    let holds_part = modules::edits_part_of_file(&task.module)
        && matches!(Kind::of(&resource.kind), Kind::File | Kind::Crontab);
    // Format 1 marked a file as created (`made`), for all of its tasks, once any of them had added
    // a part. Only `whole` proves that the project created the file itself.
    let origin = match (resource.made, edited.contains(&id)) {
        (false, _) => Origin::Existing,
        (true, true) if !resource.whole => Origin::Unknown,
        (true, _) if id.path().is_some_and(|path| path.is_relative()) => Origin::Unknown,
        (true, _) => Origin::Created,
    };
    let content = match Kind::of(&resource.kind) {
        Kind::Link => task.argument("src").map(|target| RecordedContent::of_text(target, false)),
        _ => resource
            .mark
            .clone()
            .map(|mark| RecordedContent { file_stamp: Some(mark), ..RecordedContent::default() }),
    };
    let removal = match Kind::of(&resource.kind) {
        Kind::Directory => RemovalPolicy::IfEmpty,
        _ if holds_part => RemovalPolicy::IfEmpty,
        _ if owns_files => RemovalPolicy::IfUnchanged,
        _ => RemovalPolicy::Never,
    };
    let Resource { kind, name, absent, secret, mark: file_stamp, .. } = resource.clone();
    let entry = ResourceRecord {
        kind,
        name,
        origin,
        absent,
        secret,
        removal,
        content,
        file_stamp,
        ..ResourceRecord::default()
    };
    // Only the modules of these kinds report their resources in every run, and a package may be a
    // dependency.
    let is_named_by_task = match Kind::of(&resource.kind) {
        Kind::User
        | Kind::Group
        | Kind::Unit
        | Kind::Port
        | Kind::Container
        | Kind::Network
        | Kind::Mount => true,
        Kind::Package => {
            task.args.as_ref().is_none_or(|args| args.to_string().contains(&resource.name))
        }
        _ => id.is_path() && owns_files,
    };
    let mut entries = vec![(
        Claim {
            id,
            incidental: !is_named_by_task,
            managed_properties: ManagedProperties::default(),
        },
        entry,
    )];
    if holds_part && resource.made && task.argument("state") != Some("absent") {
        let name = format!("of {} by the task `{}`", resource.name, task.name);
        let claim = Claim {
            id: edit_id(task, &resource.name),
            incidental: true,
            managed_properties: ManagedProperties::default(),
        };
        entries.push((
            claim,
            ResourceRecord {
                kind: EDIT_KIND.into(),
                name,
                origin: Origin::Unknown,
                ..ResourceRecord::default()
            },
        ));
    }
    entries
}

/// Returns the digest of a task's `path` or `dest` argument.
fn path_argument_digest(args: Option<&serde_json::Value>) -> Option<String> {
    ["path", "dest"].iter().find_map(|name| args?.get(name)?.as_str()).map(digest)
}

impl Ledger {
    /// Converts the tasks of a format 1 file.
    pub(super) fn migrate(&mut self) {
        self.version = VERSION;
        let tasks = std::mem::take(&mut self.version1_tasks);
        let part_tasks = tasks.iter().filter(|task| modules::edits_part_of_file(&task.module));
        let edited: HashSet<ResourceId> = part_tasks
            .flat_map(|task| &task.resources)
            .filter(|r| Kind::of(&r.kind) != Kind::Directory)
            .map(id_of)
            .collect();
        for task in tasks {
            let index = self.find_or_add_deployment(&task.project, &task.host);
            let Task {
                name,
                place: location,
                module,
                identity: invocation_digest,
                args,
                environment,
                since: first_run,
                set: last_changing_run,
                dropped,
                clone: clone_id,
                resources,
                ..
            } = task;
            let (status, path_digest) = (
                dropped.map_or(TaskStatus::Declared, TaskStatus::Dropped),
                path_argument_digest(args.as_ref()),
            );
            let check = if modules::declares_nothing(&module) {
                DriftCheck::StateOnly
            } else {
                DriftCheck::Replay
            };
            let mut record = TaskRecord {
                name,
                place: location,
                module,
                invocation_digest,
                args,
                environment,
                path_digest,
                first_run,
                last_changing_run,
                status,
                clone_id,
                check,
                ..TaskRecord::default()
            };
            for (claim, entry) in resources
                .iter()
                .flat_map(|resource| migrate_resource(&record, resource, &edited))
                .collect::<Vec<_>>()
            {
                // The last task has the final state, but any task may have the secret, or have
                // written the whole file.
                let merged = self.deployments[index].resources.entry(claim.id.clone()).or_default();
                let removal = if merged.removal == RemovalPolicy::IfUnchanged {
                    merged.removal
                } else {
                    entry.removal
                };
                *merged =
                    ResourceRecord { secret: merged.secret || entry.secret, removal, ..entry };
                record.claims.push(claim);
            }
            record.version1_resources = Some(resources);
            self.deployments[index].tasks.push(record);
        }
    }
}

/// Converts a task from the journal of an earlier release.
pub(super) fn declaration_from_version1(executed: ExecutedTask) -> Declaration {
    let ExecutedTask {
        record:
            TaskMetadata { project, host, name, place: location, identity: invocation_digest, secret },
        module,
        args,
        environment,
        changed,
        resources,
    } = executed;
    let path_digest = path_argument_digest(args.as_ref());
    let task = TaskRecord {
        name,
        place: location,
        module,
        invocation_digest,
        args,
        environment,
        path_digest,
        check: DriftCheck::Replay,
        ..TaskRecord::default()
    };
    let edited: HashSet<ResourceId> =
        resources.iter().filter(|_| modules::edits_part_of_file(&task.module)).map(id_of).collect();
    let finding = |(claim, entry): (Claim, ResourceRecord)| {
        let file_stamp = claim.id.path().and_then(|path| size_and_mtime(&path));
        let finding = Finding::new(
            claim.id.clone(),
            &entry.kind,
            entry.name,
            entry.origin != Origin::Created,
        );
        Finding {
            claim,
            absent: entry.absent,
            changed,
            secret: entry.secret,
            removal: entry.removal,
            file_stamps: (None, file_stamp),
            ..finding
        }
    };
    let findings: Vec<Finding> = resources
        .iter()
        .flat_map(|resource| migrate_resource(&task, resource, &edited))
        .map(finding)
        .collect();
    let owner = (!findings.is_empty() || !modules::declares_nothing(&task.module))
        .then_some(TaskOwner { project, host });
    let writes_companion_files = modules::writes_companion_files(&task.module);
    Declaration {
        owner,
        task,
        findings,
        writes_companion_files,
        has_secrets: secret,
        changed,
        ..Declaration::default()
    }
}

/// Returns the role of a task whose release stored it only as a prefix of the name.
pub(super) fn role_in_name(task_name: &str) -> &str {
    task_name.split_once(" : ").map_or("", |(role, _)| role)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn released_ledgers_migrate_without_loss() {
        for fixture in [
            "released/0.1.0-fde092d/ledger.json",
            "released/0.1.0-3f3b2a51/state/ledger.json",
            "released/0.1.0-c0b52f9c/ledger/ledger.json",
        ] {
            let text = std::fs::read_to_string(format!(
                "{}/../../engine/tests/{fixture}",
                env!("CARGO_MANIFEST_DIR")
            ))
            .unwrap();
            let mut ledger: Ledger = serde_json::from_str(&text).unwrap();
            ledger.migrate();
            let written = serde_json::to_string(&ledger).unwrap();
            let reread: Ledger = serde_json::from_str(&written).unwrap();
            let original: serde_json::Value = serde_json::from_str(&text).unwrap();
            let runs: Vec<_> = reread.runs.iter().map(|past| &past.run).collect();
            assert_eq!(serde_json::to_value(runs).unwrap(), original["runs"], "{fixture}");
            let tasks = reread.deployments.iter().flat_map(|deployment| &deployment.tasks);
            let stored = Vec::<Task>::deserialize(&original["tasks"]).unwrap();
            assert_eq!(tasks.clone().count(), stored.len(), "{fixture}");
            for (task, stored) in tasks.zip(stored) {
                assert_eq!(
                    (&task.name, &task.invocation_digest, &task.args),
                    (&stored.name, &stored.identity, &stored.args)
                );
                assert_eq!(
                    (&task.first_run, &task.last_changing_run),
                    (&stored.since, &stored.set)
                );
                assert_eq!(task.version1_resources, Some(stored.resources));
            }
        }
    }
}

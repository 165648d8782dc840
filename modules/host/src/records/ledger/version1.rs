//! Converts from and to format 1 (version 1 of `ledger.json`), which lists tasks with their
//! resources. Released programs read the ledger in that form.

mod modules;

use super::encoding::digest;
use super::encoding::size_and_mtime;
use super::ids::named_id;
use super::model::{
    Claim, Deployment, DriftCheck, EDIT_KIND, Ledger, ManagedProperties, Origin, RecordedContent,
    RemovalPolicy, ResourceRecord, TaskRecord, TaskStatus, VERSION, is_path_kind,
};
use super::orphan::Orphan;
use super::tracker::{Declaration, Finding, edit_id};
use protocol::ledger::{self as v1, ExecutedTask, Resource, TaskMetadata, TaskOwner, UndoneTask};
use protocol::messages::{RetainedResource, UndoRequest};
use protocol::model::kind::Kind;
use protocol::model::resource::ResourceId;
use std::collections::HashSet;
use std::path::Path;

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
            let v1::Task {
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

    /// Returns the ledger in format 1, which represents a part by its file.
    pub(crate) fn to_version1(&self) -> v1::Ledger {
        let tasks = self.deployments.iter().flat_map(|deployment| {
            deployment.tasks.iter().map(move |task| to_version1_task(deployment, task))
        });
        let tasks = tasks.filter(|task| !task.resources.is_empty()).collect();
        v1::Ledger {
            version: v1::VERSION,
            runs: self.runs.iter().map(|recorded| recorded.run.clone()).collect(),
            tasks,
        }
    }
}

fn to_version1_resource(entry: &ResourceRecord) -> Resource {
    let ResourceRecord { kind, name, absent, secret, file_stamp: mark, .. } = entry.clone();
    Resource {
        kind,
        name,
        absent,
        made: entry.origin == Origin::Created,
        whole: false,
        mark,
        secret,
    }
}

/// Converts a task's record to format 1.
fn to_version1_task(deployment: &Deployment, task: &TaskRecord) -> v1::Task {
    let entry = |id: &ResourceId| deployment.resources.get(id);
    let created_parts = task
        .claims
        .iter()
        .filter(|claim| entry(&claim.id).is_some_and(|entry| entry.origin == Origin::Created));
    let with_new_part: HashSet<ResourceId> =
        created_parts.filter_map(|claim| claim.id.container()).collect();
    let resource = |claim: &Claim| {
        let mut resource = to_version1_resource(
            entry(&claim.id).filter(|entry| entry.kind != EDIT_KIND && claim.id.part.is_none())?,
        );
        if with_new_part.contains(&claim.id) {
            resource.mark_as_edited();
        }
        Some(resource)
    };
    let TaskRecord {
        name,
        place: location,
        module,
        invocation_digest,
        args,
        environment,
        first_run,
        last_changing_run,
        clone_id,
        ..
    } = task.clone();
    let dropped = match &task.status {
        TaskStatus::Declared => None,
        TaskStatus::Skipped(run) | TaskStatus::Dropped(run) => Some(run.clone()),
    };
    let resources = task
        .version1_resources
        .clone()
        .unwrap_or_else(|| task.claims.iter().filter_map(resource).collect());
    let (project, host) = (deployment.project.clone(), deployment.host.clone());
    v1::Task {
        project,
        host,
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
    }
}

/// Converts a task from the journal of an earlier release.
pub(crate) fn declaration_from_version1(executed: ExecutedTask) -> Declaration {
    let ExecutedTask {
        record:
            TaskMetadata { project, host, name, place: location, identity: invocation_digest, secret },
        module,
        args,
        environment,
        changed,
        resources,
    } = executed.without_unrecorded_data();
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

/// Converts a declaration to format 1's record of a task that ran; `None` if it declares nothing.
pub(crate) fn declaration_to_version1(declaration: &Declaration) -> Option<ExecutedTask> {
    let (TaskOwner { project, host }, task) =
        (declaration.owner.clone()?, declaration.task.clone());
    let resource = |finding: &Finding| {
        let Finding { kind, name, absent, secret, .. } = finding.clone();
        Resource { kind, name, absent, made: !finding.existed, whole: false, mark: None, secret }
    };
    let mut unfolded = declaration.clone();
    unfolded.unfold(|_| true);
    let findings = unfolded
        .findings
        .iter()
        .filter(|finding| finding.claim.id.part.is_none() && finding.kind != EDIT_KIND);
    Some(ExecutedTask {
        record: TaskMetadata {
            project,
            host,
            name: task.name,
            place: task.place,
            identity: task.invocation_digest,
            secret: declaration.has_secrets,
        },
        module: task.module,
        args: task.args,
        environment: task.environment,
        changed: declaration.changed,
        resources: findings.map(resource).collect(),
    })
}

/// Returns the resources that pruning a format 1 task has removed, each with its project and host.
pub(super) fn removed_resources(undone: &UndoneTask) -> Vec<(TaskOwner, ResourceId)> {
    let owner = TaskOwner { project: undone.task.project.clone(), host: undone.task.host.clone() };
    let removed = undone
        .task
        .resources
        .iter()
        .filter(|resource| !undone.left.iter().any(|left| left.is_same_resource(resource)));
    removed.map(|resource| (owner.clone(), id_of(resource))).collect()
}

/// Returns a ledger whose first deployment holds the task to undo, and whose other deployments hold
/// the resources to keep.
pub(super) fn ledger_for_undo(undo: &UndoRequest) -> Ledger {
    let dropped = v1::Task { dropped: Some(String::new()), ..undo.task.clone() };
    let other = |(resource, owner_label): &(Resource, String)| {
        let project = owner_label.strip_prefix("the project ").unwrap_or(owner_label).to_owned();
        v1::Task { project, dropped: None, resources: vec![resource.clone()], ..undo.task.clone() }
    };
    let mut ledger = Ledger {
        version1_tasks: [dropped].into_iter().chain(undo.others.iter().map(other)).collect(),
        ..Ledger::default()
    };
    ledger.migrate();
    ledger
}

/// Describes a kept orphan in format 1. `given_up` is true if it can never be pruned.
pub(super) fn to_retained_resource(orphan: &Orphan, why: String) -> RetainedResource {
    RetainedResource {
        resource: to_version1_resource(&orphan.entry),
        why,
        given_up: orphan.retention.as_ref().is_some_and(|retention| retention.is_permanent),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn released_ledgers_migrate_without_loss() {
        for fixture in [
            "released/ledger.json",
            "runs/released/ledger.json",
            "released/c0b52f9c/ledger/ledger.json",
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
            assert_eq!(
                reread.to_version1(),
                serde_json::from_str::<v1::Ledger>(&text).unwrap(),
                "{fixture}"
            );
            // Released versions leave a file alone only if they can parse it and find a later
            // version.
            assert_eq!(serde_json::from_str::<v1::Ledger>(&written).unwrap().version, VERSION);
        }
    }
}

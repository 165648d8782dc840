//! Converts from and to format 1, which lists tasks with their resources. Released programs read
//! the ledger in that form.

mod modules;

use super::model::{
    Aspects, CRONTAB, Check, Claim, Content, Deployment, EDIT, Entry, Ledger, Origin, Removal,
    ResourceId, Status, TaskRecord, VERSION, digest, is_path_kind,
};
use super::prune::Orphan;
use super::tracker::{Declaration, Finding, edit_id, mark};
use protocol::ledger::{self as v1, Name, Record, Resource, Seen, Undone};
use protocol::messages::{RetainedResource, Undo};
use std::collections::HashSet;
use std::path::Path;

fn id_of(resource: &Resource) -> ResourceId {
    if is_path_kind(&resource.kind) {
        ResourceId::of_path(Path::new(&resource.name))
    } else {
        ResourceId::named(&resource.kind, &resource.name)
    }
}

/// Returns the entries for one resource of a format 1 task. `edited` has the files to which any of
/// the project's tasks adds a part.
fn entries(
    task: &TaskRecord,
    resource: &Resource,
    edited: &HashSet<ResourceId>,
) -> Vec<(Claim, Entry)> {
    let id = id_of(resource);
    let owns_files = modules::owns_files(&task.module);
    let holds_part =
        modules::adds_parts(&task.module) && matches!(resource.kind.as_str(), "file" | CRONTAB);
    // Format 1 marked a file as created (`made`), for all of its tasks, once any of them had added
    // a part. Only `whole` proves that the project created the file itself.
    let origin = match (resource.made, edited.contains(&id)) {
        (false, _) => Origin::Existing,
        (true, true) if !resource.whole => Origin::Unknown,
        (true, _) if id.path().is_some_and(|path| path.is_relative()) => Origin::Unknown,
        (true, _) => Origin::Created,
    };
    let content = match resource.kind.as_str() {
        "link" => task.argument("src").map(|target| Content::of_text(target, false)),
        _ => resource.mark.clone().map(|mark| Content { mark: Some(mark), ..Content::default() }),
    };
    let removal = match resource.kind.as_str() {
        "directory" => Removal::IfEmpty,
        _ if holds_part => Removal::IfEmpty,
        _ if owns_files => Removal::IfUnchanged,
        _ => Removal::Never,
    };
    let Resource { kind, name, absent, secret, mark, .. } = resource.clone();
    let entry =
        Entry { kind, name, origin, absent, secret, removal, content, mark, ..Entry::default() };
    // Only the modules of these kinds report their resources in every run, and a package may be a
    // dependency.
    let is_named_by_task = match resource.kind.as_str() {
        "user" | "group" | "unit" | "port" | "container" | "network" | "mount" => true,
        "package" => {
            task.args.as_ref().is_none_or(|args| args.to_string().contains(&resource.name))
        }
        _ => id.is_path() && owns_files,
    };
    let mut entries =
        vec![(Claim { id, incidental: !is_named_by_task, aspects: Aspects::default() }, entry)];
    if holds_part && resource.made && task.argument("state") != Some("absent") {
        let name = format!("of {} by the task `{}`", resource.name, task.name);
        let claim = Claim {
            id: edit_id(task, &resource.name),
            incidental: true,
            aspects: Aspects::default(),
        };
        entries.push((
            claim,
            Entry { kind: EDIT.into(), name, origin: Origin::Unknown, ..Entry::default() },
        ));
    }
    entries
}

/// Returns the digest of a task's `path` or `dest` argument.
fn location(args: Option<&serde_json::Value>) -> Option<String> {
    ["path", "dest"].iter().find_map(|name| args?.get(name)?.as_str()).map(digest)
}

impl Ledger {
    /// Converts the tasks of a format 1 file.
    pub(super) fn migrate(&mut self) {
        self.version = VERSION;
        let tasks = std::mem::take(&mut self.version1_tasks);
        let part_tasks = tasks.iter().filter(|task| modules::adds_parts(&task.module));
        let edited: HashSet<ResourceId> = part_tasks
            .flat_map(|task| &task.resources)
            .filter(|r| r.kind != "directory")
            .map(id_of)
            .collect();
        for task in tasks {
            let index = self.deployment_index(&task.project, &task.host);
            let v1::Task {
                name,
                place,
                module,
                identity,
                args,
                environment,
                since,
                set,
                dropped,
                clone,
                resources,
                ..
            } = task;
            let (status, location) =
                (dropped.map_or(Status::Declared, Status::Dropped), location(args.as_ref()));
            let check =
                if modules::declares_nothing(&module) { Check::StateOnly } else { Check::Replay };
            let mut record = TaskRecord {
                name,
                place,
                module,
                identity,
                args,
                environment,
                location,
                since,
                set,
                status,
                clone,
                check,
                ..TaskRecord::default()
            };
            for (claim, entry) in resources
                .iter()
                .flat_map(|resource| entries(&record, resource, &edited))
                .collect::<Vec<_>>()
            {
                // The last task has the final state, but any task may have the secret, or have
                // written the whole file.
                let known = self.deployments[index].resources.entry(claim.id.clone()).or_default();
                let removal = if known.removal == Removal::IfUnchanged {
                    known.removal
                } else {
                    entry.removal
                };
                *known = Entry { secret: known.secret || entry.secret, removal, ..entry };
                record.claims.push(claim);
            }
            record.version1_resources = Some(resources);
            self.deployments[index].tasks.push(record);
        }
    }

    /// Returns the ledger in format 1, which represents a part by its file.
    pub(crate) fn to_version1(&self) -> v1::Ledger {
        let tasks = self.deployments.iter().flat_map(|deployment| {
            deployment.tasks.iter().map(move |task| task_of(deployment, task))
        });
        let tasks = tasks.filter(|task| !task.resources.is_empty()).collect();
        v1::Ledger {
            version: v1::VERSION,
            runs: self.runs.iter().map(|recorded| recorded.run.clone()).collect(),
            tasks,
        }
    }
}

fn resource_of(entry: &Entry) -> Resource {
    let Entry { kind, name, absent, secret, mark, .. } = entry.clone();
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
fn task_of(deployment: &Deployment, task: &TaskRecord) -> v1::Task {
    let entry = |id: &ResourceId| deployment.resources.get(id);
    let created_parts = task
        .claims
        .iter()
        .filter(|claim| entry(&claim.id).is_some_and(|entry| entry.origin == Origin::Created));
    let with_new_part: HashSet<&ResourceId> =
        created_parts.filter_map(|claim| claim.id.container()).collect();
    let resource = |claim: &Claim| {
        let mut resource = resource_of(
            entry(&claim.id)
                .filter(|entry| entry.kind != EDIT && claim.id.container().is_none())?,
        );
        if with_new_part.contains(&claim.id) {
            resource.mark_as_edited();
        }
        Some(resource)
    };
    let TaskRecord { name, place, module, identity, args, environment, since, set, clone, .. } =
        task.clone();
    let dropped = match &task.status {
        Status::Declared => None,
        Status::Skipped(run) | Status::Dropped(run) => Some(run.clone()),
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
        place,
        module,
        identity,
        args,
        environment,
        since,
        set,
        dropped,
        clone,
        resources,
    }
}

/// Converts a task from the journal of an earlier release.
pub(crate) fn declaration_of(seen: Seen) -> Declaration {
    let Seen {
        record: Record { project, host, name, place, identity, secret },
        module,
        args,
        environment,
        changed,
        resources,
    } = seen.trimmed();
    let location = location(args.as_ref());
    let task = TaskRecord {
        name,
        place,
        module,
        identity,
        args,
        environment,
        location,
        check: Check::Replay,
        ..TaskRecord::default()
    };
    let edited: HashSet<ResourceId> =
        resources.iter().filter(|_| modules::adds_parts(&task.module)).map(id_of).collect();
    let finding = |(claim, entry): (Claim, Entry)| {
        let mark = claim.id.path().and_then(|path| mark(&path));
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
            marks: (None, mark),
            ..finding
        }
    };
    let findings: Vec<Finding> = resources
        .iter()
        .flat_map(|resource| entries(&task, resource, &edited))
        .map(finding)
        .collect();
    let owner = (!findings.is_empty() || !modules::declares_nothing(&task.module))
        .then_some(Name { project, host });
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
pub(crate) fn declaration_to_seen(declaration: &Declaration) -> Option<Seen> {
    let (Name { project, host }, task) = (declaration.owner.clone()?, declaration.task.clone());
    let resource = |finding: &Finding| {
        let Finding { kind, name, absent, secret, .. } = finding.clone();
        Resource { kind, name, absent, made: !finding.existed, whole: false, mark: None, secret }
    };
    let findings = declaration
        .findings
        .iter()
        .filter(|finding| finding.claim.id.container().is_none() && finding.kind != EDIT);
    Some(Seen {
        record: Record {
            project,
            host,
            name: task.name,
            place: task.place,
            identity: task.identity,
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
pub(super) fn removed_resources(undone: &Undone) -> Vec<(Name, ResourceId)> {
    let name = Name { project: undone.task.project.clone(), host: undone.task.host.clone() };
    let removed = undone
        .task
        .resources
        .iter()
        .filter(|resource| !undone.left.iter().any(|left| left.is(resource)));
    removed.map(|resource| (name.clone(), id_of(resource))).collect()
}

/// Returns a ledger whose first deployment holds the task to undo, and whose other deployments hold
/// the resources to keep.
pub(super) fn ledger_for_undo(undo: &Undo) -> Ledger {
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
pub(super) fn retained(orphan: &Orphan, why: String) -> RetainedResource {
    RetainedResource {
        resource: resource_of(&orphan.entry),
        why,
        given_up: orphan.retention.as_ref().is_some_and(|retention| retention.is_final),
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

//! A format 1 view of the ledger, for the messages and functions of released versions. See
//! [`crate::records::ledger`] for the ledger itself.

use super::model::RunOutcome;
use super::report::RunReport;
use crate::records::ledger::{storage, version1};
use protocol::change::{Action, Change};
use protocol::ledger::{ExecutedTask, Ledger, Resource, Run, Task, UndoneTask};
use protocol::messages::UndeclaredResources;
use protocol::model::kind::Kind;
use std::os::unix::fs::MetadataExt;

/// Reads this user's ledger of managed resources; empty if there is none.
///
/// # Errors
/// The file exists but cannot be read or parsed.
pub fn read() -> Result<Ledger, String> {
    storage::read().map(|ledger| ledger.to_version1())
}

/// Returns true if this process is not root and root has a ledger on this host, or may have one in
/// a directory that this user cannot search.
pub fn is_kept_by_root() -> bool {
    crate::state_files::store::root_may_have("ledger.json")
}

/// Records a finished run and its tasks (`seen`) in the ledger, and drops the resources that were
/// `undone`.
///
/// # Errors
/// Returns the path and the reason if the ledger cannot be written.
pub fn close(run: Run, seen: Vec<ExecutedTask>, undone: &[UndoneTask]) -> Result<(), String> {
    let outcome = RunOutcome::of(&RunReport::of(run.clone()));
    storage::record_past_run(
        run,
        &seen.into_iter().map(version1::declaration_from_version1).collect::<Vec<_>>(),
        undone,
        outcome,
    )
}

/// Returns the ledger's tasks and resources that the project would not declare any more if the run
/// ended with the tasks `seen`. The ledger is not changed.
pub fn undeclared(user: &str, run: &Run, seen: Vec<ExecutedTask>) -> UndeclaredResources {
    let (ledger, damaged) = match read() {
        Ok(ledger) => (ledger, None),
        Err(why) => (Ledger::default(), Some(why)),
    };
    let belongs_to_run = |task: &&Task| {
        run.hosts.iter().any(|host| {
            let matches_former_name = || {
                host.formerly
                    .iter()
                    .any(|name| (&name.project, &name.host) == (&task.project, &task.host))
            };
            (&run.project, &host.host) == (&task.project, &task.host) || matches_former_name()
        })
    };
    let managed = ledger
        .tasks
        .iter()
        .filter(belongs_to_run)
        .flat_map(|task| &task.resources)
        .filter(|resource| !resource.absent)
        .count();
    let (known, names) =
        (ledger.tasks.iter().filter(belongs_to_run).count(), ledger.overlapping_owners(run, &seen));
    let (tasks, others) = ledger.clone().find_undeclared(run, seen);
    let (doubtful, tasks): (Vec<Task>, Vec<Task>) =
        tasks.into_iter().partition(|task| ledger.may_belong_to_other_project(run, task));
    let created_resources = |tasks: &[Task]| {
        tasks
            .iter()
            .flat_map(|task| &task.resources)
            .filter(|r| r.made && still_exists(r))
            .cloned()
            .collect()
    };
    let (left, doubtful) = (created_resources(&tasks), created_resources(&doubtful));
    UndeclaredResources {
        user: user.to_owned(),
        tasks,
        others,
        managed,
        left,
        doubtful,
        known,
        names,
        roots: is_kept_by_root(),
        damaged,
    }
}

/// Returns the ledger's project and host names, in the `names` field of an otherwise empty
/// response.
pub fn names(user: &str) -> UndeclaredResources {
    // An unreadable ledger has no names to adopt.
    let names = storage::read_folded().map(|ledger| ledger.deployment_names()).unwrap_or_default();
    UndeclaredResources { user: user.to_owned(), names, ..UndeclaredResources::default() }
}

/// Returns true if a created resource still exists. Only paths are checked on the host.
fn still_exists(resource: &Resource) -> bool {
    let is_file = Kind::of(&resource.kind).is_path();
    !resource.absent && (!is_file || std::fs::symlink_metadata(&resource.name).is_ok())
}

/// Renames a project in the ledger, or removes it if `to` is `None`. Returns the number of its
/// tasks.
///
/// # Errors
/// Returns the path and the reason if the ledger cannot be written.
pub fn rename(project: &str, to: Option<&str>) -> Result<usize, String> {
    storage::rename_project(project, to)
}

/// Drops content differences from the changes of a task replayed from the ledger, for files that
/// are still as the last run left them: a later task of that run may have edited them further.
pub fn retain_touched(changes: &mut Vec<Change>) {
    let changes_content = |change: &Change| {
        Kind::of(&change.kind) == Kind::File
            && change.action == Action::Update
            && change.fields.iter().any(|f| f.name == "content")
    };
    if !changes.iter().any(changes_content) {
        return;
    }
    let Ok(ledger) = read() else { return };
    let is_unmodified = |name: &str| {
        let resources = ledger
            .tasks
            .iter()
            .filter(|task| task.dropped.is_none())
            .flat_map(|task| &task.resources);
        let mut marked =
            resources.filter(|resource| resource.name == name && resource.mark.is_some());
        marked.any(|resource| mark(resource) == resource.mark)
    };
    changes.retain_mut(|change| {
        if !changes_content(change) || !is_unmodified(&change.name) {
            return true;
        }
        change.fields.retain(|field| field.name != "content");
        !change.fields.is_empty()
    });
}

/// Returns a file resource's size and mtime, to detect later edits; `None` for other kinds and for
/// absent files.
pub fn mark(resource: &Resource) -> Option<String> {
    if Kind::of(&resource.kind) != Kind::File || resource.absent {
        return None;
    }
    let stat = std::fs::symlink_metadata(&resource.name).ok()?;
    Some(format!("{} {}.{:09}", stat.size(), stat.mtime(), stat.mtime_nsec()))
}

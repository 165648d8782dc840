//! The ledger's file, and how resources are left: whether somebody touched them since.

use crate::state::store;
use protocol::change::{Action, Change};
use protocol::ledger::{Known, Ledger, Name, Resource, Run, Seen, Task, Undone, VERSION};
use protocol::messages::Undeclared;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

fn file() -> Option<PathBuf> {
    store::place("ledger.json")
}

/// Reads this user's ledger of managed resources; empty if there is none.
///
/// # Errors
/// The file exists but cannot be read or parsed.
pub fn read() -> Result<Ledger, String> {
    file().map_or_else(|| Ok(Ledger::default()), |file| store::read(&file))
}

/// Returns true if this process is not root and root has a ledger on this host.
pub fn is_kept_by_root() -> bool {
    !rustix::process::geteuid().is_root() && std::fs::exists("/var/lib/engine/ledger.json").unwrap_or(false)
}

/// Enters a finished run in the ledger with the tasks that it has `seen`, and drops what was `undone`.
///
/// # Errors
/// Where and why it cannot be written.
pub fn close(run: Run, mut seen: Vec<Seen>, undone: &[Undone]) -> Result<(), String> {
    // Nothing is kept for users without a home of their own.
    let Some(file) = file() else { return Ok(()) };
    if let Some(newer) = read().ok().as_ref().and_then(newer) {
        return Err(format!("{} was written by a newer version of this program ({newer})", file.display()));
    }
    for resource in seen.iter_mut().flat_map(|task| &mut task.resources) {
        resource.mark = mark(resource);
    }
    let write = |ledger: &mut Ledger| {
        ledger.close(run, seen);
        undone.iter().for_each(|undone| ledger.forget(undone));
    };
    store::change(&file, write, |_| false)
}

/// Returns the ledger's tasks and resources that the project would not declare any more if the run ended with the tasks `seen`. The ledger
/// is not changed.
pub fn undeclared(user: &str, run: &Run, seen: Vec<Seen>) -> Undeclared {
    let (ledger, damaged) = match read() {
        Ok(ledger) => (ledger, None),
        Err(why) => (Ledger::default(), Some(why)),
    };
    let is_own = |task: &&Task| {
        run.hosts.iter().any(|host| {
            let formerly = || host.formerly.iter().any(|name| (&name.project, &name.host) == (&task.project, &task.host));
            (&run.project, &host.host) == (&task.project, &task.host) || formerly()
        })
    };
    let managed = ledger.tasks.iter().filter(is_own).flat_map(|task| &task.resources).filter(|resource| !resource.absent).count();
    let (known, names) = (ledger.tasks.iter().filter(is_own).count(), ledger.known_as(run, &seen));
    let (tasks, others) = ledger.clone().undeclared(run, seen);
    let (doubtful, tasks): (Vec<Task>, Vec<Task>) = tasks.into_iter().partition(|task| ledger.is_doubtful(run, task));
    let of = |tasks: &[Task]| tasks.iter().flat_map(|task| &task.resources).filter(|r| r.made && is_there(r)).cloned().collect();
    let (left, doubtful) = (of(&tasks), of(&doubtful));
    Undeclared { user: user.to_owned(), tasks, others, managed, left, doubtful, known, names, roots: is_kept_by_root(), damaged }
}

/// Returns the projects and hosts under which the ledger has tasks, as the `names` of an answer that is otherwise empty.
pub fn names(user: &str) -> Undeclared {
    let mut names: Vec<Known> = Vec::new();
    // Nothing is taken over from a ledger that cannot be read.
    for Task { project, host, .. } in read().unwrap_or_default().tasks.into_iter().filter(|task| task.dropped.is_none()) {
        let name = Name { project, host };
        // The tasks of a name stand together, so that it is mostly the last one.
        match names.iter_mut().rev().find(|known| known.name == name) {
            Some(known) => known.tasks += 1,
            None => names.push(Known { name, tasks: 1, same: 0, missing: 0, last: String::new() }),
        }
    }
    Undeclared { user: user.to_owned(), names, ..Undeclared::default() }
}

/// Whether a resource that was made is still there, as far as a look at files tells.
fn is_there(resource: &Resource) -> bool {
    let is_file = matches!(resource.kind.as_str(), "file" | "directory" | "link");
    !resource.absent && (!is_file || std::fs::symlink_metadata(&resource.name).is_ok())
}

/// Renames a project in the ledger, or removes it if `to` is `None`. Returns the number of its tasks.
///
/// # Errors
/// Where and why it cannot be written.
pub fn rename(project: &str, to: Option<&str>) -> Result<usize, String> {
    let Some(file) = file().filter(|file| file.exists()) else { return Ok(0) };
    if let Some(newer) = newer(&read()?) {
        return Err(format!("{} was written by a newer version of this program ({newer})", file.display()));
    }
    let mut count = 0;
    store::change(&file, |ledger: &mut Ledger| count = ledger.rename(project, to), |_| false)?;
    Ok(count)
}

/// Returns the ledger's format version if it is newer than this program supports.
fn newer(ledger: &Ledger) -> Option<u32> {
    (ledger.version > VERSION).then_some(ledger.version)
}

/// Drops content differences from the changes of a task replayed from the ledger, for files that are still as the last run left them: a
/// later task of that run may have edited them further.
pub fn retain_touched(changes: &mut Vec<Change>) {
    let is_text =
        |change: &Change| change.kind == "file" && change.action == Action::Update && change.fields.iter().any(|f| f.name == "content");
    if !changes.iter().any(is_text) {
        return;
    }
    let Ok(ledger) = read() else { return };
    let left = |name: &str| {
        let resources = ledger.tasks.iter().filter(|task| task.dropped.is_none()).flat_map(|task| &task.resources);
        let mut marked = resources.filter(|resource| resource.name == name && resource.mark.is_some());
        marked.any(|resource| mark(resource) == resource.mark)
    };
    changes.retain_mut(|change| {
        if !is_text(change) || !left(&change.name) {
            return true;
        }
        change.fields.retain(|field| field.name != "content");
        !change.fields.is_empty()
    });
}

/// Returns a file resource's size and mtime, to detect later edits; `None` for other kinds and for absent files.
pub fn mark(resource: &Resource) -> Option<String> {
    if resource.kind != "file" || resource.absent {
        return None;
    }
    let stat = std::fs::symlink_metadata(&resource.name).ok()?;
    Some(format!("{} {}.{:09}", stat.size(), stat.mtime(), stat.mtime_nsec()))
}

//! Handlers that were notified and have not run. They are recorded before the change that notifies
//! them, so that the next run finds them whatever happens to the run, the connection or the host.
//!
//! Each user has one `handlers.json` in the state directory. Rewriting it for every handler would
//! take quadratic time, so updates to a large file are appended to `handlers.log`. The log is
//! merged into the file once it is equally large, and at the end of the run.

use crate::state_files::store;
use protocol::ledger::TaskOwner;
use protocol::wire::{HandlerOwner, Notification, Notifier, PendingHandler};
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

pub(crate) const FILE_NAME: &str = "handlers.json";
/// Up to this size, the file is simply rewritten.
const SMALL_FILE_BYTES: u64 = 4096;

/// One line of the log.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Update {
    Add(Vec<Notification>),
    Remove(Vec<PendingHandler>),
}

/// Returns the path of this user's file of pending handlers; `None` without a home.
pub fn file_path() -> Option<PathBuf> {
    store::state_file_path(FILE_NAME)
}

/// Returns true if a damaged file was set aside, and the user has not accepted that.
pub fn were_lost() -> bool {
    !store::damaged_copies(FILE_NAME).is_empty()
}

/// Returns the handlers that earlier runs notified but did not run. An unreadable file yields none
/// and a notice, and is renamed as damaged if `may_modify` is true.
pub fn load(may_modify: bool) -> Vec<PendingHandler> {
    load_notifications(may_modify).into_iter().map(|notification| notification.pending).collect()
}

/// Like [`load`], with each handler's notifier and owner.
pub(crate) fn load_notifications(may_modify: bool) -> Vec<Notification> {
    let Some(file) = file_path() else { return Vec::new() };
    read(&file).unwrap_or_else(|why| {
        let why = format!("the handlers left pending by earlier runs are unknown: {why}");
        // Report the problem even if the file cannot be moved.
        if !may_modify || store::rename_as_damaged(&file, &why).is_err() {
            store::queue_notice(why);
        }
        Vec::new()
    })
}

/// Appends the handlers that are not in the file yet, and syncs it. A damaged file is set aside and
/// replaced.
///
/// # Errors
/// Returns the path and the OS error.
pub(crate) fn add(
    file: &Path,
    handlers: &[PendingHandler],
    notifier: Option<&Notifier>,
    owner: Option<&HandlerOwner>,
) -> Result<(), String> {
    let notifications = handlers.iter().map(|pending| Notification {
        pending: pending.clone(),
        notifier: notifier.cloned(),
        owner: owner.cloned(),
    });
    update(file, Update::Add(notifications.collect()))
}

/// Removes handlers that have run from the file of pending handlers.
///
/// # Errors
/// Returns the path and the OS error.
pub fn remove(file: &Path, done: &[PendingHandler]) -> Result<(), String> {
    update(file, Update::Remove(done.to_vec()))
}

/// Assigns the handlers that a project has left for a host to the project `to`.
pub(crate) fn move_to_project(from: &TaskOwner, to: &str) -> Result<(), String> {
    let Some(file) = file_path().filter(|_| from.project != to) else { return Ok(()) };
    let moved = load_notifications(false).into_iter().filter_map(|mut handler| {
        let owner = handler.owner.as_mut()?;
        if owner.project != from.project || handler.pending.host != from.host {
            return None;
        }
        (owner.project, owner.clone_id) = (to.to_owned(), None);
        Some(handler)
    });
    let moved: Vec<Notification> = moved.collect();
    if moved.is_empty() { Ok(()) } else { update(&file, Update::Add(moved)) }
}

/// Merges the log, if there is one, into the file.
pub(crate) fn merge_log(file: &Path) -> Result<(), String> {
    if log_path(file).exists() {
        store::with_directory_lock(file, |directory| merge(file, directory, None))
    } else {
        Ok(())
    }
}

fn log_path(file: &Path) -> PathBuf {
    file.with_extension("log")
}

pub(crate) fn read(file: &Path) -> Result<Vec<Notification>, String> {
    // The log comes first, in case another agent is merging it. Applying it twice does no harm.
    let updates = read_log(file)
        .map_err(|error| format!("{} cannot be read: {error}", log_path(file).display()))?;
    let mut handlers = store::read(file)?;
    apply_updates(&mut handlers, updates);
    Ok(handlers)
}

fn read_log(file: &Path) -> io::Result<Vec<Update>> {
    match fs::read(log_path(file)) {
        // A line is only incomplete if the agent died while writing it, before the change that it
        // announces.
        Ok(log) => Ok(log
            .split(|byte| *byte == b'\n')
            .filter_map(|line| serde_json::from_slice(line).ok())
            .collect()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(error),
    }
}

/// Applies additions and removals to `handlers`, keeping their order and dropping duplicates.
fn apply_updates(handlers: &mut Vec<Notification>, updates: Vec<Update>) {
    let mut order = Vec::new();
    let mut latest = HashMap::new();
    for update in [Update::Add(std::mem::take(handlers))].into_iter().chain(updates) {
        match update {
            Update::Add(added) => {
                for notification in added {
                    order.push(notification.pending.clone());
                    latest.insert(notification.pending.clone(), notification);
                }
            }
            Update::Remove(removed) => {
                removed.iter().for_each(|handler| _ = latest.remove(handler))
            }
        }
    }
    handlers.extend(order.iter().filter_map(|pending| latest.remove(pending)));
}

/// Stores an update under the directory's lock: rewrites a small file, or appends to the log of a
/// large one.
fn update(file: &Path, update: Update) -> Result<(), String> {
    store::with_directory_lock(file, |directory| {
        let size = |path: &Path| fs::metadata(path).map_or(0, |metadata| metadata.len());
        let (file_bytes, log_bytes) = (size(file), size(&log_path(file)));
        if file_bytes <= SMALL_FILE_BYTES && log_bytes == 0 {
            return merge(file, directory, Some(update));
        }
        let mut log =
            OpenOptions::new().append(true).create(true).mode(0o600).open(log_path(file))?;
        log.write_all(&[b"\n", &serde_json::to_vec(&update)?[..]].concat())?;
        log.sync_data()?;
        if log_bytes == 0 {
            directory.sync_all()?;
        }
        if log_bytes >= file_bytes { merge(file, directory, None) } else { Ok(()) }
    })
}

/// Applies the logged updates and then `last` to the file, and removes the log. The caller must
/// hold the lock of `directory`.
fn merge(file: &Path, directory: &File, last: Option<Update>) -> io::Result<()> {
    let updates = read_log(file)?.into_iter().chain(last).collect();
    store::rewrite_locked(
        file,
        directory,
        |handlers| apply_updates(handlers, updates),
        Vec::is_empty,
        true,
    )?;
    match fs::remove_file(log_path(file)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn owed(handler: &str) -> PendingHandler {
        PendingHandler {
            host: "web".into(),
            play: "p".into(),
            handler: handler.into(),
            run: String::new(),
        }
    }

    #[test]
    fn pending_handlers_stay_until_settled() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("engine/handlers.json");
        remove(&file, &[owed("none")]).expect("nothing to do");
        assert!(!file.exists());
        add(&file, &[owed("a"), owed("b")], None, None).expect("written");
        add(&file, &[owed("a")], None, None).expect("written");
        let read = |file: &Path| store::read::<Vec<PendingHandler>>(file).expect("whole");
        assert_eq!(read(&file), [owed("a"), owed("b")]);
        remove(&file, &[owed("a")]).expect("written");
        assert_eq!(read(&file), [owed("b")]);
        remove(&file, &[owed("b")]).expect("written");
        assert!(!file.exists(), "nothing is left behind");
        std::fs::write(&file, "{").expect("written");
        add(&file, &[owed("c")], None, None).expect("a damaged file is set aside");
        assert_eq!(read(&file), [owed("c")]);
    }

    #[test]
    fn a_large_file_is_updated_through_its_log() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("handlers.json");
        let all: Vec<PendingHandler> =
            (0..300).map(|number| owed(&format!("Reload {number}"))).collect();
        add(&file, &all[..200], None, None).expect("written");
        let before = fs::read(&file).expect("written");
        all[200..].iter().for_each(|handler| {
            add(&file, std::slice::from_ref(handler), None, None).expect("appended")
        });
        assert_eq!(fs::read(&file).expect("written"), before);

        OpenOptions::new()
            .append(true)
            .open(log_path(&file))
            .expect("a log")
            .write_all(b"\n{\"add\":[{")
            .expect("an incomplete line");
        all[..290]
            .iter()
            .for_each(|handler| remove(&file, std::slice::from_ref(handler)).expect("appended"));
        let remaining = read(&file).expect("readable");
        assert!(remaining.iter().map(|entry| &entry.pending).eq(&all[290..]));
        merge_log(&file).expect("merged");
        assert_eq!(store::read::<Vec<PendingHandler>>(&file).expect("readable"), all[290..]);
        assert!(!log_path(&file).exists());
    }
}

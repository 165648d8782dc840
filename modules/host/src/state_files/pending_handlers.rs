//! Handlers that were notified and have not run: written down before the change that notifies them, so that whatever happens to
//! the run, the connection or this machine, the next run knows of them.
//!
//! One JSON file a user, `handlers.json` in the program's folder on the host.

use crate::state_files::store;
use protocol::messages::PendingHandler;
use std::path::{Path, PathBuf};

/// Returns the path of this user's file of pending handlers; `None` without a home.
pub fn place() -> Option<PathBuf> {
    store::place("handlers.json")
}

/// Returns the handlers that earlier runs notified but did not run. An unreadable file yields none and a notice, and is set aside if the
/// run `changes` the host.
pub fn known(changes: bool) -> Vec<PendingHandler> {
    let Some(file) = place() else { return Vec::new() };
    store::read(&file).unwrap_or_else(|why| {
        let why = format!("which handlers earlier runs notified and did not come to is not known: {why}");
        // What cannot be moved is told of, too.
        if !changes || store::set_aside(&file, &why).is_err() {
            store::note(why);
        }
        Vec::new()
    })
}

/// Appends the handlers that are not in the file yet, and syncs it. A damaged file is set aside and started anew.
///
/// # Errors
/// The system's words, with the file.
pub(crate) fn add(file: &Path, more: &[PendingHandler]) -> Result<(), String> {
    change(file, |all| {
        let new: Vec<PendingHandler> = more.iter().filter(|owed| !all.contains(owed)).cloned().collect();
        all.extend(new);
    })
}

/// Removes handlers that have run from the file of pending ones.
///
/// # Errors
/// The system's words, with the file.
pub fn settle(file: &Path, done: &[PendingHandler]) -> Result<(), String> {
    change(file, |all| all.retain(|owed| !done.contains(owed)))
}

fn change(file: &Path, with: impl FnOnce(&mut Vec<PendingHandler>)) -> Result<(), String> {
    store::change(file, with, Vec::is_empty)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn owed(handler: &str) -> PendingHandler {
        PendingHandler { host: "web".into(), play: "p".into(), handler: handler.into(), run: String::new() }
    }

    #[test]
    fn what_is_owed_stays_until_it_is_settled() {
        let dir = tempfile::tempdir().expect("a folder");
        let file = dir.path().join("engine/handlers.json");
        settle(&file, &[owed("none")]).expect("nothing to do");
        assert!(!file.exists());
        add(&file, &[owed("a"), owed("b")]).expect("written");
        add(&file, &[owed("a")]).expect("written");
        let read = |file: &Path| store::read::<Vec<PendingHandler>>(file).expect("whole");
        assert_eq!(read(&file), [owed("a"), owed("b")]);
        settle(&file, &[owed("a")]).expect("written");
        assert_eq!(read(&file), [owed("b")]);
        settle(&file, &[owed("b")]).expect("written");
        assert!(!file.exists(), "nothing is left behind");
        std::fs::write(&file, "{").expect("written");
        add(&file, &[owed("c")]).expect("a damaged file is set aside");
        assert_eq!(read(&file), [owed("c")]);
    }
}

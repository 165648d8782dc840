//! Notices when the apply of a plan reads something else on the controller than the plan did.
//!
//! An apply reads its files again, minutes after it has checked them, and somebody may be editing the
//! checkout. The plan's changes do not show all of a file: a script appears as its name, and a template may
//! have unknown sections.

use super::inputs;
use super::planned::{freeze_is_changed, is_changed};
use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

#[derive(Default)]
struct State {
    /// The digests of each directory's listings. Tasks may select different files of one directory.
    listings: HashMap<PathBuf, HashSet<String>>,
    /// The directories whose listings leave out what the plan writes.
    partly_listed: HashSet<PathBuf>,
    pinned: Option<Pinned>,
    changed: BTreeSet<PathBuf>,
}

struct Pinned {
    is_written: Box<dyn Fn(&Path) -> bool + Send>,
    files: HashMap<PathBuf, String>,
    listings: HashMap<PathBuf, HashSet<String>>,
}

fn state() -> MutexGuard<'static, State> {
    static STATE: LazyLock<Mutex<State>> = LazyLock::new(Mutex::default);
    STATE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Call this between a plan and its apply. What the plan itself changes on the controller is not pinned.
pub fn pin() {
    let mut files = inputs::all_digests();
    let (is_written, mut state) = (Box::new(freeze_is_changed()), state());
    let mut listings = state.listings.clone();
    files.retain(|path, _| !is_written(path));
    listings.retain(|path, _| state.partly_listed.contains(path) || !is_written(path));
    state.pinned = Some(Pinned { is_written, files, listings });
    state.changed.clear();
}

pub(super) fn check_file(path: &Path, digest: &str) {
    let mut state = state();
    let pinned = state.pinned.as_ref().and_then(|pinned| pinned.files.get(path));
    if pinned.is_some_and(|pinned| pinned != digest) {
        state.changed.insert(path.to_owned());
    }
}

/// Records which files of a directory were used, so that an added file is noticed too.
pub fn record_listing(directory: &Path, digest: String) {
    let mut state = state();
    let pinned = state.pinned.as_ref().and_then(|pinned| pinned.listings.get(directory));
    if pinned.is_some_and(|pinned| !pinned.contains(&digest)) {
        state.changed.insert(directory.to_owned());
    }
    state.listings.entry(directory.to_owned()).or_default().insert(digest);
}

/// Like `record_listing`, for a listing without the paths for which `is_written` is true.
pub fn record_unwritten_listing(directory: &Path, digest: String) {
    state().partly_listed.insert(directory.to_owned());
    record_listing(directory, digest);
}

/// Returns true if the plan changes a path on the controller. The answer stays the same in its apply.
pub fn is_written(path: &Path) -> bool {
    is_changed(path) || state().pinned.as_ref().is_some_and(|pinned| (pinned.is_written)(path))
}

/// Returns the paths that the apply has read, and that differ from the plan's.
pub fn changed_paths() -> Vec<PathBuf> {
    state().changed.iter().cloned().collect()
}

/// Records that the user has accepted these paths as they are now.
pub fn accept(paths: &[PathBuf]) {
    let mut state = state();
    for path in paths {
        state.changed.remove(path);
        if let Some(pinned) = &mut state.pinned {
            pinned.files.remove(path);
            pinned.listings.remove(path);
        }
    }
}

/// Returns a message for each of these files that has changed or become unreadable.
pub fn describe_changes(inputs: &inputs::Inputs) -> Vec<String> {
    let describe = |(path, digest): (&PathBuf, &String)| {
        // A file that is only copied may not fit in memory.
        let mut hasher = formats::digest::ContentHasher::default();
        match std::fs::File::open(path).and_then(|mut file| std::io::copy(&mut file, &mut hasher)) {
            Ok(_) if hasher.hex_digest() == *digest => None,
            Ok(_) => Some(format!("`{}` has changed since the plan was made", path.display())),
            Err(error) => Some(format!("`{}` cannot be read any more: {error}", path.display())),
        }
    };
    inputs.iter().filter_map(describe).collect()
}

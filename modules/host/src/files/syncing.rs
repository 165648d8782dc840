//! When what is written reaches the disk, so that a power failure takes nothing that a finished task has made.

use crate::calls;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// How many new files of a module run are synced one by one: each of them waits for the disk.
const SYNCED_ALONE: usize = 50;

/// New files that are not synced yet.
#[derive(Default)]
struct NewFiles {
    /// How many files the module run has made.
    made: usize,
    /// The disks that have some which wait, by number, each with a directory there.
    disks: BTreeMap<u64, PathBuf>,
}

static NEW: Mutex<NewFiles> = Mutex::new(NewFiles { made: 0, disks: BTreeMap::new() });

/// Returns true if the fsync of a written file may be deferred to `sync_new_files`, and registers its disk for that: it replaces nothing,
/// and this module run has made more than `SYNCED_ALONE` new files.
pub(super) fn may_wait(path: &Path, written: &fs::Metadata) -> bool {
    let is_new = fs::symlink_metadata(path).is_err_and(|e| e.kind() == io::ErrorKind::NotFound);
    let mut new = NEW.lock().unwrap_or_else(PoisonError::into_inner);
    new.made += usize::from(is_new);
    let waits = is_new && new.made > SYNCED_ALONE;
    if waits {
        new.disks.entry(written.dev()).or_insert_with(|| path.parent().unwrap_or(Path::new("/")).to_path_buf());
    }
    waits
}

/// Ends a module run: returns once its new files are on their disks, however many they are.
///
/// # Errors
/// A disk that cannot take them.
pub fn sync_new_files() -> io::Result<()> {
    let new = std::mem::take(&mut *NEW.lock().unwrap_or_else(PoisonError::into_inner));
    new.disks.values().try_for_each(|directory| match File::open(directory) {
        Ok(directory) => calls::sync_disk(&directory),
        // What was made there is gone again.
        Err(_) => Ok(()),
    })
}

/// Directories whose entries have changed since they were last synced.
static CHANGED: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());

/// Remembers that a directory's new entry is to outlast a power failure.
pub(super) fn sync_later(directory: &Path) {
    CHANGED.lock().unwrap_or_else(PoisonError::into_inner).insert(directory.to_path_buf());
}

/// Makes what was renamed outlast a power failure: once for all files of a directory, at the end of a run. Until then a failure
/// leaves the old content, whole. File systems that cannot sync a directory are left to their own ways.
pub fn sync_directories() {
    for directory in std::mem::take(&mut *CHANGED.lock().unwrap_or_else(PoisonError::into_inner)) {
        if let Ok(open) = File::open(directory) {
            let _ = open.sync_all();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_many_new_files_wait_and_none_after_the_module_run() {
        let folder = tempfile::tempdir().unwrap();
        let there = folder.path().join("there");
        fs::write(&there, "x").unwrap();
        let written = fs::metadata(&there).unwrap();
        let waits = |number: usize| may_wait(&folder.path().join(number.to_string()), &written);
        assert!(!(0..SYNCED_ALONE).any(waits) && waits(SYNCED_ALONE));
        assert!(!may_wait(&there, &written), "the old content goes only once the new one is safe");
        sync_new_files().unwrap();
        assert!(!waits(0), "the next module run begins anew");
    }
}

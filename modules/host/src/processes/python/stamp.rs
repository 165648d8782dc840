//! Detects that a file or directory has changed, without reading it.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// The identity of a file and the time of its last change. Package managers preserve modification
/// times, so the status change time is used.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Stamp {
    device: u64,
    inode: u64,
    size: u64,
    changed: (i64, i64),
}

impl Stamp {
    /// Returns the stamp of a path, following symlinks; `None` if it is missing or inaccessible.
    pub(super) fn of(path: &Path) -> Option<Stamp> {
        let found = std::fs::metadata(path).ok()?;
        Some(Stamp {
            device: found.dev(),
            inode: found.ino(),
            size: found.size(),
            changed: (found.ctime(), found.ctime_nsec()),
        })
    }
}

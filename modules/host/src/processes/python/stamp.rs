//! Detects that a file or directory has changed, without reading it.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// The identity of a file and the time of its last change. Package managers preserve modification
/// times, so the status change time is used.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct FileStamp {
    device: u64,
    inode: u64,
    size: u64,
    ctime: (i64, i64),
}

impl FileStamp {
    /// Returns the stamp of a path, following symlinks; `None` if it is missing or inaccessible.
    pub(super) fn of(path: &Path) -> Option<FileStamp> {
        let found = std::fs::metadata(path).ok()?;
        Some(FileStamp {
            device: found.dev(),
            inode: found.ino(),
            size: found.size(),
            ctime: (found.ctime(), found.ctime_nsec()),
        })
    }
}

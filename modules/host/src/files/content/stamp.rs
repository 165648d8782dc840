//! Detects whether a file has changed since it was read.

use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

/// The timestamp granularity in seconds. On some file systems, a file that changed this recently
/// can change again without a new timestamp.
pub(super) const TIMESTAMP_GRANULARITY_SECS: i64 = 2;

/// Identifies one version of one file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FileStamp {
    /// The device and inode numbers.
    pub place: (u64, u64),
    /// The size in bytes.
    pub size: u64,
    /// The ctime, as seconds since 1970 and nanoseconds.
    pub changed: (i64, i64),
}

impl FileStamp {
    /// Returns the stamp of an open file (opening revalidates it on network file systems). Returns
    /// `None` if a further change might go undetected: the file changed within
    /// `TIMESTAMP_GRANULARITY_SECS` seconds, occupies no blocks, or is not a regular file.
    ///
    /// # Errors
    /// See [`File::metadata`].
    pub fn of(file: &File) -> io::Result<Option<FileStamp>> {
        let metadata = file.metadata()?;
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs() as i64;
        // Files that the kernel generates on each read occupy no blocks.
        let is_stable = metadata.is_file()
            && metadata.blocks() > 0
            && metadata.ctime() + TIMESTAMP_GRANULARITY_SECS < now;
        let changed = (metadata.ctime(), metadata.ctime_nsec());
        Ok(is_stable.then(|| FileStamp {
            place: (metadata.dev(), metadata.ino()),
            size: metadata.size(),
            changed,
        }))
    }

    /// Like `of`, but takes a path, and also returns `None` if it is not a readable regular file. A
    /// FIFO is never opened, because its writer would notice.
    pub fn of_path(path: &Path) -> Option<FileStamp> {
        let is_file = std::fs::metadata(path).is_ok_and(|file| file.is_file());
        is_file.then(|| FileStamp::of(&File::open(path).ok()?).ok()?).flatten()
    }
}

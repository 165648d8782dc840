//! Whether a file is still the one that was read.

use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

/// A file that has changed within so many seconds may change again without a sign: not every file system tells moments apart.
pub(super) const GRAIN: i64 = 2;

/// What tells a file from others, and from the same one changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stamp {
    /// Device and inode.
    pub place: (u64, u64),
    /// Bytes.
    pub size: u64,
    /// When it changed last: seconds since 1970, and nanoseconds.
    pub changed: (i64, i64),
}

impl Stamp {
    /// Returns the stamp of an open file (opening revalidates it on network file systems). Returns `None` if a further change might not
    /// show: it changed within `GRAIN` seconds, takes no blocks, or is no regular file.
    ///
    /// # Errors
    /// As of [`File::metadata`].
    pub fn of(file: &File) -> io::Result<Option<Stamp>> {
        let file = file.metadata()?;
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs() as i64;
        // What the kernel makes as it is read takes no blocks.
        let rests = file.is_file() && file.blocks() > 0 && file.ctime() + GRAIN < now;
        let changed = (file.ctime(), file.ctime_nsec());
        Ok(rests.then(|| Stamp { place: (file.dev(), file.ino()), size: file.size(), changed }))
    }

    /// Returns the stamp of the file at `path` like `of`, and `None` also if it is no readable regular file. A pipe is not opened, which
    /// its writer would notice.
    pub fn of_path(path: &Path) -> Option<Stamp> {
        let is_file = std::fs::metadata(path).is_ok_and(|file| file.is_file());
        is_file.then(|| Stamp::of(&File::open(path).ok()?).ok()?).flatten()
    }
}

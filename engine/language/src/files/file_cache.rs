//! Caches values derived from files that many hosts use. A value is recomputed only if its file
//! changes.

use crate::diagnostic::Result;
use host::files::FileStamp;
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Values derived from files, keyed by path.
pub struct FileCache<T>(Mutex<HashMap<PathBuf, (FileStamp, T)>>);

impl<T> Default for FileCache<T> {
    fn default() -> FileCache<T> {
        FileCache(Mutex::default())
    }
}

impl<T: Clone> FileCache<T> {
    /// Returns the cached value for a file, calling `compute` if there is none or the file has
    /// changed. Files with planned content are not cached.
    ///
    /// # Errors
    /// Propagates errors from `compute`.
    pub fn get_or_compute(&self, path: &Path, compute: impl FnOnce() -> Result<T>) -> Result<T> {
        // Stat the file before reading it, so that a change in between is detected on the next
        // call.
        let is_planned = matches!(super::planned::content(path), Ok(Some(_)));
        let Some(stamp) = FileStamp::of_path(path).filter(|_| !is_planned) else {
            return compute();
        };
        if let Some((cached_stamp, computed)) = self.lock().get(path)
            && *cached_stamp == stamp
        {
            return Ok(computed.clone());
        }
        let computed = compute()?;
        self.lock().insert(path.to_owned(), (stamp, computed.clone()));
        Ok(computed)
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<PathBuf, (FileStamp, T)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn files_are_read_once_until_they_change() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let path = dir.path().join("f");
        let (unchanged, mut times) = (FileCache::default(), 0);
        let mut read = || {
            let computed = unchanged.get_or_compute(&path, || {
                times += 1;
                Ok(fs::read_to_string(&path).expect("read"))
            });
            (computed.expect("made"), times)
        };
        fs::write(&path, "one").expect("written");
        assert_eq!(
            [read(), read()],
            [("one".into(), 1), ("one".into(), 2)],
            "it may change again in the same moment"
        );
        std::thread::sleep(std::time::Duration::from_secs(3));
        assert_eq!([read(), read()], [("one".into(), 3), ("one".into(), 3)]);
        fs::write(&path, "two").expect("written");
        assert_eq!(read(), ("two".into(), 4));
    }
}

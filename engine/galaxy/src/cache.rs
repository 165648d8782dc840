//! A content-addressed cache of downloaded archives. It is safe to delete at any time.

use super::archive;
use data_encoding::HEXLOWER;
use host::files::content::large_content::LargeContent;
use sha2::{Digest, Sha256};
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

/// The cache directory, or `None` if caching is off.
#[derive(Debug, Clone, Default)]
pub struct Cache(Option<PathBuf>);

impl Cache {
    /// Returns the cache in a directory.
    pub fn at(directory: PathBuf) -> Cache {
        Cache(Some(directory))
    }

    /// Returns the user's cache, below `$XDG_CACHE_HOME` or else `~/.cache`.
    pub fn of_user() -> Cache {
        Cache(language::files::user_cache_dir().map(|cache| cache.join("galaxy")))
    }

    /// Returns the cache file for a key, named by the key's hex digest or else by its SHA-256.
    /// Returns `None` if caching is off.
    fn path(&self, key: &str) -> Option<PathBuf> {
        let name = match key
            .strip_prefix("sha256:")
            .filter(|hex| hex.len() == 64 && hex.bytes().all(|byte| byte.is_ascii_hexdigit()))
        {
            Some(hex) => hex.to_owned(),
            None => HEXLOWER.encode(&Sha256::digest(key)),
        };
        Some(self.0.as_ref()?.join(name))
    }

    /// Returns the entry for a key. The caller must verify its digest, because others may have
    /// written to the cache.
    pub fn get(&self, key: &str) -> Option<LargeContent> {
        LargeContent::read(File::open(self.path(key)?).ok()?).ok()
    }

    /// Returns true if there is an entry for a key.
    pub fn contains(&self, key: &str) -> bool {
        self.path(key).is_some_and(|path| path.is_file())
    }

    /// Stores an archive under several keys. Failures such as a full disk or a read-only home
    /// directory are only logged.
    pub fn store(&self, keys: &[&str], bytes: &[u8]) {
        let paths: Vec<PathBuf> = keys.iter().filter_map(|key| self.path(key)).collect();
        let Some(first) = paths.first() else { return };
        let Some(directory) = first.parent() else { return };
        let write = || -> std::io::Result<()> {
            std::fs::create_dir_all(directory)?;
            let mut file = tempfile::NamedTempFile::new_in(directory)?;
            file.write_all(bytes)?;
            file.persist(first).map_err(|error| error.error)?;
            paths[1..]
                .iter()
                .filter(|path| *path != first)
                .try_for_each(|path| link_or_copy(first, path))
        };
        if let Err(error) = write() {
            tracing::debug!("not cached in {}: {error}", directory.display());
        }
    }

    /// Deletes the entry for a key, for example because its content does not match its digest.
    pub fn remove(&self, key: &str) {
        if let Some(path) = self.path(key) {
            // The file may already be gone.
            let _ = std::fs::remove_file(path);
        }
    }
}

/// Hard-links `file` as `name`, or copies it if that fails. Does nothing if `name` exists.
fn link_or_copy(file: &Path, name: &Path) -> std::io::Result<()> {
    match std::fs::hard_link(file, name) {
        Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => Ok(()),
        // Some file systems do not support hard links.
        Err(_) => std::fs::copy(file, name).map(drop),
        Ok(()) => Ok(()),
    }
}

/// Returns an archive's cache key, which is its digest.
pub fn key_of(bytes: &LargeContent) -> String {
    format!("sha256:{}", archive::sha256(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cached_entries_are_found_by_each_key() {
        let directory = tempfile::tempdir().unwrap();
        let cache = Cache::at(directory.path().join("new"));
        let digest = format!("sha256:{}", "a".repeat(64));
        cache.store(&[&digest, "../../git+https://x"], b"bytes");
        assert_eq!(cache.get(&digest).as_deref(), Some(&b"bytes"[..]));
        assert_eq!(cache.get("../../git+https://x").as_deref(), Some(&b"bytes"[..]));
        cache.remove(&digest);
        assert!(cache.get(&digest).is_none() && Cache::default().get(&digest).is_none());
        assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 1, "no key leads out");
    }
}

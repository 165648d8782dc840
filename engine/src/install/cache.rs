//! Archives that were downloaded, kept by what is in them. All of it may be deleted at any time.

use super::archive;
use data_encoding::HEXLOWER;
use modules::bulk::LargeContent;
use sha2::{Digest, Sha256};
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

/// A folder of archives; none where nothing is kept.
#[derive(Debug, Clone, Default)]
pub struct Cache(Option<PathBuf>);

impl Cache {
    /// Returns the cache below a folder.
    pub fn at(folder: PathBuf) -> Cache {
        Cache(Some(folder))
    }

    /// Returns the user's cache: below `$XDG_CACHE_HOME`, else `~/.cache`.
    pub fn of_user() -> Cache {
        Cache(language::files::user_cache_dir().map(|cache| cache.join("galaxy")))
    }

    /// Returns the cache file for a key, named by the key's hex digest or else by its SHA-256; `None` if caching is off.
    fn path(&self, key: &str) -> Option<PathBuf> {
        let name = match key.strip_prefix("sha256:").filter(|hex| hex.len() == 64 && hex.bytes().all(|byte| byte.is_ascii_hexdigit())) {
            Some(hex) => hex.to_owned(),
            None => HEXLOWER.encode(&Sha256::digest(key)),
        };
        Some(self.0.as_ref()?.join(name))
    }

    /// Returns what is kept under a key. Whoever asks compares it with its digest, since others may have written there.
    pub fn get(&self, key: &str) -> Option<LargeContent> {
        LargeContent::read(File::open(self.path(key)?).ok()?).ok()
    }

    /// Returns true if something is kept under a key.
    pub fn has(&self, key: &str) -> bool {
        self.path(key).is_some_and(|path| path.is_file())
    }

    /// Keeps an archive under several keys. A full disk or a home that cannot be written is no reason to stop.
    pub fn keep(&self, keys: &[&str], bytes: &[u8]) {
        let paths: Vec<PathBuf> = keys.iter().filter_map(|key| self.path(key)).collect();
        let Some(first) = paths.first() else { return };
        let Some(folder) = first.parent() else { return };
        let write = || -> std::io::Result<()> {
            std::fs::create_dir_all(folder)?;
            let mut file = tempfile::NamedTempFile::new_in(folder)?;
            file.write_all(bytes)?;
            file.persist(first).map_err(|error| error.error)?;
            paths[1..].iter().filter(|path| *path != first).try_for_each(|path| link_or_copy(first, path))
        };
        if let Err(error) = write() {
            tracing::debug!("not kept in {}: {error}", folder.display());
        }
    }

    /// Deletes the cache entry of a key, such as one whose content does not match its digest.
    pub fn forget(&self, key: &str) {
        if let Some(path) = self.path(key) {
            // It may be gone already.
            let _ = std::fs::remove_file(path);
        }
    }
}

/// Hard-links `file` as `name`, or copies it if that fails. Does nothing if `name` exists.
fn link_or_copy(file: &Path, name: &Path) -> std::io::Result<()> {
    match std::fs::hard_link(file, name) {
        Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => Ok(()),
        // Some file systems have no links.
        Err(_) => std::fs::copy(file, name).map(drop),
        Ok(()) => Ok(()),
    }
}

/// Returns the key of an archive by its own digest.
pub fn key_of(bytes: &LargeContent) -> String {
    format!("sha256:{}", archive::sha256(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_kept_comes_back_under_each_key() {
        let folder = tempfile::tempdir().unwrap();
        let cache = Cache::at(folder.path().join("new"));
        let digest = format!("sha256:{}", "a".repeat(64));
        cache.keep(&[&digest, "../../git+https://x"], b"bytes");
        assert_eq!(cache.get(&digest).as_deref(), Some(&b"bytes"[..]));
        assert_eq!(cache.get("../../git+https://x").as_deref(), Some(&b"bytes"[..]));
        cache.forget(&digest);
        assert!(cache.get(&digest).is_none() && Cache::default().get(&digest).is_none());
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1, "no key leads out");
    }
}

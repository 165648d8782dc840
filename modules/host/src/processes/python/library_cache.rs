//! The cache of Python libraries on a host. Each is stored as `DIGEST/library.zip`, and the server
//! writes its bytecode next to it.
//!
//! The cache holds code that this user runs, so it is used only if no other user can modify it.
//! Otherwise, a temporary directory replaces it until the agent exits.

use super::stamp::FileStamp;
use crate::state_files::private_directory::PrivateDirectory;
use formats::digest;
use protocol::outcome::ModuleError;
use std::collections::HashMap;
use std::fs::{self, DirBuilder, File, Metadata};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

const ARCHIVE_NAME: &str = "library.zip";
/// How long an unused library is kept.
const MAX_UNUSED_AGE: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// The libraries that this agent has used.
#[derive(Default)]
pub(crate) struct LibraryCache {
    /// The archives whose digests have been verified.
    verified: HashMap<PathBuf, FileStamp>,
    temporary: Option<PrivateDirectory>,
}

impl LibraryCache {
    /// Returns the path of a cached library; `None` if it is missing or damaged.
    pub(crate) fn find(&mut self, hash: &str) -> Option<PathBuf> {
        let roots = persistent_directory().into_iter().chain(self.usable_temporary_directory());
        roots
            .map(|root| root.join(hash).join(ARCHIVE_NAME))
            .find(|archive| self.verify(archive, hash))
    }

    /// Stores a library whose digest is `hash`, and returns its path.
    pub(crate) fn store(&mut self, hash: &str, content: &[u8]) -> Result<PathBuf, ModuleError> {
        if let Some(root) = persistent_directory() {
            remove_unused(&root);
            match write_archive(&root.join(hash), content) {
                Ok(archive) => return Ok(archive),
                Err(error) => tracing::debug!(%error, "cannot cache a Python library"),
            }
        }
        let root = match self.usable_temporary_directory() {
            Some(root) => root,
            None => self.temporary.insert(PrivateDirectory::new()?).path().to_path_buf(),
        };
        write_archive(&root.join(hash), content).map_err(|e| {
            ModuleError::failed(format!("cannot write a Python library to {}: {e}", root.display()))
        })
    }

    /// Returns the temporary directory, unless a task has removed it. Anyone may then have created
    /// one with the same name.
    fn usable_temporary_directory(&self) -> Option<PathBuf> {
        let path = self.temporary.as_ref()?.path();
        fs::symlink_metadata(path)
            .is_ok_and(|found| is_private_directory(&found))
            .then(|| path.to_path_buf())
    }

    /// Returns true if an archive has this digest. It is read again only if it has changed.
    fn verify(&mut self, archive: &Path, hash: &str) -> bool {
        let Some(stamp) = FileStamp::of(archive) else { return false };
        if self.verified.get(archive) == Some(&stamp) {
            return true;
        }
        if !fs::read(archive).is_ok_and(|content| digest::content_hash(&content) == hash) {
            return false;
        }
        if let Some(Ok(directory)) = archive.parent().map(File::open) {
            // If this fails, the library is removed early and sent again.
            let _ = directory.set_modified(SystemTime::now());
        }
        self.verified.insert(archive.to_path_buf(), stamp);
        true
    }
}

/// Returns the user's cache directory for libraries, creating it if necessary. Returns `None` if
/// there is none that is safe to use.
fn persistent_directory() -> Option<PathBuf> {
    let variable =
        |name: &str| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let cache = variable("XDG_CACHE_HOME").or_else(|| Some(variable("HOME")?.join(".cache")))?;
    protected_directory(&cache)
}

/// Creates `engine/python` in a cache directory, and returns its real path if only this user and
/// root can modify or replace it.
fn protected_directory(cache: &Path) -> Option<PathBuf> {
    let user = rustix::process::geteuid().as_raw();
    let wanted = cache.join("engine/python");
    // After `become`, `HOME` may still be the login user's, or may not exist. Nothing is created
    // in either case.
    let nearest = wanted.ancestors().take(4).find_map(|path| fs::metadata(path).ok())?;
    if nearest.uid() != user {
        return None;
    }
    DirBuilder::new().recursive(true).mode(0o700).create(&wanted).ok()?;
    let real = fs::canonicalize(&wanted).ok()?;
    let is_protected = |path: &Path| {
        fs::symlink_metadata(path).is_ok_and(|found| {
            let is_sticky = found.mode() & 0o1000 != 0;
            [0, user].contains(&found.uid()) && (found.mode() & 0o022 == 0 || is_sticky)
        })
    };
    let is_safe = fs::symlink_metadata(&real).is_ok_and(|found| is_private_directory(&found))
        && real.ancestors().all(is_protected);
    is_safe.then_some(real)
}

/// Returns true for a directory that only this user can access.
fn is_private_directory(metadata: &Metadata) -> bool {
    metadata.is_dir()
        && metadata.uid() == rustix::process::geteuid().as_raw()
        && metadata.mode() & 0o077 == 0
}

/// Writes a library's archive atomically, since other agents may be reading it.
fn write_archive(directory: &Path, content: &[u8]) -> io::Result<PathBuf> {
    DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
    let mut file = tempfile::NamedTempFile::new_in(directory)?;
    file.write_all(content)?;
    let archive = directory.join(ARCHIVE_NAME);
    file.persist(&archive).map_err(|error| error.error)?;
    Ok(archive)
}

/// Removes the libraries that no agent has used for `MAX_UNUSED_AGE`.
fn remove_unused(root: &Path) {
    for entry in fs::read_dir(root).into_iter().flatten().flatten() {
        let is_digest = entry.file_name().to_str().is_some_and(|name| {
            name.len() == 64 && name.bytes().all(|byte| byte.is_ascii_hexdigit())
        });
        let used = entry.metadata().and_then(|found| found.modified());
        if is_digest && used.is_ok_and(|used| used.elapsed().is_ok_and(|age| age > MAX_UNUSED_AGE))
        {
            // A leftover library only takes space.
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn a_cache_that_others_can_modify_is_not_used() {
        let home = tempfile::tempdir().unwrap();
        let cache = home.path().join(".cache");
        let set_mode = |path: &Path, mode: u32| {
            fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
        };
        set_mode(home.path(), 0o755);
        let directory = protected_directory(&cache).unwrap();
        for (path, mode) in [(home.path(), 0o757), (&*cache, 0o770), (&*directory, 0o1777)] {
            set_mode(path, mode);
            assert_eq!(protected_directory(&cache), None, "{}", path.display());
            set_mode(path, 0o700);
        }
        assert_eq!(protected_directory(&cache), Some(directory));
        assert_eq!(protected_directory(&home.path().join("missing/.cache")), None);
        assert!(!home.path().join("missing").exists());
    }

    #[test]
    fn a_damaged_archive_is_not_used() {
        let root = tempfile::tempdir().unwrap();
        let (mut cache, hash) = (LibraryCache::default(), digest::content_hash(b"library"));
        let archive = write_archive(&root.path().join(&hash), b"library").unwrap();
        assert!(cache.verify(&archive, &hash));
        fs::write(&archive, "libr").unwrap();
        assert!(!cache.verify(&archive, &hash));
    }

    #[test]
    fn only_unused_libraries_are_removed() {
        let root = tempfile::tempdir().unwrap();
        let paths = ["a".repeat(64), "b".repeat(64), "other".into()].map(|n| root.path().join(n));
        for (path, age) in
            paths.iter().zip([MAX_UNUSED_AGE * 2, MAX_UNUSED_AGE / 2, MAX_UNUSED_AGE * 2])
        {
            write_archive(path, b"library").unwrap();
            File::open(path).unwrap().set_modified(SystemTime::now() - age).unwrap();
        }
        remove_unused(root.path());
        assert_eq!(paths.map(|path| path.exists()), [false, true, true]);
    }
}

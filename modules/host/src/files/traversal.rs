//! Shares lookups while a module visits the many files of a tree.
//!
//! A file's comparison, ledger entry and undo data all need its resolved path, metadata and content,
//! and its neighbours have the same directory and owners. Other users may create symlinks during an
//! apply, so the directory is resolved again before each change.

use super::{Files, display_path, system};
use crate::Host;
use formats::digest;
use protocol::change::Change;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::ffi::OsStr;
use std::fs::Metadata;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

/// The files that determine account names.
const ACCOUNT_DATABASE_FILES: [&str; 3] = ["passwd", "group", "nsswitch.conf"];
/// Enough for one entry and its directory, and few enough that no answer gets old.
const MAX_RECENT_PATHS: usize = 4;
const MAX_SHARED_CONTENT_BYTES: u64 = 64 << 10;

/// Cached lookups, which stay valid until something other than a regular file changes.
#[derive(Default)]
struct TraversalCache {
    last_directory: RefCell<Option<ResolvedDirectory>>,
    /// Valid only until the next write.
    recent_paths: RefCell<VecDeque<RecentPath>>,
    /// Other answers, such as accounts and mounts, by their type.
    lookups: crate::memory::TypeMap,
}

struct ResolvedDirectory {
    path: PathBuf,
    resolved: PathBuf,
    /// The symlinks that lead there, with their owners.
    links: Vec<(PathBuf, u32)>,
}

struct RecentPath {
    resolved: PathBuf,
    metadata: Option<Metadata>,
    content: Option<HashedContent>,
}

/// A small file's content and its content hash.
#[derive(Clone)]
pub(crate) struct HashedContent {
    pub(crate) bytes: Vec<u8>,
    pub(crate) hash: String,
}

impl HashedContent {
    pub(crate) fn new(bytes: Vec<u8>) -> HashedContent {
        HashedContent { hash: digest::content_hash(&bytes), bytes }
    }
}

impl Host {
    /// Runs `work`, which visits many files, with caches for the last resolved directory and for
    /// account names. Only plans use the caches, because `work` may change the host by any means.
    pub(crate) fn with_traversal_cache<T>(&mut self, work: impl FnOnce(&mut Host) -> T) -> T {
        if self.live { work(self) } else { self.traverse(work) }
    }

    /// Like `with_traversal_cache`, but also in an apply. `work` must change the host only through
    /// `Files::converge` and `write_file`.
    pub fn traverse<T>(&mut self, work: impl FnOnce(&mut Host) -> T) -> T {
        self.begin_traversal();
        let result = work(self);
        self.end_traversal();
        result
    }

    /// Starts what `traverse` does, until `end_traversal` or the end of the module run.
    pub(crate) fn begin_traversal(&mut self) {
        self.memory.module_run.set(TraversalCache::default());
    }

    pub(crate) fn end_traversal(&mut self) {
        self.memory.module_run.take::<TraversalCache>();
    }

    /// Clears the traversal caches after a change, unless it concerns a regular file other
    /// than the account databases.
    pub(crate) fn invalidate_traversal_cache(&mut self, change: &Change) {
        let Some(cache) = self.memory.module_run.get_mut::<TraversalCache>() else { return };
        let name = change.name.rsplit('/').next().unwrap_or_default();
        if change.kind.get() != Kind::File || ACCOUNT_DATABASE_FILES.contains(&name) {
            *cache = TraversalCache::default();
        }
    }

    /// Forgets the cached metadata and content. Call it after a write, and after a wait.
    pub(crate) fn forget_recent_paths(&mut self) {
        if let Some(cache) = self.memory.module_run.get_mut::<TraversalCache>() {
            cache.recent_paths.get_mut().clear();
        }
    }

    /// Returns the current traversal's cache of type `T`; `None` outside a traversal.
    pub(crate) fn traversal_lookups<T: Default + Send + 'static>(&mut self) -> Option<&mut T> {
        Some(self.memory.module_run.get_mut::<TraversalCache>()?.lookups.get_or_default())
    }
}

/// Splits an absolute path into its directory and its last component, if that is an ordinary name.
fn split_at_name(path: &Path) -> Option<(&OsStr, &OsStr)> {
    let bytes = path.as_os_str().as_bytes();
    let (directory, name) = bytes.split_at(bytes.iter().rposition(|byte| *byte == b'/')? + 1);
    (bytes.starts_with(b"/") && !matches!(name, b"" | b"." | b".."))
        .then(|| (OsStr::from_bytes(directory), OsStr::from_bytes(name)))
}

impl Files<'_> {
    fn traversal(&self) -> Option<&TraversalCache> {
        self.host.memory.module_run.get()
    }

    /// Returns what `look_up` finds out about a directory. A traversal asks once for all its files.
    pub(super) fn per_directory<T: Copy + Send + 'static>(
        &mut self,
        directory: &Path,
        look_up: impl FnOnce(&Self) -> T,
    ) -> T {
        if let Some(Some((last, answer))) = self.host.traversal_lookups::<Option<(PathBuf, T)>>()
            && last.as_os_str() == directory.as_os_str()
        {
            return *answer;
        }
        let answer = look_up(self);
        if let Some(last) = self.host.traversal_lookups::<Option<(PathBuf, T)>>() {
            *last = Some((directory.to_owned(), answer));
        }
        answer
    }

    /// Resolves a path through the cached directory. Returns `None` outside a traversal, for a
    /// symlink that is to be followed, and on an error, which the full resolution then reports.
    pub(super) fn resolve_in_traversal(
        &self,
        path: &Path,
        follow: bool,
        followed_links: &mut Vec<(PathBuf, u32)>,
    ) -> Option<PathBuf> {
        let mut cached = self.traversal()?.last_directory.borrow_mut();
        let (parent, name) = split_at_name(path)?;
        if cached.as_ref().is_none_or(|directory| directory.path.as_os_str() != parent) {
            let mut links = Vec::new();
            let resolved = self.resolve_components(Path::new(parent), true, &mut links).ok()?;
            *cached = Some(ResolvedDirectory { path: parent.into(), resolved, links });
        }
        let directory = cached.as_ref()?;
        let mut resolved =
            PathBuf::with_capacity(directory.resolved.as_os_str().len() + 1 + name.len());
        resolved.push(&directory.resolved);
        resolved.push(name);
        if follow && self.stat_resolved(&resolved).ok()?.is_some_and(|stat| stat.target.is_some()) {
            return None;
        }
        followed_links.extend_from_slice(&directory.links);
        Some(resolved)
    }

    /// Resolves the directory of a path again before a live change. Fails if it now leads
    /// elsewhere, because the comparison has then examined another file.
    pub(super) fn require_same_directory(&self, path: &Path) -> Result<(), ModuleError> {
        let Some(cache) = self.traversal().filter(|_| self.host.live) else { return Ok(()) };
        let compared = self.resolve(path, false)?;
        cache.last_directory.take();
        cache.recent_paths.borrow_mut().clear();
        if self.resolve(path, false)? == compared {
            return Ok(());
        }
        let message = format!(
            "cannot change {}: a symlink in its path changed during the task",
            display_path(path)
        );
        Err(Failure::new(message)
            .hint("check what else is changing that directory, and run again")
            .into())
    }

    /// Returns a path's real metadata without following a final symlink; `None` if it is missing.
    pub(crate) fn metadata_on_disk(&self, resolved: &Path) -> io::Result<Option<Metadata>> {
        let Some(cache) = self.traversal() else { return system::metadata(resolved) };
        let mut recent = cache.recent_paths.borrow_mut();
        if let Some(found) =
            recent.iter().find(|other| other.resolved.as_os_str() == resolved.as_os_str())
        {
            return Ok(found.metadata.clone());
        }
        let metadata = system::metadata(resolved)?;
        recent.truncate(MAX_RECENT_PATHS - 1);
        recent.push_front(RecentPath {
            resolved: resolved.to_owned(),
            metadata: metadata.clone(),
            content: None,
        });
        Ok(metadata)
    }

    /// Returns the real content of a small file that the traversal has just examined. Returns `None`
    /// for any other path, and on an error, which an ordinary read then reports.
    pub(crate) fn recent_content(&self, resolved: &Path) -> Option<HashedContent> {
        let mut recent = self.traversal()?.recent_paths.borrow_mut();
        let found =
            recent.iter_mut().find(|other| other.resolved.as_os_str() == resolved.as_os_str())?;
        let size = found.metadata.as_ref().filter(|metadata| metadata.is_file())?.len();
        if found.content.is_none() && size <= MAX_SHARED_CONTENT_BYTES {
            found.content =
                system::read_with_size(&system::open(resolved).ok()?, size).map(HashedContent::new);
        }
        found.content.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::TraversalCache;
    use crate::ModuleRun;
    use crate::files::{Content, DesiredPath, Entry};
    use crate::test_support::TestHost;

    #[test]
    fn path_traversal_sees_planned_changes() {
        let mut harness = TestHost::new();
        let (directory, other) = (harness.path("folder"), harness.path("other"));
        std::fs::create_dir(&other).unwrap();
        std::fs::create_dir(&directory).unwrap();
        let put = |entry| DesiredPath { entry: Some(entry), ..DesiredPath::default() };
        harness.host.with_traversal_cache(|host| {
            let text = || put(Entry::File(Content::of("x")));
            host.files().converge(&directory.join("a"), &text()).unwrap();
            host.files().converge(&directory.join("b"), &text()).unwrap();
            host.files().converge(&directory, &put(Entry::Absent)).unwrap();
            host.files().converge(&directory, &put(Entry::Link(other.clone()))).unwrap();
            host.files().converge(&directory.join("c"), &text()).unwrap();
            assert_eq!(
                host.files().resolve_symlinks(&directory.join("c")).unwrap(),
                other.join("c")
            );
            assert!(
                host.files().stat(&directory.join("a")).unwrap().is_none()
                    && host.files().stat(&other.join("c")).unwrap().is_some()
            );
        });
        assert!(harness.host.memory.module_run.get::<TraversalCache>().is_none());
    }

    #[test]
    fn owner_names_reflect_the_plan() {
        let mut harness = TestHost::new();
        let directory = harness.path("etc");
        std::fs::create_dir(&directory).unwrap();
        harness.host.with_traversal_cache(|host| {
            let name = host.account_lookup().user_name(0).unwrap();
            assert_eq!(host.cached_account_name("passwd", 0), Some(name.clone()));
            let desired = DesiredPath {
                entry: Some(Entry::File(Content::of("x"))),
                ..DesiredPath::default()
            };
            host.files().converge(&directory.join("file"), &desired).unwrap();
            assert_eq!(host.cached_account_name("passwd", 0), Some(name));
            host.files().converge(&directory.join("passwd"), &desired).unwrap();
            assert_eq!(
                host.cached_account_name("passwd", 0),
                None,
                "it may say something else now"
            );
        });
    }

    #[test]
    fn an_apply_does_not_write_through_a_directory_that_has_become_a_link() {
        let mut harness = TestHost::new();
        let (directory, other) = (harness.path("folder"), harness.path("other"));
        std::fs::create_dir(&other).unwrap();
        std::fs::create_dir(&directory).unwrap();
        let desired =
            DesiredPath { entry: Some(Entry::File(Content::of("x"))), ..DesiredPath::default() };
        harness.host.begin_module_run(ModuleRun::new(true, Vec::new()));
        harness.host.traverse(|host| {
            assert!(host.files().converge(&directory.join("a"), &desired).unwrap());
            assert!(!host.files().converge(&directory.join("a"), &desired).unwrap());
            std::fs::remove_dir_all(&directory).unwrap();
            std::os::unix::fs::symlink(&other, &directory).unwrap();
            std::fs::write(other.join("b"), "precious").unwrap();
            assert!(host.files().converge(&directory.join("b"), &desired).is_err());
        });
        assert_eq!(std::fs::read(other.join("b")).unwrap(), b"precious");
    }
}

//! Caches a directory's resolved path and account names while a plan visits the many files in that
//! directory.

use crate::Host;
use crate::files::Files;
use protocol::change::Change;
use protocol::model::kind::Kind;
use std::cell::RefCell;
use std::collections::HashMap;
use std::path::{Path, PathBuf};

/// The files that determine account names.
const ACCOUNT_DATABASE_FILES: [&str; 3] = ["passwd", "group", "nsswitch.conf"];

/// Cached lookups, which stay valid until something other than a regular file changes.
#[derive(Debug, Default)]
pub(crate) struct TraversalCache {
    /// The most recent directory and its resolved path.
    last_directory: RefCell<Option<(PathBuf, PathBuf)>>,
    /// User and group names, keyed by database and ID.
    names: HashMap<(&'static str, u32), String>,
}

impl Host {
    /// Runs `work`, which visits many files, with caches for the last resolved directory and for
    /// account names. Only plans use the caches, because other users may create symlinks during an
    /// apply.
    pub fn with_traversal_cache<T>(&mut self, work: impl FnOnce(&mut Host) -> T) -> T {
        if !self.live {
            self.memory.module_run.set(TraversalCache::default());
        }
        let result = work(self);
        self.memory.module_run.take::<TraversalCache>();
        result
    }

    /// Clears the traversal caches after a change, unless it concerns a regular file other
    /// than the account databases.
    pub(crate) fn invalidate_traversal_cache(&mut self, change: &Change) {
        let is_ordinary_file = |change: &Change| {
            let name = Path::new(&change.name).file_name().unwrap_or_default();
            Kind::of(&change.kind) == Kind::File
                && !ACCOUNT_DATABASE_FILES.iter().any(|other| name == *other)
        };
        if let Some(cache) =
            self.memory.module_run.get_mut::<TraversalCache>().filter(|_| !is_ordinary_file(change))
        {
            *cache = TraversalCache::default();
        }
    }

    /// Returns the name that the current directory traversal has cached for a user or group ID, if
    /// any.
    pub(crate) fn cached_account_name(&self, database: &'static str, id: u32) -> Option<String> {
        self.memory.module_run.get::<TraversalCache>()?.names.get(&(database, id)).cloned()
    }

    /// Caches the name of a user or group ID during a directory traversal (`with_traversal_cache`).
    pub(crate) fn cache_account_name(&mut self, database: &'static str, id: u32, name: &str) {
        if let Some(cache) = self.memory.module_run.get_mut::<TraversalCache>() {
            cache.names.insert((database, id), name.to_owned());
        }
    }
}

impl Files<'_> {
    /// Returns the resolved parent directory and the file name of `path`, if the current directory
    /// traversal has cached that parent.
    pub(in crate::files) fn cached_parent<'p>(
        &self,
        path: &'p Path,
    ) -> Option<(PathBuf, &'p std::ffi::OsStr)> {
        let cached = self.host.memory.module_run.get::<TraversalCache>()?.last_directory.borrow();
        let (directory, resolved) = cached.as_ref()?;
        (path.parent()? == directory).then(|| Some((resolved.clone(), path.file_name()?)))?
    }

    /// Caches the parent of `resolved` as the resolved parent of the absolute `path` during a
    /// directory traversal (`with_traversal_cache`).
    pub(in crate::files) fn cache_parent(&self, path: &Path, resolved: &Path) {
        let Some(cache) =
            self.host.memory.module_run.get::<TraversalCache>().filter(|_| path.is_absolute())
        else {
            return;
        };
        if let (Some(directory), Some(resolved_parent), Some(_)) =
            (path.parent(), resolved.parent(), path.file_name())
        {
            *cache.last_directory.borrow_mut() =
                Some((directory.to_owned(), resolved_parent.to_owned()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::TraversalCache;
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
}

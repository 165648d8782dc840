//! Remembers what has been found on disk, because every call of a module needs it for every host.

use language::locks::lock;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

/// Values by a name and a file.
pub(super) struct Cache<V>(Mutex<BTreeMap<(String, PathBuf), V>>);

impl<V: Clone> Cache<V> {
    pub(super) const fn new() -> Cache<V> {
        Cache(Mutex::new(BTreeMap::new()))
    }

    pub(super) fn get_or_insert_with(
        &self,
        name: &str,
        file: &Path,
        find: impl FnOnce() -> V,
    ) -> V {
        lock(&self.0).entry((name.to_owned(), file.to_owned())).or_insert_with(find).clone()
    }
}

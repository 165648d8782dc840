//! Methods under the names that released versions had. Do not use them here.

use crate::api::Api;
use crate::archive::Tree;
use crate::cache::Cache;
use crate::install::{InstallPaths, Installed};
use crate::lock::{Lock, Locked};
use crate::manifest::{RequiredSignatures, SignaturePolicy};
use crate::package::Package;
use crate::requirements::{Kind, Requirement};
use crate::servers::Server;
use crate::version::Range;
use crate::{InstallResult, Installer};
use host::clients::http::{Request, Response};
use host::files::content::large_content::LargeContent;
use language::diagnostic::Diagnostic;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

#[doc(hidden)]
impl Locked {
    /// Alias for `is_in_range`.
    pub fn lies_in(&self, range: &Range, previews: bool) -> bool {
        self.is_in_range(range, previews)
    }
}

#[doc(hidden)]
impl Api {
    /// Alias for `wait_for_import`.
    pub fn wait_for(
        &self,
        task_url: &str,
        timeout: Option<Duration>,
    ) -> language::diagnostic::Result<()> {
        self.wait_for_import(task_url, timeout)
    }
}

#[doc(hidden)]
impl Tree {
    /// Alias for `of_directory`.
    pub fn of_folder(directory: &Path) -> io::Result<Tree> {
        Self::of_directory(directory)
    }

    /// Alias for `set_root`.
    pub fn enter(&mut self, directory: &str) {
        self.set_root(directory);
    }

    /// Alias for `metadata_file`.
    pub fn text(&self, path: &str) -> Option<&[u8]> {
        self.metadata_file(path)
    }
}

#[doc(hidden)]
impl Cache {
    /// Alias for `contains`.
    pub fn has(&self, key: &str) -> bool {
        self.contains(key)
    }

    /// Alias for `store`.
    pub fn keep(&self, keys: &[&str], bytes: &[u8]) {
        self.store(keys, bytes);
    }

    /// Alias for `remove`.
    pub fn forget(&self, key: &str) {
        self.remove(key);
    }
}

#[doc(hidden)]
impl Installer<'_> {
    /// Alias for `fetch_missing`.
    pub fn load(
        &self,
        packages: &mut [Package],
        required: &[Requirement],
    ) -> language::diagnostic::Result<()> {
        self.fetch_missing(packages, required)
    }

    /// Alias for `install`.
    pub fn put(
        &self,
        packages: Vec<Package>,
    ) -> language::diagnostic::Result<Vec<InstallResult>, Vec<Diagnostic>> {
        self.install(packages)
    }
}

#[doc(hidden)]
impl Lock {
    /// Alias for `entries_satisfying`.
    pub fn covers(
        &self,
        required: &[Requirement],
        allow_prereleases: bool,
    ) -> language::diagnostic::Result<Vec<(Kind, &Locked)>, String> {
        self.entries_satisfying(required, allow_prereleases)
    }
}

#[doc(hidden)]
impl SignaturePolicy {
    /// Alias for `parse_count`.
    pub fn count(text: &str) -> language::diagnostic::Result<(RequiredSignatures, bool)> {
        Self::parse_count(text)
    }
}

#[doc(hidden)]
impl Package {
    /// Alias for `from_lock_entry`.
    pub fn locked(kind: Kind, locked: &Locked) -> Package {
        Self::from_lock_entry(kind, locked)
    }

    /// Alias for `from_role_archive`.
    pub fn role(locked: Locked, bytes: LargeContent) -> language::diagnostic::Result<Package> {
        Self::from_role_archive(locked, bytes)
    }

    /// Alias for `from_collection_archive`.
    pub fn collection(
        locked: Locked,
        bytes: LargeContent,
    ) -> language::diagnostic::Result<Package> {
        Self::from_collection_archive(locked, bytes)
    }

    /// Alias for `store_in_cache`.
    pub fn keep(&self, cache: &Cache) {
        self.store_in_cache(cache);
    }
}

#[doc(hidden)]
impl InstallPaths {
    /// Alias for `writable_dir`.
    pub fn target(&self, kind: Kind) -> language::diagnostic::Result<PathBuf> {
        self.writable_dir(kind)
    }
}

#[doc(hidden)]
impl Installed {
    /// Alias for `matches_lock`.
    pub fn is(&self, locked: &Locked) -> bool {
        self.matches_lock(locked)
    }
}

#[doc(hidden)]
impl Kind {
    /// Alias for `as_str`.
    pub fn word(self) -> &'static str {
        self.as_str()
    }
}

#[doc(hidden)]
impl Requirement {
    /// Alias for `display_name`.
    pub fn shown(&self) -> String {
        self.display_name()
    }
}

#[doc(hidden)]
impl Server {
    /// Alias for `anonymous`.
    pub fn named(url: &str, template: Option<&Server>) -> Server {
        Self::anonymous(url, template)
    }

    /// Alias for `matches`.
    pub fn is(&self, name_or_url: &str) -> bool {
        self.matches(name_or_url)
    }

    /// Alias for `fetch_json`.
    pub fn json(&self, url: &str) -> language::diagnostic::Result<Option<serde_json::Value>> {
        self.fetch_json(url)
    }

    /// Alias for `build_request`.
    pub fn request(&self, url: &str) -> language::diagnostic::Result<Request> {
        self.build_request(url)
    }

    /// Alias for `send`.
    pub fn ask(&self, request: Request) -> language::diagnostic::Result<Response> {
        self.send(request)
    }
}

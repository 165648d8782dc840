//! Installs roles and collections from Galaxy, repositories and archives.
//!
//! `requirements` parses what is wanted, `resolve` turns that into packages whose versions `solve`
//! picks, `package` and `fetch` download them, and `install` unpacks them into their directories.
//! `lock` records the result so that it can be reproduced.

// All output must go through `terminal::output`, which escapes control characters.
#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod api;
pub mod archive;
pub mod cache;
pub mod fetch;
pub mod install;
pub mod lock;
pub mod manifest;
pub mod package;
pub mod python;
pub mod requirements;
mod resolve;
pub mod servers;
pub mod solve;
pub mod version;

use api::{Api, Release};
use cache::Cache;
use install::{InstallPaths, Outcome, find_installed};
use language::diagnostic::{Diagnostic, Result};
use lock::{Lock, Locked};
use manifest::SignaturePolicy;
use package::{Package, fetch_from_source, locked_requirement};
use requirements::{Kind, Origin, Requirement};
use servers::Server;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

/// The maximum number of concurrent downloads.
const MAX_CONCURRENT_DOWNLOADS: usize = 16;

/// The settings and shared state of an installation.
pub struct Installer<'a> {
    /// The configured servers, in order.
    pub servers: Vec<Arc<Api>>,
    /// The installation directories.
    pub places: InstallPaths,
    /// The archive cache.
    pub cache: Cache,
    /// The existing lock file, if any.
    pub lock: Option<Lock>,
    /// Whether to look for versions newer than the locked ones.
    pub upgrade: bool,
    /// Whether to keep installed versions that satisfy the requirements, as `ansible-galaxy` does.
    pub keeps_installed: bool,
    /// Whether to allow pre-releases.
    pub previews: bool,
    /// Whether to skip dependencies.
    pub no_dependencies: bool,
    /// Whether to reinstall everything, regardless of what is installed.
    pub force: bool,
    /// Whether to accept collections that require a different ansible-core version.
    pub any_ansible: bool,
    /// Whether to avoid contacting Galaxy servers.
    pub is_offline: bool,
    /// The signature policy for collections.
    pub signatures: Option<SignaturePolicy>,
    /// Called with the name of each package as it is fetched.
    pub progress: &'a (dyn Fn(&str) + Sync),
    /// Warnings for the user.
    pub warnings: Mutex<Vec<Diagnostic>>,
}

/// The result of installing one package.
#[derive(Debug)]
pub struct InstallResult {
    /// The package.
    pub package: Package,
    /// Whether it was kept, newly installed or replaced.
    pub outcome: Outcome,
    /// The installation directory that contains it.
    pub target: PathBuf,
}

impl Installer<'_> {
    fn warn(&self, warning: Diagnostic) {
        self.warnings.lock().unwrap_or_else(PoisonError::into_inner).push(warning);
    }

    /// Reports to the progress callback that `name` is being fetched, unless its origin is a local
    /// file or directory.
    fn report_fetching(&self, origin: &Origin, name: &str) {
        if !matches!(origin, Origin::File(_) | Origin::Folder(_) | Origin::Subfolders(_)) {
            (self.progress)(name);
        }
    }

    /// Returns the Galaxy servers to query: the one that `source` names, or else all configured
    /// servers. Empty when offline.
    fn servers_for(&self, source: Option<&str>) -> Vec<Arc<Api>> {
        if self.is_offline {
            return Vec::new();
        }
        let Some(source) = source.filter(|source| !source.is_empty()) else {
            return self.servers.clone();
        };
        match self.servers.iter().find(|api| api.server.matches(source)) {
            Some(api) => vec![api.clone()],
            None => vec![Arc::new(Api::new(Server::anonymous(
                source,
                self.servers.first().map(|api| &api.server),
            )))],
        }
    }

    /// Fetches and caches, in parallel, the content of the packages that are not yet installed (or
    /// of all packages, with `force`).
    ///
    /// # Errors
    /// Fails if a package cannot be fetched or its digest differs from the lock file.
    pub fn fetch_missing(&self, packages: &mut [Package], required: &[Requirement]) -> Result<()> {
        // A dependency's URL may have a user name, which its own lock entry lacks.
        let mut required = required.to_vec();
        for package in packages
            .iter()
            .filter(|package| package.kind == Kind::Collection && !self.no_dependencies)
        {
            required.extend(dependencies_by_location(&package.locked)?);
        }
        let mut missing = Vec::new();
        for package in
            packages.iter_mut().filter(|package| package.content.is_none() && !package.is_kept)
        {
            let existing = find_installed(
                package.kind,
                &self.places.writable_dir(package.kind)?,
                &package.locked.name,
            );
            if self.force
                || !existing.is_some_and(|existing| existing.matches_lock(&package.locked))
            {
                missing.push(package);
            }
        }
        let loaded = parallel_map(&missing, |package| self.load_content(package, &required));
        for (package, loaded) in missing.into_iter().zip(loaded) {
            let loaded = loaded?;
            if package.locked.content.is_some() && package.locked.content != loaded.locked.content {
                let error = Diagnostic::input(format!(
                    "the {} `{}` does not match the lock file: its files differ",
                    package.kind.as_str(),
                    package.locked.name
                ));
                let error = error.note(format!(
                    "it comes from {}",
                    package.locked.url.as_ref().unwrap_or(&package.locked.source)
                ));
                return Err(Box::new(
                    error.hint("the release may have been modified. Review the changes, then accept them with `engine install --upgrade`"),
                ));
            }
            loaded.store_in_cache(&self.cache);
            package.locked.content = loaded.locked.content;
            package.content = loaded.content;
        }
        packages.iter().filter(|package| package.content.is_some()).for_each(|package| {
            if package.locked.content.as_ref().is_some_and(|content| !self.cache.contains(content))
            {
                package.store_in_cache(&self.cache);
            }
        });
        Ok(())
    }

    /// Returns a package's content from the cache, or else from its source.
    fn load_content(&self, package: &Package, required: &[Requirement]) -> Result<Package> {
        let locked = &package.locked;
        let read = if package.kind == Kind::Role {
            Package::from_role_archive
        } else {
            Package::from_collection_archive
        };
        if let Some(digest) = &locked.content
            && let Some(bytes) = self.cache.get(digest)
        {
            match read(locked.clone(), bytes) {
                Ok(found) if found.locked.content == locked.content => return Ok(found),
                _ => self.cache.remove(digest),
            }
        }
        let requirement = locked_requirement(package.kind, locked, required);
        self.report_fetching(&requirement.origin, &locked.name);
        if locked.how != "galaxy" {
            let found =
                fetch_from_source(&requirement, locked.commit.as_deref(), &*self.first_server()?)?;
            let matching = found.into_iter().find(|found| found.locked.name == locked.name);
            return matching.ok_or_else(|| {
                Box::new(Diagnostic::input(format!(
                    "`{}` is no longer in {}",
                    locked.name, locked.source
                )))
            });
        }
        if package.kind == Kind::Role {
            let url = locked.url.as_ref().ok_or_else(|| {
                Box::new(Diagnostic::input(format!(
                    "the lock file has no `url` for the role `{}`",
                    locked.name
                )))
            })?;
            let server = self.servers_for(Some(&locked.source));
            return Package::from_role_archive(
                locked.clone(),
                fetch::download(url, &server.first().unwrap_or(&self.first_server()?).server)?,
            );
        }
        let (release, api) = match &package.release {
            Some(found) => found.clone(),
            None => self.fetch_locked_release(locked)?,
        };
        self.fetch_verified_archive(package, &release, &api)
    }

    /// Returns the first configured Galaxy server.
    fn first_server(&self) -> Result<Arc<Api>> {
        self.servers
            .first()
            .cloned()
            .ok_or_else(|| Box::new(Diagnostic::input("no galaxy server is configured")))
    }

    /// Fetches the release metadata of a locked collection, and returns it with the server that has
    /// it.
    fn fetch_locked_release(&self, locked: &Locked) -> Result<(Arc<Release>, Arc<Api>)> {
        let version = locked.version.clone().unwrap_or_default();
        for api in self.servers_for(Some(&locked.source)) {
            if let Some(release) = api.release(&locked.name, &version)? {
                return Ok((Arc::new(release), api));
            }
        }
        let error = Diagnostic::input(format!(
            "{} no longer has the collection `{}` {version}",
            locked.source, locked.name
        ));
        Err(Box::new(error.hint("`engine install --upgrade` looks for another version")))
    }

    /// Downloads a collection's archive unless it is cached, and verifies it against the digests
    /// from the server and the lock file.
    fn fetch_verified_archive(
        &self,
        package: &Package,
        release: &Release,
        api: &Api,
    ) -> Result<Package> {
        let digest = format!("sha256:{}", release.sha256);
        let checksum_error = |checksum_source: &str| {
            let error = Diagnostic::input(format!(
                "the archive of `{}` {} does not match the checksum from {checksum_source}",
                package.locked.name, release.version
            ));
            Box::new(error.note(format!(
                "it comes from {}",
                host::clients::http::without_credentials(&release.url)
            )))
        };
        if package.locked.archive.as_ref().is_some_and(|archive| *archive != digest) {
            return Err(checksum_error("the lock file"));
        }
        let bytes = match self.cache.get(&digest).filter(|bytes| cache::key_of(bytes) == digest) {
            Some(bytes) => bytes,
            None => fetch::download(&release.url, &api.server)?,
        };
        if cache::key_of(&bytes) != digest {
            return Err(Box::new(
                checksum_error("the server")
                    .hint("the download may be damaged, or tampered with: try again, then contact the server's administrator"),
            ));
        }
        let verified = Package::from_collection_archive(package.locked.clone(), bytes)?;
        if let (Some(policy), Some(content)) = (&self.signatures, &verified.content) {
            let mut signatures: Vec<Vec<u8>> =
                release.signatures.iter().map(|text| text.clone().into_bytes()).collect();
            for signature_url in &package.signatures {
                signatures.push(servers::read_signature(signature_url, &api.server)?);
            }
            policy.check(
                &verified.locked.name,
                content.tree.metadata_file("MANIFEST.json").unwrap_or_default(),
                &signatures,
            )?;
        }
        Ok(verified)
    }

    /// Installs the packages into their directories, in parallel.
    ///
    /// # Errors
    /// Returns an error for each package that could not be installed. The other packages are still
    /// installed.
    pub fn install(&self, packages: Vec<Package>) -> Result<Vec<InstallResult>, Vec<Diagnostic>> {
        let targets = |kind| self.places.writable_dir(kind);
        let outcomes = parallel_map(&packages, |package| {
            let target = targets(package.kind)?;
            let outcome = if package.is_kept {
                Outcome::Kept
            } else {
                install::install_package(package, &target, self.force)?
            };
            Ok::<_, Box<Diagnostic>>((outcome, target))
        });
        let (mut done, mut errors) = (Vec::new(), Vec::new());
        for (package, outcome) in packages.into_iter().zip(outcomes) {
            match outcome {
                Ok((outcome, target)) => done.push(InstallResult { package, outcome, target }),
                Err(error) => errors.push(*error),
            }
        }
        if errors.is_empty() { Ok(done) } else { Err(errors) }
    }
}

/// Returns the dependencies of a collection that are specified by URL or path instead of by name.
///
/// # Errors
/// Fails if a downloaded collection depends on a local file or directory, because its author must
/// not be able to make the installer read local files.
fn dependencies_by_location(collection: &Locked) -> Result<Vec<Requirement>> {
    let is_local = matches!(collection.how.as_str(), "file" | "dir" | "subdirs");
    let mut dependencies = Vec::new();
    for (location, version) in &collection.dependencies {
        let Some(requirement) =
            requirements::parse_location_dependency(&collection.name, location, version)?
        else {
            continue;
        };
        let is_remote = match &requirement.origin {
            Origin::Git(..) => true,
            Origin::Url(url) => !url.starts_with("file://"),
            _ => false,
        };
        if !is_local && !is_remote {
            return Err(Box::new(Diagnostic::input(format!(
                "the collection `{}` depends on a local file: `{location}`",
                collection.name
            ))));
        }
        dependencies.push(requirement);
    }
    Ok(dependencies)
}

/// Maps `work` over `items` on up to `MAX_CONCURRENT_DOWNLOADS` threads, and returns the results in
/// the order of the items.
pub(crate) fn parallel_map<T: Sync, R: Send>(items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let results: Vec<Mutex<Option<R>>> = items.iter().map(|_| Mutex::new(None)).collect();
    std::thread::scope(|scope| {
        for _ in 0..items.len().min(MAX_CONCURRENT_DOWNLOADS) {
            scope.spawn(|| {
                loop {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    let (Some(item), Some(result)) = (items.get(index), results.get(index)) else {
                        break;
                    };
                    let output = work(item);
                    *result.lock().unwrap_or_else(PoisonError::into_inner) = Some(output);
                }
            });
        }
    });
    // No result is missing: if a thread panics, the scope propagates the panic.
    results
        .into_iter()
        .filter_map(|result| result.into_inner().unwrap_or_else(PoisonError::into_inner))
        .collect()
}

/// Joins the first eight names with commas for a message, adding "and N more" for the rest.
pub(crate) fn abbreviated_list(names: impl Iterator<Item = String>) -> String {
    let names: Vec<String> = names.collect();
    let omitted = names.len().saturating_sub(8);
    let listed = names.iter().take(8).cloned().collect::<Vec<_>>().join(", ");
    if omitted > 0 { format!("{listed} and {omitted} more") } else { listed }
}

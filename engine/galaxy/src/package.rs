//! Roles and collections that have been fetched and verified, and are ready to unpack.

use super::api::{Api, Release};
use super::archive::Tree;
use super::cache::{self, Cache};
use super::fetch;
use super::lock::{self, Locked};
use super::manifest::{self, Collection};
use super::requirements::{self, Kind, Origin, Requirement};
use host::clients::http::without_credentials;
use host::files::content::large_content::LargeContent;
use language::diagnostic::{Diagnostic, Result};
use std::sync::Arc;

/// An archive that has been fully read and indexed.
#[derive(Debug)]
pub struct Content {
    /// Its files.
    pub tree: Tree,
    /// Its bytes.
    pub bytes: LargeContent,
}

/// One version of a role or collection.
#[derive(Debug)]
pub struct Package {
    /// Whether it is a role or a collection.
    pub kind: Kind,
    /// Its lock file entry.
    pub locked: Locked,
    /// Its content, once loaded.
    pub content: Option<Content>,
    /// The roles that it depends on.
    pub needs: Vec<Requirement>,
    /// True if the installed copy is kept, regardless of its content.
    pub is_kept: bool,
    /// A collection's release metadata, and the server that it came from.
    pub release: Option<(Arc<Release>, Arc<Api>)>,
    /// The URLs of additional signatures.
    pub signatures: Vec<String>,
}

impl Package {
    fn new(kind: Kind, locked: Locked, content: Option<Content>) -> Package {
        Package {
            kind,
            locked,
            content,
            needs: Vec::new(),
            is_kept: false,
            release: None,
            signatures: Vec::new(),
        }
    }

    /// Creates a package from its entry in a lock file, without content.
    pub(crate) fn from_lock_entry(kind: Kind, locked: &Locked) -> Package {
        Package::new(kind, locked.clone(), None)
    }

    /// Reads a role archive.
    ///
    /// # Errors
    /// Fails if the archive contains no role.
    pub(crate) fn from_role_archive(locked: Locked, bytes: LargeContent) -> Result<Package> {
        let name = locked.name.clone();
        let install_error = |why: String| {
            Box::new(
                Diagnostic::input(format!("the role `{name}` cannot be installed: {why}"))
                    .note(format!("it comes from {}", locked.source)),
            )
        };
        let mut tree = Tree::read(&bytes).map_err(install_error)?;
        let marker_files = ["meta/main.yml", "meta/main.yaml", "tasks/main.yml", "tasks/main.yaml"];
        let found = marker_files.iter().find_map(|marker_file| {
            let roots = tree.entries.keys().filter_map(|path| {
                path.strip_suffix(marker_file).filter(|root| root.is_empty() || root.ends_with('/'))
            });
            roots
                .min_by_key(|root| root.matches('/').count())
                .map(|root| root.trim_end_matches('/').to_owned())
        });
        let root = found.ok_or_else(|| {
            install_error("there is neither `meta/main.yml` nor `tasks/main.yml` in it".into())
        })?;
        tree.set_root(&root);
        let mut needs = Vec::new();
        for file in ["meta/main.yml", "meta/main.yaml", "meta/requirements.yml"] {
            if let Some(text) = tree.metadata_file(file) {
                needs.extend(requirements::parse_role_dependencies(&name, file, text)?);
            }
        }
        let dependencies = needs
            .iter()
            .map(|dependency| {
                (
                    dependency.name.clone().unwrap_or_default(),
                    dependency.version.clone().unwrap_or_default(),
                )
            })
            .collect();
        let content = (!matches!(locked.how.as_str(), "dir" | "subdirs")).then(|| tree.digest());
        let locked = Locked { content, dependencies, ..locked };
        Ok(Package { needs, ..Package::new(Kind::Role, locked, Some(Content { tree, bytes })) })
    }

    /// Reads a collection archive.
    ///
    /// # Errors
    /// Fails if the archive contains no collection, or its files do not match its manifest.
    pub fn from_collection_archive(locked: Locked, bytes: LargeContent) -> Result<Package> {
        let description = if locked.name.is_empty() {
            locked.source.clone()
        } else {
            format!("`{}` from {}", locked.name, locked.source)
        };
        let install_error = |why: String| {
            Box::new(Diagnostic::input(format!(
                "the collection {description} cannot be installed: {why}"
            )))
        };
        let mut tree = Tree::read(&bytes).map_err(install_error)?;
        let info: Collection = manifest::verify_checksums(&mut tree).map_err(install_error)?;
        let (name, version) =
            (info.full_name(), info.version.clone().unwrap_or_else(|| "0.0.0".into()));
        let differs = |expected: &str, actual: &str| !expected.is_empty() && expected != actual;
        if differs(&locked.name, &name)
            || (locked.how == "galaxy"
                && differs(locked.version.as_deref().unwrap_or_default(), &version))
        {
            return Err(install_error(format!("the archive contains {name} {version}")));
        }
        let content = (!matches!(locked.how.as_str(), "dir" | "subdirs")).then(|| tree.digest());
        let locked = Locked {
            name,
            version: Some(version),
            content,
            dependencies: info.dependencies,
            ..locked
        };
        Ok(Package::new(Kind::Collection, locked, Some(Content { tree, bytes })))
    }

    /// Returns the ansible-core versions that the collection supports.
    pub fn requires_ansible(&self) -> Option<String> {
        let text = self.content.as_ref()?.tree.metadata_file("meta/runtime.yml")?;
        let runtime: serde_json::Value = serde_yaml::from_slice(text).ok()?;
        runtime["requires_ansible"].as_str().map(str::to_owned)
    }

    /// Stores the package's archive in the cache, under its content digest and its archive digest.
    /// Does nothing if the package has no content or no content digest.
    pub(crate) fn store_in_cache(&self, cache: &Cache) {
        let (Some(content), Some(digest)) = (&self.content, &self.locked.content) else { return };
        let archive_key = cache::key_of(&content.bytes);
        cache.store(
            &[digest, self.locked.archive.as_deref().unwrap_or(&archive_key)],
            &content.bytes,
        );
    }
}

/// Fetches a requirement that is not on Galaxy, at the commit `pinned_commit` if one is given.
/// Returns several packages if the source contains several collections.
///
/// # Errors
/// Fails if the source cannot be fetched or read.
pub(crate) fn fetch_from_source(
    requirement: &Requirement,
    pinned_commit: Option<&str>,
    api: &Api,
) -> Result<Vec<Package>> {
    let (source_type, source) = lock::type_and_source(requirement);
    let version = pinned_commit.or(requirement.version.as_deref());
    let is_role = requirement.kind == Kind::Role;
    let mut commit = None;
    let mut checkout = |checkout: fetch::Checkout| {
        commit = Some(checkout.commit);
        if is_role {
            Ok(vec![checkout.archive])
        } else {
            fetch::build_collections(&checkout.archive)
        }
    };
    let archives = match &requirement.origin {
        Origin::Git(url, directory) => checkout(fetch::git(url, version, directory.as_deref())?)?,
        Origin::Mercurial(url) => checkout(fetch::mercurial(url, version)?)?,
        Origin::Url(url) => vec![fetch::download(url, &api.server)?],
        Origin::File(path) => vec![fetch::read_archive(path)?],
        Origin::Folder(path) if is_role => vec![fetch::pack_directory(path)?],
        Origin::Folder(path) => fetch::pack_collections(path, false)?,
        Origin::Subfolders(path) => fetch::pack_collections(path, true)?,
        Origin::Galaxy(..) => Vec::new(),
    };
    let locked = Locked {
        name: requirement.name.clone().filter(|_| is_role).unwrap_or_default(),
        version: requirement.version.clone().filter(|_| is_role),
        reference: requirement.version.clone().filter(|_| !is_role),
        how: source_type.into(),
        // Lock files are shared, so they must not contain passwords.
        source: without_credentials(&source),
        commit,
        ..Locked::default()
    };
    let read = if is_role { Package::from_role_archive } else { Package::from_collection_archive };
    let mut packages = archives
        .into_iter()
        .map(|bytes| read(locked.clone(), bytes))
        .collect::<Result<Vec<_>>>()?;
    if let Some(name) = &requirement.name {
        packages.retain(|package| package.locked.name == *name);
        if packages.is_empty() {
            return Err(Box::new(Diagnostic::input(format!(
                "there is no {} `{name}` in {}",
                requirement.kind.as_str(),
                locked.source
            ))));
        }
    }
    Ok(packages)
}

/// Rebuilds the requirement for fetching a locked entry. Prefers the origin of a matching
/// requirement in `required`, whose URL may contain a password.
pub(crate) fn locked_requirement(
    kind: Kind,
    locked: &Locked,
    required: &[Requirement],
) -> Requirement {
    let has_same_source = |requirement: &&Requirement| {
        let (source_type, source) = lock::type_and_source(requirement);
        requirement.kind == kind
            && source_type == locked.how
            && without_credentials(&source) == locked.source
    };
    let origin = required
        .iter()
        .find(has_same_source)
        .map(|requirement| requirement.origin.clone())
        .unwrap_or_else(|| {
            let source = locked.source.clone();
            match locked.how.as_str() {
                "git" => match source.split_once("#/") {
                    Some((url, directory)) => Origin::Git(url.into(), Some(directory.into())),
                    None => Origin::Git(source, None),
                },
                "hg" => Origin::Mercurial(source),
                "url" => Origin::Url(source),
                "file" => Origin::File(source.into()),
                "dir" => Origin::Folder(source.into()),
                "subdirs" => Origin::Subfolders(source.into()),
                _ => Origin::Galaxy(
                    Some(source),
                    locked.src.clone().unwrap_or_else(|| locked.name.clone()),
                ),
            }
        });
    Requirement {
        kind,
        name: if kind == Kind::Role { Some(locked.name.clone()) } else { None },
        version: if kind == Kind::Role { locked.version.clone() } else { locked.reference.clone() },
        origin,
        signatures: Vec::new(),
        asked_by: "the lock file".into(),
        place: language::source::SourceLocation::synthetic("lock file"),
    }
}

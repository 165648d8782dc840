//! Role and collection directories: lists what is installed, and installs packages atomically.

use super::archive::{ROLE_INSTALL_INFO_PATH, Tree};
use super::lock::Locked;
use super::package::Package;
use super::requirements::Kind;
use language::collections::installed::ansible_installation;
use language::diagnostic::{Diagnostic, Result};
use rustix::fs::{Access, CWD, RenameFlags};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The search paths for roles and collections. New packages go into the first writable directory.
#[derive(Debug, Clone)]
pub struct InstallPaths {
    /// Role directories.
    pub roles: Vec<PathBuf>,
    /// Directories that contain `ansible_collections`.
    pub collections: Vec<PathBuf>,
}

/// An installed role or collection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Installed {
    /// `namespace.name`, or a role's directory name.
    pub name: String,
    /// Its version, if known.
    pub version: Option<String>,
    /// The digest of its files, if it was installed by `engine`.
    pub content: Option<String>,
    /// The digest of its archive, as reported by its server.
    pub archive: Option<String>,
    /// Its directory.
    pub path: PathBuf,
    /// A collection's dependencies.
    pub dependencies: BTreeMap<String, String>,
}

/// The result of installing a package.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// It was already installed.
    Kept,
    /// It was newly installed.
    New,
    /// It replaced this version.
    Replaced(String),
}

/// The installation record. It is stored where `ansible-galaxy` keeps its own: in a role's install
/// info file, or in a collection's `.info` directory.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct InstallRecord {
    #[serde(skip_serializing_if = "Option::is_none")]
    install_date: Option<String>,
    #[serde(deserialize_with = "deserialize_string_or_number")]
    version: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    archive: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    content: Option<String>,
}

/// Deserialises a string or number as a string, because unquoted versions may parse as numbers.
/// Anything else becomes `None`.
fn deserialize_string_or_number<'de, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<String>, D::Error> {
    Ok(match Option::<serde_yaml::Value>::deserialize(deserializer)? {
        Some(serde_yaml::Value::String(text)) => Some(text),
        Some(serde_yaml::Value::Number(number)) => Some(number.to_string()),
        _ => None,
    })
}

impl InstallPaths {
    /// Returns the directory into which new roles or collections are installed.
    ///
    /// # Errors
    /// Fails if none of the directories is writable.
    pub fn writable_dir(&self, kind: Kind) -> Result<PathBuf> {
        let directories = if kind == Kind::Role { &self.roles } else { &self.collections };
        let can_write = |directory: &&PathBuf| {
            let existing = directory
                .ancestors()
                .find(|ancestor| ancestor.exists() || ancestor.as_os_str().is_empty())
                .unwrap_or(Path::new("."));
            let existing = if existing.as_os_str().is_empty() { Path::new(".") } else { existing };
            existing.is_dir()
                && rustix::fs::access(existing, Access::WRITE_OK | Access::EXEC_OK).is_ok()
        };
        let target =
            directories.iter().find(can_write).ok_or_else(|| {
                let error = Diagnostic::input(format!(
                    "none of the {} directories is writable: {}",
                    kind.as_str(),
                    language::files::format_path_list(directories)
                ));
                let option = if kind == Kind::Role { "--roles-path" } else { "--collections-path" };
                Box::new(error.hint(format!(
                    "specify another directory with `{option}`, or in `ansible.cfg`"
                )))
            })?;
        Ok(packages_dir(kind, target))
    }

    /// Returns the directories in which roles or collections count as installed. For collections,
    /// the last one belongs to the Python package `ansible`, if that is installed.
    pub fn search_dirs(&self, kind: Kind) -> Vec<PathBuf> {
        if kind == Kind::Role {
            return self.roles.clone();
        }
        let bundled = ansible_installation().and_then(|ansible| ansible.package.parent());
        let roots = self.collections.iter().map(PathBuf::as_path).chain(bundled);
        roots.map(|root| packages_dir(kind, root)).collect()
    }
}

/// Returns the directory that holds the roles or the namespaces of an entry of a search path.
fn packages_dir(kind: Kind, entry: &Path) -> PathBuf {
    if kind == Kind::Role || entry.ends_with("ansible_collections") {
        entry.to_owned()
    } else {
        entry.join("ansible_collections")
    }
}

/// Returns the directory of a role or collection below the installation directory `target`.
fn install_dir_of(kind: Kind, target: &Path, name: &str) -> PathBuf {
    match name.split_once('.').filter(|_| kind == Kind::Collection) {
        Some((namespace, name)) => target.join(namespace).join(name),
        None => target.join(name),
    }
}

/// Returns the path of the metadata file that records the installation of a role or collection.
fn info_file(kind: Kind, target: &Path, name: &str, version: &str) -> PathBuf {
    match kind {
        Kind::Role => target.join(name).join(ROLE_INSTALL_INFO_PATH),
        Kind::Collection => {
            target.join(format!("{name}-{}.info", version.replace('/', "_"))).join("engine.yml")
        }
    }
}

/// Returns the named role or collection if it is installed in a directory.
pub fn find_installed(kind: Kind, target: &Path, name: &str) -> Option<Installed> {
    let path = install_dir_of(kind, target, name);
    if !path.is_dir() {
        return None;
    }
    let read_info = |version: &str| {
        let text = std::fs::read_to_string(info_file(kind, target, name, version)).ok()?;
        serde_yaml::from_str::<InstallRecord>(&text).ok()
    };
    let (mut version, mut dependencies) = (None, BTreeMap::new());
    if kind == Kind::Collection {
        let manifest = std::fs::read(path.join("MANIFEST.json"))
            .ok()
            .and_then(|text| serde_json::from_slice::<serde_json::Value>(&text).ok());
        let collection_info =
            manifest.map(|manifest| manifest["collection_info"].clone()).unwrap_or_default();
        version = collection_info["version"].as_str().map(str::to_owned);
        let declared = collection_info["dependencies"].as_object().into_iter().flatten();
        dependencies = declared
            .filter_map(|(name, range)| Some((name.clone(), range.as_str()?.to_owned())))
            .collect();
    }
    let info = read_info(version.as_deref().unwrap_or_default()).unwrap_or_default();
    Some(Installed {
        name: name.to_owned(),
        version: version.or(info.version),
        content: info.content,
        archive: info.archive,
        path,
        dependencies,
    })
}

/// Returns everything that is installed in a directory, sorted by name.
pub fn all_installed(kind: Kind, target: &Path) -> Vec<Installed> {
    let subdir_names = |directory: &Path| -> Vec<String> {
        let entries = std::fs::read_dir(directory)
            .into_iter()
            .flatten()
            .flatten()
            .filter(|entry| entry.path().is_dir());
        let mut names: Vec<String> = entries
            .filter_map(|entry| entry.file_name().into_string().ok())
            .filter(|name| !name.starts_with('.'))
            .collect();
        names.sort();
        names
    };
    let names = match kind {
        Kind::Role => subdir_names(target),
        Kind::Collection => {
            let namespaces = subdir_names(target).into_iter().filter(|name| !name.contains('.'));
            namespaces
                .flat_map(|namespace| {
                    subdir_names(&target.join(&namespace))
                        .into_iter()
                        .map(move |name| format!("{namespace}.{name}"))
                })
                .collect()
        }
    };
    names.iter().filter_map(|name| find_installed(kind, target, name)).collect()
}

impl Installed {
    /// Returns true if the installed content digest is known and equals that of the lock entry.
    pub fn matches_lock(&self, locked: &Locked) -> bool {
        self.content.is_some() && self.content == locked.content
    }

    /// Fails if replacing this installation would lose the user's work: it is a symlink, was
    /// edited, or was created by hand.
    fn check_replaceable(&self, kind: Kind) -> Result<()> {
        let refuse = |reason: String| {
            let error =
                Diagnostic::input(format!("the {} `{}` {reason}", kind.as_str(), self.name))
                    .note(format!("it is in {}", self.path.display()));
            Err(Box::new(error.hint(
                "`--force` replaces it; you can also set another directory in `ansible.cfg`",
            )))
        };
        if self.path.is_symlink() {
            return refuse("is a link to another directory, not an installed copy".into());
        }
        match &self.content {
            Some(content)
                if Tree::of_directory(&self.path).is_ok_and(|tree| tree.digest() != *content) =>
            {
                refuse("was edited since it was installed: its changes would be lost".into())
            }
            None if self.version.is_none() => {
                refuse("already exists and has no installation record".into())
            }
            _ => Ok(()),
        }
    }
}

/// Installs a package by unpacking it next to its directory and renaming it, so that a partial
/// installation is never visible. Keeps identical content unless `force` is set.
///
/// # Errors
/// Fails if the directory cannot be written or, without `force`, contains something that the user
/// created or edited.
pub(crate) fn install_package(package: &Package, target: &Path, force: bool) -> Result<Outcome> {
    let (kind, locked) = (package.kind, &package.locked);
    let existing = find_installed(kind, target, &locked.name);
    if !force && existing.as_ref().is_some_and(|existing| existing.matches_lock(locked)) {
        return Ok(Outcome::Kept);
    }
    let install_error = |why: String| {
        Box::new(Diagnostic::input(format!(
            "the {} `{}` cannot be installed: {why}",
            kind.as_str(),
            locked.name
        )))
    };
    let Some(content) = &package.content else {
        return Err(install_error("its archive is missing".into()));
    };
    let digest = content.tree.digest();
    // Directory sources have no locked digest, so compare their current content.
    if !force
        && existing.as_ref().is_some_and(|existing| existing.content.as_ref() == Some(&digest))
    {
        return Ok(Outcome::Kept);
    }
    if let Some(existing) = existing.as_ref().filter(|_| !force) {
        existing.check_replaceable(kind)?;
    }
    let directory = install_dir_of(kind, target, &locked.name);
    let parent_dir = directory.parent().unwrap_or(target);
    let io_error =
        |error: std::io::Error| install_error(format!("{}: {error}", parent_dir.display()));
    std::fs::create_dir_all(parent_dir).map_err(io_error)?;
    // The leading dot hides the leftovers of an interrupted run.
    let staging_dir =
        tempfile::Builder::new().prefix(".install-").tempdir_in(parent_dir).map_err(io_error)?;
    let staged = staging_dir.path().join("new");
    std::fs::create_dir(&staged).map_err(io_error)?;
    content.tree.unpack(&content.bytes, &staged).map_err(install_error)?;
    let version = locked.version.clone().or_else(|| locked.commit.clone()).unwrap_or_default();
    let is_collection = kind == Kind::Collection;
    let info = InstallRecord {
        install_date: Some(now()),
        version: Some(version.clone()),
        archive: locked.archive.clone(),
        content: Some(digest),
    };
    let info = serde_yaml::to_string(&info).unwrap_or_default();
    let write = |path: &Path| {
        std::fs::create_dir_all(path.parent().unwrap_or(parent_dir))
            .and_then(|()| std::fs::write(path, &info))
    };
    if kind == Kind::Role {
        write(&staged.join(ROLE_INSTALL_INFO_PATH)).map_err(io_error)?;
    }
    replace_directory(&staged, &directory, &staging_dir.path().join("old")).map_err(io_error)?;
    if is_collection {
        let installed_version = find_installed(kind, target, &locked.name)
            .and_then(|now| now.version)
            .unwrap_or(version);
        write(&info_file(kind, target, &locked.name, &installed_version)).map_err(io_error)?;
        remove_stale_info(target, &locked.name, &installed_version);
    }
    Ok(existing
        .map_or(Outcome::New, |existing| Outcome::Replaced(existing.version.unwrap_or_default())))
}

/// Returns the current UTC time as readable text, to the second.
fn now() -> String {
    jiff::Timestamp::now().strftime("%Y-%m-%d %H:%M:%S UTC").to_string()
}

/// Moves the directory `staged` to `directory`. An existing directory is replaced atomically if the
/// file system supports it, and is otherwise moved to `old` first.
fn replace_directory(staged: &Path, directory: &Path, old: &Path) -> std::io::Result<()> {
    match rustix::fs::renameat_with(CWD, staged, CWD, directory, RenameFlags::NOREPLACE) {
        Ok(()) => return Ok(()),
        Err(rustix::io::Errno::EXIST) => {}
        // Some file systems do not support rename flags.
        Err(_) if !directory.exists() && !directory.is_symlink() => {
            return std::fs::rename(staged, directory);
        }
        Err(_) => {}
    }
    if rustix::fs::renameat_with(CWD, staged, CWD, directory, RenameFlags::EXCHANGE).is_ok() {
        return Ok(());
    }
    std::fs::rename(directory, old)?;
    std::fs::rename(staged, directory).inspect_err(|_| drop(std::fs::rename(old, directory)))
}

/// Removes the `.info` directories of all other versions of a collection.
fn remove_stale_info(target: &Path, name: &str, version: &str) {
    let (prefix, current_info) = (format!("{name}-"), format!("{name}-{version}.info"));
    for entry in std::fs::read_dir(target).into_iter().flatten().flatten() {
        let file = entry.file_name().to_string_lossy().into_owned();
        if file.starts_with(&prefix) && file.ends_with(".info") && file != current_info {
            // Ignore errors: the collection's own manifest is the authority on its version.
            let _ = std::fs::remove_dir_all(entry.path());
        }
    }
}

/// Removes an installed role.
///
/// # Errors
/// Fails if the role does not exist or cannot be removed.
pub fn remove_role(target: &Path, name: &str) -> Result<()> {
    let remove_error = |why: String| {
        Box::new(Diagnostic::input(format!("the role `{name}` cannot be removed: {why}")))
    };
    if !super::requirements::is_valid_role_name(name) {
        return Err(remove_error("that is not a valid name for a role".into()));
    }
    let path = target.join(name);
    let result = if path.is_symlink() {
        std::fs::remove_file(&path)
    } else {
        std::fs::remove_dir_all(&path)
    };
    result.map_err(|error| remove_error(error.to_string()))
}

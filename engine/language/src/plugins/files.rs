//! The plugin search path: directories of the playbooks and roles loaded so far, configured
//! directories, and collections.

use super::Kind;
use crate::collections::installed;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// The plugin directories registered so far. They are process-wide because a role's plugins are
/// available to the plays that use it.
struct Registry {
    /// Playbook and role directories, in load order.
    base_dirs: Vec<PathBuf>,
    /// Directories from the configuration.
    configured_dirs: Vec<(Kind, PathBuf)>,
    /// Incremented whenever plugin directories are added.
    generation: usize,
    /// The cached file list for each plugin type, with the generation that it is valid for.
    file_lists: BTreeMap<Kind, (usize, Arc<Vec<PathBuf>>)>,
    /// Cached file contents.
    file_contents: BTreeMap<PathBuf, Arc<str>>,
}

static REGISTRY: Mutex<Registry> = Mutex::new(Registry {
    base_dirs: Vec::new(),
    configured_dirs: Vec::new(),
    generation: 0,
    file_lists: BTreeMap::new(),
    file_contents: BTreeMap::new(),
});

/// Calls `f` with the locked, process-wide registry of plugin directories.
fn with_registry<T>(f: impl FnOnce(&mut Registry) -> T) -> T {
    f(&mut REGISTRY.lock().unwrap_or_else(PoisonError::into_inner))
}

/// Adds a playbook or role directory to the search path, so that its `filter_plugins` and similar
/// subdirectories are found.
pub fn add_base_dir(base: &Path) {
    let base = std::path::absolute(base).unwrap_or_else(|_| base.to_path_buf());
    with_registry(|registry| {
        if !registry.base_dirs.contains(&base) {
            registry.generation += usize::from(
                Kind::ALL.iter().any(|kind| base.join(plugin_dir_name(*kind)).is_dir())
                    || base.join(crate::vars_plugin_search::DIRECTORY_NAME).is_dir(),
            );
            registry.base_dirs.push(base);
        }
    });
}

/// Returns the directories of the loaded playbooks and roles, in load order.
pub fn base_dirs() -> Vec<PathBuf> {
    with_registry(|registry| registry.base_dirs.clone())
}

/// Adds configured directories to the search path for this plugin type.
pub fn add_configured_dirs(kind: Kind, directories: impl IntoIterator<Item = PathBuf>) {
    with_registry(|registry| {
        registry.configured_dirs.extend(directories.into_iter().map(|directory| (kind, directory)));
        registry.generation += 1;
    });
}

/// Returns a counter that increases whenever plugin directories are added to the search path. Use
/// it to invalidate caches.
pub fn search_path_generation() -> usize {
    with_registry(|registry| registry.generation)
}

/// Returns the directory name for this plugin type, such as `filter_plugins`.
fn plugin_dir_name(kind: Kind) -> String {
    format!("{}_plugins", kind.as_str())
}

/// Returns the Python files that may define a plugin, and its short name; `None` for
/// `ansible.builtin` or a missing collection. If the engine has a built-in with this name
/// (`has_builtin`), the collections bundled with an installed Ansible are not searched.
pub(super) fn candidate_files(
    kind: Kind,
    name: &str,
    has_builtin: bool,
) -> Option<(Arc<Vec<PathBuf>>, &str)> {
    let short_name = name.strip_prefix("ansible.legacy.").unwrap_or(name);
    if !short_name.contains('.') {
        return Some((files_on_search_path(kind), short_name));
    }
    let parts: Vec<&str> = short_name.split('.').collect();
    let [namespace, collection, subpackages @ .., last] = parts.as_slice() else { return None };
    if (*namespace, *collection) == ("ansible", "builtin") {
        return None;
    }
    let subdirectory: PathBuf = ["plugins", kind.as_str()].iter().chain(subpackages).collect();
    let collection = format!("{namespace}.{collection}");
    let files: Vec<PathBuf> = base_dirs().iter().map(|base| base.join("site.yml")).collect();
    let project_dir = installed::directory_in_collection(&collection, &files, &subdirectory);
    let find_bundled_dir = || {
        let packages = installed::ansible_installation()?.package.parent()?;
        let directory =
            packages.join("ansible_collections").join(namespace).join(parts[1]).join(&subdirectory);
        directory.is_dir().then_some(directory)
    };
    let directory = project_dir.or_else(|| if has_builtin { None } else { find_bundled_dir() })?;
    Some((Arc::new(python_files(&directory)), last))
}

/// Returns the plugin files of this type outside collections, in search order. The list is cached
/// until directories are added.
fn files_on_search_path(kind: Kind) -> Arc<Vec<PathBuf>> {
    with_registry(|registry| {
        if let Some((generation, files)) = registry.file_lists.get(&kind)
            && *generation == registry.generation
        {
            return files.clone();
        }
        let home = std::env::var_os("HOME")
            .map(|home| PathBuf::from(home).join(".ansible/plugins").join(kind.as_str()));
        let defaults =
            home.into_iter().chain([Path::new("/usr/share/ansible/plugins").join(kind.as_str())]);
        let project_dirs = registry.base_dirs.iter().map(|base| base.join(plugin_dir_name(kind)));
        let configured_dirs = registry
            .configured_dirs
            .iter()
            .filter(|(plugin_kind, _)| *plugin_kind == kind)
            .map(|(_, directory)| directory.clone());
        let files = Arc::new(
            project_dirs
                .chain(configured_dirs)
                .chain(defaults)
                .flat_map(|directory| python_files(&directory))
                .collect::<Vec<_>>(),
        );
        registry.file_lists.insert(kind, (registry.generation, files.clone()));
        files
    })
}

/// Returns the Python files in a directory and its immediate subdirectories, sorted.
fn python_files(directory: &Path) -> Vec<PathBuf> {
    let entries = |directory: &Path| -> Vec<PathBuf> {
        let mut paths: Vec<PathBuf> = std::fs::read_dir(directory)
            .into_iter()
            .flatten()
            .flatten()
            .map(|entry| entry.path())
            .collect();
        paths.sort();
        paths
    };
    let (directories, files): (Vec<_>, Vec<_>) =
        entries(directory).into_iter().partition(|path| path.is_dir());
    let all = files.into_iter().chain(directories.iter().flat_map(|directory| entries(directory)));
    all.filter(|path| {
        path.extension().is_some_and(|extension| extension == "py")
            && path.file_stem().is_none_or(|stem| stem != "__init__")
    })
    .collect()
}

/// Returns true if a file contains the name as a quoted string or keyword argument, as any file
/// that defines a filter of this name must.
pub(super) fn mentions_name(path: &Path, name: &str) -> bool {
    let text =
        with_registry(|registry| registry.file_contents.get(path).cloned()).unwrap_or_else(|| {
            let text: Arc<str> =
                String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()).into();
            with_registry(|registry| {
                registry.file_contents.insert(path.to_path_buf(), text.clone())
            });
            text
        });
    text.match_indices(name).any(|(offset, _)| {
        let before = text[..offset].chars().next_back();
        let after = text[offset + name.len()..].trim_start_matches(' ').chars().next();
        matches!(
            (before, after),
            (Some('\''), Some('\'')) | (Some('"'), Some('"')) | (Some('(' | ' '), Some('='))
        )
    })
}

//! Where plugins lie: beside playbooks and in roles that were read so far, in configured folders, and in collections.

use super::Kind;
use crate::collections::installed;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// The folders known so far, for the whole program: a role lends its plugins to the plays that use it.
struct Known {
    /// Folders of playbooks and roles, the first read first.
    bases: Vec<PathBuf>,
    /// Folders that the configuration names.
    also: Vec<(Kind, PathBuf)>,
    /// How often plugins were added.
    generation: usize,
    /// The files of a kind, by the generation they were listed in.
    listed: BTreeMap<Kind, (usize, Arc<Vec<PathBuf>>)>,
    /// The text of files.
    texts: BTreeMap<PathBuf, Arc<str>>,
}

static KNOWN: Mutex<Known> =
    Mutex::new(Known { bases: Vec::new(), also: Vec::new(), generation: 0, listed: BTreeMap::new(), texts: BTreeMap::new() });

/// Calls `f` with the locked, process-wide registry of plugin folders.
fn known<T>(f: impl FnOnce(&mut Known) -> T) -> T {
    f(&mut KNOWN.lock().unwrap_or_else(PoisonError::into_inner))
}

/// Adds a playbook's or role's folder to the plugin search path, for its `filter_plugins` and the like.
pub fn near(base: &Path) {
    let base = std::path::absolute(base).unwrap_or_else(|_| base.to_path_buf());
    known(|known| {
        if !known.bases.contains(&base) {
            known.generation += usize::from(Kind::ALL.iter().any(|kind| base.join(folder(*kind)).is_dir()));
            known.bases.push(base);
        }
    });
}

/// Returns the folders of the playbooks and roles that were read, the first read first.
pub fn bases() -> Vec<PathBuf> {
    known(|known| known.bases.clone())
}

/// Adds configured folders to the search path for plugins of this kind.
pub fn also(kind: Kind, folders: impl IntoIterator<Item = PathBuf>) {
    known(|known| {
        known.also.extend(folders.into_iter().map(|folder| (kind, folder)));
        known.generation += 1;
    });
}

/// Returns a counter that grows whenever plugin folders are added to the search path, for invalidating caches.
pub fn generation() -> usize {
    known(|known| known.generation)
}

/// Returns the name of the folder for plugins of this kind, such as `filter_plugins`.
fn folder(kind: Kind) -> String {
    format!("{}_plugins", kind.word())
}

/// Returns the Python files that may define a plugin, and its short name; `None` for `ansible.builtin` or a collection that is not found.
/// With `native` (this program has the plugin itself), the collections of an installed Ansible are not searched.
pub(super) fn of(kind: Kind, name: &str, native: bool) -> Option<(Arc<Vec<PathBuf>>, &str)> {
    let short = name.strip_prefix("ansible.legacy.").unwrap_or(name);
    if !short.contains('.') {
        return Some((files_on_search_path(kind), short));
    }
    let parts: Vec<&str> = short.split('.').collect();
    let [namespace, collection, between @ .., last] = parts.as_slice() else { return None };
    if (*namespace, *collection) == ("ansible", "builtin") {
        return None;
    }
    let beneath: PathBuf = ["plugins", kind.word()].iter().chain(between).collect();
    let collection = format!("{namespace}.{collection}");
    let files: Vec<PathBuf> = bases().iter().map(|base| base.join("site.yml")).collect();
    let near = installed::folder_in_collection(&collection, &files, &beneath);
    let installed = || {
        let packages = installed::installed()?.package.parent()?;
        let folder = packages.join("ansible_collections").join(namespace).join(parts[1]).join(&beneath);
        folder.is_dir().then_some(folder)
    };
    let folder = near.or_else(|| if native { None } else { installed() })?;
    Some((Arc::new(scripts(&folder)), last))
}

/// Returns the plugin files of this kind outside collections, in search order, cached until folders are added.
fn files_on_search_path(kind: Kind) -> Arc<Vec<PathBuf>> {
    known(|known| {
        if let Some((generation, files)) = known.listed.get(&kind)
            && *generation == known.generation
        {
            return files.clone();
        }
        let home = std::env::var_os("HOME").map(|home| PathBuf::from(home).join(".ansible/plugins").join(kind.word()));
        let usual = home.into_iter().chain([Path::new("/usr/share/ansible/plugins").join(kind.word())]);
        let near = known.bases.iter().map(|base| base.join(folder(kind)));
        let also = known.also.iter().filter(|(of, _)| *of == kind).map(|(_, folder)| folder.clone());
        let files = Arc::new(near.chain(also).chain(usual).flat_map(|folder| scripts(&folder)).collect::<Vec<_>>());
        known.listed.insert(kind, (known.generation, files.clone()));
        files
    })
}

/// Returns the Python files of a folder and of those one level below, sorted.
fn scripts(folder: &Path) -> Vec<PathBuf> {
    let entries = |folder: &Path| -> Vec<PathBuf> {
        let mut paths: Vec<PathBuf> = std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).collect();
        paths.sort();
        paths
    };
    let (folders, files): (Vec<_>, Vec<_>) = entries(folder).into_iter().partition(|path| path.is_dir());
    let all = files.into_iter().chain(folders.iter().flat_map(|folder| entries(folder)));
    all.filter(|path| path.extension().is_some_and(|ending| ending == "py") && path.file_stem().is_none_or(|stem| stem != "__init__"))
        .collect()
}

/// Returns true if a file contains the name as a quoted string or keyword argument, as any file that defines a filter of this name must.
pub(super) fn mentions(path: &Path, name: &str) -> bool {
    let text = known(|known| known.texts.get(path).cloned()).unwrap_or_else(|| {
        let text: Arc<str> = String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()).into();
        known(|known| known.texts.insert(path.to_path_buf(), text.clone()));
        text
    });
    text.match_indices(name).any(|(at, _)| {
        let before = text[..at].chars().next_back();
        let after = text[at + name.len()..].trim_start_matches(' ').chars().next();
        matches!((before, after), (Some('\''), Some('\'')) | (Some('"'), Some('"')) | (Some('(' | ' '), Some('=')))
    })
}

//! Resolves short names through the `collections` keyword, which takes precedence over built-in
//! modules and over the roles path.

use super::{NON_OVERRIDABLE_ACTIONS, ansible_installation, collection_directories};
use crate::actions::is_builtin_module;
use modules::registry;
use std::path::{Path, PathBuf};

/// Returns the fully qualified name of a module that one of `collections` has under the same short
/// name as a built-in module.
pub(super) fn module_name(
    short_name: &str,
    search_from: &Path,
    collections: &[String],
) -> Option<String> {
    if collections.is_empty()
        || short_name.contains('.')
        || NON_OVERRIDABLE_ACTIONS.contains(&short_name)
        || !is_builtin_module(short_name)
    {
        return None;
    }
    let builtin_collection =
        registry::find(short_name).map_or("ansible.builtin", |module| module.collection);
    for collection in collections.iter().take_while(|collection| *collection != builtin_collection)
    {
        let name = format!("{collection}.{short_name}");
        let has_file = |directory: &PathBuf| {
            directory.join(format!("plugins/modules/{short_name}.py")).is_file()
        };
        match registry::find(&name) {
            Some(module) if module.collection == collection.as_str() => return Some(name),
            None if listed_collection_dirs(collection, search_from).iter().any(has_file) => {
                return Some(name);
            }
            _ => {}
        }
    }
    None
}

/// Returns the directories of a collection that a `collections` keyword lists.
pub(crate) fn listed_collection_dirs(collection: &str, search_from: &Path) -> Vec<PathBuf> {
    let mut directories = collection_directories(collection, search_from);
    directories.retain(|directory| directory.is_dir());
    // Locating Ansible starts Python. That is not worthwhile for the collections of built-in
    // modules, which have neither roles nor modules that shadow built-in ones.
    let is_built_in = || registry::MODULES.iter().any(|module| module.collection == collection);
    if directories.is_empty() && !is_built_in() {
        directories.extend(bundled_collection_dir(collection));
    }
    directories
}

/// Returns the directory of a collection that is installed with the `ansible` package.
pub(crate) fn bundled_collection_dir(collection: &str) -> Option<PathBuf> {
    let root = ansible_installation()?.package.parent()?.join("ansible_collections");
    Some(root.join(collection.replace('.', "/"))).filter(|directory| directory.is_dir())
}

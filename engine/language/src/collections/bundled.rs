//! The collections that are installed with Ansible. A confined process cannot locate them itself,
//! because that takes running Python.

use super::installed::{AnsibleInstallation, INSTALLATION, ansible_installation};
use std::path::PathBuf;

/// Returns the directories of the installed `ansible` package and of its collections, if any.
pub fn bundled_collection_paths() -> Vec<PathBuf> {
    let packages = ansible_installation().into_iter().map(|ansible| &ansible.package);
    packages
        .flat_map(|package| [package.clone(), package.with_file_name("ansible_collections")])
        .collect()
}

/// Makes this process use what [`bundled_collection_paths`] has returned in another one.
pub fn set_bundled_collection_paths(paths: Vec<PathBuf>) {
    let package = paths.into_iter().next();
    INSTALLATION.get_or_init(|| {
        package.map(|package| AnsibleInstallation { package, python: "python3".into() })
    });
}

/// Returns true if a short name, such as `dig`, stands for a plugin of a collection.
pub fn has_moved_to_collection(kind: &str, name: &str) -> bool {
    super::plugin_names::moved_name(kind, name).is_some()
}

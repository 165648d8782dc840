//! Finds modules for plugins that query Ansible's module loader, such as the test
//! `community.general.a_module`.

use super::files::base_dirs;
use crate::collections::{installed, redirects};
use std::path::{Path, PathBuf};

/// Returns the file of the module or action with this name, following redirects.
pub(super) fn find(name: &str) -> Option<PathBuf> {
    let mut search_from: Vec<PathBuf> =
        base_dirs().iter().map(|base| base.join("site.yml")).collect();
    let core = search_from.iter().find_map(|file| installed::ansible_core_dir(file));
    // The `ansible` distribution installs its collections next to ansible-core.
    let packages = core.as_deref().and_then(Path::parent);
    search_from.extend(packages.map(|packages| packages.join("ansible_collections/site.yml")));
    let builtin = name.strip_prefix("ansible.builtin.");
    let short_name = builtin.or_else(|| name.strip_prefix("ansible.legacy.")).unwrap_or(name);
    if short_name.contains('.') {
        return find_in_collection(short_name, &search_from);
    }
    let project_dirs = base_dirs()
        .into_iter()
        .filter(|_| builtin.is_none())
        .flat_map(|base| [base.join("library"), base.join("action_plugins")]);
    let core_dirs =
        core.iter().flat_map(|core| [core.join("modules"), core.join("plugins/action")]);
    project_dirs
        .chain(core_dirs)
        .find_map(|directory| find_in_directory(&directory, short_name))
        .or_else(|| find_in_collection(redirects::moved_module_name(short_name)?, &search_from))
}

fn find_in_collection(name: &str, search_from: &[PathBuf]) -> Option<PathBuf> {
    let name = redirects::follow(&redirects::MODULE_ROUTING_KEYS, name, search_from).ok()?.name;
    let parts: Vec<&str> = name.split('.').collect();
    let [namespace, collection, subpackages @ .., last] = parts.as_slice() else { return None };
    let collection = format!("{namespace}.{collection}");
    ["plugins/modules", "plugins/action"].iter().find_map(|kind| {
        let subdirectory: PathBuf = std::iter::once(kind).chain(subpackages).collect();
        find_in_directory(
            &installed::directory_in_collection(&collection, search_from, &subdirectory)?,
            last,
        )
    })
}

/// Returns the file with this name and any extension.
fn find_in_directory(directory: &Path, name: &str) -> Option<PathBuf> {
    let mut paths = std::fs::read_dir(directory).ok()?.flatten().map(|entry| entry.path());
    paths.find(|path| path.file_stem().is_some_and(|stem| stem == name) && path.is_file())
}

//! Finds modules for plugins that query Ansible's module loader, such as the test
//! `community.general.a_module`.

use super::files::bases;
use crate::collections::{installed, redirects};
use std::path::{Path, PathBuf};

/// Returns the file of the module or action with this name, following redirects.
pub(super) fn find(name: &str) -> Option<PathBuf> {
    let mut near: Vec<PathBuf> = bases().iter().map(|base| base.join("site.yml")).collect();
    let core = near.iter().find_map(|file| installed::core_package(file));
    // The `ansible` distribution installs its collections next to ansible-core.
    let packages = core.as_deref().and_then(Path::parent);
    near.extend(packages.map(|packages| packages.join("ansible_collections/site.yml")));
    let builtin = name.strip_prefix("ansible.builtin.");
    let short = builtin.or_else(|| name.strip_prefix("ansible.legacy.")).unwrap_or(name);
    if short.contains('.') {
        return find_in_collection(short, &near);
    }
    let own = bases()
        .into_iter()
        .filter(|_| builtin.is_none())
        .flat_map(|base| [base.join("library"), base.join("action_plugins")]);
    let of_core = core.iter().flat_map(|core| [core.join("modules"), core.join("plugins/action")]);
    own.chain(of_core)
        .find_map(|directory| find_in_directory(&directory, short))
        .or_else(|| find_in_collection(redirects::moved(short)?, &near))
}

fn find_in_collection(name: &str, near: &[PathBuf]) -> Option<PathBuf> {
    let name = redirects::follow(&redirects::MODULES, name, near).ok()?.name;
    let parts: Vec<&str> = name.split('.').collect();
    let [namespace, collection, between @ .., last] = parts.as_slice() else { return None };
    let collection = format!("{namespace}.{collection}");
    ["plugins/modules", "plugins/action"].iter().find_map(|kind| {
        let beneath: PathBuf = std::iter::once(kind).chain(between).collect();
        find_in_directory(&installed::folder_in_collection(&collection, near, &beneath)?, last)
    })
}

/// Returns the file with this name and any extension.
fn find_in_directory(directory: &Path, name: &str) -> Option<PathBuf> {
    let mut paths = std::fs::read_dir(directory).ok()?.flatten().map(|entry| entry.path());
    paths.find(|path| path.file_stem().is_some_and(|stem| stem == name) && path.is_file())
}

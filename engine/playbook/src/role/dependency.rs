//! Tells a role that has not been installed from a role name that is wrong.

use super::{listed_collection_dirs, role_search_dirs, sorted_entry_names};
use language::offline;
use language::source::Source;
use protocol::arguments::is_single_typo;
use std::path::{Path, PathBuf};

/// Returns true if the project expects a role that was not found to come from elsewhere.
pub(crate) fn is_dependency(
    name: &str,
    roles_path: &[PathBuf],
    playbook_dir: &Path,
    collections: &[String],
) -> bool {
    let directories = role_search_dirs(roles_path, playbook_dir, None);
    if directories
        .iter()
        .flat_map(|directory| sorted_entry_names(directory))
        .any(|role| is_single_typo(name, &role))
    {
        return is_required(name, playbook_dir);
    }
    let is_missing = |collection: &String| {
        !collection.starts_with("ansible.")
            && listed_collection_dirs(collection, playbook_dir).is_empty()
    };
    let own_directory = playbook_dir.join("roles");
    // Galaxy's names have a namespace.
    name.contains('.') && !name.contains('/')
        || roles_path
            .iter()
            .chain([&own_directory])
            .any(|directory| offline::is_private(&directory.join(name)))
        || collections.iter().any(is_missing)
        || is_required(name, playbook_dir)
}

/// Returns true if a requirements file mentions the role. Projects keep these files under many names,
/// and a role may be named only by the end of its URL.
fn is_required(name: &str, playbook_dir: &Path) -> bool {
    let entries = |directory: &PathBuf| -> Vec<PathBuf> {
        sorted_entry_names(directory).iter().map(|entry| directory.join(entry)).collect()
    };
    let top_level: Vec<PathBuf> =
        [PathBuf::from("."), playbook_dir.to_owned()].iter().flat_map(entries).collect();
    let is_requirements = |path: &PathBuf| {
        path.iter().rev().take(2).any(|part| part.to_string_lossy().contains("requirements"))
            && path.extension().is_some_and(|extension| extension == "yml" || extension == "yaml")
    };
    let mut files =
        top_level.iter().flat_map(entries).chain(top_level.iter().cloned()).filter(is_requirements);
    files.any(|file| {
        offline::without_use(|| Source::read(file)).is_ok_and(|source| {
            let mut words =
                source.text().split(|c: char| !c.is_alphanumeric() && !"._-".contains(c));
            words.any(|word| word.trim_end_matches(".git") == name)
        })
    })
}

//! Finds the files of originals.

use super::cache::Cache;
use crate::library::find_among;
use language::collections::installed::{ansible_core_dir, collection_directories};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// Finds the file of the installed Python module with this fully qualified name.
pub(crate) fn find(name: &str, task_file: &Path) -> Option<PathBuf> {
    static FILES: Cache<Option<PathBuf>> = Cache::new();
    FILES.get_or_insert_with(name, task_file, || {
        let (collection, short_name) = name.rsplit_once('.')?;
        let origins = search_origins(task_file);
        if collection == super::upstream::CORE {
            let core = origins.iter().find_map(|origin| ansible_core_dir(origin))?;
            return Some(core.join(format!("modules/{short_name}.py")))
                .filter(|file| file.is_file());
        }
        let origin = origins.iter().find(|origin| collection_dir(collection, origin).is_some());
        let origin = origin.map_or(task_file, PathBuf::as_path);
        find_among(name, &[], origin, &[]).filter(|file| is_trusted(file, origin))
    })
}

/// Returns the files from which to search: the playbook and the task's file, whose role may be
/// installed outside the project.
pub(super) fn search_origins(task_file: &Path) -> Vec<PathBuf> {
    let playbook = language::plugins::base_dirs().first().map(|base| base.join("site.yml"));
    let files = playbook.as_deref().into_iter().chain([task_file]);
    files.filter_map(|file| std::path::absolute(file).ok()).collect()
}

/// Returns the directory of a collection that was not installed with Ansible.
pub(super) fn collection_dir(collection: &str, origin: &Path) -> Option<PathBuf> {
    let mut directories = collection_directories(collection, origin).into_iter();
    directories.find(|directory| directory.is_dir() && is_trusted(directory, origin))
}

/// Returns false for what another user has put into a directory above the project, such as `/tmp`.
/// It must not replace a built-in module.
fn is_trusted(path: &Path, origin: &Path) -> bool {
    let owner = |path: &Path| path.symlink_metadata().ok().map(|metadata| metadata.uid());
    let is_shared = |directory: &Path| directory.metadata().is_ok_and(|it| it.mode() & 0o002 != 0);
    let branch = path.ancestors().take_while(|ancestor| !origin.starts_with(ancestor)).last();
    branch
        .filter(|branch| branch.parent().is_some_and(is_shared))
        .is_none_or(|branch| [Some(0), origin.parent().and_then(owner)].contains(&owner(branch)))
}

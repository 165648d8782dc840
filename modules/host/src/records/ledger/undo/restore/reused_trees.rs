//! Keeps an undo from mixing a removed directory's files with those that something else has written
//! there since. A database that finds old log segments among its new ones is corrupt.

use crate::records::ledger::undo::history::History;
use crate::records::ledger::undo::holds::Item;
use crate::records::ledger::undo::resource::Resource;
use std::collections::{BTreeSet, HashMap};
use std::fs::DirEntry;
use std::io;
use std::path::{Path, PathBuf};

/// Holds all paths of each removed tree that now has a file which the runs did not leave there,
/// or that cannot be listed.
pub(super) fn hold(history: &History, items: &mut [(Resource, Item)]) {
    let removed = &history.removed_paths;
    let is_directory = |path: &Path| path.symlink_metadata().is_ok_and(|stat| stat.is_dir());
    let mut reasons: HashMap<&Path, String> = HashMap::new();
    let mut entries = Vec::new();
    for directory in removed.iter().filter(|path| is_directory(path)) {
        match directory.read_dir().and_then(Iterator::collect::<io::Result<Vec<_>>>) {
            Ok(listed) => entries.extend(listed.iter().map(DirEntry::path)),
            Err(error) => {
                let trees = directory.ancestors().filter(|path| removed.contains(*path));
                let tree = trees.last().unwrap_or(directory);
                let label = Resource::of_path(tree).label();
                reasons.insert(tree, format!("cannot check {label} for other files: {error}"));
            }
        }
    }
    let unrecorded = entries.into_iter().filter(|path| {
        !removed.contains(path) && !history.resources.contains_key(&Resource::of_path(path))
    });
    let changed = items.iter().filter(|(_, item)| item.is_changed_since);
    let foreign_files: BTreeSet<PathBuf> = unrecorded
        .chain(changed.filter_map(|(resource, _)| resource.id.path()))
        .filter(|path| path.is_file())
        .collect();
    for file in &foreign_files {
        if let Some(tree) = file.ancestors().skip(1).filter(|path| removed.contains(*path)).last() {
            // The name of a file that the runs did not record may be secret.
            reasons.entry(tree).or_insert_with(|| {
                let tree = Resource::of_path(tree).label();
                format!("{tree} has other files now, which must not be mixed with the removed ones")
            });
        }
    }
    for (resource, item) in items.iter_mut().filter(|_| !reasons.is_empty()) {
        let Some(path) = resource.id.path() else { continue };
        if let Some(reason) = path.ancestors().find_map(|tree| reasons.get(tree)) {
            item.objection = Some(reason.clone());
        }
    }
}

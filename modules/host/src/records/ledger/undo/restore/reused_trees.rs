//! Keeps an undo from mixing a removed directory's files with those that something else has written
//! there since. A database that finds old log segments among its new ones is corrupt.

use crate::records::ledger::undo::history::History;
use crate::records::ledger::undo::holds::Item;
use crate::records::ledger::undo::resource::Resource;
use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};

/// Holds all paths of each removed tree that now has a file which the runs did not leave there.
pub(super) fn hold(history: &History, items: &mut [(Resource, Item)]) {
    let removed = &history.removed_paths;
    let is_directory = |path: &Path| path.symlink_metadata().is_ok_and(|stat| stat.is_dir());
    let unrecorded = removed
        .iter()
        .filter(|path| is_directory(path))
        .flat_map(|directory| directory.read_dir().into_iter().flatten().flatten())
        .map(|entry| entry.path())
        .filter(|path| {
            !removed.contains(path) && !history.resources.contains_key(&Resource::of_path(path))
        });
    let changed = items.iter().filter(|(_, item)| item.is_changed_since);
    let foreign_files: BTreeSet<PathBuf> = unrecorded
        .chain(changed.filter_map(|(resource, _)| resource.id.path()))
        .filter(|path| path.is_file())
        .collect();
    let mut reasons: HashMap<&Path, String> = HashMap::new();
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

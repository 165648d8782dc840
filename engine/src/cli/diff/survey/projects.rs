//! Divides a repository's playbooks into projects, and finds those that are run on their own.

use super::index::{Index, Item};
use super::layout::{self, parent};
use super::reach::Playbooks;
use super::references::Reference;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::Path;

/// A playbook that only imports more playbooks than this is a catalogue of independent ones.
const MAX_DEPENDENT_PLAYBOOKS: usize = 8;

/// Returns the playbooks that no other one imports, with each catalogue's entries in its place.
pub(super) fn entry_points<'a>(index: &Index<'a>, changed: &BTreeSet<&Path>) -> Playbooks<'a> {
    let playbook_of =
        |item: &Item<'a>| if let Item::Play(path, _) = item { Some(*path) } else { None };
    let inventory_changes: HashSet<&Path> =
        index.direct_users(Reference::InventoryChange).filter_map(playbook_of).collect();
    let is_catalogue = |path: &'a Path| {
        let (playbook, all) = (&index.playbooks[path], index.with_imports(path));
        !playbook.has_own_content
            && !changed.contains(path)
            && all.len() > MAX_DEPENDENT_PLAYBOOKS + 1
            && !playbook.imports.iter().any(|path| inventory_changes.contains(path))
    };
    let is_deployed =
        |path: &&Path| !layout::is_below(path, &["ansible_collections", "examples", "tests"]);
    let playbooks = index.playbooks.keys().copied().filter(is_deployed);
    let mut entries: Playbooks<'a> = playbooks.filter(|path| !is_catalogue(path)).collect();
    for path in entries.clone() {
        // Of playbooks that import each other, one remains.
        if entries.contains(path) {
            index
                .with_imports(path)
                .iter()
                .filter(|other| **other != path)
                .for_each(|other| _ = entries.remove(other));
        }
    }
    entries
}

/// Groups playbooks by the directory in which they are run: the nearest one with an `ansible.cfg`,
/// or else with an inventory.
pub(super) fn by_directory<'a>(
    playbooks: Playbooks<'a>,
    files: &BTreeSet<&Path>,
    inventories: &[&Path],
) -> BTreeMap<&'a Path, Playbooks<'a>> {
    let mut projects: BTreeMap<&Path, Playbooks<'a>> = BTreeMap::new();
    for playbook in playbooks {
        let directories = || parent(playbook).ancestors();
        let directory = directories()
            .find(|directory| files.contains(directory.join("ansible.cfg").as_path()))
            .or_else(|| {
                directories()
                    .find(|directory| inventories.iter().any(|path| path.starts_with(directory)))
            });
        projects.entry(directory.unwrap_or(Path::new(""))).or_default().insert(playbook);
    }
    projects
}

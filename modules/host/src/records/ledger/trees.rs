//! Relates the files that a copied or unpacked tree has lost to the files that it has now. The limit
//! on removals judges a tree by that share.

use super::orphan::{Orphan, Tree};
use super::replay::ModuleRegistry;
use super::tracker::Declaration;
use protocol::kind::Kind;
use std::collections::HashMap;

fn is_leaf(kind: Kind) -> bool {
    matches!(kind, Kind::File | Kind::Link)
}

/// Sets the tree of each path whose task has lost several files.
pub(super) fn describe(
    modules: ModuleRegistry<'_>,
    orphans: &mut [Orphan],
    declarations: &[Declaration],
) {
    let mut by_task: HashMap<_, Vec<usize>> = HashMap::new();
    for (index, orphan) in orphans.iter().enumerate() {
        let traits = (modules.traits)(&orphan.task.module);
        if orphan.id.is_path() && (traits.owns_files || traits.fills_directory) {
            by_task.entry(orphan.task.clone()).or_default().push(index);
        }
    }
    for (task, indexes) in by_task {
        if indexes.iter().filter(|index| is_leaf(orphans[**index].entry.kind())).count() < 2 {
            continue;
        }
        let destination = orphans[indexes[0]].record.path_digest.clone();
        let count = |is_successor: &dyn Fn(&Declaration) -> bool, has_existed: bool| {
            let successors = declarations.iter().filter(|it| it.task.module == task.module);
            let findings = successors.filter(|it| is_successor(it)).flat_map(|it| &it.findings);
            findings
                .filter(|it| is_leaf(Kind::of(&it.kind)) && !it.absent && it.existed == has_existed)
                .count()
        };
        let is_in_place =
            |other: &Declaration| destination.is_some() && other.task.path_digest == destination;
        let (kept, added) = if declarations.iter().any(is_in_place) {
            (count(&is_in_place, true), count(&is_in_place, false))
        } else {
            // Each release may have a directory of its own.
            (0, count(&|other| other.task.name == task.name, false))
        };
        let tree = Tree { task: task.name.clone(), destination, kept, added };
        indexes.into_iter().for_each(|index| orphans[index].tree = Some(tree.clone()));
    }
}

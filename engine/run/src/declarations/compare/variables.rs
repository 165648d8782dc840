//! Compares how two revisions define the changed variables for each host.

use crate::declarations::spool::Index;
use indexmap::{IndexMap, IndexSet};
use plan::review::VariableChange;
use protocol::withheld::NOT_SHOWN;
use std::collections::BTreeSet;

/// Returns the changes in the playbooks that run on a host in both revisions.
pub(super) fn compare(hosts: &IndexSet<String>, base: &Index, head: &Index) -> Vec<VariableChange> {
    let mut changes: IndexMap<_, IndexSet<&String>> = IndexMap::new();
    for host in hosts {
        let mut found = Vec::new();
        for (playbook, new) in head.variables.get(host).into_iter().flatten() {
            let Some(old) = base.variables.get(host).and_then(|playbooks| playbooks.get(playbook))
            else {
                continue;
            };
            let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
            found.extend(names.into_iter().map(|name| (name, old.get(name), new.get(name))));
        }
        // A playbook without the variable's role lacks its default, which does not make it unset.
        let always_set = found.iter().filter(|(_, old, new)| old.is_some() && new.is_some());
        let always_set: BTreeSet<&String> = always_set.map(|(name, ..)| *name).collect();
        for change @ (name, old, new) in found {
            if old != new && (old.is_some() && new.is_some() || !always_set.contains(name)) {
                changes.entry(change).or_default().insert(host);
            }
        }
    }
    let changes = changes.into_iter().map(|((name, old, new), hosts)| {
        let [mut before, mut after] = [(base, old), (head, new)]
            .map(|(index, digest)| index.definitions.get(name)?.get(digest?).cloned());
        if before == after {
            (before, after) = (Some(NOT_SHOWN.to_owned()), Some(plan::HIDDEN_CHANGE.to_owned()));
        }
        VariableChange {
            name: name.clone(),
            before,
            after,
            hosts: hosts.into_iter().cloned().collect(),
        }
    });
    changes.collect()
}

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
        for (playbook, new) in head.variables.get(host).into_iter().flatten() {
            let Some(old) = base.variables.get(host).and_then(|playbooks| playbooks.get(playbook))
            else {
                continue;
            };
            let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
            for name in names.into_iter().filter(|name| old.get(*name) != new.get(*name)) {
                changes.entry((name, old.get(name), new.get(name))).or_default().insert(host);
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

//! Compares which hosts two revisions of an inventory have, and which groups those are in.

use super::request::ProjectSummary;
use indexmap::{IndexMap, IndexSet};
use plan::review::{HostChange, HostChangeKind};
use std::collections::BTreeSet;

/// Returns the groups of each host, or `None` if the inventory was not read.
fn groups_by_host(summary: &ProjectSummary) -> Option<IndexMap<&String, BTreeSet<&String>>> {
    let mut hosts: IndexMap<_, _> =
        summary.hosts.as_ref()?.iter().map(|host| (host, BTreeSet::new())).collect();
    for (group, members) in summary.groups.iter().filter(|(group, _)| *group != "ungrouped") {
        for member in members {
            if let Some(groups) = hosts.get_mut(member) {
                groups.insert(group);
            }
        }
    }
    Some(hosts)
}

/// Returns the changes to the inventory that is called `inventory`. Hosts that change alike share one.
pub(super) fn compare(
    inventory: &str,
    base: &ProjectSummary,
    head: &ProjectSummary,
) -> Vec<HostChange> {
    let (Some(old), Some(new)) = (groups_by_host(base), groups_by_host(head)) else {
        return Vec::new();
    };
    // The hosts may only have moved to or from a source that cannot be read.
    if base.placeholders.is_empty() != head.placeholders.is_empty() {
        return Vec::new();
    }
    let (mut changes, no_groups) = (IndexMap::<_, Vec<String>>::new(), BTreeSet::new());
    for host in new.keys().chain(old.keys()).copied().collect::<IndexSet<_>>() {
        let kind = match (old.get(host), new.get(host)) {
            (before, after) if before == after => continue,
            (None, _) => HostChangeKind::Added,
            (_, None) => HostChangeKind::Removed,
            _ => HostChangeKind::Regrouped,
        };
        let [before, after] = [&old, &new].map(|hosts| hosts.get(host).unwrap_or(&no_groups));
        changes.entry((kind, after - before, before - after)).or_default().push(host.clone());
    }
    let changes = changes.into_iter().map(|((kind, joined, left), hosts)| HostChange {
        kind,
        hosts,
        inventory: inventory.to_owned(),
        joined_groups: joined.into_iter().cloned().collect(),
        left_groups: left.into_iter().cloned().collect(),
    });
    changes.collect()
}

//! Finds the changed variables in the `vars` of plays and in inventories.

use super::references::{entries, is_same_data};
use inventory::{Inventory, Var};
use language::yaml::Node;
use std::collections::{BTreeMap, BTreeSet};

type Definitions<'a> = BTreeMap<&'a str, Vec<&'a Node>>;

/// Returns the variables whose definitions differ between two revisions of a file.
pub(super) fn changed(roots: &[Option<Node>; 2]) -> BTreeSet<&str> {
    let [old, new] = roots.each_ref().map(|root| {
        let mut found = Definitions::new();
        if let Some(root) = root {
            let plays =
                root.as_list().into_iter().flatten().filter(|play| play.get("hosts").is_some());
            plays.chain(values(Some(root))).for_each(|owner| collect(owner, &mut found));
        }
        found
    });
    let is_same = |name: &str| {
        old.get(name).zip(new.get(name)).is_some_and(|(old, new)| {
            old.len() == new.len() && old.iter().zip(new).all(|(old, new)| is_same_data(old, new))
        })
    };
    old.keys().chain(new.keys()).copied().filter(|name| !is_same(name)).collect()
}

/// Returns the variables whose definitions differ for a host or group that both inventories have.
pub(super) fn changed_in_inventory([old, new]: &[Inventory; 2]) -> BTreeSet<&String> {
    let hosts =
        new.hosts.iter().filter_map(|(name, host)| Some((&old.hosts.get(name)?.vars, &host.vars)));
    let groups = new
        .groups
        .iter()
        .filter_map(|(name, group)| Some((&old.groups.get(name)?.vars, &group.vars)));
    let mut names = BTreeSet::new();
    for (old, new) in hosts.chain(groups) {
        let differs = |name: &&String| old.get(*name).map(Var::raw) != new.get(*name).map(Var::raw);
        names.extend(old.keys().chain(new.keys()).filter(differs));
    }
    names
}

fn values(mapping: Option<&Node>) -> impl Iterator<Item = &Node> {
    mapping.into_iter().flat_map(entries).map(|(_, value)| value)
}

/// Adds the variables of a play, or those of a group with its hosts and children.
fn collect<'a>(owner: &'a Node, found: &mut Definitions<'a>) {
    for (name, value) in values(owner.get("hosts")).chain(owner.get("vars")).flat_map(entries) {
        found.entry(name).or_default().push(value);
    }
    values(owner.get("children")).for_each(|child| collect(child, found));
}

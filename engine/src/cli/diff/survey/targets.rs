//! Selects the playbooks and hosts to evaluate with one inventory.

use super::index::Item;
use super::layout::Owner;
use super::reach::{Playbooks, Reach, Tracer};
use super::references::{Reference, is_same_data};
use indexmap::IndexSet;
use inventory::{Inventory, Var, Vars};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

type Hosts = BTreeSet<String>;

/// The affected playbooks, each with its affected hosts, or `None` for all.
pub(super) type Targets<'a> = BTreeMap<&'a Path, Option<Hosts>>;

/// Selects among `playbooks`. `inventories` holds both revisions of the inventory, if their hosts and
/// groups are known.
pub(super) fn select<'a>(
    tracer: &Tracer<'a>,
    playbooks: &Playbooks<'a>,
    reaches: &[Reach<'a>],
    inventories: Option<&[Inventory; 2]>,
) -> Targets<'a> {
    let mut everywhere: Playbooks<'a> =
        reaches.iter().flat_map(|reach| &reach.playbooks).copied().collect();
    let owned = reaches.iter().flat_map(|reach| &reach.by_owner);
    let Some(inventories) = inventories else {
        everywhere.extend(owned.flat_map(|(_, playbooks)| playbooks));
        return everywhere.intersection(playbooks).map(|path| (*path, None)).collect();
    };
    let regrouping = tracer.index.playbooks_using([Item::Named(Reference::InventoryChange)]);
    let (changed_hosts, readers) = compare_inventories(tracer, inventories);
    everywhere.extend(readers);
    let hosts_of = |owner: Owner<'_>| -> Hosts {
        match owner {
            Owner::Group(group) => {
                inventories.iter().flat_map(|inventory| inventory.hosts_of(group)).collect()
            }
            Owner::Host(host) => Hosts::from([host.to_owned()]),
        }
    };
    let mut changes: Vec<(Hosts, &Playbooks<'a>)> = Vec::new();
    for (owner, playbooks) in owned {
        if *owner == Owner::Group("all") {
            everywhere.extend(playbooks);
        }
        changes.push((hosts_of(*owner), playbooks));
    }
    changes.extend((!changed_hosts.is_empty()).then_some((changed_hosts, playbooks)));
    let mut targets = Targets::new();
    for playbook in playbooks.iter().copied() {
        let relevant = || changes.iter().filter(|(_, playbooks)| playbooks.contains(playbook));
        let hosts: Hosts = relevant().flat_map(|(hosts, _)| hosts).cloned().collect();
        if everywhere.contains(playbook)
            || regrouping.contains(playbook) && relevant().next().is_some()
        {
            targets.insert(playbook, None);
        } else if !hosts.is_empty() {
            let imports = tracer.index.with_imports(playbook);
            let patterns: BTreeSet<&String> =
                imports.iter().flat_map(|path| &tracer.index.playbooks[path].patterns).collect();
            let may_match = |pattern: &&String| {
                let selects = |inventory: &Inventory| {
                    inventory
                        .select(pattern)
                        .ok()
                        .is_none_or(|found| found.iter().any(|host| hosts.contains(host)))
                };
                pattern.contains('{') || inventories.iter().any(selects)
            };
            if patterns.iter().any(may_match) {
                targets.insert(
                    playbook,
                    (!tracer.needs_all_hosts.contains(playbook)).then_some(hosts),
                );
            }
        }
    }
    targets
}

/// Returns the hosts whose groups or inline variables differ, and the playbooks in which that may affect
/// other hosts.
fn compare_inventories<'a>(
    tracer: &Tracer<'a>,
    [old, new]: &[Inventory; 2],
) -> (Hosts, Playbooks<'a>) {
    let (mut hosts, mut groups) = (Hosts::new(), Vec::new());
    for group in old.groups.keys().chain(new.groups.keys()).collect::<IndexSet<_>>() {
        let members = [old, new].map(|inventory| inventory.hosts_of(group));
        if members[0] != members[1] {
            groups.extend([Reference::Group(Some(group.clone())), Reference::Group(None)]);
        }
        let [before, after] = members.map(Hosts::from_iter);
        let sides = [old, new].map(|inventory| inventory.groups.get(group));
        let has_same_variables =
            are_same_variables(sides.map(|group| group.map(|group| &*group.vars)));
        // Priority and nesting decide which group's variables win.
        let [old_rank, new_rank] =
            sides.map(|group| group.map(|group| (group.priority, &group.children)));
        let is_same = has_same_variables && (old_rank == new_rank || group == "all");
        hosts.extend(if is_same { &before ^ &after } else { &before | &after });
    }
    for host in new.hosts.keys() {
        let is_same = are_same_variables(
            [old, new].map(|inventory| inventory.hosts.get(host).map(|host| &*host.vars)),
        );
        hosts.extend((!is_same).then(|| host.clone()));
    }
    let mut playbooks = tracer.index.playbooks_using(groups.into_iter().map(Item::Named));
    if !hosts.is_empty() {
        // A host in another group may have other values for any variable.
        playbooks.extend(tracer.index.playbooks_using([Item::Named(Reference::OtherHosts)]));
    }
    (hosts, playbooks)
}

fn are_same_variables([old, new]: [Option<&Vars>; 2]) -> bool {
    let is_same = |name: &String| match [old, new].map(|vars| vars?.get(name)) {
        [Some(Var::Source(old)), Some(Var::Source(new))] => is_same_data(old, new),
        [Some(Var::Data(old)), Some(Var::Data(new))] => old == new,
        _ => false,
    };
    old.into_iter().chain(new).flat_map(|vars| vars.keys()).all(is_same)
}

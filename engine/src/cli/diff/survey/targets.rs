//! Selects the playbooks and hosts to evaluate with one inventory.

use super::index::{Item, Plays};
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
/// groups are known. Also returns the hosts that differ between those.
pub(super) fn select<'a>(
    tracer: &Tracer<'a>,
    playbooks: &Playbooks<'a>,
    reaches: &[Reach<'a>],
    inventories: Option<&[Inventory; 2]>,
) -> (Targets<'a>, Hosts) {
    let (changed_hosts, readers) =
        inventories.map(|both| compare_inventories(tracer, both)).unwrap_or_default();
    let mut targets = Targets::new();
    for playbook in playbooks.iter().copied() {
        let uses = |reach: &&Reach<'a>| {
            reach.playbooks.contains(playbook)
                || reach.by_owner.iter().any(|(_, users)| users.contains(playbook))
        };
        let reaches: Vec<&Reach<'a>> = reaches.iter().filter(uses).collect();
        if readers.contains(playbook) {
            targets.insert(playbook, None);
        } else if !reaches.is_empty() || !changed_hosts.is_empty() {
            let hosts = inventories.and_then(|inventories| {
                let imports = tracer.index.with_imports(playbook);
                HostSelector { tracer, inventories, playbook, imports }
                    .affected(&reaches, changed_hosts.clone())
            });
            if hosts.as_ref().is_none_or(|hosts| !hosts.is_empty()) {
                targets.insert(playbook, hosts);
            }
        }
    }
    (targets, changed_hosts)
}

/// Selects hosts for one playbook. Its methods return `None` for all hosts.
struct HostSelector<'a, 'b> {
    tracer: &'b Tracer<'a>,
    inventories: &'b [Inventory; 2],
    playbook: &'a Path,
    imports: Playbooks<'a>,
}

impl<'a> HostSelector<'a, '_> {
    /// Returns the hosts to evaluate for these changes, in addition to `hosts`.
    fn affected(&self, reaches: &[&Reach<'a>], mut hosts: Hosts) -> Option<Hosts> {
        let mut has_empty_plays = false;
        for reach in reaches {
            let mut is_everywhere = reach.playbooks.contains(self.playbook);
            for (owner, _) in
                reach.by_owner.iter().filter(|(_, users)| users.contains(self.playbook))
            {
                match *owner {
                    Owner::Group("all") => is_everywhere = true,
                    Owner::Group(group) => hosts.extend(
                        self.inventories.iter().flat_map(|inventory| inventory.hosts_of(group)),
                    ),
                    Owner::Host(host) => _ = hosts.insert(host.to_owned()),
                }
            }
            if is_everywhere {
                let selected = self.of_plays(reach.plays.as_ref()?)?;
                has_empty_plays |= selected.is_empty();
                hosts.extend(selected);
            }
        }
        let changes_inventory = self.tracer.changes_inventory.contains(self.playbook);
        if hosts.is_empty() && !changes_inventory && !has_empty_plays {
            return Some(hosts);
        }
        let patterns =
            self.imports.iter().flat_map(|path| &self.tracer.index.playbooks[path].patterns);
        if let Some(all) = self.of_patterns(patterns)
            && !changes_inventory
        {
            if all.is_disjoint(&hosts) {
                // Plays without hosts are still loaded, for their mistakes. That takes a run on any host.
                return if has_empty_plays {
                    all.first().map(|host| Hosts::from([host.clone()]))
                } else {
                    Some(Hosts::new())
                };
            } else if all.is_subset(&hosts) {
                return None;
            }
        }
        let is_independent = !changes_inventory
            && !hosts.is_empty()
            && !self.tracer.shares_state.contains(self.playbook)
            && self.of_plays(self.tracer.needs_all_hosts.as_ref()?)?.is_disjoint(&hosts);
        is_independent.then_some(hosts)
    }

    fn of_plays(&self, plays: &Plays<'a>) -> Option<Hosts> {
        self.of_patterns(self.imports.iter().filter_map(|path| plays.get(path)).flatten())
    }

    fn of_patterns<'p>(&self, patterns: impl Iterator<Item = &'p String>) -> Option<Hosts> {
        let mut hosts = Hosts::new();
        for pattern in patterns {
            if pattern.contains('{') {
                return None;
            }
            for inventory in self.inventories {
                hosts.extend(inventory.select(pattern).ok()?);
            }
        }
        Some(hosts)
    }
}

/// Returns the hosts whose groups or inline variables differ, and the playbooks in which that may affect
/// other hosts.
fn compare_inventories<'a>(
    tracer: &Tracer<'a>,
    [old, new]: &[Inventory; 2],
) -> (Hosts, Playbooks<'a>) {
    let (mut hosts, mut groups) = (Hosts::new(), Vec::new());
    // The variables that may have other values on those hosts, or `None` for any.
    let has_same_hosts = old.hosts.len() == new.hosts.len()
        && old.hosts.keys().all(|host| new.hosts.contains_key(host));
    let mut variables = has_same_hosts.then(|| vec!["group_names".to_owned()]);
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
        if !is_same || before != after {
            let inline = sides.into_iter().flatten().flat_map(|group| group.vars.keys().cloned());
            let is_leaf = sides.into_iter().flatten().all(|group| group.children.is_empty());
            let in_files = tracer.index.group_variables(group).filter(|_| is_same || is_leaf);
            variables = variables.zip(in_files).map(|(mut names, in_files)| {
                names.extend(inline.chain(in_files));
                names
            });
        }
        hosts.extend(if is_same { &before ^ &after } else { &before | &after });
    }
    for host in new.hosts.keys() {
        let sides = [old, new].map(|inventory| inventory.hosts.get(host).map(|host| &*host.vars));
        if !are_same_variables(sides) {
            hosts.insert(host.clone());
            if let Some(names) = &mut variables {
                names.extend(sides.into_iter().flatten().flat_map(|vars| vars.keys().cloned()));
            }
        }
    }
    let mut playbooks = tracer.index.playbooks_using(groups.into_iter().map(Item::Named));
    if !hosts.is_empty() {
        playbooks.extend(match variables {
            // Facts that a host's tasks set may depend on its groups too.
            Some(names) => &tracer.across_hosts(&names) | &tracer.shares_state,
            None => tracer.index.playbooks_using([Item::Named(Reference::OtherHosts)]),
        });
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

//! Plans a play for the hosts that an unknown `add_host` or `group_by` may put in it.

use crate::apply::run::Run;
use crate::apply::run::inventory_state::{
    CertainInventory, ConditionalHost, InventoryAddition, PossibleMember,
};
use crate::vars::may_name_group;
use inventory::Inventory;
use language::locks::read;
use protocol::model::text::{Gap, Text};
use std::collections::{HashMap, HashSet};

/// Adds a play's possible hosts to the inventory, and makes their tasks conditional. Returns the
/// inventory to restore after the play, or `None` if all hosts of the play are certain.
pub(super) fn assume(run: &Run, pattern: &str) -> Option<CertainInventory> {
    let members = run.inventory.possible_members();
    if members.is_empty() {
        return None;
    }
    let inventory = read(&run.fleet.inventory).clone();
    let certain: HashSet<String> = inventory.select(pattern).ok()?.into_iter().collect();
    let (excluded, included): (Vec<&str>, Vec<&str>) =
        pattern.split([',', ':']).map(str::trim).partition(|part| part.starts_with('!'));
    let (mut additions, mut hosts) = (Vec::new(), HashMap::new());
    let names: Vec<String> = members.iter().map(|member| member.host.to_string()).collect();
    for (member, host) in members.iter().zip(&names) {
        let is_new = !inventory.hosts.contains_key(host);
        let conditional = || ConditionalHost { cause: member.cause.clone(), is_new };
        let exclusions = named_groups(&inventory, member, &excluded);
        if !certain.contains(host) {
            // A group of a known name may be selected through its parent, or by a wildcard.
            let known = member.groups.iter().filter(|group| !group.has(Gap::Unknown));
            let mut groups = named_groups(&inventory, member, &included);
            groups.extend(known.map(Text::to_string).filter(|group| !exclusions.contains(group)));
            additions.push((conditional(), host, groups, &member.vars));
        } else if !exclusions.is_empty() {
            hosts.insert(host.clone(), conditional());
        }
    }
    let addition = |(_, host, groups, vars): &(ConditionalHost, &String, Vec<String>, &_)| {
        InventoryAddition::Host((*host).clone(), groups.clone(), inventory::Vars::clone(vars))
    };
    let mut trial = inventory.clone();
    additions.iter().for_each(|entry| _ = addition(entry).apply_to(&mut trial));
    let selected: HashSet<String> = trial.select(pattern).ok()?.into_iter().collect();
    additions.retain(|(_, host, ..)| selected.contains(*host));
    hosts.extend(additions.iter().map(|(entry, host, ..)| ((*host).clone(), entry.clone())));
    let additions: Vec<InventoryAddition> = additions.iter().map(addition).collect();
    (!hosts.is_empty()).then(|| run.inventory.assume(&run.fleet, &additions, hosts))
}

/// Returns the groups that these parts of a host pattern name, and that `member` may be put in.
fn named_groups(inventory: &Inventory, member: &PossibleMember, parts: &[&str]) -> Vec<String> {
    let names =
        parts.iter().filter_map(|part| part.trim_start_matches(['!', '&']).split('[').next());
    let may_join =
        |name: &&str| member.groups.iter().any(|group| may_name_group(inventory, group, name));
    names.filter(|name| !name.is_empty()).filter(may_join).map(str::to_owned).collect()
}

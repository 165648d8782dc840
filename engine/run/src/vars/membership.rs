//! In a plan, the variables that an unknown `add_host` or `group_by` makes unknown.

use super::{Fleet, UncertainNames, read, write};
use indexmap::{IndexMap, IndexSet};
use inventory::Inventory;
use language::template::{Binding, Scope};
use protocol::model::text::Text;
use protocol::value::Value;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

/// What is unknown about the inventory. Each entry has a description of what it depends on.
#[derive(Default)]
pub(super) struct UncertainMembership {
    /// The groups that may get more hosts.
    groups: IndexMap<String, String>,
    /// The names, with gaps, of groups that may come to exist.
    new_groups: Vec<(Text, String)>,
    /// The value of `groups` when it was last certain.
    existing_groups: Option<Value>,
    /// The hosts that may join a group.
    hosts: HashMap<String, String>,
    /// The variables that each of them would get from those groups, with their origins.
    group_variables: HashMap<String, HashMap<String, String>>,
    /// Those of `hosts` that stand for hosts of unknown names.
    stand_ins: HashSet<String>,
    /// Set while the hosts of the current play are uncertain.
    play_hosts: Option<String>,
}

/// Returns true if a group name with gaps may be `name`. A name that is wholly unknown is assumed not
/// to be one that has hosts already, because every later play would be conditional for every host.
pub(crate) fn may_name_group(inventory: &Inventory, pattern: &Text, name: &str) -> bool {
    let is_defined = || inventory.select(name).is_ok_and(|hosts| !hosts.is_empty());
    pattern.matches(name) && (pattern.literals().any(|text| !text.is_empty()) || !is_defined())
}

impl Fleet {
    /// Records that a host may join groups, depending on `cause`.
    pub(crate) fn add_possible_member(&self, host: &Text, groups: &[Text], cause: &str) {
        let name = host.to_string();
        let (joined, is_new) = self.groups_to_join(&name, groups);
        let origin = format!("which depends on {cause}");
        if host.has_gaps() {
            for names in [UncertainNames::Any, UncertainNames::Facts] {
                self.add_uncertain_variables(&name, names, origin.clone());
            }
        } else if !is_new {
            self.doubt_group_variables(&name, groups, &joined, &origin);
        }
        let existing = self.groups();
        let mut uncertain = write(&self.uncertain_membership);
        uncertain.existing_groups.get_or_insert(existing);
        uncertain.groups.extend(joined.into_iter().map(|group| (group, cause.to_owned())));
        for pattern in groups {
            if !uncertain.new_groups.iter().any(|(other, _)| other == pattern) {
                uncertain.new_groups.push((pattern.clone(), cause.to_owned()));
            }
        }
        uncertain.stand_ins.extend(host.has_gaps().then(|| name.clone()));
        uncertain.hosts.extend((is_new || !groups.is_empty()).then(|| (name, cause.to_owned())));
        drop(uncertain);
        self.record_change();
    }

    /// Returns the existing groups that a host may newly join, and true if the host itself is new.
    fn groups_to_join(&self, host: &str, patterns: &[Text]) -> (IndexSet<String>, bool) {
        let inventory = read(&self.inventory);
        let is_named = |name: &&String| {
            patterns.iter().any(|pattern| may_name_group(&inventory, pattern, name))
        };
        let mut joined: IndexSet<String> =
            inventory.groups.keys().filter(is_named).cloned().collect();
        let mut index = 0;
        while let Some(child) = joined.get_index(index).cloned() {
            let parents =
                inventory.groups.iter().filter(|(_, group)| group.children.contains(&child));
            joined.extend(parents.map(|(name, _)| name.clone()));
            index += 1;
        }
        let (current, is_new) = (inventory.groups_of(host), !inventory.hosts.contains_key(host));
        joined.retain(|name| name != "all" && !current.contains(name));
        joined.extend(is_new.then(|| "all".to_owned()));
        (joined, is_new)
    }

    /// Makes the variables unknown that a host would get from the groups that it may join.
    fn doubt_group_variables(
        &self,
        host: &str,
        patterns: &[Text],
        joined: &IndexSet<String>,
        origin: &str,
    ) {
        let playbook_vars = read(&self.playbook_vars).clone();
        let inventory = read(&self.inventory);
        let may_join = |name: &String| {
            joined.contains(name)
                || !inventory.groups.contains_key(name)
                    && patterns.iter().any(|pattern| pattern.matches(name))
        };
        let mut names = inventory.group_variable_names(may_join);
        let layers = playbook_vars.groups.iter().filter(|(group, _)| may_join(group));
        names.extend(layers.flat_map(|(_, layer)| layer.keys().cloned()));
        drop(inventory);
        for name in names {
            // Without its connection variables, nothing could be planned for the host.
            if !name.starts_with("ansible_") {
                self.add_uncertain_variables(
                    host,
                    UncertainNames::Included(name.clone()),
                    origin.to_owned(),
                );
                let mut uncertain = write(&self.uncertain_membership);
                uncertain
                    .group_variables
                    .entry(host.to_owned())
                    .or_default()
                    .insert(name, origin.to_owned());
            }
        }
    }

    /// Makes a host's group variables known while a play assumes its groups, or unknown again.
    pub(crate) fn assume_group_variables(&self, host: &str, is_assumed: bool) {
        let names = read(&self.uncertain_membership).group_variables.get(host).cloned();
        for (name, origin) in names.into_iter().flatten() {
            if is_assumed {
                write(&self.host_variables(host).open).mark_included(&name);
            } else {
                self.add_uncertain_variables(host, UncertainNames::Included(name), origin);
            }
        }
    }

    /// Sets what the hosts of the current play depend on, or `None` if they are certain.
    pub(crate) fn set_play_hosts_cause(&self, cause: Option<String>) {
        write(&self.uncertain_membership).play_hosts = cause;
    }

    /// Returns the variable `groups`.
    pub(super) fn groups_binding(&self) -> Binding {
        let certain = self.groups();
        let uncertain = read(&self.uncertain_membership);
        if uncertain.hosts.is_empty() {
            return Binding::Value(certain);
        }
        let (growing, new) = (uncertain.groups.clone(), uncertain.new_groups.clone());
        let existing = uncertain.existing_groups.clone().unwrap_or_default();
        Binding::Scope(Arc::new(PartlyKnownGroups { certain, growing, new, existing }))
    }

    /// Returns an unknown value for a magic variable of a host, unless it is known.
    pub(super) fn unknown_host_variable(&self, host: &str, name: &str) -> Option<Value> {
        if !matches!(name, "group_names" | "inventory_hostname" | "inventory_hostname_short") {
            return None;
        }
        let uncertain = read(&self.uncertain_membership);
        let cause = uncertain.hosts.get(host)?;
        (name == "group_names" || uncertain.stand_ins.contains(host))
            .then(|| Value::unknown(cause.as_str()))
    }

    /// Returns an unknown value for a magic variable of the play, unless it is known.
    pub(super) fn unknown_play_variable(&self, name: &str) -> Option<Value> {
        if !matches!(
            name,
            "ansible_play_hosts_all" | "ansible_play_batch" | "ansible_play_hosts" | "play_hosts"
        ) {
            return None;
        }
        read(&self.uncertain_membership).play_hosts.as_deref().map(Value::unknown)
    }
}

struct PartlyKnownGroups {
    certain: Value,
    growing: IndexMap<String, String>,
    new: Vec<(Text, String)>,
    existing: Value,
}

impl PartlyKnownGroups {
    fn new_group_cause(&self, name: &str) -> Option<&str> {
        self.new.iter().find(|(pattern, _)| pattern.matches(name)).map(|(_, cause)| cause.as_str())
    }
}

impl Scope for PartlyKnownGroups {
    fn lookup(&self, name: &str) -> Option<Binding> {
        let hosts = self.certain.get(name)?;
        // Another host may have created the group since.
        let new_cause = || self.new_group_cause(name).filter(|_| self.existing.get(name).is_none());
        let cause = self.growing.get(name).map(String::as_str).or_else(new_cause);
        Some(Binding::Value(cause.map_or_else(|| hosts.clone(), Value::unknown)))
    }
    fn names(&self) -> Vec<String> {
        let existing = self.certain.as_map().into_iter().flat_map(|groups| groups.keys());
        // Their unknown hosts make whatever goes through all groups unknown.
        let possible = self.new.iter().map(|(pattern, _)| pattern.to_string());
        existing
            .map(Value::to_string)
            .chain(possible)
            .collect::<IndexSet<_>>()
            .into_iter()
            .collect()
    }
    fn search_path(&self, _kind: &str) -> Vec<std::path::PathBuf> {
        Vec::new()
    }
    fn open(&self, name: &str) -> Option<String> {
        self.new_group_cause(name).map(|cause| format!("which depends on {cause}"))
    }
}

//! How the inventory changes during a run, and what is derived from it.

use crate::graph::dependencies::Dependencies;
use crate::vars::Fleet;
use inventory::Var;
use language::diagnostic::Result;
use language::locks::{lock, read};
use protocol::model::text::Text;
use protocol::value::Value;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, OnceLock};

/// What a run needs to extend and reload the inventory, which itself is in the [`Fleet`].
pub(crate) struct InventoryState {
    /// The inventory sources, which `meta: refresh_inventory` reloads.
    sources: Vec<String>,
    /// The hosts and groups that tasks have added, in order. They are added again after a refresh.
    additions: Mutex<Vec<InventoryAddition>>,
    latest_grouping: Mutex<Option<Grouping>>,
    /// In a plan, the additions that are known only after apply.
    possible_members: Mutex<Vec<PossibleMember>>,
    /// In a plan, the hosts that may or may not be in the current play.
    conditional_hosts: Mutex<HashMap<String, ConditionalHost>>,
    /// The inventory as it was before a task first changed it.
    original: OnceLock<inventory::Inventory>,
    /// The cached dependencies of inventory variables, with the inventory generation they are valid
    /// for.
    dependencies: Mutex<Option<(u64, Arc<Dependencies>)>>,
}

/// An addition that a task has made to the inventory.
#[derive(Debug, Clone)]
pub(crate) enum InventoryAddition {
    /// `add_host`: the host, its groups and variables.
    Host(String, Vec<String>, inventory::Vars),
    /// `group_by`. The host is placed before the group's last `followers` members.
    Group { host: String, group: String, parents: Vec<String>, followers: usize },
}

/// The progress of one `group_by` task. Hosts reach it in any order, but a group must list them in
/// the play's, or `run_once` would pick another host in each run.
struct Grouping {
    task: u32,
    positions: HashMap<String, usize>,
    /// The sorted positions of the hosts that each group has gained.
    members: HashMap<String, Vec<usize>>,
}

/// A host that an `add_host` or `group_by` may put in groups.
#[derive(Debug, Clone)]
pub(crate) struct PossibleMember {
    /// The host's name. With gaps, it stands for any number of hosts.
    pub(crate) host: Text,
    /// The names of the groups, with gaps for their unknown parts.
    pub(crate) groups: Vec<Text>,
    pub(crate) vars: inventory::Vars,
    /// What the membership depends on.
    pub(crate) cause: String,
}

/// A host that may or may not be in a play.
#[derive(Debug, Clone)]
pub(crate) struct ConditionalHost {
    /// What that depends on.
    pub(crate) cause: String,
    /// True if the host may not even be in the inventory.
    pub(crate) is_new: bool,
}

/// The inventory from before a play's possible hosts were added.
pub(crate) struct CertainInventory {
    inventory: inventory::Inventory,
    addition_count: usize,
}

impl InventoryState {
    pub(crate) fn new(sources: Vec<String>) -> InventoryState {
        InventoryState {
            sources,
            additions: Mutex::default(),
            latest_grouping: Mutex::default(),
            possible_members: Mutex::default(),
            conditional_hosts: Mutex::default(),
            original: OnceLock::new(),
            dependencies: Mutex::default(),
        }
    }

    /// Returns the inventory that the run started with, or `None` if no task has changed it.
    pub(crate) fn original(&self) -> Option<&inventory::Inventory> {
        self.original.get()
    }

    /// Changes the inventory, and keeps a copy of it before the first change.
    fn change<T>(&self, fleet: &Fleet, change: impl FnOnce(&mut inventory::Inventory) -> T) -> T {
        fleet.change_inventory(|inventory| {
            self.original.get_or_init(|| inventory.clone());
            change(inventory)
        })
    }

    /// Adds a host or group to the inventory. Returns true if it is new.
    pub(crate) fn add(&self, fleet: &Fleet, addition: InventoryAddition) -> bool {
        let is_new = self.change(fleet, |inventory| addition.apply_to(inventory));
        lock(&self.additions).push(addition);
        is_new
    }

    /// Adds one of the hosts of `batch` to a group, for the `group_by` task with this ID. Returns
    /// true if it was not a member.
    pub(crate) fn group_by(
        &self,
        fleet: &Fleet,
        (task, batch): (u32, &[String]),
        host: &str,
        (group, parents): (String, Vec<String>),
    ) -> bool {
        let mut latest = lock(&self.latest_grouping);
        latest.take_if(|latest| latest.task != task || !latest.positions.contains_key(host));
        let grouping = latest.get_or_insert_with(|| Grouping {
            task,
            positions: batch.iter().cloned().zip(0..).collect(),
            members: HashMap::new(),
        });
        let position = grouping.positions.get(host).copied().unwrap_or(batch.len());
        let members = grouping.members.entry(group.clone()).or_default();
        let index = members.partition_point(|other| *other < position);
        let (host, followers) = (host.to_owned(), members.len() - index);
        let is_new = self.add(fleet, InventoryAddition::Group { host, group, parents, followers });
        if is_new {
            members.insert(index, position);
        }
        is_new
    }

    /// Records an addition that is known only after apply.
    pub(crate) fn add_possible(&self, fleet: &Fleet, member: PossibleMember) {
        fleet.add_possible_member(&member.host, &member.groups, &member.cause);
        let mut members = lock(&self.possible_members);
        let is_alike = |other: &&mut PossibleMember| {
            other.host == member.host && other.groups == member.groups
        };
        if member.host.has_gaps()
            && let Some(other) = members.iter_mut().find(is_alike)
        {
            // One host stands for both, so it has only the values that they share.
            let names: Vec<String> = other.vars.keys().chain(member.vars.keys()).cloned().collect();
            for name in names {
                if other.vars.get(&name).map(Var::raw) != member.vars.get(&name).map(Var::raw) {
                    other.vars.insert(name, Var::Data(Value::unknown(member.cause.as_str())));
                }
            }
        } else {
            members.push(member);
        }
    }

    /// Returns the additions that are known only after apply.
    pub(crate) fn possible_members(&self) -> Vec<PossibleMember> {
        lock(&self.possible_members).clone()
    }

    /// Returns a host's entry if it may or may not be in the current play.
    pub(crate) fn conditional_host(&self, host: &str) -> Option<ConditionalHost> {
        lock(&self.conditional_hosts).get(host).cloned()
    }

    /// Makes possible additions for the duration of a play, until `retract` is called.
    pub(crate) fn assume(
        &self,
        fleet: &Fleet,
        additions: &[InventoryAddition],
        hosts: HashMap<String, ConditionalHost>,
    ) -> CertainInventory {
        fleet.set_play_hosts_cause(hosts.values().map(|host| &host.cause).min().cloned());
        hosts.keys().for_each(|host| fleet.assume_group_variables(host, true));
        *lock(&self.conditional_hosts) = hosts;
        let addition_count = lock(&self.additions).len();
        self.change(fleet, |inventory| {
            let certain = CertainInventory { inventory: inventory.clone(), addition_count };
            additions.iter().for_each(|addition| _ = addition.apply_to(inventory));
            certain
        })
    }

    /// Takes back the additions of `assume`, and keeps those that tasks have made since.
    pub(crate) fn retract(&self, fleet: &Fleet, certain: CertainInventory) {
        let hosts = std::mem::take(&mut *lock(&self.conditional_hosts));
        hosts.keys().for_each(|host| fleet.assume_group_variables(host, false));
        fleet.set_play_hosts_cause(None);
        let CertainInventory { mut inventory, addition_count } = certain;
        for addition in &lock(&self.additions)[addition_count..] {
            addition.apply_to(&mut inventory);
        }
        self.change(fleet, |old| *old = inventory);
    }

    /// Reloads the inventory and reapplies the additions made by tasks.
    pub(crate) fn refresh(&self, fleet: &Fleet) -> Result<()> {
        let read_options =
            inventory::ReadOptions { fresh: true, ..read(&fleet.inventory).reading.clone() };
        let reloaded =
            inventory::Inventory::read_deferring_var_errors(&self.sources, &read_options);
        let mut inventory = reloaded.map_err(|mut errors| Box::new(errors.swap_remove(0)))?;
        let additions = lock(&self.additions);
        for addition in additions.iter() {
            addition.apply_to(&mut inventory);
        }
        self.change(fleet, |old| *old = inventory);
        Ok(())
    }

    /// Returns which variables the inventory's variables refer to. It is cached until the inventory
    /// changes.
    pub(crate) fn dependencies(&self, fleet: &Fleet) -> Arc<Dependencies> {
        let generation = fleet.generation();
        let mut cached = lock(&self.dependencies);
        if let Some((_, dependencies)) =
            cached.as_ref().filter(|(cached_generation, _)| *cached_generation == generation)
        {
            return dependencies.clone();
        }
        let dependencies = Arc::new(Dependencies::of(fleet));
        *cached = Some((generation, dependencies.clone()));
        dependencies
    }
}

impl InventoryAddition {
    /// Applies this `add_host` or `group_by` to an inventory. Returns true if it added something
    /// new.
    pub(crate) fn apply_to(&self, inventory: &mut inventory::Inventory) -> bool {
        match self {
            InventoryAddition::Host(name, groups, vars) => {
                inventory.add_host(name, groups, vars.clone())
            }
            InventoryAddition::Group { host, group, parents, followers } => {
                let is_new = inventory.add_to_group(host, group, parents);
                if let Some(group) = inventory.groups.get_mut(group).filter(|_| is_new) {
                    let last = group.hosts.len() - 1;
                    group.hosts.move_index(last, last.saturating_sub(*followers));
                }
                is_new
            }
        }
    }
}

//! Adds the results of Python vars plugins to the variables of `group_vars/` and `host_vars/`.

use super::origins::Owner;
use super::{Inventory, LOCALHOST_NAMES, PlaybookVars, UnreadableVars, Var, Vars, merge};
use language::diagnostic::Result;
use language::vars_plugins::{self, VarsQuery, VarsSource};
use protocol::value::Value;
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The plugins in use, and their results. Each runs once per directory and host or group.
#[derive(Debug, Clone, Default)]
pub(super) struct PluginResults {
    sources: Vec<VarsSource>,
    results: HashMap<Call, Result<Vars>>,
    /// The hosts and groups whose `files` include the results of `sources`.
    updated: HashSet<Owner>,
    /// True if the plugins have the inventory as it is in the current round of calls.
    is_inventory_sent: bool,
    /// The equivalent of `files` for the names of the implicit localhost.
    pub(super) localhost: HashMap<String, Arc<Vars>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Call {
    plugin: PathBuf,
    directory: PathBuf,
    is_for_inventory: bool,
    owner: Owner,
}

impl Inventory {
    /// Returns true if Python vars plugins are in use.
    pub fn has_vars_plugins(&self) -> bool {
        !self.plugin_results.sources.is_empty()
    }

    /// Runs the plugins for the inventory's directories, as far as plugins, hosts or groups are new.
    /// As with files, an error is deferred until a host needs the variables.
    pub(super) fn run_vars_plugins(&mut self) {
        let sources = vars_plugins::sources();
        self.plugin_results.is_inventory_sent = false;
        if sources != self.plugin_results.sources {
            self.plugin_results.sources = sources;
            self.plugin_results.updated.clear();
        }
        for owner in self.plugin_owners() {
            if !self.plugin_results.updated.insert(owner.clone()) {
                continue;
            }
            match (self.read_beside_inventory(&owner).map(Arc::new), owner) {
                (Ok(vars), Owner::Group(name)) => self.groups.entry(name).or_default().files = vars,
                (Ok(vars), Owner::Host(name)) => match self.hosts.get_mut(&name) {
                    Some(host) => host.files = vars,
                    None => _ = self.plugin_results.localhost.insert(name, vars),
                },
                (Err(error), Owner::Group(name)) => {
                    _ = self.unreadable_vars.groups.insert(name, *error)
                }
                (Err(error), Owner::Host(name)) => {
                    _ = self.unreadable_vars.hosts.insert(name, *error)
                }
            }
        }
    }

    /// Runs the plugins, and adds their results for a playbook's directory to the variables of its files.
    pub fn add_plugin_vars(
        &mut self,
        directory: &Path,
        vars: &mut PlaybookVars,
        unreadable: &mut UnreadableVars,
    ) {
        self.run_vars_plugins();
        for owner in self.plugin_owners() {
            let (name, layers, errors) = match &owner {
                Owner::Group(name) => (name, &mut vars.groups, &mut unreadable.groups),
                Owner::Host(name) => (name, &mut vars.hosts, &mut unreadable.hosts),
            };
            let files = layers.get(name).cloned().unwrap_or_default();
            match self.combine_sources(directory, false, &owner, &files) {
                Ok(combined) => _ = layers.insert(name.clone(), Arc::new(combined)),
                Err(error) => _ = errors.insert(name.clone(), *error),
            }
        }
    }

    /// Returns the groups and hosts to run the plugins for.
    fn plugin_owners(&self) -> Vec<Owner> {
        if !self.has_vars_plugins() {
            return Vec::new();
        }
        let implicit = LOCALHOST_NAMES.into_iter().filter(|name| !self.hosts.contains_key(*name));
        let hosts = self.hosts.keys().cloned().chain(implicit.map(str::to_owned));
        self.groups.keys().cloned().map(Owner::Group).chain(hosts.map(Owner::Host)).collect()
    }

    fn read_beside_inventory(&mut self, owner: &Owner) -> Result<Vars> {
        let mut layers = Vec::new();
        for directories in &self.vars_dirs {
            // The warnings were reported when the files were first read.
            let files = match owner {
                Owner::Group(name) => directories.read_group_vars(name, &mut Vec::new()),
                Owner::Host(name) => directories.read_host_vars(name, &mut Vec::new()),
            };
            layers.push((directories.parent.clone(), files?));
        }
        let mut vars = Vars::default();
        for (directory, files) in layers {
            let combined = self.combine_sources(&directory, true, owner, &files)?;
            self.override_vars(&mut vars, combined);
        }
        Ok(vars)
    }

    fn combine_sources(
        &mut self,
        directory: &Path,
        is_for_inventory: bool,
        owner: &Owner,
        files: &Vars,
    ) -> Result<Vars> {
        let mut vars = Vars::default();
        for source in self.plugin_results.sources.clone() {
            let layer = match source {
                VarsSource::Files => files.clone(),
                VarsSource::Plugin(plugin) => {
                    let (directory, owner) = (directory.to_owned(), owner.clone());
                    self.call_plugin(Call { plugin, directory, is_for_inventory, owner })?
                }
            };
            self.override_vars(&mut vars, layer);
        }
        Ok(vars)
    }

    fn override_vars(&self, vars: &mut Vars, layer: Vars) {
        if self.reading.merge {
            layer.into_iter().for_each(|(name, var)| merge::insert(vars, name, var));
        } else {
            vars.extend(layer);
        }
    }

    fn call_plugin(&mut self, call: Call) -> Result<Vars> {
        if let Some(result) = self.plugin_results.results.get(&call) {
            return result.clone();
        }
        let entity = self.describe_entity(&call.owner);
        let query = VarsQuery {
            directory: &call.directory,
            is_for_inventory: call.is_for_inventory,
            entity,
            vault: &self.reading.vault,
        };
        let result: Result<Vars> = query
            .run(&call.plugin)
            .map(|nodes| nodes.into_iter().map(|(name, node)| (name, Var::Source(node))).collect());
        // A failed call may have ended the process that has the inventory.
        self.plugin_results.is_inventory_sent &= result.is_ok();
        self.plugin_results.results.insert(call, result.clone());
        result
    }

    /// Describes a host or group by name. The inventory is included if the plugins have not seen it in
    /// its current form.
    fn describe_entity(&mut self, owner: &Owner) -> Value {
        let (kind, name) = match owner {
            Owner::Group(name) => ("groups", name),
            Owner::Host(name) => ("hosts", name),
        };
        let mut fields = vec![("kind", Value::str(kind)), ("name", Value::str(name))];
        if !std::mem::replace(&mut self.plugin_results.is_inventory_sent, true) {
            fields.push(("inventory", self.describe_for_plugins()));
        }
        Value::map(fields)
    }

    fn describe_for_plugins(&self) -> Value {
        let raw = |vars: &Vars| Value::map(vars.iter().map(|(name, var)| (name, var.raw())));
        let groups = self.groups.iter().map(|(name, group)| {
            let fields = [
                ("vars", raw(&group.vars)),
                ("priority", group.priority.into()),
                ("hosts", Value::list(group.hosts.iter().map(Value::str))),
                ("children", Value::list(group.children.iter().map(Value::str))),
            ];
            (name, Value::map(fields))
        });
        let hosts = self.hosts.iter().map(|(name, host)| (name, raw(&host.vars)));
        Value::map([("groups", Value::map(groups)), ("hosts", Value::map(hosts))])
    }
}

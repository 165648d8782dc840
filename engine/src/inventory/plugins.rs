//! Inventory plugins: hosts that a service knows, for files that name it with `plugin:`.
//!
//! A new one is a file below `plugins/` with a [`Plugin`], and a line in [`ALL`]. It says how its service is asked and what hosts the answer
//! holds; names, groups, variables, `compose`, `groups`, `keyed_groups` and caches are the same for all, and stand here.

mod cache;
mod clouds;
mod consul;
mod hostnames;
mod machines;
mod netbox;
mod ssh_config;
mod terraform;
mod terraform_backend;

use super::builder::InventoryBuilder;
use super::formats::constructed;
use super::options::Options;
use super::{Var, host_names};
use crate::error::{Diagnostic, Result};
use crate::yaml::Node;
use clouds::{aws_ec2, aws_rds, azure_rm, digitalocean, gcp_compute, hcloud, linode, openstack, vultr};
use indexmap::IndexMap;
use machines::{docker_containers, kubernetes, libvirt, proxmox, vmware};
use modules::bulk::LargeContent;
use modules::host::{Blobs, Host};
use modules::protocol::outcome::ModuleError;
use modules::value::{Map, Value};
use std::sync::Arc;

/// All plugins.
const ALL: [&Plugin; 21] = [
    &aws_ec2::PLUGIN,
    &aws_rds::PLUGIN,
    &azure_rm::PLUGIN,
    &consul::PLUGIN,
    &digitalocean::PLUGIN,
    &docker_containers::PLUGIN,
    &gcp_compute::PLUGIN,
    &hcloud::PLUGIN,
    &kubernetes::PLUGIN,
    &libvirt::PLUGIN,
    &linode::PLUGIN,
    &netbox::PLUGIN,
    &openstack::PLUGIN,
    &proxmox::PLUGIN,
    &ssh_config::PLUGIN,
    &terraform::STATE,
    &terraform::PROVIDER,
    &vmware::MACHINES,
    &vmware::HOSTS,
    &vmware::EARLIER,
    &vultr::PLUGIN,
];

/// How the hosts of one service get into an inventory.
struct Plugin {
    /// Its full name, which ends with the short one.
    name: &'static str,
    /// Full names that it had before.
    earlier: &'static [&'static str],
    /// What the names of its files end with, before `.yml` or `.yaml`; any where this is empty.
    endings: &'static [&'static str],
    /// Options that only the original heeds, which an installed ansible-core runs.
    beyond: &'static [&'static str],
    /// The group that all of its hosts are in.
    group: Option<&'static str>,
    /// Asks the service. The answer is what a cache keeps.
    ask: fn(&Options<'_>) -> Result<Value>,
    /// What is in an answer.
    hosts: fn(&Value, &Options<'_>) -> Result<Findings>,
}

/// What an answer comes to.
#[derive(Debug, Default)]
struct Findings {
    hosts: Vec<Found>,
    groups: Vec<FoundGroup>,
    warnings: Vec<Diagnostic>,
}

/// A group that a service knows.
#[derive(Debug)]
struct FoundGroup {
    name: String,
    children: Vec<String>,
    vars: Map,
}

/// A host that a service knows.
#[derive(Debug, Default)]
struct Found {
    /// What it is called in the inventory: usually one name.
    names: Vec<String>,
    /// Its variables.
    vars: Map,
    /// What only the file's expressions see, before the variables.
    facts: Map,
    /// Groups besides those that the file asks for.
    groups: Vec<String>,
}

/// Questions need no content from elsewhere.
struct NoContent;

impl Blobs for NoContent {
    fn fetch(&mut self, hash: &str) -> Result<LargeContent, ModuleError> {
        Err(ModuleError::failed(format!("there is no content {hash}")))
    }
}

/// Returns a module host for the controller, without file content, for module code that only queries services.
fn asking_host() -> Host {
    Host::new(Box::new(NoContent))
}

/// Returns the value at a dotted path such as `metadata.name`; `None` if it is missing or null.
fn at(value: &Value, way: &str) -> Option<Value> {
    way.split('.').try_fold(value.clone(), |at, name| at.get(name).cloned()).filter(|value| !matches!(value, Value::Null))
}

/// Runs the built-in inventory plugin `named` and adds its hosts. Returns `None` if there is no such plugin, or if the file uses an option
/// that is left to an installed ansible-core.
pub(super) fn read(config: &Node, named: &str, draft: &mut InventoryBuilder) -> Option<Result<()>> {
    let plugin = ALL.into_iter().find(|p| p.name == named || p.earlier.contains(&named) || crate::playbook::short_name(p.name) == named)?;
    let asks = |name: &&&str| config.get(name).is_some_and(|value| value.raw().truthy() && value.as_str() != Some("false"));
    match plugin.beyond.iter().find(asks) {
        None => Some(run_plugin(plugin, config, draft)),
        Some(_) if crate::playbook::library::installed().is_some() => None,
        Some(name) => {
            let place = config.get(name).map_or_else(|| config.place(), Node::place);
            let error = Diagnostic::input(format!("`{name}` needs the original plugin `{}`", plugin.name)).at(place);
            Some(Err(Box::new(error.hint("leave it out, or install ansible-core with that collection beside this program"))))
        }
    }
}

/// Queries a plugin's service or cache, adds the hosts and groups to `draft`, and applies `compose`, `groups` and `keyed_groups`.
fn run_plugin(plugin: &Plugin, config: &Node, draft: &mut InventoryBuilder) -> Result<()> {
    let file = config.place().source.path();
    let stem = file.file_stem().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    if !plugin.endings.is_empty() && !plugin.endings.iter().any(|ending| stem.ends_with(ending)) {
        let names: Vec<String> = plugin.endings.iter().flat_map(|end| [format!("`{end}.yml`"), format!("`{end}.yaml`")]).collect();
        let error = Diagnostic::input(format!("the plugin `{}` does not read a file of this name", plugin.name)).at(config.place());
        return Err(Box::new(error.hint(format!("the name has to end with {}", names.join(" or ")))));
    }
    let reading = draft.reading.clone();
    let options = Options::new(config, &reading);
    let answer = cache::kept(plugin.name, &options, || (plugin.ask)(&options))?;
    let Findings { hosts: found, groups, warnings } = (plugin.hosts)(&answer, &options)?;
    warnings.into_iter().for_each(|warning| draft.warn(warning));
    for FoundGroup { name, children, vars } in groups {
        draft.group(&name);
        children.iter().for_each(|child| draft.child(&name, child, config.place()));
        vars.iter().for_each(|(variable, value)| draft.group_var(&name, &variable.to_string(), Var::Data(value.clone())));
    }
    let mut hosts = IndexMap::new();
    if let Some(group) = plugin.group {
        draft.group(group);
    }
    for Found { names, vars, facts, groups } in found {
        let facts = Arc::new(facts);
        for name in names {
            if let Some(why) = host_names::refusal(&name) {
                draft.warn(Diagnostic::input(format!("`{}` is left out: {why}", name.escape_debug())).at(config.place()));
                continue;
            }
            draft.host(&name, plugin.group.unwrap_or("ungrouped"));
            groups.iter().for_each(|group| draft.host(&name, group));
            for (variable, value) in &vars {
                draft.host_var(&name, &variable.to_string(), Var::Data(value.clone()));
            }
            hosts.insert(name, facts.clone());
        }
    }
    constructed::of_hosts(&options, &hosts.into_iter().collect::<Vec<_>>(), draft)
}

//! Built-in inventory plugins, which fetch hosts from a service. An inventory file selects one with
//! `plugin:`.
//!
//! To add a plugin, define a [`Plugin`] in a file below `plugins/` and list it in [`PLUGINS`]. A
//! plugin only queries its service and extracts hosts from the response. This module handles the
//! rest for all plugins: names, groups, variables, `compose`, `groups`, `keyed_groups` and caching.

mod cache;
mod clouds;
mod consul;
mod hostnames;
mod machines;
mod netbox;
mod ssh_config;
mod terraform;
mod terraform_backend;
mod terraform_cli;

use super::builder::InventoryBuilder;
use super::formats::constructed;
use super::options::Options;
use super::{Var, host_names};
use cache::CacheKeyInputs;
use clouds::{
    aws_ec2, aws_rds, azure_rm, digitalocean, gcp_compute, hcloud, linode, openstack, vultr,
};
use host::files::content::large_content::LargeContent;
use host::{BlobSource, Host};
use indexmap::IndexMap;
use language::diagnostic::{Diagnostic, Result};
use language::yaml::Node;
use machines::{docker_containers, kubernetes, libvirt, proxmox, vmware};
use protocol::arguments::FromValue;
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};
use std::sync::Arc;

/// All plugins.
const PLUGINS: [&Plugin; 21] = [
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
    &vmware::VMS,
    &vmware::ESXI_HOSTS,
    &vmware::LEGACY,
    &vultr::PLUGIN,
];

/// The definition of an inventory plugin.
struct Plugin {
    /// Its fully qualified name.
    name: &'static str,
    /// Its former fully qualified names.
    former_names: &'static [&'static str],
    /// The required suffixes of its file names, before `.yml` or `.yaml`. If empty, any name is
    /// accepted.
    file_suffixes: &'static [&'static str],
    /// Settings that only Ansible's own plugin supports. Using one requires an installed
    /// ansible-core.
    unsupported_options: &'static [Unsupported],
    /// The environment variables and files that select its account, for the cache key.
    cache_key_inputs: CacheKeyInputs,
    /// The group to which all of its hosts are added.
    group: Option<&'static str>,
    /// Queries the service. The response is what gets cached.
    query_service: fn(&Options<'_>) -> Result<Value>,
    /// Extracts the hosts and groups from a response.
    hosts: fn(&Value, &Options<'_>) -> Result<DiscoveredInventory>,
}

/// A setting that a built-in plugin does not support.
enum Unsupported {
    /// An option, unless it is empty or false.
    Enabled(&'static str),
    /// An option with this value.
    Equals(&'static str, &'static str),
    /// An environment variable.
    Variable(&'static str),
}

impl Unsupported {
    /// Returns the setting's name if it is in use.
    fn used_name(&self, options: &Options<'_>) -> Result<Option<&'static str>> {
        let (name, is_used) = match *self {
            Unsupported::Enabled(name) => {
                let is_enabled =
                    |value: Value| value.truthy() && bool::from_value(&value).unwrap_or(true);
                (name, options.value(&[name])?.is_some_and(is_enabled))
            }
            Unsupported::Equals(name, value) => {
                (name, options.string(&[name])?.as_deref() == Some(value))
            }
            Unsupported::Variable(name) => (name, options.environment.get(name).is_some()),
        };
        Ok(is_used.then_some(name))
    }
}

/// The hosts, groups and warnings extracted from a response.
#[derive(Debug, Default)]
struct DiscoveredInventory {
    hosts: Vec<FoundHost>,
    groups: Vec<FoundGroup>,
    warnings: Vec<Diagnostic>,
    quirks: constructed::PluginQuirks,
}

/// A group reported by a service.
#[derive(Debug)]
struct FoundGroup {
    name: String,
    children: Vec<String>,
    vars: Map,
}

/// A host reported by a service.
#[derive(Debug, Default)]
struct FoundHost {
    /// Its inventory names, usually just one.
    names: Vec<String>,
    /// Its variables.
    vars: Map,
    /// Data that only the file's expressions can see. It takes precedence over the variables.
    expression_vars: Map,
    /// Its groups, in addition to those that the file constructs.
    groups: Vec<String>,
}

/// An empty blob store, because service queries need no file content.
struct EmptyBlobStore;

impl BlobSource for EmptyBlobStore {
    fn fetch(&mut self, hash: &str) -> Result<LargeContent, ModuleError> {
        Err(ModuleError::failed(format!("there is no content {hash}")))
    }
}

/// Returns a `Host` for running module code on the controller. Its blob store is empty, because
/// that code only queries services.
fn controller_module_host() -> Host {
    Host::new(Box::new(EmptyBlobStore))
}

/// Returns the value at a dotted path such as `metadata.name`, or `None` if it is missing or null.
fn get_path(value: &Value, field_path: &str) -> Option<Value> {
    field_path
        .split('.')
        .try_fold(value.clone(), |at, name| at.get(name).cloned())
        .filter(|value| !matches!(value, Value::Null))
}

/// Runs the built-in inventory plugin `plugin_name` and adds its hosts. Returns `None` if there is
/// no such plugin, or if the file uses an option that an installed ansible-core must handle.
pub(super) fn read(
    config: &Node,
    plugin_name: &str,
    builder: &mut InventoryBuilder,
) -> Option<Result<()>> {
    let plugin = PLUGINS.into_iter().find(|p| {
        p.name == plugin_name
            || p.former_names.contains(&plugin_name)
            || playbook::short_name(p.name) == plugin_name
    })?;
    let read_options = builder.options.clone();
    let options = Options::new(config, &read_options);
    let mut settings = plugin.unsupported_options.iter();
    match settings.find_map(|setting| setting.used_name(&options).transpose()) {
        None => Some(run_plugin(plugin, &options, builder)),
        Some(Err(error)) => Some(Err(error)),
        Some(_) if playbook::library::ansible_installation().is_some() => None,
        Some(Ok(name)) => {
            let location = config.get(name).map_or_else(|| config.place(), Node::place);
            let error =
                Diagnostic::input(format!("`{name}` needs the original plugin `{}`", plugin.name))
                    .at(location);
            Some(Err(Box::new(error.hint(
                "remove the option, or install ansible-core and that collection on this machine",
            ))))
        }
    }
}

/// Queries a plugin's service or cache, adds the hosts and groups to `builder`, and applies
/// `compose`, `groups` and `keyed_groups`.
fn run_plugin(
    plugin: &Plugin,
    options: &Options<'_>,
    builder: &mut InventoryBuilder,
) -> Result<()> {
    let config = options.file;
    let file = config.place().source.path();
    let stem = file.file_stem().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    if !plugin.file_suffixes.is_empty()
        && !plugin.file_suffixes.iter().any(|suffix| stem.ends_with(suffix))
    {
        let names: Vec<String> = plugin
            .file_suffixes
            .iter()
            .flat_map(|end| [format!("`{end}.yml`"), format!("`{end}.yaml`")])
            .collect();
        let error = Diagnostic::input(format!(
            "the plugin `{}` does not accept this file name",
            plugin.name
        ))
        .at(config.place());
        return Err(Box::new(error.hint(format!("the name must end with {}", names.join(" or ")))));
    }
    let response = cache::cached_or_fetch(plugin, options)?;
    let DiscoveredInventory { hosts: found_hosts, groups, warnings, quirks } =
        (plugin.hosts)(&response, options)?;
    for summary in options.warnings() {
        builder.warn(Diagnostic::input(summary).at(config.place()));
    }
    warnings.into_iter().for_each(|warning| builder.warn(warning));
    for FoundGroup { name, children, vars } in groups {
        builder.ensure_group(&name);
        children.iter().for_each(|child| builder.add_child(&name, child, config.place()));
        vars.iter().for_each(|(variable, value)| {
            builder.set_group_var(&name, &variable.to_string(), Var::Data(value.clone()))
        });
    }
    let mut hosts = IndexMap::new();
    if let Some(group) = plugin.group {
        builder.ensure_group(group);
    }
    for FoundHost { names, vars, expression_vars, groups } in found_hosts {
        let facts = Arc::new(expression_vars);
        for name in names {
            if let Some(why) = host_names::invalid_name_reason(&name) {
                builder.warn(
                    Diagnostic::input(format!("`{}` is left out: {why}", name.escape_debug()))
                        .at(config.place()),
                );
                continue;
            }
            builder.add_host(&name, plugin.group.unwrap_or("ungrouped"));
            groups.iter().for_each(|group| builder.add_host(&name, group));
            for (variable, value) in &vars {
                builder.set_host_var(&name, &variable.to_string(), Var::Data(value.clone()));
            }
            hosts.insert(name, facts.clone());
        }
    }
    constructed::construct_for_hosts(
        options,
        &hosts.into_iter().collect::<Vec<_>>(),
        &quirks,
        builder,
    )
}

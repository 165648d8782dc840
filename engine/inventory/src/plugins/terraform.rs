//! `cloud.terraform.terraform_state` and `cloud.terraform.terraform_provider`: machines in
//! Terraform and OpenTofu state.
//!
//! Sources: <https://github.com/ansible-collections/cloud.terraform/tree/main/docs> for the
//! options, <https://developer.hashicorp.com/terraform/language/backend> for the backends.

use super::hostnames;
use super::terraform_backend::{CACHE_KEY_INPUTS, fetch_project_states, fetch_state};
use super::{DiscoveredInventory, FoundGroup, FoundHost, Plugin};
use crate::options::Options;
use indexmap::{IndexMap, IndexSet};
use language::diagnostic::{Diagnostic, Result};
use protocol::value::{Map, Value};

/// Reads the machine resources in a state: the types in `MACHINE_TYPES` and those in the file's
/// `provider_mapping`.
pub(super) const STATE: Plugin = Plugin {
    name: "cloud.terraform.terraform_state",
    former_names: &[],
    file_suffixes: &["terraform_state"],
    unsupported_options: &[],
    cache_key_inputs: CACHE_KEY_INPUTS,
    group: None,
    query_service: fetch_state,
    hosts: hosts_from_state,
};

/// Reads the `ansible_host` and `ansible_group` resources that a project declares.
pub(super) const PROVIDER: Plugin = Plugin {
    name: "cloud.terraform.terraform_provider",
    former_names: &[],
    file_suffixes: &[],
    unsupported_options: &[],
    cache_key_inputs: CACHE_KEY_INPUTS,
    group: None,
    query_service: fetch_project_states,
    hosts: declared_hosts,
};

/// The resource types that are machines, by provider name without the registry.
const MACHINE_TYPES: [(&str, &[&str]); 3] = [
    ("hashicorp/aws", &["aws_instance"]),
    (
        "hashicorp/azurerm",
        &[
            "azurerm_virtual_machine",
            "azurerm_linux_virtual_machine",
            "azurerm_windows_virtual_machine",
        ],
    ),
    ("hashicorp/google", &["google_compute_instance"]),
];

/// One instance of a resource.
struct Resource {
    kind: String,
    name: String,
    provider: String,
    values: Value,
}

/// Returns the resources in a version 4 state file. Resources in child modules are included only if
/// `search_child_modules` is true.
fn resources(state: &Value, search_child_modules: bool) -> Vec<Resource> {
    let text =
        |value: &Value, name: &str| value.get(name).map(ToString::to_string).unwrap_or_default();
    let mut found = Vec::new();
    for resource in state.get("resources").and_then(Value::as_list).unwrap_or_default() {
        if resource.get("module").is_some() && !search_child_modules {
            continue;
        }
        // The format is `provider["registry.terraform.io/hashicorp/aws"]`, optionally followed by
        // an alias.
        let provider = text(resource, "provider").split('"').nth(1).unwrap_or_default().to_owned();
        for instance in resource.get("instances").and_then(Value::as_list).unwrap_or_default() {
            let values = instance.get("attributes").cloned().unwrap_or_default();
            let secrets =
                instance.get("sensitive_attributes").and_then(Value::as_list).unwrap_or_default();
            let values = secrets
                .iter()
                .filter_map(Value::as_list)
                .fold(values, |values, path| with_secret_at(&values, path));
            found.push(Resource {
                kind: text(resource, "type"),
                name: text(resource, "name"),
                provider: provider.clone(),
                values,
            });
        }
    }
    found
}

/// Marks the part of a value at a `sensitive_attributes` path as secret.
fn with_secret_at(value: &Value, path: &[Value]) -> Value {
    let Some((step, rest)) = path.split_first() else { return value.clone().into_secret() };
    let key =
        step.get("value").map(|key| key.get("value").unwrap_or(key).clone()).unwrap_or_default();
    match value {
        Value::Map(pairs) => pairs
            .iter()
            .map(|(name, inner)| {
                (
                    name.clone(),
                    if *name == key { with_secret_at(inner, rest) } else { inner.clone() },
                )
            })
            .collect::<Map>()
            .into(),
        Value::List(items) => {
            let index = key.as_int().and_then(|index| usize::try_from(index).ok());
            Value::list(items.iter().enumerate().map(|(position, inner)| {
                if Some(position) == index { with_secret_at(inner, rest) } else { inner.clone() }
            }))
        }
        other => other.clone(),
    }
}

/// Exposes the states' outputs to all hosts as one variable, if the `outputs` option names it.
/// Ansible's plugin has no such option.
fn output_variable_groups(states: &[Value], options: &Options<'_>) -> Result<Vec<FoundGroup>> {
    let Some(configured) = options.value(&["outputs"])? else { return Ok(Vec::new()) };
    let is_name =
        |text: &&str| !text.is_empty() && text.chars().all(|c| c.is_alphanumeric() || c == '_');
    let name = configured.as_str().filter(is_name).ok_or_else(|| {
        options.invalid_option_error(
            "outputs",
            "must be the name of the variable that receives the outputs",
            &configured,
        )
    })?;
    let mut output_values = Map::default();
    for (output, definition) in
        states.iter().filter_map(|state| state.get("outputs")?.as_map()).flatten()
    {
        let value = definition.get("value").cloned().unwrap_or_default();
        let is_secret = definition.get("sensitive").is_some_and(Value::truthy);
        output_values.insert(output.clone(), if is_secret { value.into_secret() } else { value });
    }
    let vars = Map::from_iter([(Value::str(name), output_values.into())]);
    Ok(vec![FoundGroup { name: "all".into(), children: Vec::new(), vars }])
}

/// Turns the machine resources of a Terraform state into inventory hosts, named by `hostnames` or
/// else `type_name`.
fn hosts_from_state(state: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let mut provider_mapping: Vec<(String, Vec<String>)> = Vec::new();
    for entry in options.list("provider_mapping")? {
        let types = entry.get("types").and_then(Value::as_list).unwrap_or_default();
        let name = entry.get("provider_name").ok_or_else(|| {
            options.invalid_option_error("provider_mapping", "needs a `provider_name`", &entry)
        })?;
        provider_mapping.push((name.to_string(), types.iter().map(ToString::to_string).collect()));
    }
    let is_machine = |resource: &Resource| {
        // Ignore the registry, which differs between Terraform and OpenTofu.
        let short_name = resource.provider.split_once('/').map_or("", |(_, short_name)| short_name);
        MACHINE_TYPES
            .iter()
            .any(|(name, types)| *name == short_name && types.contains(&resource.kind.as_str()))
            || provider_mapping.iter().any(|(name, types)| {
                (*name == resource.provider || name == short_name) && types.contains(&resource.kind)
            })
    };
    let names = options.list("hostnames")?;
    let mut found: IndexMap<String, Map> = IndexMap::new();
    let mut duplicates = IndexSet::new();
    for resource in resources(state, options.flag("search_child_modules", false)?)
        .into_iter()
        .filter(is_machine)
    {
        let resolve_attribute = |name: &str| names_from_attribute(&resource.values, name);
        let name = match names.as_slice() {
            [] => Some(format!("{}_{}", resource.kind, resource.name)),
            entries => hostnames::resolve_host_names(entries, options, &resolve_attribute)?
                .into_iter()
                .next(),
        };
        // Resources with the same name merge into one host, and the last one's values win.
        let Some(name) = name else { continue };
        if found.contains_key(&name) {
            duplicates.insert(name.clone());
        }
        found
            .entry(name)
            .or_default()
            .extend(resource.values.as_map().cloned().unwrap_or_default());
    }
    let warning = |name: String| {
        let warning = Diagnostic::input(format!(
            "several machines in the state are called `{name}`; the last one is used"
        ));
        warning
            .at(options.file.place())
            .hint("tell them apart with `hostnames`, such as by `private_ip`")
    };
    let hosts = found
        .into_iter()
        .map(|(name, vars)| FoundHost { names: vec![name], vars, ..FoundHost::default() })
        .collect();
    let groups = output_variable_groups(std::slice::from_ref(state), options)?;
    Ok(DiscoveredInventory {
        hosts,
        groups,
        warnings: duplicates.into_iter().map(warning).collect(),
        ..DiscoveredInventory::default()
    })
}

/// Returns the host names for one entry of `hostnames`: the value of that attribute or `tag:…`, or
/// the entry itself if there is no such attribute.
fn names_from_attribute(values: &Value, name: &str) -> Vec<String> {
    if let Some(tag_spec) = name.strip_prefix("tag:") {
        let tags = values.get("tags").and_then(Value::as_map).cloned().unwrap_or_default();
        // Unlike in `aws_ec2`, the last matching tag is used.
        return hostnames::names_from_tags(&tags, tag_spec).pop().into_iter().collect();
    }
    let text = match values.get(name) {
        Some(Value::Null) => String::new(),
        // A sensitive attribute must not become a host name.
        Some(value) if !value.has_secret() => value.to_string(),
        _ => name.to_owned(),
    };
    if text.is_empty() { Vec::new() } else { vec![text] }
}

/// Turns the `ansible_host` and `ansible_group` resources of Terraform states into inventory hosts
/// and groups.
fn declared_hosts(states: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    // The documentation of Ansible's plugin gives `false` as the default, but its behaviour is
    // `true`.
    let search_child_modules = options.flag("search_child_modules", true)?;
    let mut host_names = IndexSet::new();
    let mut found = DiscoveredInventory {
        groups: output_variable_groups(states.as_list().unwrap_or_default(), options)?,
        ..DiscoveredInventory::default()
    };
    for resource in states
        .as_list()
        .unwrap_or_default()
        .iter()
        .flat_map(|state| resources(state, search_child_modules))
    {
        let texts = |name: &str| -> Vec<String> {
            resource
                .values
                .get(name)
                .and_then(Value::as_list)
                .unwrap_or_default()
                .iter()
                .map(ToString::to_string)
                .collect()
        };
        let vars = || {
            resource.values.get("variables").and_then(Value::as_map).cloned().unwrap_or_default()
        };
        let Some(name) = resource.values.get("name").map(ToString::to_string) else { continue };
        match resource.kind.as_str() {
            "ansible_host" if !host_names.insert(name.clone()) => {
                let error = Diagnostic::input(format!(
                    "several `ansible_host` resources are called `{name}`"
                ));
                return Err(Box::new(
                    error.at(options.file.place()).hint("give them different names"),
                ));
            }
            "ansible_host" => found.hosts.push(FoundHost {
                names: vec![name],
                vars: vars(),
                groups: texts("groups"),
                ..FoundHost::default()
            }),
            "ansible_group" => {
                found.groups.push(FoundGroup { name, children: texts("children"), vars: vars() })
            }
            _ => {}
        }
    }
    if found.hosts.is_empty() {
        let error =
            Diagnostic::input("the state has no resource `ansible_host`").at(options.file.place());
        found.warnings.push(
            error.hint("apply the project first; for cloud instances, use `terraform_state`"),
        );
    }
    Ok(found)
}

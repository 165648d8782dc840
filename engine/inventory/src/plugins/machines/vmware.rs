//! `vmware.vmware.vms`, `vmware.vmware.esxi_hosts` and `community.vmware.vmware_vm_inventory`:
//! vSphere virtual machines and hosts.
//!
//! Sources: <https://docs.ansible.com/ansible/latest/collections/vmware/vmware/vms_inventory.html>
//! and the pages of the other two plugins for the options. `services::vsphere` lists the sources
//! for the API.

mod objects;

use crate::formats::constructed::{PluginQuirks, sanitize_group_name};
use crate::options::Options;
use crate::plugins::{
    CacheKeyInputs, DiscoveredInventory, FoundGroup, FoundHost, Plugin, Unsupported, get_path,
};
use language::diagnostic::{Diagnostic, Result};
use language::yaml::Node;
use objects::query_service;
use protocol::value::{Map, Value};
use std::collections::HashSet;

pub(in crate::plugins) const VMS: Plugin = Plugin {
    name: "vmware.vmware.vms",
    former_names: &[],
    file_suffixes: &["vms"],
    unsupported_options: &[
        Unsupported::Enabled("proxy_host"),
        Unsupported::Variable("VMWARE_PROXY_HOST"),
    ],
    cache_key_inputs: CacheKeyInputs::from_env_prefixes(&["VMWARE_"]),
    group: None,
    query_service: |options| query_service(options, &PluginProfile::VMS),
    hosts: |response, options| hosts(response, options, &PluginProfile::VMS),
};

pub(in crate::plugins) const ESXI_HOSTS: Plugin = Plugin {
    name: "vmware.vmware.esxi_hosts",
    former_names: &[],
    file_suffixes: &["esxi_hosts"],
    unsupported_options: &[
        Unsupported::Enabled("proxy_host"),
        Unsupported::Variable("VMWARE_PROXY_HOST"),
    ],
    cache_key_inputs: CacheKeyInputs::from_env_prefixes(&["VMWARE_"]),
    group: None,
    query_service: |options| query_service(options, &PluginProfile::ESXI_HOSTS),
    hosts: |response, options| hosts(response, options, &PluginProfile::ESXI_HOSTS),
};

/// The older plugin for virtual machines, which uses different option names.
pub(in crate::plugins) const LEGACY: Plugin = Plugin {
    name: "community.vmware.vmware_vm_inventory",
    former_names: &[],
    file_suffixes: &["vmware", "vmware_vm_inventory"],
    unsupported_options: &[
        Unsupported::Enabled("proxy_host"),
        Unsupported::Enabled("with_path"),
        Unsupported::Enabled("resources"),
        Unsupported::Enabled("subproperties"),
        Unsupported::Variable("VMWARE_PROXY_HOST"),
    ],
    cache_key_inputs: CacheKeyInputs::from_env_prefixes(&["VMWARE_"]),
    group: None,
    query_service: |options| query_service(options, &PluginProfile::LEGACY),
    hosts: |response, options| hosts(response, options, &PluginProfile::LEGACY),
};

/// The object type and defaults of one of the plugins.
struct PluginProfile {
    object_type: &'static str,
    /// The default properties to fetch.
    default_properties: &'static [&'static str],
    /// Properties that are always fetched.
    required_properties: &'static [&'static str],
    /// The default host name expressions.
    default_hostnames: &'static [&'static str],
    /// The properties whose values become groups by default.
    default_group_properties: &'static [&'static str],
    is_legacy: bool,
}

const DEFAULT_VM_PROPERTIES: [&str; 16] = [
    "name",
    "config.cpuHotAddEnabled",
    "config.cpuHotRemoveEnabled",
    "config.instanceUuid",
    "config.hardware.numCPU",
    "config.template",
    "config.name",
    "config.uuid",
    "guest.hostName",
    "guest.ipAddress",
    "guest.guestId",
    "guest.guestState",
    "runtime.maxMemoryUsage",
    "customValue",
    "summary.runtime.powerState",
    "config.guestId",
];

/// The property that contains an ESXi host's addresses.
const NET_CONFIG_PROPERTY: &str = "config.virtualNicManagerInfo.netConfig";

impl PluginProfile {
    const VMS: PluginProfile = PluginProfile {
        object_type: "VirtualMachine",
        default_properties: &DEFAULT_VM_PROPERTIES,
        required_properties: &[
            "name",
            "summary.runtime.powerState",
            "config.guestId",
            "guest.ipAddress",
        ],
        default_hostnames: &["name"],
        default_group_properties: &["config.guestId", "summary.runtime.powerState"],
        is_legacy: false,
    };
    const ESXI_HOSTS: PluginProfile = PluginProfile {
        object_type: "HostSystem",
        default_properties: &["customValue"],
        required_properties: &[
            "name",
            "summary.runtime.powerState",
            "summary.runtime.connectionState",
        ],
        default_hostnames: &["name"],
        default_group_properties: &["summary.runtime.powerState"],
        is_legacy: false,
    };
    const LEGACY: PluginProfile = PluginProfile {
        object_type: "VirtualMachine",
        default_properties: &DEFAULT_VM_PROPERTIES,
        required_properties: &["runtime.connectionState"],
        default_hostnames: &["config.name ~ '_' ~ config.uuid"],
        default_group_properties: &["config.guestId", "summary.runtime.powerState"],
        is_legacy: true,
    };

    fn is_esxi_host(&self) -> bool {
        self.object_type == "HostSystem"
    }

    /// Returns the vSphere property paths to request. An empty list means all properties.
    fn properties(&self, options: &Options<'_>) -> Result<Vec<String>> {
        let mut paths = options.strings_or("properties", self.default_properties)?;
        if paths.iter().any(|path| path == "all") {
            return Ok(Vec::new());
        }
        if paths.is_empty() {
            paths.push("name".to_owned());
        }
        for path in self.required_properties {
            paths.push((*path).to_owned());
        }
        if self.is_esxi_host() {
            paths.push(NET_CONFIG_PROPERTY.to_owned());
        }
        if options.flag("gather_compute_objects", false)? {
            paths.push(RUNTIME_HOST_PROPERTY.to_owned());
        }
        // vSphere rejects overlapping paths, so drop those that are inside another.
        let requested_paths: HashSet<String> = paths.iter().cloned().collect();
        let is_nested = |path: &str| {
            path.match_indices('.').any(|(index, _)| requested_paths.contains(&path[..index]))
        };
        let mut seen = HashSet::new();
        Ok(paths.into_iter().filter(|path| !is_nested(path) && seen.insert(path.clone())).collect())
    }
}

/// The property for the host that a virtual machine runs on.
const RUNTIME_HOST_PROPERTY: &str = "summary.runtime.host";
/// The property for custom attributes.
const CUSTOM_ATTRIBUTES_PROPERTY: &str = "customValue";

/// Inserts a value at a dotted path, creating nested dictionaries on the way.
fn insert_at_path(map: &mut Map, path: &str, value: Value) {
    match path.split_once('.') {
        None => drop(map.insert(Value::str(path), value)),
        Some((first, rest)) => {
            let mut inner = map.get(first).and_then(Value::as_map).cloned().unwrap_or_default();
            insert_at_path(&mut inner, rest, value);
            map.insert(Value::str(first), inner.into());
        }
    }
}

/// Converts a name to snake case: `numCPU` becomes `num_cpu`.
fn to_snake_case(name: &str) -> String {
    let chars: Vec<char> = name.chars().collect();
    let mut out = String::new();
    for (index, c) in chars.iter().enumerate() {
        let previous = index.checked_sub(1).and_then(|previous| chars.get(previous));
        let starts_word = chars.get(index + 1).is_some_and(char::is_ascii_lowercase);
        let follows_lowercase = previous
            .is_some_and(|previous| previous.is_ascii_lowercase() || previous.is_ascii_digit());
        if c.is_ascii_uppercase()
            && (follows_lowercase
                || starts_word && previous.is_some_and(|previous| *previous != '_'))
        {
            out.push('_');
        }
        out.extend(c.to_lowercase());
    }
    out
}

/// Converts all dictionary keys in a value to snake case, recursively.
fn keys_to_snake_case(value: &Value) -> Value {
    match value {
        Value::Map(pairs) => Value::map(
            pairs
                .iter()
                .map(|(name, value)| (to_snake_case(&name.to_string()), keys_to_snake_case(value))),
        ),
        Value::List(items) => Value::list(items.iter().map(keys_to_snake_case)),
        value => value.clone(),
    }
}

/// Flattens nested dictionaries into `output`, with keys that start with `prefix` and are joined by
/// `separator`.
fn flatten_into(source: &Map, prefix: &str, separator: &str, output: &mut Map) {
    for (name, value) in source {
        let name = format!("{prefix}{name}");
        match value {
            Value::Map(inner) if !inner.is_empty() => {
                flatten_into(inner, &format!("{name}{separator}"), separator, output)
            }
            value => drop(output.insert(Value::from(name), value.clone())),
        }
    }
}

/// Returns an object's properties as nested dictionaries, as expressions and playbooks see them.
fn nested_properties(object: &Value, profile: &PluginProfile) -> Map {
    let mut facts = Map::default();
    let properties = object.get("properties").and_then(Value::as_map).cloned().unwrap_or_default();
    for (path, value) in &properties {
        let path = path.to_string();
        let value = match value {
            // The older plugin puts custom attributes at the top level.
            Value::Map(pairs) if path == CUSTOM_ATTRIBUTES_PROPERTY && profile.is_legacy => {
                facts.extend(pairs.iter().map(|(name, value)| (name.clone(), value.clone())));
                continue;
            }
            _ if path == NET_CONFIG_PROPERTY => {
                insert_at_path(&mut facts, "management_ip", management_address(value));
                continue;
            }
            // Ansible's plugin wraps managed object references in quotes.
            Value::Str(text) if text.starts_with("vim.") && text.contains(':') => {
                Value::from(format!("'{text}'"))
            }
            Value::List(items) => Value::list(items.iter().map(|item| match item {
                Value::Str(text) if text.starts_with("vim.") && text.contains(':') => {
                    Value::from(format!("'{text}'"))
                }
                item => item.clone(),
            })),
            value => value.clone(),
        };
        insert_at_path(&mut facts, &path, value);
    }
    let interfaces = get_path(&Value::from(facts.clone()), NET_CONFIG_PROPERTY)
        .filter(|_| profile.is_esxi_host());
    facts.extend(
        interfaces.map(|interfaces| (Value::str("management_ip"), management_address(&interfaces))),
    );
    facts
}

/// Returns the address of the last interface that is enabled for management.
fn management_address(interfaces: &Value) -> Value {
    let interfaces = interfaces.as_list().unwrap_or_default();
    let management = interfaces
        .iter()
        .find(|entry| entry.get("nicType").and_then(Value::as_str) == Some("management"));
    let selected_keys =
        management.and_then(|entry| entry.get("selectedVnic")?.as_list()).unwrap_or_default();
    let candidates =
        management.and_then(|entry| entry.get("candidateVnic")?.as_list()).unwrap_or_default();
    let interface = candidates
        .iter()
        .rfind(|entry| entry.get("key").is_some_and(|key| selected_keys.contains(key)));
    interface
        .and_then(|interface| get_path(interface, "spec.ip.ipAddress"))
        .unwrap_or_else(|| Value::str(""))
}

/// Returns the tag variables in the format of the selected plugin. Each of the object's tags is a
/// list of its ID, name and category.
fn tag_variables(object: &Value, profile: &PluginProfile) -> Vec<(&'static str, Value)> {
    let Some(tags) = object.get("tags").and_then(Value::as_list) else { return Vec::new() };
    let part = |tag: &Value, index: usize| {
        tag.as_list().and_then(|parts| parts.get(index)).cloned().unwrap_or_default()
    };
    let mut categories: indexmap::IndexMap<String, Vec<Value>> = indexmap::IndexMap::new();
    for tag in tags {
        let tag_value = if profile.is_legacy {
            part(tag, 1)
        } else {
            Value::map([(part(tag, 0).to_string(), part(tag, 1))])
        };
        categories.entry(part(tag, 2).to_string()).or_default().push(tag_value);
    }
    let categories =
        Value::map(categories.into_iter().map(|(name, tags)| (name, Value::list(tags))));
    match profile.is_legacy {
        true => vec![
            ("tags", Value::list(tags.iter().map(|tag| part(tag, 1)))),
            ("categories", Value::list(tags.iter().map(|tag| part(tag, 2)))),
            ("tag_category", categories),
        ],
        false => {
            vec![
                (
                    "tags",
                    Value::map(tags.iter().map(|tag| (part(tag, 0).to_string(), part(tag, 1)))),
                ),
                ("tags_by_category", categories),
            ]
        }
    }
}

/// Returns a host's variables, flattened and renamed according to the options.
fn variables(facts: &Map, options: &Options<'_>, profile: &PluginProfile) -> Result<Map> {
    let (nested, sanitized) = match profile.is_legacy {
        true => (
            options.flag("with_nested_properties", true)?,
            options.flag("with_sanitized_property_name", false)?,
        ),
        false => (
            !options.flag("flatten_nested_properties", false)?,
            options.flag("sanitize_property_names", false)?,
        ),
    };
    let facts = match keys_to_snake_case(&facts.clone().into()) {
        Value::Map(facts) if sanitized => (*facts).clone(),
        _ => facts.clone(),
    };
    let mut variables = if nested { facts.clone() } else { Map::default() };
    // The older plugin provides both the nested and the flattened form.
    let is_flattened = if profile.is_legacy {
        options.flag("enable_backward_compatibility", true)?
    } else {
        !nested
    };
    if is_flattened {
        flatten_into(
            &facts,
            "",
            if profile.is_legacy && sanitized { "_" } else { "." },
            &mut variables,
        );
    }
    if profile.is_legacy && sanitized {
        variables = variables
            .into_iter()
            .map(|(name, value)| {
                (Value::from(sanitize_group_name(&name.to_string(), false)), value)
            })
            .collect();
    }
    if !profile.is_legacy && options.flag("rename_reserved_variables", false)? {
        for name in ["name", "tags"] {
            if let Some(value) = variables.shift_remove(name) {
                variables.insert(Value::from(format!("vmware_inventory_{name}")), value);
            }
        }
    }
    Ok(variables)
}

/// Returns an object's host name: the first truthy expression in `hostnames`. If there is none,
/// returns the last evaluation error or else `None`.
fn host_name(
    facts: &Map,
    options: &Options<'_>,
    profile: &PluginProfile,
) -> Result<Option<String>> {
    let configured = options.conditions("hostnames");
    let defaults: Vec<Node> = match configured {
        [] => profile
            .default_hostnames
            .iter()
            .map(|name| {
                Node::new(options.file.place().clone(), language::yaml::Data::Str((*name).into()))
            })
            .collect(),
        _ => Vec::new(),
    };
    let scope: std::sync::Arc<dyn language::template::Scope> =
        std::sync::Arc::new(language::template::FixedScope(std::sync::Arc::new(facts.clone())));
    let mut last_error = None;
    for expression in configured.iter().chain(&defaults) {
        match options.evaluate_expression(expression, &scope) {
            Ok(value) if value.truthy() => return Ok(Some(value.to_string())),
            Ok(_) => {}
            Err(error) => last_error = Some(error),
        }
    }
    last_error.map_or(Ok(None), Err)
}

/// Turns the fetched vSphere objects that pass the filters into inventory hosts and groups. If
/// several objects have the same name, only the first becomes a host.
fn hosts(
    response: &Value,
    options: &Options<'_>,
    profile: &PluginProfile,
) -> Result<DiscoveredInventory> {
    // Expressions use the properties' original names, even if the variables are renamed.
    let quirks = PluginQuirks { data_hides_variables: true, ..PluginQuirks::default() };
    let mut discovered = DiscoveredInventory { quirks, ..DiscoveredInventory::default() };
    let (strict, mut names) = (options.flag("strict", false)?, HashSet::new());
    let has_keyed_groups = options.node("keyed_groups").is_some();
    let by_paths = !profile.is_legacy && options.flag("group_by_paths", false)?;
    let prefix = options
        .string(&["group_by_paths_prefix"])?
        .map(|prefix| format!("{prefix}_"))
        .unwrap_or_default();
    let mut children: indexmap::IndexMap<String, Vec<String>> = indexmap::IndexMap::new();
    for object in response.as_list().unwrap_or_default() {
        let mut expression_vars = nested_properties(object, profile);
        expression_vars.extend(
            tag_variables(object, profile)
                .into_iter()
                .map(|(name, value)| (Value::str(name), value)),
        );
        for name in ["moid", "path", "cluster", "esxi_host"] {
            expression_vars.extend(
                object
                    .get(name)
                    .filter(|_| !profile.is_legacy)
                    .map(|value| (Value::str(name), value.clone())),
            );
        }
        if is_disconnected(&expression_vars, profile)
            || is_excluded(&expression_vars, options, profile)?
        {
            continue;
        }
        let Some(name) = host_name(&expression_vars, options, profile)? else {
            let id = object.get("moid").map(ToString::to_string).unwrap_or_default();
            options.warn(format!("`{id}` is skipped: every entry in `hostnames` is empty for it"));
            continue;
        };
        if !names.insert(name.clone()) {
            let error = Diagnostic::input(format!(
                "several vSphere objects are called `{name}`: only the first one is a host"
            ));
            let error = error
                .at(options.file.place())
                .hint("`hostnames` can tell them apart: `name ~ '-' ~ config.instanceUuid`");
            if strict {
                return Err(Box::new(error));
            }
            discovered.warnings.push(error);
            continue;
        }
        let fact = |path: &str| {
            path.split('.')
                .try_fold(Value::from(expression_vars.clone()), |at, name| at.get(name).cloned())
        };
        let mut groups: Vec<String> = match has_keyed_groups {
            true => Vec::new(),
            false => profile
                .default_group_properties
                .iter()
                .filter_map(|path| fact(path))
                .filter(Value::truthy)
                .map(|value| sanitize_group_name(&value.to_string(), false))
                .collect(),
        };
        if by_paths {
            let path = fact("path").map(|path| path.to_string()).unwrap_or_default();
            let segments: Vec<&str> =
                path.split('/').filter(|segment| !segment.is_empty()).collect();
            let path_groups: Vec<String> = (1..=segments.len())
                .map(|count| {
                    sanitize_group_name(&format!("{prefix}{}", segments[..count].join("_")), false)
                })
                .collect();
            for pair in path_groups.windows(2) {
                let child_groups = children.entry(pair[0].clone()).or_default();
                if !child_groups.contains(&pair[1]) {
                    child_groups.push(pair[1].clone());
                }
            }
            groups.extend(path_groups.last().cloned());
        }
        let mut vars = variables(&expression_vars, options, profile)?;
        if !profile.is_legacy && options.flag("set_ansible_host", true)? {
            let address =
                fact(if profile.is_esxi_host() { "management_ip" } else { "guest.ipAddress" });
            vars.insert(Value::str("ansible_host"), address.unwrap_or_else(|| Value::str("")));
        }
        discovered.hosts.push(FoundHost { names: vec![name], vars, expression_vars, groups });
    }
    discovered.groups = children
        .into_iter()
        .map(|(name, children)| FoundGroup { name, children, vars: Map::default() })
        .collect();
    Ok(discovered)
}

/// Returns true for an object that the plugin skips because vCenter cannot reach it.
fn is_disconnected(facts: &Map, profile: &PluginProfile) -> bool {
    let (field_path, states): (&str, &[&str]) = if profile.is_esxi_host() {
        ("summary.runtime.connectionState", &["disconnected", "notResponding"])
    } else if profile.is_legacy {
        ("runtime.connectionState", &["disconnected", "inaccessible", "orphaned"])
    } else {
        return false;
    };
    get_path(&Value::from(facts.clone()), field_path)
        .is_some_and(|state| states.contains(&state.to_string().as_str()))
}

/// Returns true if the file's filters exclude a host. In the older plugin, filters select the hosts
/// to keep instead.
fn is_excluded(facts: &Map, options: &Options<'_>, profile: &PluginProfile) -> Result<bool> {
    if profile.is_legacy {
        return Ok(!options.no_condition_is_false("filters", facts)?);
    }
    for condition in
        options.conditions("filter_expressions").iter().chain(options.conditions("filters"))
    {
        match options.condition_holds(condition, facts) {
            Ok(true) => return Ok(true),
            Err(error) if options.flag("strict", false)? => return Err(error),
            _ => {}
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::to_snake_case;

    #[test]
    fn names_in_snake_case() {
        for (name, expected) in [
            ("numCPU", "num_cpu"),
            ("netBIOSConfig", "net_bios_config"),
            ("enable3DSupport", "enable3_d_support"),
            ("videoRamSizeInKB", "video_ram_size_in_kb"),
            ("use3dRenderer", "use3d_renderer"),
            ("management_ip", "management_ip"),
        ] {
            assert_eq!(to_snake_case(name), expected);
        }
    }
}

//! `vmware.vmware.vms`, `vmware.vmware.esxi_hosts` and `community.vmware.vmware_vm_inventory`:
//! vSphere virtual machines and hosts.
//!
//! Sources: <https://docs.ansible.com/ansible/latest/collections/vmware/vmware/vms_inventory.html>
//! and the pages of the other two plugins for the options. `services::vsphere` lists the sources
//! for the API.

mod objects;

use crate::formats::constructed::{Rules, sanitize_group_name};
use crate::options::Options;
use crate::plugins::{
    DiscoveredInventory, FoundGroup, FoundHost, Plugin, Selectors, Unsupported, at,
};
use language::diagnostic::{Diagnostic, Result};
use language::yaml::Node;
use objects::query_service;
use protocol::value::{Map, Value};
use std::collections::HashSet;

pub(in crate::plugins) const MACHINES: Plugin = Plugin {
    name: "vmware.vmware.vms",
    former_names: &[],
    file_suffixes: &["vms"],
    unsupported_options: &[
        Unsupported::Enabled("proxy_host"),
        Unsupported::Variable("VMWARE_PROXY_HOST"),
    ],
    selectors: Selectors::variables(&["VMWARE_"]),
    group: None,
    query_service: |options| query_service(options, &PluginProfile::MACHINES),
    hosts: |answer, options| hosts(answer, options, &PluginProfile::MACHINES),
};

pub(in crate::plugins) const HOSTS: Plugin = Plugin {
    name: "vmware.vmware.esxi_hosts",
    former_names: &[],
    file_suffixes: &["esxi_hosts"],
    unsupported_options: &[
        Unsupported::Enabled("proxy_host"),
        Unsupported::Variable("VMWARE_PROXY_HOST"),
    ],
    selectors: Selectors::variables(&["VMWARE_"]),
    group: None,
    query_service: |options| query_service(options, &PluginProfile::HOSTS),
    hosts: |answer, options| hosts(answer, options, &PluginProfile::HOSTS),
};

/// The older plugin for virtual machines, which uses different option names.
pub(in crate::plugins) const EARLIER: Plugin = Plugin {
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
    selectors: Selectors::variables(&["VMWARE_"]),
    group: None,
    query_service: |options| query_service(options, &PluginProfile::EARLIER),
    hosts: |answer, options| hosts(answer, options, &PluginProfile::EARLIER),
};

/// The object type and defaults of one of the plugins.
struct PluginProfile {
    kind: &'static str,
    /// The default properties to fetch.
    defaults: &'static [&'static str],
    /// Properties that are always fetched.
    always: &'static [&'static str],
    /// The default host name expressions.
    names: &'static [&'static str],
    /// The properties whose values become groups by default.
    groups: &'static [&'static str],
    is_earlier: bool,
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
    const MACHINES: PluginProfile = PluginProfile {
        kind: "VirtualMachine",
        defaults: &DEFAULT_VM_PROPERTIES,
        always: &["name", "summary.runtime.powerState", "config.guestId", "guest.ipAddress"],
        names: &["name"],
        groups: &["config.guestId", "summary.runtime.powerState"],
        is_earlier: false,
    };
    const HOSTS: PluginProfile = PluginProfile {
        kind: "HostSystem",
        defaults: &["customValue"],
        always: &["name", "summary.runtime.powerState", "summary.runtime.connectionState"],
        names: &["name"],
        groups: &["summary.runtime.powerState"],
        is_earlier: false,
    };
    const EARLIER: PluginProfile = PluginProfile {
        kind: "VirtualMachine",
        defaults: &DEFAULT_VM_PROPERTIES,
        always: &["runtime.connectionState"],
        names: &["config.name ~ '_' ~ config.uuid"],
        groups: &["config.guestId", "summary.runtime.powerState"],
        is_earlier: true,
    };

    fn is_host(&self) -> bool {
        self.kind == "HostSystem"
    }

    /// Returns the vSphere property paths to request. An empty list means all properties.
    fn properties(&self, options: &Options<'_>) -> Result<Vec<String>> {
        let mut paths = options.texts_or("properties", self.defaults)?;
        if paths.iter().any(|path| path == "all") {
            return Ok(Vec::new());
        }
        for path in self.always {
            paths.push((*path).to_owned());
        }
        if self.is_host() {
            paths.push(NET_CONFIG_PROPERTY.to_owned());
        }
        if options.flag("gather_compute_objects", false)? {
            paths.push(RUNTIME_HOST_PROPERTY.to_owned());
        }
        // vSphere rejects overlapping paths, so drop those that are inside another.
        let all: HashSet<String> = paths.iter().cloned().collect();
        let is_part = |path: &str| path.match_indices('.').any(|(at, _)| all.contains(&path[..at]));
        let mut seen = HashSet::new();
        Ok(paths.into_iter().filter(|path| !is_part(path) && seen.insert(path.clone())).collect())
    }
}

/// The property for the host that a virtual machine runs on.
const RUNTIME_HOST_PROPERTY: &str = "summary.runtime.host";
/// The property for custom attributes.
const CUSTOM_ATTRIBUTES_PROPERTY: &str = "customValue";

/// Inserts a value at a dotted path, creating nested dictionaries on the way.
fn insert_at_path(into: &mut Map, path: &str, value: Value) {
    match path.split_once('.') {
        None => drop(into.insert(Value::str(path), value)),
        Some((first, rest)) => {
            let mut inner = into.get(first).and_then(Value::as_map).cloned().unwrap_or_default();
            insert_at_path(&mut inner, rest, value);
            into.insert(Value::str(first), inner.into());
        }
    }
}

/// Converts a name to snake case: `numCPU` becomes `num_cpu`.
fn to_snake_case(name: &str) -> String {
    let letters: Vec<char> = name.chars().collect();
    let mut out = String::new();
    for (at, letter) in letters.iter().enumerate() {
        let before = at.checked_sub(1).and_then(|before| letters.get(before));
        let is_word = letters.get(at + 1).is_some_and(char::is_ascii_lowercase);
        let follows =
            before.is_some_and(|before| before.is_ascii_lowercase() || before.is_ascii_digit());
        if letter.is_ascii_uppercase()
            && (follows || is_word && before.is_some_and(|before| *before != '_'))
        {
            out.push('_');
        }
        out.extend(letter.to_lowercase());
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

/// Flattens nested dictionaries into `into`, with keys that start with `before` and are joined by
/// `between`.
fn flatten_into(of: &Map, before: &str, between: &str, into: &mut Map) {
    for (name, value) in of {
        let name = format!("{before}{name}");
        match value {
            Value::Map(inner) => flatten_into(inner, &format!("{name}{between}"), between, into),
            value => drop(into.insert(Value::from(name), value.clone())),
        }
    }
}

/// Returns an object's properties as nested dictionaries, as expressions and playbooks see them.
fn facts(of: &Value, wanted: &PluginProfile) -> Map {
    let mut facts = Map::default();
    let properties = of.get("properties").and_then(Value::as_map).cloned().unwrap_or_default();
    for (path, value) in &properties {
        let path = path.to_string();
        let value = match value {
            // The older plugin puts custom attributes at the top level.
            Value::Map(pairs) if path == CUSTOM_ATTRIBUTES_PROPERTY && wanted.is_earlier => {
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
    let interfaces =
        at(&Value::from(facts.clone()), NET_CONFIG_PROPERTY).filter(|_| wanted.is_host());
    facts.extend(
        interfaces.map(|interfaces| (Value::str("management_ip"), management_address(&interfaces))),
    );
    facts
}

/// Returns the address of the selected management interface.
fn management_address(interfaces: &Value) -> Value {
    let interfaces = interfaces.as_list().unwrap_or_default();
    let management = interfaces
        .iter()
        .find(|one| one.get("nicType").and_then(Value::as_str) == Some("management"));
    let chosen = management.and_then(|one| one.get("selectedVnic")?.as_list()?.first().cloned());
    let all = management.and_then(|one| one.get("candidateVnic")?.as_list()).unwrap_or_default();
    let interface = all.iter().find(|one| one.get("key").cloned() == chosen);
    interface
        .and_then(|interface| at(interface, "spec.ip.ipAddress"))
        .unwrap_or_else(|| Value::str(""))
}

/// Returns the tag variables in the format of the selected plugin.
fn tags(of: &Value, wanted: &PluginProfile) -> Vec<(&'static str, Value)> {
    let Some(tags) = of.get("tags").and_then(Value::as_list) else { return Vec::new() };
    let part = |tag: &Value, at: usize| {
        tag.as_list().and_then(|parts| parts.get(at)).cloned().unwrap_or_default()
    };
    let mut categories: indexmap::IndexMap<String, Vec<Value>> = indexmap::IndexMap::new();
    for tag in tags {
        let named = if wanted.is_earlier {
            part(tag, 1)
        } else {
            Value::map([(part(tag, 0).to_string(), part(tag, 1))])
        };
        categories.entry(part(tag, 2).to_string()).or_default().push(named);
    }
    let categories =
        Value::map(categories.into_iter().map(|(name, tags)| (name, Value::list(tags))));
    match wanted.is_earlier {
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
fn variables(facts: &Map, options: &Options<'_>, wanted: &PluginProfile) -> Result<Map> {
    let (nested, sanitized) = match wanted.is_earlier {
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
    let is_flattened = if wanted.is_earlier {
        options.flag("enable_backward_compatibility", true)?
    } else {
        !nested
    };
    if is_flattened {
        flatten_into(
            &facts,
            "",
            if wanted.is_earlier && sanitized { "_" } else { "." },
            &mut variables,
        );
    }
    if !wanted.is_earlier && options.flag("rename_reserved_variables", false)? {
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
fn host_name(facts: &Map, options: &Options<'_>, wanted: &PluginProfile) -> Result<Option<String>> {
    let own = options.conditions("hostnames");
    let defaults: Vec<Node> = match own {
        [] => wanted
            .names
            .iter()
            .map(|name| {
                Node::new(options.file.place().clone(), language::yaml::Data::Str((*name).into()))
            })
            .collect(),
        _ => Vec::new(),
    };
    let scope: std::sync::Arc<dyn language::template::Scope> =
        std::sync::Arc::new(crate::options::FixedScope(std::sync::Arc::new(facts.clone())));
    let mut last = None;
    for expression in own.iter().chain(&defaults) {
        match options.evaluate_expression(expression, &scope) {
            Ok(value) if value.truthy() => return Ok(Some(value.to_string())),
            Ok(_) => {}
            Err(error) => last = Some(error),
        }
    }
    last.map_or(Ok(None), Err)
}

/// Turns the fetched vSphere objects that pass the filters into inventory hosts and groups. If
/// several objects have the same name, only the first becomes a host.
fn hosts(
    answer: &Value,
    options: &Options<'_>,
    wanted: &PluginProfile,
) -> Result<DiscoveredInventory> {
    // Expressions use the properties' original names, even if the variables are renamed.
    let rules = Rules { data_hides_variables: true, ..Rules::default() };
    let mut findings = DiscoveredInventory { rules, ..DiscoveredInventory::default() };
    let (strict, mut names) = (options.flag("strict", false)?, HashSet::new());
    let is_grouped = options.node("keyed_groups").is_some();
    let by_paths = !wanted.is_earlier && options.flag("group_by_paths", false)?;
    let prefix = options
        .text(&["group_by_paths_prefix"])?
        .map(|prefix| format!("{prefix}_"))
        .unwrap_or_default();
    let mut children: indexmap::IndexMap<String, Vec<String>> = indexmap::IndexMap::new();
    for one in answer.as_list().unwrap_or_default() {
        let mut facts = facts(one, wanted);
        facts.extend(tags(one, wanted).into_iter().map(|(name, value)| (Value::str(name), value)));
        for name in ["moid", "path", "cluster", "esxi_host"] {
            facts.extend(
                one.get(name)
                    .filter(|_| !wanted.is_earlier)
                    .map(|value| (Value::str(name), value.clone())),
            );
        }
        if is_disconnected(&facts, wanted) || is_excluded(&facts, options, wanted)? {
            continue;
        }
        let Some(name) = host_name(&facts, options, wanted)? else { continue };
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
            findings.warnings.push(error);
            continue;
        }
        let fact = |path: &str| {
            path.split('.').try_fold(Value::from(facts.clone()), |at, name| at.get(name).cloned())
        };
        let mut groups: Vec<String> = match is_grouped {
            true => Vec::new(),
            false => wanted
                .groups
                .iter()
                .filter_map(|path| fact(path))
                .filter(Value::truthy)
                .map(|value| sanitize_group_name(&value.to_string(), false))
                .collect(),
        };
        if by_paths {
            let path = fact("path").map(|path| path.to_string()).unwrap_or_default();
            let steps: Vec<&str> = path.split('/').filter(|step| !step.is_empty()).collect();
            let all: Vec<String> = (1..=steps.len())
                .map(|count| {
                    sanitize_group_name(&format!("{prefix}{}", steps[..count].join("_")), false)
                })
                .collect();
            for pair in all.windows(2) {
                let below = children.entry(pair[0].clone()).or_default();
                if !below.contains(&pair[1]) {
                    below.push(pair[1].clone());
                }
            }
            groups.extend(all.last().cloned());
        }
        let mut vars = variables(&facts, options, wanted)?;
        if !wanted.is_earlier && options.flag("set_ansible_host", true)? {
            let address = fact(if wanted.is_host() { "management_ip" } else { "guest.ipAddress" });
            vars.insert(Value::str("ansible_host"), address.unwrap_or_else(|| Value::str("")));
        }
        findings.hosts.push(FoundHost { names: vec![name], vars, facts, groups });
    }
    findings.groups = children
        .into_iter()
        .map(|(name, children)| FoundGroup { name, children, vars: Map::default() })
        .collect();
    Ok(findings)
}

/// Returns true for an object that the plugin skips because vCenter cannot reach it.
fn is_disconnected(facts: &Map, wanted: &PluginProfile) -> bool {
    let (field_path, states): (&str, &[&str]) = if wanted.is_host() {
        ("summary.runtime.connectionState", &["disconnected", "notResponding"])
    } else if wanted.is_earlier {
        ("runtime.connectionState", &["disconnected", "inaccessible", "orphaned"])
    } else {
        return false;
    };
    at(&Value::from(facts.clone()), field_path)
        .is_some_and(|state| states.contains(&state.to_string().as_str()))
}

/// Returns true if the file's filters exclude a host. In the older plugin, filters select the hosts
/// to keep instead.
fn is_excluded(facts: &Map, options: &Options<'_>, wanted: &PluginProfile) -> Result<bool> {
    if wanted.is_earlier {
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

//! Formats inventories for display, as `ansible-inventory` does for `--list`, `--host` and
//! `--graph`.

use super::{Group, Inventory, PlaybookVars, Var, Vars};
use language::yaml::{Data, Node};
use protocol::value::Value;
use serde_json::{Map, Value as Json, json};
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

/// Options for displaying an inventory.
#[derive(Debug, Clone, Default)]
pub struct View {
    /// If set, only these hosts are shown.
    pub hosts: Option<HashSet<String>>,
    /// If true, variables are shown where they are defined instead of merged for each host.
    pub export: bool,
}

impl View {
    fn shows(&self, host: &str) -> bool {
        self.hosts.as_ref().is_none_or(|hosts| hosts.contains(host))
    }
}

/// Returns an unrendered variable for display. Vault values use Ansible's JSON format, and values
/// from encrypted files are marked as secret.
fn display_variable(var: &Var) -> Value {
    match var {
        Var::Source(node) => display_node(node),
        Var::Data(value) => value.clone(),
    }
}

/// Converts a node into a value for display, unrendered: with `__ansible_vault` and
/// `__ansible_unsafe` wrappers, and with values from encrypted files marked as secret.
fn display_node(node: &Node) -> Value {
    match node.data() {
        Data::Vault(text) => Value::map([("__ansible_vault", Value::Str(text.clone().into()))]),
        Data::Unsafe(inner) => match inner.data() {
            Data::Str(text) => Value::map([("__ansible_unsafe", Value::Str(text.clone().into()))]),
            _ => display_node(inner),
        },
        Data::List(items) => Value::list(items.iter().map(display_node)),
        Data::Map(pairs) => pairs
            .iter()
            .map(|(key, value)| (key.raw_value(), display_node(value)))
            .collect::<protocol::value::Map>()
            .into(),
        Data::Null | Data::Bool(_) => node.raw_value(),
        _ if node.place().source.is_secret() => node.raw_value().into_secret(),
        _ => node.raw_value(),
    }
}

impl Inventory {
    /// Returns this inventory with a playbook's `group_vars/` and `host_vars/` attached, so that
    /// its output includes them.
    #[must_use]
    pub(crate) fn with_playbook_vars(self, playbook_vars: PlaybookVars) -> Inventory {
        Inventory { playbook_vars: Arc::new(playbook_vars), ..self }
    }

    /// Returns a group's own variables for display, merged from the inventory and all
    /// `group_vars/`.
    fn group_display_vars(&self, name: &str, group: &Group) -> Value {
        merge_layers(
            [&*group.vars, &*group.files]
                .into_iter()
                .chain(self.playbook_vars.groups.get(name).map(AsRef::as_ref)),
        )
    }

    /// Returns the hosts, groups and unrendered variables in the `--list` format of inventory
    /// scripts.
    pub fn to_json_list(&self) -> Json {
        self.to_json_view(&View::default())
    }

    /// Returns the JSON of `ansible-inventory --list` for the hosts in `view`. With `view.export`,
    /// variables appear on the group or host that defines them.
    pub fn to_json_view(&self, view: &View) -> Json {
        let mut hostvars = Map::new();
        let mut hosts: Vec<&String> = self.hosts.keys().filter(|h| view.shows(h)).collect();
        hosts.sort();
        for host in hosts {
            let variables = self.host_display_vars(host, view);
            if variables.truthy() {
                hostvars.insert(host.clone(), variables.to_json());
            }
        }
        let mut out = Map::from_iter([("_meta".to_owned(), json!({ "hostvars": hostvars }))]);
        let mut groups: Vec<_> = self.groups.iter().collect();
        groups.sort_by_key(|(name, _)| *name);
        for (name, group) in groups {
            let mut body = Map::new();
            if !group.children.is_empty() {
                body.insert("children".into(), json!(group.children));
            }
            let hosts: Vec<&String> = group.hosts.iter().filter(|h| view.shows(h)).collect();
            if !hosts.is_empty() && name != "all" {
                body.insert("hosts".into(), json!(hosts));
            }
            let vars = self.group_display_vars(name, group);
            if view.export && vars.truthy() {
                body.insert("vars".into(), vars.to_json());
            }
            if !body.is_empty() {
                out.insert(name.clone(), Json::Object(body));
            }
        }
        Json::Object(out)
    }

    /// Returns the hosts in `view` as nested groups, in the format of a YAML inventory. A host's
    /// variables appear at its first mention.
    pub fn to_nested_view(&self, view: &View) -> Value {
        Value::map([("all", self.group_as_yaml("all", view, &mut HashSet::new()))])
    }

    /// Returns one group in the format of a YAML inventory. Hosts already in `seen` are listed
    /// without their variables; the others are added to `seen`.
    fn group_as_yaml(&self, name: &str, view: &View, seen: &mut HashSet<String>) -> Value {
        let Some(group) = self.groups.get(name) else { return Value::Null };
        let mut body = BTreeMap::new();
        let mut children = BTreeMap::new();
        for child in group.children.iter().collect::<std::collections::BTreeSet<_>>() {
            let inner = self.group_as_yaml(child, view, seen);
            if inner.truthy() {
                children.insert(child.clone(), inner);
            }
        }
        if !children.is_empty() {
            body.insert("children", Value::map(children));
        }
        let mut hosts = BTreeMap::new();
        for host in group
            .hosts
            .iter()
            .filter(|h| name != "all" && view.shows(h))
            .collect::<std::collections::BTreeSet<_>>()
        {
            let vars = if seen.insert(host.clone()) {
                self.host_display_vars(host, view)
            } else {
                protocol::value::Map::default().into()
            };
            hosts.insert(host.clone(), vars);
        }
        if !hosts.is_empty() {
            body.insert("hosts", Value::map(hosts));
        }
        let vars = self.group_display_vars(name, group);
        if view.export && vars.truthy() {
            body.insert("vars", vars);
        }
        Value::map(body)
    }

    /// Returns a host's variables for display: only its own with `view.export`, and otherwise
    /// merged with those of its groups.
    fn host_display_vars(&self, host: &str, view: &View) -> Value {
        match self.hosts.get(host) {
            Some(entry) if view.export => merge_layers(
                [&*entry.vars, &*entry.files]
                    .into_iter()
                    .chain(self.playbook_vars.hosts.get(host).map(AsRef::as_ref)),
            ),
            _ => self.raw_variables(host, None),
        }
    }

    /// Returns all variables of a host, merged, unrendered and sorted by name.
    pub fn raw_variables(&self, host: &str, playbook_vars: Option<&PlaybookVars>) -> Value {
        let layers = self.variable_layers(host, Some(playbook_vars.unwrap_or(&self.playbook_vars)));
        match self.reading.merge {
            true => {
                let mut all = Vars::default();
                for (name, var) in layers.iter().flat_map(|l| l.iter()) {
                    super::merge::insert(&mut all, name.clone(), var.clone());
                }
                merge_layers([&all])
            }
            false => merge_layers(layers.iter().map(AsRef::as_ref)),
        }
    }

    /// Draws a group with its descendants and hosts as a tree, optionally with variables. Returns
    /// an empty string if the group does not exist.
    pub fn to_graph(&self, group: &str, show_vars: bool, view: &View) -> String {
        let mut out = String::new();
        if self.groups.contains_key(group) {
            self.draw(group, 0, show_vars, view, &mut out);
        }
        out
    }

    /// Appends a group with its descendants and hosts to the `--graph` tree.
    fn draw(&self, name: &str, depth: usize, show_vars: bool, view: &View, out: &mut String) {
        out.push_str(&format!("{}@{name}:\n", tree_prefix(depth)));
        let Some(group) = self.groups.get(name) else { return };
        for child in &group.children {
            self.draw(child, depth + 1, show_vars, view, out);
        }
        for host in group.hosts.iter().filter(|host| name != "all" && view.shows(host)) {
            out.push_str(&format!("{}{host}\n", tree_prefix(depth + 1)));
            if show_vars {
                draw_vars(&self.raw_variables(host, None), depth + 2, out);
            }
        }
        if show_vars {
            draw_vars(&self.group_display_vars(name, group), depth + 1, out);
        }
    }
}

/// Returns the prefix of a line at this depth in the `--graph` tree.
fn tree_prefix(depth: usize) -> String {
    if depth == 0 { String::new() } else { format!("{}  |--", "  |".repeat(depth - 1)) }
}

fn draw_vars(vars: &Value, depth: usize, out: &mut String) {
    for (name, value) in vars.as_map().into_iter().flatten() {
        out.push_str(&format!("{}{{{name} = {value}}}\n", tree_prefix(depth)));
    }
}

/// Merges variable layers and sorts the result by name. Later layers take precedence.
fn merge_layers<'a>(layers: impl IntoIterator<Item = &'a Vars>) -> Value {
    // Convert only the variables that are not overridden.
    let mut names: BTreeMap<&str, &Var> = BTreeMap::new();
    for layer in layers {
        names.extend(layer.iter().map(|(name, var)| (name.as_str(), var)));
    }
    Value::map(names.into_iter().map(|(name, var)| (name, display_variable(var))))
}

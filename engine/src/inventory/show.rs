//! Inventories as output: what `ansible-inventory` prints for `--list`, `--host` and `--graph`.

use super::{Group, Inventory, PlaybookVars, Var, Vars};
use crate::yaml::{Data, Node};
use modules::value::Value;
use serde_json::{Map, Value as Json, json};
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

/// What to show of an inventory, and how.
#[derive(Debug, Clone, Default)]
pub struct View {
    /// Only these hosts.
    pub hosts: Option<HashSet<String>>,
    /// True if variables are shown where they were set, and not merged for each host.
    pub export: bool,
}

impl View {
    fn shows(&self, host: &str) -> bool {
        self.hosts.as_ref().is_none_or(|hosts| hosts.contains(host))
    }
}

/// Returns a variable as written, for display. Vault values look as in Ansible's JSON, and values from encrypted files are marked as
/// secret.
fn shown(var: &Var) -> Value {
    match var {
        Var::Source(node) => written(node),
        Var::Data(value) => value.clone(),
    }
}

/// Converts a node into a value for display, unrendered: with `__ansible_vault` and `__ansible_unsafe` wrappers, and with values from
/// encrypted files marked as secret.
fn written(node: &Node) -> Value {
    match node.data() {
        Data::Vault(text) => Value::map([("__ansible_vault", Value::Str(text.clone()))]),
        Data::Unsafe(inner) => match inner.data() {
            Data::Str(text) => Value::map([("__ansible_unsafe", Value::Str(text.clone()))]),
            _ => written(inner),
        },
        Data::List(items) => Value::list(items.iter().map(written)),
        Data::Map(pairs) => pairs.iter().map(|(key, value)| (key.raw(), written(value))).collect::<modules::value::Map>().into(),
        Data::Null | Data::Bool(_) => node.raw(),
        _ if node.place().source.is_secret() => node.raw().into_secret(),
        _ => node.raw(),
    }
}

impl Inventory {
    /// Returns this inventory with a playbook's `group_vars/` and `host_vars/` attached, so that its output includes them.
    #[must_use]
    pub fn beside(self, playbook_vars: PlaybookVars) -> Inventory {
        Inventory { beside: Arc::new(playbook_vars), ..self }
    }

    /// Returns a group's own variables for display, merged from the inventory and all `group_vars/`.
    fn shown_of_group(&self, name: &str, group: &Group) -> Value {
        merged([&*group.vars, &*group.files].into_iter().chain(self.beside.groups.get(name).map(AsRef::as_ref)))
    }

    /// Hosts, groups and variables in the shape that inventory scripts print with `--list`; templates as written.
    pub fn to_json_list(&self) -> Json {
        self.to_json_view(&View::default())
    }

    /// Returns the JSON of `ansible-inventory --list` for the hosts of `view`. With `view.export`, variables stand at the group or host
    /// that sets them.
    pub fn to_json_view(&self, view: &View) -> Json {
        let mut hostvars = Map::new();
        let mut hosts: Vec<&String> = self.hosts.keys().filter(|h| view.shows(h)).collect();
        hosts.sort();
        for host in hosts {
            let variables = self.shown_of_host(host, view);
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
            let vars = self.shown_of_group(name, group);
            if view.export && vars.truthy() {
                body.insert("vars".into(), vars.to_json());
            }
            if !body.is_empty() {
                out.insert(name.clone(), Json::Object(body));
            }
        }
        Json::Object(out)
    }

    /// Returns the hosts of `view` as nested groups, in the shape of a YAML inventory. Variables stand at a host's first mention.
    pub fn to_nested_view(&self, view: &View) -> Value {
        Value::map([("all", self.nested("all", view, &mut HashSet::new()))])
    }

    /// Returns one group in the shape of a YAML inventory. Hosts in `seen` are listed without their variables, and the others are added to
    /// it.
    fn nested(&self, name: &str, view: &View, seen: &mut HashSet<String>) -> Value {
        let Some(group) = self.groups.get(name) else { return Value::Null };
        let mut body = BTreeMap::new();
        let mut children = BTreeMap::new();
        for child in group.children.iter().collect::<std::collections::BTreeSet<_>>() {
            let inner = self.nested(child, view, seen);
            if inner.truthy() {
                children.insert(child.clone(), inner);
            }
        }
        if !children.is_empty() {
            body.insert("children", Value::map(children));
        }
        let mut hosts = BTreeMap::new();
        for host in group.hosts.iter().filter(|h| name != "all" && view.shows(h)).collect::<std::collections::BTreeSet<_>>() {
            let vars = if seen.insert(host.clone()) { self.shown_of_host(host, view) } else { modules::value::Map::default().into() };
            hosts.insert(host.clone(), vars);
        }
        if !hosts.is_empty() {
            body.insert("hosts", Value::map(hosts));
        }
        let vars = self.shown_of_group(name, group);
        if view.export && vars.truthy() {
            body.insert("vars", vars);
        }
        Value::map(body)
    }

    /// Returns a host's variables for display: only its own with `view.export`, else merged with those of its groups.
    fn shown_of_host(&self, host: &str, view: &View) -> Value {
        match self.hosts.get(host) {
            Some(own) if view.export => merged([&*own.vars, &*own.files].into_iter().chain(self.beside.hosts.get(host).map(AsRef::as_ref))),
            _ => self.raw_variables(host, None),
        }
    }

    /// All variables of a host merged and sorted by name, templates as written.
    pub fn raw_variables(&self, host: &str, playbook_dir: Option<&PlaybookVars>) -> Value {
        let layers = self.variables(host, Some(playbook_dir.unwrap_or(&self.beside)));
        match self.reading.merge {
            true => {
                let mut all = Vars::default();
                for (name, var) in layers.iter().flat_map(|l| l.iter()) {
                    super::merge::insert(&mut all, name.clone(), var.clone());
                }
                merged([&all])
            }
            false => merged(layers.iter().map(AsRef::as_ref)),
        }
    }

    /// A group, the groups in it and their hosts as a tree, with their variables if wanted; empty if there is no such group.
    pub fn to_graph(&self, group: &str, vars: bool, view: &View) -> String {
        let mut out = String::new();
        if self.groups.contains_key(group) {
            self.draw(group, 0, vars, view, &mut out);
        }
        out
    }

    fn draw(&self, name: &str, depth: usize, vars: bool, view: &View, out: &mut String) {
        out.push_str(&format!("{}@{name}:\n", branch(depth)));
        let Some(group) = self.groups.get(name) else { return };
        for child in &group.children {
            self.draw(child, depth + 1, vars, view, out);
        }
        for host in group.hosts.iter().filter(|host| name != "all" && view.shows(host)) {
            out.push_str(&format!("{}{host}\n", branch(depth + 1)));
            if vars {
                draw_vars(&self.raw_variables(host, None), depth + 2, out);
            }
        }
        if vars {
            draw_vars(&self.shown_of_group(name, group), depth + 1, out);
        }
    }
}

/// Returns the prefix of a line at this depth in the `--graph` tree.
fn branch(depth: usize) -> String {
    if depth == 0 { String::new() } else { format!("{}  |--", "  |".repeat(depth - 1)) }
}

fn draw_vars(vars: &Value, depth: usize, out: &mut String) {
    for (name, value) in vars.as_map().into_iter().flatten() {
        out.push_str(&format!("{}{{{name} = {value}}}\n", branch(depth)));
    }
}

/// Variables sorted by name, those of later layers stronger.
fn merged<'a>(layers: impl IntoIterator<Item = &'a Vars>) -> Value {
    // Only what is seen is turned into values.
    let mut names: BTreeMap<&str, &Var> = BTreeMap::new();
    for layer in layers {
        names.extend(layer.iter().map(|(name, var)| (name.as_str(), var)));
    }
    Value::map(names.into_iter().map(|(name, var)| (name, shown(var))))
}

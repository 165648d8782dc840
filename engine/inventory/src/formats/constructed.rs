//! The `constructed` and `generator` plugins, which compute inventories from templates.

use crate::builder::InventoryBuilder;
use crate::options::Options;
use crate::{Inventory, Var, host_names};
use language::diagnostic::{Diagnostic, Result};
use language::template::FixedScope;
use language::template::{Binding, Condition, Scope, Templates};
use language::yaml::Node;
use protocol::value::{Map, Value};
use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::Arc;

/// A host's variables while the inventory is being read.
struct HostScope {
    inventory: Arc<Inventory>,
    host: String,
    extra_vars: Arc<Map>,
    /// Additional data that a plugin provides about the host.
    plugin_data: Arc<Map>,
}

impl Scope for HostScope {
    fn lookup(&self, name: &str) -> Option<Binding> {
        match name {
            "inventory_hostname" => return Some(Binding::Value(Value::str(&self.host))),
            "inventory_hostname_short" => {
                return Some(Binding::Value(Value::str(
                    self.host.split('.').next().unwrap_or_default(),
                )));
            }
            "group_names" => {
                return Some(Binding::Value(self.inventory.groups_of(&self.host).into()));
            }
            _ => {}
        }
        if let Some(value) = self.extra_vars.get(name).or_else(|| self.plugin_data.get(name)) {
            return Some(Binding::Value(value.clone()));
        }
        let layers =
            self.inventory.variable_layers(&self.host, Some(&self.inventory.playbook_vars));
        layers.iter().rev().find_map(|layer| layer.get(name)).map(Var::binding)
    }
    fn names(&self) -> Vec<String> {
        self.inventory
            .variable_layers(&self.host, Some(&self.inventory.playbook_vars))
            .iter()
            .flat_map(|layer| layer.keys().cloned())
            .collect()
    }
    fn search_path(&self, _kind: &str) -> Vec<PathBuf> {
        Vec::new()
    }
}

/// Returns the template scope of a host outside a run.
pub(crate) fn host_scope(inventory: &Arc<Inventory>, host: &str) -> Arc<dyn Scope> {
    Arc::new(HostScope {
        inventory: inventory.clone(),
        host: host.to_owned(),
        extra_vars: Arc::default(),
        plugin_data: Arc::default(),
    })
}

/// Sanitises a group name as Ansible's inventory plugins do, replacing invalid characters with `_`.
/// With `allow_dashes`, keeps dashes and a leading digit, like the legacy `ec2.py` script.
pub(crate) fn sanitize_group_name(name: &str, allow_dashes: bool) -> String {
    let mut out: String = name
        .chars()
        .map(|c| if c.is_alphanumeric() || c == '_' || allow_dashes && c == '-' { c } else { '_' })
        .collect();
    if !allow_dashes && out.starts_with(|c: char| c.is_ascii_digit()) {
        out.replace_range(..1, "_");
    }
    out
}

/// The `constructed` plugin: adds variables (`compose`) and groups (`groups`, `keyed_groups`) to
/// the hosts read so far.
pub(crate) fn run_constructed(config: &Node, builder: &mut InventoryBuilder) -> Result<()> {
    let read_options = builder.options.clone();
    let options = Options::new(config, &read_options);
    if options.flag("use_vars_plugins", false)? {
        builder.read_vars_dirs();
    }
    let hosts: Vec<HostWithData> =
        builder.inventory.hosts.keys().map(|host| (host.clone(), Arc::default())).collect();
    construct_for_hosts(&options, &hosts, &PluginQuirks::default(), builder)
}

/// A host name, and the data that expressions can read in addition to its variables.
pub(crate) type HostWithData = (String, Arc<Map>);

/// How a plugin's handling of `compose`, `groups` and `keyed_groups` differs from that of the
/// `constructed` plugin.
#[derive(Debug, Default)]
pub(crate) struct PluginQuirks {
    /// If true, a failing `compose` expression is an error even without `strict`.
    pub(crate) strict_compose: bool,
    /// If true, group names are not sanitised.
    pub(crate) raw_group_names: bool,
    /// If true, `groups` and `keyed_groups` see the plugin's data even if the host has a variable
    /// of the same name.
    pub(crate) data_hides_variables: bool,
    /// Hosts to which only `compose` applies.
    pub(crate) compose_only: HashSet<String>,
    /// If true, `compose` is not applied.
    pub(crate) skip_compose: bool,
    /// The name of another option that works like `groups`.
    pub(crate) extra_groups_option: Option<&'static str>,
    /// If true, a failing condition in `extra_groups_option` is an error.
    pub(crate) strict_extra_groups: bool,
}

/// Applies `compose`, `groups` and `keyed_groups` to these hosts only, such as those that another
/// plugin found.
pub(crate) fn construct_for_hosts(
    options: &Options<'_>,
    hosts: &[HostWithData],
    quirks: &PluginQuirks,
    builder: &mut InventoryBuilder,
) -> Result<()> {
    let constructor = Constructor {
        options,
        quirks,
        strict: options.flag("strict", false)?,
        allow_dashes: options.flag("use_contrib_script_compatible_sanitization", false)?,
        leading_separator: options.flag("leading_separator", true)?,
        extra_vars: if options.flag("use_extra_vars", false)? {
            options.read_options.extra.clone()
        } else {
            Arc::default()
        },
    };
    // Group membership is finalised later, but expressions can already see each host's current
    // groups.
    let composed = constructor.evaluate_compose(hosts, builder)?;
    for (host, name, value) in composed {
        builder.set_host_var(&host, &name, Var::Data(value));
    }
    // Unlike `compose`, groups see a host's own variables in preference to the plugin's data.
    let visible_data = |(host, facts): &HostWithData| {
        let inventory_host =
            builder.inventory.hosts.get(host).filter(|_| !quirks.data_hides_variables);
        let mut facts = Map::clone(facts);
        facts.retain(|name, _| {
            inventory_host
                .is_none_or(|inventory_host| !inventory_host.vars.contains_key(&name.to_string()))
        });
        (host.clone(), Arc::new(facts))
    };
    let hosts: Vec<HostWithData> = hosts.iter().map(visible_data).collect();
    let groups = constructor.evaluate_groups(&hosts, builder)?;
    for (host, group, parent) in groups {
        builder.add_host(&host, &group);
        if let Some(parent) = parent.filter(|parent| *parent != group) {
            builder.add_child(&parent, &group, options.file.place());
        }
    }
    Ok(())
}

/// A host, a group to add it to, and that group's parent.
type GroupAssignment = (String, String, Option<String>);

/// Evaluates the `compose`, `groups` and `keyed_groups` of one inventory file.
struct Constructor<'a> {
    options: &'a Options<'a>,
    quirks: &'a PluginQuirks,
    strict: bool,
    /// Whether group names may contain dashes.
    allow_dashes: bool,
    /// Whether a group name without a prefix starts with the separator.
    leading_separator: bool,
    extra_vars: Arc<Map>,
}

impl Constructor<'_> {
    /// Returns each host's name with the variables that expressions see for it.
    fn scopes(
        &self,
        hosts: &[HostWithData],
        builder: &InventoryBuilder,
    ) -> Vec<(String, Arc<dyn Scope>)> {
        let inventory = Arc::new(builder.inventory.clone());
        let scope = |(host, facts): &HostWithData| {
            let host_scope = HostScope {
                inventory: inventory.clone(),
                host: host.clone(),
                extra_vars: self.extra_vars.clone(),
                plugin_data: facts.clone(),
            };
            (host.clone(), Arc::new(host_scope) as Arc<dyn Scope>)
        };
        hosts.iter().map(scope).collect()
    }

    fn group_name(&self, name: &str) -> String {
        if self.quirks.raw_group_names {
            name.to_owned()
        } else {
            sanitize_group_name(name, self.allow_dashes)
        }
    }

    /// Evaluates an expression. Returns `None` if evaluation fails and `strict` is off.
    fn evaluate(
        &self,
        expression: &Node,
        scope: &Arc<dyn Scope>,
        strict: bool,
    ) -> Result<Option<Value>> {
        match self.options.evaluate_expression(expression, scope) {
            Ok(value) => Ok(Some(value)),
            Err(error) if strict => Err(error),
            Err(_) => Ok(None),
        }
    }

    /// Evaluates `compose` for each host. Returns host, variable name and value.
    fn evaluate_compose(
        &self,
        hosts: &[HostWithData],
        builder: &InventoryBuilder,
    ) -> Result<Vec<(String, String, Value)>> {
        let mut out = Vec::new();
        if self.quirks.skip_compose {
            return Ok(out);
        }
        let expressions = self.options.entries("compose")?;
        for (host, scope) in self.scopes(hosts, builder) {
            for (name, expression) in expressions {
                if let Some(value) =
                    self.evaluate(expression, &scope, self.strict || self.quirks.strict_compose)?
                {
                    out.push((host.clone(), name.raw_value().to_string(), value));
                }
            }
        }
        Ok(out)
    }

    /// Evaluates `groups` and `keyed_groups` for each host. Returns host, group and parent group.
    fn evaluate_groups(
        &self,
        hosts: &[HostWithData],
        builder: &InventoryBuilder,
    ) -> Result<Vec<GroupAssignment>> {
        let mut out = Vec::new();
        let mut conditions = Vec::new();
        if let Some(option) = self.quirks.extra_groups_option {
            for (name, condition) in self.options.entries(option)? {
                conditions.push((name, condition, self.quirks.strict_extra_groups));
            }
        }
        for (name, condition) in self.options.entries("groups")? {
            conditions.push((name, condition, self.strict));
        }
        let keyed = self.options.items("keyed_groups")?;
        for (host, scope) in self.scopes(hosts, builder) {
            if self.quirks.compose_only.contains(&host) {
                continue;
            }
            for &(name, condition, strict) in &conditions {
                match self.options.templates.evaluate_condition(condition, &scope) {
                    Ok(Condition::True) => out.push((
                        host.clone(),
                        self.group_name(&name.raw_value().to_string()),
                        None,
                    )),
                    Err(error) if strict => return Err(error),
                    _ => {}
                }
            }
            for entry in keyed {
                for (group, parent) in self.keyed_group_names(entry, &scope)? {
                    out.push((host.clone(), group, parent));
                }
            }
        }
        Ok(out)
    }

    /// Returns the groups for one `keyed_groups` entry, with their parents.
    fn keyed_group_names(
        &self,
        entry: &Node,
        scope: &Arc<dyn Scope>,
    ) -> Result<Vec<(String, Option<String>)>> {
        let Some(key) = entry.get("key") else {
            return Err(Box::new(
                Diagnostic::input("an entry of `keyed_groups` needs the key `key`")
                    .at(entry.place()),
            ));
        };
        let Some(value) = self.evaluate(key, scope, self.strict)? else { return Ok(Vec::new()) };
        let text = |name: &str| {
            entry.get(name).filter(|n| !n.is_null()).map(|n| n.raw_value().to_string())
        };
        let prefix = text("prefix").unwrap_or_default();
        let separator =
            entry.get("separator").map_or_else(|| "_".to_owned(), |s| s.raw_value().to_string());
        let default_value = text("default_value");
        let trailing_separator = self.options.nested_flag(entry, "trailing_separator", true)?;
        let names = raw_names(&value, &separator, default_value.as_deref(), trailing_separator).ok_or_else(|| {
            let summary =
                format!("Invalid group name format, expected a string or a list of them or dictionary, got {}", value.type_name());
            Box::new(Diagnostic::input(summary).at(key.place()))
        })?;
        if names.is_empty() && self.strict && !value.truthy() {
            let summary =
                format!("No key or key resulted empty for key {} in host", key.raw_value());
            return Err(Box::new(Diagnostic::input(summary).at(key.place())));
        }
        let leading_separator = !prefix.is_empty() || self.leading_separator;
        let name_prefix =
            format!("{prefix}{}", if leading_separator { separator.as_str() } else { "" });
        // `parent_group` is the only field that is a template.
        let parent = match entry.get("parent_group").filter(|node| !node.is_null()) {
            None => None,
            Some(node) => match self.options.templates.render_value(node, scope) {
                Ok(name) => Some(self.group_name(&name.to_string())),
                Err(error) if self.strict => return Err(error),
                Err(_) => return Ok(Vec::new()),
            },
        };
        Ok(names
            .into_iter()
            .map(|name| (self.group_name(&format!("{name_prefix}{name}")), parent.clone()))
            .collect())
    }
}

/// Returns the unsanitised group names for the value of a `keyed_groups` key: a string, the items
/// of a list, or a dictionary's keys with their values. `default_value` replaces empty values.
/// Returns `None` for other types.
fn raw_names(
    value: &Value,
    separator: &str,
    default_value: Option<&str>,
    trailing_separator: bool,
) -> Option<Vec<String>> {
    let text_or_default = |value: &Value| match default_value {
        Some(default_value) if !value.truthy() => default_value.to_owned(),
        _ => value.to_string(),
    };
    Some(match value.reveal() {
        Value::List(items) => items.iter().map(text_or_default).collect(),
        Value::Map(pairs) => {
            let pair = |(key, value): (&Value, &Value)| match (
                value.truthy() || default_value.is_some(),
                trailing_separator,
            ) {
                (true, _) => format!("{key}{separator}{}", text_or_default(value)),
                (false, true) => format!("{key}{separator}"),
                (false, false) => key.to_string(),
            };
            pairs.iter().map(pair).collect()
        }
        value if !value.truthy() => default_value.map(str::to_owned).into_iter().collect(),
        Value::Str(text) => vec![text.to_string()],
        _ => return None,
    })
}

/// The `generator` plugin: adds a host for every combination of `layers`, in the groups named by
/// its `parents`.
pub(crate) fn run_generator(config: &Node, builder: &mut InventoryBuilder) -> Result<()> {
    let missing_error = |what: &str| {
        Box::new(
            Diagnostic::input(format!("the inventory plugin `generator` needs {what}"))
                .at(config.place()),
        )
    };
    let hosts = config.get("hosts").ok_or_else(|| missing_error("`hosts`"))?;
    let name = hosts.get("name").ok_or_else(|| missing_error("a `name` in `hosts`"))?;
    let layers =
        config.get("layers").and_then(Node::as_map).ok_or_else(|| missing_error("`layers`"))?;
    let read_options = builder.options.clone();
    let extra = if Options::new(config, &read_options).flag("use_extra_vars", false)? {
        (*read_options.extra).clone()
    } else {
        Map::default()
    };
    let mut combinations = vec![extra];
    for (layer, values) in layers {
        let values = values.as_list().ok_or_else(|| missing_error("lists in `layers`"))?;
        let extend_combination = |partial: &Map| -> Vec<Map> {
            let with_value = |value: &Node| {
                let mut map = partial.clone();
                map.insert(layer.raw_value(), value.raw_value());
                map
            };
            values.iter().map(with_value).collect()
        };
        combinations = combinations.iter().flat_map(extend_combination).collect();
    }
    let templates = Templates::with_vault(builder.options.vault.clone());
    for combination in combinations {
        let scope: Arc<dyn Scope> = Arc::new(FixedScope(Arc::new(combination)));
        let host = templates.render_value(name, &scope)?.to_string();
        if let Some(why) = host_names::invalid_name_reason(&host) {
            return Err(Box::new(
                Diagnostic::input(format!("`{}` is not a valid host name", host.escape_debug()))
                    .at(name.place())
                    .label(why),
            ));
        }
        let host_generator = Generator { templates: &templates, scope };
        let groups = host_generator.add_parent_groups(hosts, &host, builder)?;
        if groups.is_empty() {
            builder.add_host(&host, "ungrouped");
        }
        groups.iter().for_each(|group| builder.add_host(&host, group));
    }
    Ok(())
}

struct Generator<'a> {
    templates: &'a Templates,
    scope: Arc<dyn Scope>,
}

impl Generator<'_> {
    /// Creates an element's parent groups recursively, with their variables. Returns the direct
    /// parents.
    fn add_parent_groups(
        &self,
        element: &Node,
        name: &str,
        builder: &mut InventoryBuilder,
    ) -> Result<Vec<String>> {
        let mut groups = Vec::new();
        for parent in element.get("parents").and_then(Node::as_list).unwrap_or_default() {
            let Some(name_node) = parent.get("name") else {
                let error = Diagnostic::input(format!("Element {name} has a parent with no name."));
                return Err(Box::new(error.at(parent.place())));
            };
            let group = self.templates.render_value(name_node, &self.scope)?.to_string();
            builder.ensure_group(&group);
            for ancestor in self.add_parent_groups(parent, &group, builder)? {
                builder.add_child(&ancestor, &group, name_node.place());
            }
            for (name, value) in parent.get("vars").and_then(Node::as_map).unwrap_or_default() {
                // Nested templates are rendered when they are used.
                let var = match value.as_str() {
                    Some(_) => Var::Data(self.templates.render_value(value, &self.scope)?),
                    None => Var::Source(value.clone()),
                };
                builder.set_group_var(&group, &name.raw_value().to_string(), var);
            }
            groups.push(group);
        }
        Ok(groups)
    }
}

//! The host variables of a device or virtual machine.

use super::string_at;
use crate::options::Options;
use crate::plugins::get_path;
use formats::python_regex::{Flags, Pattern};
use language::diagnostic::Result;
use protocol::value::{Map, Value};

/// Builds host variables from the options and the fetched related objects.
pub(super) struct VariableBuilder<'a> {
    response: &'a Value,
    /// If true, most values are one-item lists with plural names.
    plurals: bool,
    site_data: bool,
    flatten_custom_fields: bool,
    flatten_config_context: bool,
    flatten_local_context_data: bool,
    use_dns_name: bool,
    use_oob_ip: bool,
    /// For each rule: the pattern anchored at the start, which selects names, the pattern itself,
    /// and the replacement.
    rename_rules: Vec<(Pattern, Pattern, String)>,
    /// The `group_by` option. Some variables are only set if they are used for grouping.
    group_by: Vec<String>,
}

/// Variables by plural name, singular name and the path to their value.
const SLUG_VARIABLES: [(&str, &str, &str); 6] = [
    ("device_roles", "role", "role.slug"),
    ("device_types", "device_type", "device_type.slug"),
    ("manufacturers", "manufacturer", "device_type.manufacturer.slug"),
    ("platforms", "platform", "platform.slug"),
    ("tenants", "tenant", "tenant.slug"),
    ("racks", "rack", "rack.name"),
];

/// Returns the slugs of the object in `entries` with the ID `first` and of all its ancestors,
/// innermost first.
pub(super) fn slugs_with_ancestors(entries: &[Value], first: Option<String>) -> Vec<String> {
    let mut slugs = Vec::new();
    let mut current_id = first;
    while let Some(entry) = current_id
        .and_then(|id| entries.iter().find(|entry| string_at(entry, "id").as_deref() == Some(&id)))
    {
        // Stop at a repeated slug, in case of a cycle.
        let Some(slug) = string_at(entry, "slug").filter(|slug| !slugs.contains(slug)) else {
            break;
        };
        slugs.push(slug);
        current_id = string_at(entry, "parent.id");
    }
    slugs
}

impl<'a> VariableBuilder<'a> {
    pub(super) fn new(response: &'a Value, options: &Options<'_>) -> Result<VariableBuilder<'a>> {
        let mut rename_rules = Vec::new();
        for entry in options.list("rename_variables")? {
            let part = |name: &str| entry.get(name).map(ToString::to_string).unwrap_or_default();
            let source = part("pattern");
            let at_start = Pattern::anchored_at_start(&source, Flags::default());
            let patterns = at_start
                .and_then(|at_start| Ok((at_start, Pattern::new(&source, Flags::default())?)));
            let (at_start, pattern) = patterns.map_err(|_| {
                options.invalid_option_error(
                    "rename_variables",
                    "has a pattern that is not a valid regular expression",
                    &entry,
                )
            })?;
            rename_rules.push((at_start, pattern, part("repl")));
        }
        Ok(VariableBuilder {
            response,
            plurals: options.flag("plurals", true)?,
            site_data: options.flag("site_data", false)? || options.flag("prefixes", false)?,
            flatten_custom_fields: options.flag("flatten_custom_fields", false)?,
            flatten_config_context: options.flag("flatten_config_context", false)?,
            flatten_local_context_data: options.flag("flatten_local_context_data", false)?,
            use_dns_name: options.flag("ansible_host_dns_name", false)?,
            use_oob_ip: options.flag("oob_ip_as_primary_ip", false)?,
            rename_rules,
            group_by: options.strings("group_by")?,
        })
    }

    /// Returns the fetched objects of one kind, such as `racks`, or `None` if they were not
    /// fetched.
    fn fetched_objects(&self, name: &str) -> Option<&'a [Value]> {
        self.response.get(name).and_then(Value::as_list)
    }

    /// Wraps a value in a one-item list if the `plurals` option is on.
    fn wrap_if_plural(&self, value: Value) -> Value {
        if self.plurals { Value::list([value]) } else { value }
    }

    /// Returns all variables of a machine, under the names that Ansible's plugin uses.
    pub(super) fn variables_for(&self, machine: &Value, is_virtual: bool) -> Result<Map> {
        let mut host_vars = Map::default();
        let mut add = |name: &str, value: Value| {
            host_vars.insert(Value::str(name), value);
        };
        let field = |name: &str| get_path(machine, name);
        add("is_virtual", is_virtual.into());
        for name in ["status", "serial", "asset_tag", "vcpus", "memory", "disk"] {
            if let Some(value) = field(name) {
                add(name, value);
            }
        }
        if let Some(device) = field("device") {
            add("cluster_device", device);
        }
        for (plural, singular, field_path) in SLUG_VARIABLES {
            // Before NetBox 3.6, the field was called `device_role`.
            let legacy_role =
                || string_at(machine, "device_role.slug").filter(|_| singular == "role");
            if let Some(value) = string_at(machine, field_path)
                .or_else(legacy_role)
                .filter(|_| singular != "rack" || self.fetched_objects("racks").is_some())
            {
                add(
                    if self.plurals { plural } else { singular },
                    self.wrap_if_plural(value.into()),
                );
            }
        }
        let tags = machine.get("tags").and_then(Value::as_list).unwrap_or_default();
        add("tags", Value::list(tags.iter().filter_map(|tag| tag.get("slug").cloned())));
        self.add_location_variables(machine, &mut add);
        let id = string_at(machine, "id").unwrap_or_default();
        let belongs_to_machine = |entry: &Value| {
            let (kind, field_path) = if is_virtual {
                ("virtualization.virtualmachine", "virtual_machine.id")
            } else {
                ("dcim.device", "device.id")
            };
            string_at(entry, field_path).as_deref() == Some(&id)
                || string_at(entry, "parent_object_type").as_deref() == Some(kind)
                    && string_at(entry, "parent_object_id").as_deref() == Some(&id)
        };
        if let Some(services) = self.fetched_objects("services") {
            add(
                "services",
                Value::list(services.iter().filter(|entry| belongs_to_machine(entry)).cloned()),
            );
        }
        if let Some(network_interfaces) =
            self.fetched_objects(if is_virtual { "virtual_interfaces" } else { "interfaces" })
        {
            add(
                "interfaces",
                Value::list(
                    network_interfaces.iter().filter(|entry| belongs_to_machine(entry)).map(
                        |network_interface| self.network_interface(network_interface, is_virtual),
                    ),
                ),
            );
        }
        if let Some(disks) = self.fetched_objects("virtual_disks") {
            add(
                "virtual_disks",
                Value::list(
                    disks.iter().filter(|entry| is_virtual && belongs_to_machine(entry)).cloned(),
                ),
            );
        }
        self.add_address_variables(machine, &mut add);
        let fields = machine.get("custom_fields").and_then(Value::as_map).into_iter().flatten();
        let fields: Map = fields
            .filter(|(_, value)| !matches!(value, Value::Null))
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect();
        match self.flatten_custom_fields {
            true => fields.iter().for_each(|(name, value)| add(&name.to_string(), value.clone())),
            false => add("custom_fields", fields.into()),
        }
        for (name, flat) in [
            ("config_context", self.flatten_config_context),
            ("local_context_data", self.flatten_local_context_data),
        ] {
            match machine.get(name) {
                None => {}
                Some(context) if flat => {
                    context
                        .as_map()
                        .into_iter()
                        .flatten()
                        .for_each(|(name, value)| add(&name.to_string(), value.clone()));
                }
                Some(context) => add(name, self.wrap_if_plural(context.clone())),
            }
        }
        Ok(host_vars)
    }

    /// Passes the variables for a machine's site, regions, site groups, locations, rack role and
    /// cluster to `add`.
    fn add_location_variables(&self, machine: &Value, add: &mut dyn FnMut(&str, Value)) {
        let texts = |items: Vec<String>| Value::list(items.into_iter().map(Value::from));
        let find = |name: &str, id: Option<String>| {
            self.fetched_objects(name)?
                .iter()
                .find(|entry| id.is_some() && string_at(entry, "id") == id)
        };
        if let Some(site) = find("sites", string_at(machine, "site.id")) {
            let site_value = match self.site_data {
                true => {
                    let mut parts = site.as_map().cloned().unwrap_or_default();
                    if let Some(prefixes) = self.fetched_objects("prefixes") {
                        let is_at_site = |entry: &&Value| {
                            string_at(entry, "site.id").or_else(|| {
                                string_at(entry, "scope_id").filter(|_| {
                                    string_at(entry, "scope_type").as_deref() == Some("dcim.site")
                                })
                            }) == string_at(site, "id")
                        };
                        parts.insert(
                            Value::str("prefixes"),
                            Value::list(
                                prefixes
                                    .iter()
                                    .filter(is_at_site)
                                    .map(|entry| without_keys(entry, &["site"])),
                            ),
                        );
                    }
                    Value::from(parts)
                }
                false => site.get("slug").cloned().unwrap_or_default(),
            };
            add(if self.plurals { "sites" } else { "site" }, self.wrap_if_plural(site_value));
            add(
                "regions",
                texts(slugs_with_ancestors(
                    self.fetched_objects("regions").unwrap_or_default(),
                    string_at(site, "region.id"),
                )),
            );
            add(
                "site_groups",
                texts(slugs_with_ancestors(
                    self.fetched_objects("site_groups").unwrap_or_default(),
                    string_at(site, "group.id"),
                )),
            );
            for name in ["facility", "time_zone"] {
                if let Some(value) = string_at(site, name)
                    .filter(|_| self.group_by.iter().any(|group_by| group_by == name))
                {
                    add(name, value.replace('/', "_").into());
                }
            }
        }
        if self.fetched_objects("racks").is_some() {
            add(
                "locations",
                texts(slugs_with_ancestors(
                    self.fetched_objects("locations").unwrap_or_default(),
                    string_at(machine, "location.id"),
                )),
            );
        }
        if let Some(role) = find("racks", string_at(machine, "rack.id"))
            .and_then(|rack| string_at(rack, "role.slug"))
        {
            add("rack_role", role.into());
        }
        if let Some(cluster) = find("clusters", string_at(machine, "cluster.id")) {
            for (name, field_path) in [
                ("cluster", "name"),
                ("cluster_type", "type.slug"),
                ("cluster_group", "group.slug"),
            ] {
                if let Some(value) = string_at(cluster, field_path) {
                    add(name, value.into());
                }
            }
        }
    }

    /// Returns a network interface with its IP addresses added.
    fn network_interface(&self, network_interface: &Value, is_virtual: bool) -> Value {
        let kind = if is_virtual { "virtualization.vminterface" } else { "dcim.interface" };
        let is_assigned = |address: &&Value| {
            string_at(address, "assigned_object_type").as_deref() == Some(kind)
                && string_at(address, "assigned_object_id") == string_at(network_interface, "id")
        };
        let addresses =
            self.fetched_objects("addresses").unwrap_or_default().iter().filter(is_assigned);
        let mut parts = network_interface.as_map().cloned().unwrap_or_default();
        let addresses = addresses.map(|address| {
            without_keys(
                address,
                &["assigned_object_id", "assigned_object_type", "assigned_object"],
            )
        });
        parts.insert(Value::str("ip_addresses"), Value::list(addresses));
        parts.into()
    }

    /// Passes a machine's primary and out-of-band IP addresses, its DNS name and `ansible_host` to
    /// `add`.
    fn add_address_variables(&self, machine: &Value, add: &mut dyn FnMut(&str, Value)) {
        let without_prefix_length = |name: &str| {
            string_at(machine, &format!("{name}.address"))
                .map(|address| address.split('/').next().unwrap_or_default().to_owned())
        };
        for name in ["primary_ip4", "primary_ip6", "oob_ip"] {
            if let Some(address) = without_prefix_length(name) {
                add(name, address.into());
            }
        }
        let primary_id = string_at(machine, "primary_ip.id");
        let primary_address = self
            .fetched_objects("addresses")
            .unwrap_or_default()
            .iter()
            .find(|entry| primary_id.is_some() && string_at(entry, "id") == primary_id);
        let name = primary_address.and_then(|entry| string_at(entry, "dns_name"));
        if let Some(name) = &name {
            add("dns_name", Value::str(name));
        }
        let oob_address = if self.use_oob_ip { without_prefix_length("oob_ip") } else { None };
        if let Some(address) = oob_address
            .or(name.filter(|_| self.use_dns_name))
            .or_else(|| without_prefix_length("primary_ip"))
        {
            add("ansible_host", address.into());
        }
    }

    /// Renames the variables by the patterns of `rename_variables`.
    pub(super) fn rename_variables(&self, host_vars: Map) -> Result<Map> {
        let name = |name: &str| {
            let apply_rule = |(at_start, pattern, replacement): &(Pattern, Pattern, String)| {
                pattern.replace_all(name, replacement).ok().filter(|_| at_start.is_found_in(name))
            };
            self.rename_rules
                .iter()
                .find_map(apply_rule)
                .map_or_else(|| name.to_owned(), |(name, _)| name)
        };
        Ok(host_vars
            .into_iter()
            .map(|(key, value)| (Value::from(name(&key.to_string())), value))
            .collect())
    }
}

/// Returns a dictionary without these keys.
fn without_keys(object: &Value, names: &[&str]) -> Value {
    let parts = object
        .as_map()
        .into_iter()
        .flatten()
        .filter(|(name, _)| !names.iter().any(|other| name.as_str() == Some(other)));
    parts.map(|(name, value)| (name.clone(), value.clone())).collect::<Map>().into()
}

/// Returns the items of the first of these variables that exists, as strings, whether or not
/// `plurals` made it a list. An object is represented by its slug.
pub(super) fn variable_strings(host_vars: &Map, names: &[&str]) -> Vec<String> {
    let Some(value) = names.iter().find_map(|name| host_vars.get(*name)) else { return Vec::new() };
    let slug_or_text =
        |value: &Value| get_path(value, "slug").unwrap_or_else(|| value.clone()).to_string();
    value
        .as_list()
        .map_or_else(|| vec![slug_or_text(value)], |items| items.iter().map(slug_or_text).collect())
}

//! The host variables of a device or virtual machine.

use super::text;
use crate::options::Options;
use crate::plugins::at;
use host::formats::python_regex::{Flags, Pattern};
use language::diagnostic::Result;
use protocol::value::{Map, Value};

/// Builds host variables from the options and the fetched related objects.
pub(super) struct VariableBuilder<'a> {
    answer: &'a Value,
    /// If true, most values are one-item lists with plural names.
    plurals: bool,
    site_data: bool,
    flat_fields: bool,
    flat_context: bool,
    flat_local: bool,
    by_name: bool,
    outside: bool,
    /// For each rule: the pattern anchored at the start, which selects names, the pattern itself, and
    /// the replacement.
    renamed: Vec<(Pattern, Pattern, String)>,
    /// The `group_by` option. Some variables are only set if they are used for grouping.
    by: Vec<String>,
}

/// Variables by plural name, singular name and the path to their value.
const SLUGS: [(&str, &str, &str); 6] = [
    ("device_roles", "role", "role.slug"),
    ("device_types", "device_type", "device_type.slug"),
    ("manufacturers", "manufacturer", "device_type.manufacturer.slug"),
    ("platforms", "platform", "platform.slug"),
    ("tenants", "tenant", "tenant.slug"),
    ("racks", "rack", "rack.name"),
];

/// Returns the slugs of the object in `all` with the ID `first` and of all its ancestors, innermost
/// first.
pub(super) fn chain(all: &[Value], first: Option<String>) -> Vec<String> {
    let mut found = Vec::new();
    let mut at = first;
    while let Some(one) =
        at.and_then(|id| all.iter().find(|one| text(one, "id").as_deref() == Some(&id)))
    {
        // Stop at a repeated slug, in case of a cycle.
        let Some(slug) = text(one, "slug").filter(|slug| !found.contains(slug)) else { break };
        found.push(slug);
        at = text(one, "parent.id");
    }
    found
}

impl<'a> VariableBuilder<'a> {
    pub(super) fn new(answer: &'a Value, options: &Options<'_>) -> Result<VariableBuilder<'a>> {
        let mut renamed = Vec::new();
        for entry in options.list("rename_variables")? {
            let part = |name: &str| entry.get(name).map(ToString::to_string).unwrap_or_default();
            let source = part("pattern");
            let at_start = Pattern::at_start(&source, Flags::default());
            let patterns = at_start
                .and_then(|at_start| Ok((at_start, Pattern::new(&source, Flags::default())?)));
            let (at_start, pattern) = patterns.map_err(|_| {
                options.invalid_option_error(
                    "rename_variables",
                    "has a pattern that is not a valid regular expression",
                    &entry,
                )
            })?;
            renamed.push((at_start, pattern, part("repl")));
        }
        Ok(VariableBuilder {
            answer,
            plurals: options.flag("plurals", true)?,
            site_data: options.flag("site_data", false)? || options.flag("prefixes", false)?,
            flat_fields: options.flag("flatten_custom_fields", false)?,
            flat_context: options.flag("flatten_config_context", false)?,
            flat_local: options.flag("flatten_local_context_data", false)?,
            by_name: options.flag("ansible_host_dns_name", false)?,
            outside: options.flag("oob_ip_as_primary_ip", false)?,
            renamed,
            by: options.texts("group_by")?,
        })
    }

    /// Returns the fetched objects of one kind, such as `racks`, or `None` if they were not
    /// fetched.
    fn list(&self, name: &str) -> Option<&'a [Value]> {
        self.answer.get(name).and_then(Value::as_list)
    }

    /// Wraps a value in a one-item list if the `plurals` option is on.
    fn wrap_if_plural(&self, value: Value) -> Value {
        if self.plurals { Value::list([value]) } else { value }
    }

    /// Returns all variables of a machine, under the names that Ansible's plugin uses.
    pub(super) fn of(&self, machine: &Value, is_virtual: bool) -> Result<Map> {
        let mut known = Map::default();
        let mut add = |name: &str, value: Value| {
            known.insert(Value::str(name), value);
        };
        let copied = |name: &str| at(machine, name);
        add("is_virtual", is_virtual.into());
        for name in ["status", "serial", "asset_tag", "vcpus", "memory", "disk"] {
            if let Some(value) = copied(name) {
                add(name, value);
            }
        }
        if let Some(device) = copied("device") {
            add("cluster_device", device);
        }
        for (many, alone, field_path) in SLUGS {
            // Before NetBox 3.6, the field was called `device_role`.
            let older = || text(machine, "device_role.slug").filter(|_| alone == "role");
            if let Some(value) = text(machine, field_path)
                .or_else(older)
                .filter(|_| alone != "rack" || self.list("racks").is_some())
            {
                add(if self.plurals { many } else { alone }, self.wrap_if_plural(value.into()));
            }
        }
        let tags = machine.get("tags").and_then(Value::as_list).unwrap_or_default();
        add("tags", Value::list(tags.iter().filter_map(|tag| tag.get("slug").cloned())));
        self.add_location_variables(machine, &mut add);
        let id = text(machine, "id").unwrap_or_default();
        let owner = |one: &Value| {
            let (kind, field_path) = if is_virtual {
                ("virtualization.virtualmachine", "virtual_machine.id")
            } else {
                ("dcim.device", "device.id")
            };
            text(one, field_path).as_deref() == Some(&id)
                || text(one, "parent_object_type").as_deref() == Some(kind)
                    && text(one, "parent_object_id").as_deref() == Some(&id)
        };
        if let Some(services) = self.list("services") {
            add("services", Value::list(services.iter().filter(|one| owner(one)).cloned()));
        }
        if let Some(network_interfaces) =
            self.list(if is_virtual { "virtual_interfaces" } else { "interfaces" })
        {
            add(
                "interfaces",
                Value::list(network_interfaces.iter().filter(|one| owner(one)).map(
                    |network_interface| self.network_interface(network_interface, is_virtual),
                )),
            );
        }
        if let Some(disks) = self.list("virtual_disks") {
            add(
                "virtual_disks",
                Value::list(disks.iter().filter(|one| is_virtual && owner(one)).cloned()),
            );
        }
        self.addresses(machine, &mut add);
        let fields = machine.get("custom_fields").and_then(Value::as_map).into_iter().flatten();
        let fields: Map = fields
            .filter(|(_, value)| !matches!(value, Value::Null))
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect();
        match self.flat_fields {
            true => fields.iter().for_each(|(name, value)| add(&name.to_string(), value.clone())),
            false => add("custom_fields", fields.into()),
        }
        for (name, flat) in
            [("config_context", self.flat_context), ("local_context_data", self.flat_local)]
        {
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
        Ok(known)
    }

    /// Passes the variables for a machine's site, regions, site groups, locations, rack role and
    /// cluster to `add`.
    fn add_location_variables(&self, machine: &Value, add: &mut dyn FnMut(&str, Value)) {
        let texts = |all: Vec<String>| Value::list(all.into_iter().map(Value::from));
        let find = |name: &str, id: Option<String>| {
            self.list(name)?.iter().find(|one| id.is_some() && text(one, "id") == id)
        };
        if let Some(site) = find("sites", text(machine, "site.id")) {
            let shown = match self.site_data {
                true => {
                    let mut parts = site.as_map().cloned().unwrap_or_default();
                    if let Some(prefixes) = self.list("prefixes") {
                        let here = |one: &&Value| {
                            text(one, "site.id").or_else(|| {
                                text(one, "scope_id").filter(|_| {
                                    text(one, "scope_type").as_deref() == Some("dcim.site")
                                })
                            }) == text(site, "id")
                        };
                        parts.insert(
                            Value::str("prefixes"),
                            Value::list(
                                prefixes
                                    .iter()
                                    .filter(here)
                                    .map(|one| without_keys(one, &["site"])),
                            ),
                        );
                    }
                    Value::from(parts)
                }
                false => site.get("slug").cloned().unwrap_or_default(),
            };
            add(if self.plurals { "sites" } else { "site" }, self.wrap_if_plural(shown));
            add(
                "regions",
                texts(chain(self.list("regions").unwrap_or_default(), text(site, "region.id"))),
            );
            add(
                "site_groups",
                texts(chain(self.list("site_groups").unwrap_or_default(), text(site, "group.id"))),
            );
            for name in ["facility", "time_zone"] {
                if let Some(value) =
                    text(site, name).filter(|_| self.by.iter().any(|by| by == name))
                {
                    add(name, value.replace('/', "_").into());
                }
            }
        }
        if self.list("racks").is_some() {
            add(
                "locations",
                texts(chain(
                    self.list("locations").unwrap_or_default(),
                    text(machine, "location.id"),
                )),
            );
        }
        if let Some(role) =
            find("racks", text(machine, "rack.id")).and_then(|rack| text(rack, "role.slug"))
        {
            add("rack_role", role.into());
        }
        if let Some(cluster) = find("clusters", text(machine, "cluster.id")) {
            for (name, field_path) in [
                ("cluster", "name"),
                ("cluster_type", "type.slug"),
                ("cluster_group", "group.slug"),
            ] {
                if let Some(value) = text(cluster, field_path) {
                    add(name, value.into());
                }
            }
        }
    }

    /// Returns a network interface with its IP addresses added.
    fn network_interface(&self, network_interface: &Value, is_virtual: bool) -> Value {
        let kind = if is_virtual { "virtualization.vminterface" } else { "dcim.interface" };
        let own = |one: &&Value| {
            text(one, "assigned_object_type").as_deref() == Some(kind)
                && text(one, "assigned_object_id") == text(network_interface, "id")
        };
        let addresses = self.list("addresses").unwrap_or_default().iter().filter(own);
        let mut parts = network_interface.as_map().cloned().unwrap_or_default();
        let addresses = addresses.map(|one| {
            without_keys(one, &["assigned_object_id", "assigned_object_type", "assigned_object"])
        });
        parts.insert(Value::str("ip_addresses"), Value::list(addresses));
        parts.into()
    }

    /// Passes a machine's primary and out-of-band IP addresses, its DNS name and `ansible_host` to
    /// `add`.
    fn addresses(&self, machine: &Value, add: &mut dyn FnMut(&str, Value)) {
        let bare = |name: &str| {
            text(machine, &format!("{name}.address"))
                .map(|address| address.split('/').next().unwrap_or_default().to_owned())
        };
        for name in ["primary_ip4", "primary_ip6", "oob_ip"] {
            if let Some(address) = bare(name) {
                add(name, address.into());
            }
        }
        let main = text(machine, "primary_ip.id");
        let known = self
            .list("addresses")
            .unwrap_or_default()
            .iter()
            .find(|one| main.is_some() && text(one, "id") == main);
        let name = known.and_then(|one| text(one, "dns_name"));
        if let Some(name) = &name {
            add("dns_name", Value::str(name));
        }
        let outside = if self.outside { bare("oob_ip") } else { None };
        if let Some(address) =
            outside.or(name.filter(|_| self.by_name)).or_else(|| bare("primary_ip"))
        {
            add("ansible_host", address.into());
        }
    }

    /// Renames the variables by the patterns of `rename_variables`.
    pub(super) fn rename_variables(&self, known: Map) -> Result<Map> {
        let name = |name: &str| {
            let changed = |(at_start, pattern, new): &(Pattern, Pattern, String)| {
                pattern.replace_all(name, new).ok().filter(|_| at_start.found(name))
            };
            self.renamed.iter().find_map(changed).map_or_else(|| name.to_owned(), |(name, _)| name)
        };
        Ok(known
            .into_iter()
            .map(|(key, value)| (Value::from(name(&key.to_string())), value))
            .collect())
    }
}

/// Returns a dictionary without these keys.
fn without_keys(of: &Value, names: &[&str]) -> Value {
    let parts = of
        .as_map()
        .into_iter()
        .flatten()
        .filter(|(name, _)| !names.iter().any(|other| name.as_str() == Some(other)));
    parts.map(|(name, value)| (name.clone(), value.clone())).collect::<Map>().into()
}

/// Returns the items of the first of these variables that exists, as strings, whether or not
/// `plurals` made it a list. An object is represented by its slug.
pub(super) fn texts(known: &Map, names: &[&str]) -> Vec<String> {
    let Some(value) = names.iter().find_map(|name| known.get(*name)) else { return Vec::new() };
    let one = |value: &Value| at(value, "slug").unwrap_or_else(|| value.clone()).to_string();
    value.as_list().map_or_else(|| vec![one(value)], |all| all.iter().map(one).collect())
}

//! `group_by`: groups for devices and virtual machines, and for the places that contain them.

use super::super::FoundGroup;
use super::string_at;
use super::variables::variable_strings;
use crate::options::Options;
use language::diagnostic::Result;
use protocol::value::{Map, Value};

/// The grouping options.
pub(super) struct Grouping {
    group_by: Vec<String>,
    raw_group_names: bool,
}

/// The supported entries of `group_by`.
const GROUPINGS: &str = "cluster cluster_group cluster_type device_roles device_type device_types facility is_virtual \
    location manufacturer manufacturers platform platforms rack rack_role racks region role services site site_group \
    sites status tag tags tenant tenants time_zone";

/// The kinds of places, outermost first. A machine is a direct member of only the innermost group.
const LOCATION_KINDS: [&[&str]; 4] =
    [&["region"], &["site_group"], &["sites", "site"], &["location"]];

impl Grouping {
    pub(super) fn new(options: &Options<'_>) -> Result<Grouping> {
        let mut group_by = options.strings("group_by")?;
        if group_by.iter().any(|name| name == "utc_offset") {
            return Err(options.invalid_option_error(
                "group_by",
                "does not support time zone offsets; `time_zone` groups by their names",
                &Value::str("utc_offset"),
            ));
        }
        if let Some(name) = group_by
            .iter()
            .find(|name| !GROUPINGS.split_whitespace().any(|grouping| grouping == name.as_str()))
        {
            return Err(options.invalid_option_error(
                "group_by",
                "has an unknown entry",
                &Value::str(name),
            ));
        }
        // Regions contain sites, and sites contain locations, so both need the groups of sites.
        let has = |names: &[&str]| group_by.iter().any(|name| names.contains(&name.as_str()));
        if has(&["region", "location"]) && !has(LOCATION_KINDS[2]) {
            group_by.push(if options.flag("plurals", true)? { "sites" } else { "site" }.to_owned());
        }
        Ok(Grouping { group_by, raw_group_names: options.flag("group_names_raw", false)? })
    }

    /// Returns the group name `kind_value`, or the value alone with `group_names_raw`.
    fn format_group_name(&self, kind: &str, value: &str) -> String {
        if self.raw_group_names { value.to_owned() } else { format!("{kind}_{value}") }
    }

    /// Returns the first entry of `group_by` that is one of these spellings of a kind of place,
    /// such as `sites` and `site`.
    fn configured_grouping(&self, names: &[&str]) -> Option<&str> {
        self.group_by.iter().map(String::as_str).find(|name| names.contains(name))
    }

    /// Returns the nested groups for the regions, site groups, sites and locations that `group_by`
    /// selects.
    pub(super) fn location_groups(&self, response: &Value) -> Vec<FoundGroup> {
        let list = |name: &str| response.get(name).and_then(Value::as_list).unwrap_or_default();
        let mut groups: Vec<FoundGroup> = Vec::new();
        let mut add = |name: String, child: Option<String>| match groups
            .iter_mut()
            .find(|group| group.name == name)
        {
            Some(group) => group.children.extend(child),
            None => groups.push(FoundGroup {
                name,
                children: child.into_iter().collect(),
                vars: Map::default(),
            }),
        };
        let slug_of = |list_name: &str, id: Option<String>| {
            list(list_name)
                .iter()
                .find(|entry| id.is_some() && string_at(entry, "id") == id)
                .and_then(|entry| string_at(entry, "slug"))
        };
        for (kind, list_name) in [
            (self.configured_grouping(LOCATION_KINDS[0]), "regions"),
            (self.configured_grouping(LOCATION_KINDS[1]), "site_groups"),
            (self.configured_grouping(LOCATION_KINDS[3]), "locations"),
        ] {
            let Some(kind) = kind else { continue };
            for entry in list(list_name) {
                let group_name =
                    self.format_group_name(kind, &string_at(entry, "slug").unwrap_or_default());
                add(group_name.clone(), None);
                if let Some(parent) = slug_of(list_name, string_at(entry, "parent.id")) {
                    add(self.format_group_name(kind, &parent), Some(group_name));
                } else if let (Some(site), "locations") =
                    (self.configured_grouping(LOCATION_KINDS[2]), list_name)
                    && let Some(slug) = slug_of("sites", string_at(entry, "site.id"))
                {
                    add(self.format_group_name(site, &slug), Some(group_name));
                }
            }
        }
        if let Some(site) = self.configured_grouping(LOCATION_KINDS[2]) {
            for entry in list("sites") {
                let group_name =
                    self.format_group_name(site, &string_at(entry, "slug").unwrap_or_default());
                add(group_name.clone(), None);
                for (kind, list_name, field_path) in [
                    (self.configured_grouping(LOCATION_KINDS[0]), "regions", "region.id"),
                    (self.configured_grouping(LOCATION_KINDS[1]), "site_groups", "group.id"),
                ] {
                    if let (Some(kind), Some(slug)) =
                        (kind, slug_of(list_name, string_at(entry, field_path)))
                    {
                        add(self.format_group_name(kind, &slug), Some(group_name.clone()));
                    }
                }
            }
        }
        groups
    }

    /// Returns a machine's groups, based on its variables.
    pub(super) fn groups_for(&self, machine: &Value, host_vars: &Map) -> Vec<String> {
        let mut groups = Vec::new();
        let site = variable_strings(host_vars, &["sites", "site"]);
        let location = variable_strings(host_vars, &["locations"]).into_iter().next();
        for group_by in &self.group_by {
            let values = match group_by.as_str() {
                "location" => location.clone().into_iter().collect(),
                // The machine is already a member through the group of a nested place.
                "sites" | "site"
                    if location.is_some()
                        && self.configured_grouping(LOCATION_KINDS[3]).is_some() =>
                {
                    Vec::new()
                }
                "sites" | "site" => site.clone(),
                "region" | "site_group"
                    if self.configured_grouping(LOCATION_KINDS[2]).is_some()
                        && !site.is_empty() =>
                {
                    Vec::new()
                }
                "region" => variable_strings(host_vars, &["regions"]).into_iter().take(1).collect(),
                "site_group" => {
                    variable_strings(host_vars, &["site_groups"]).into_iter().take(1).collect()
                }
                "is_virtual" => {
                    let is_virtual = host_vars.get("is_virtual").is_some_and(Value::truthy);
                    groups.extend(is_virtual.then_some("is_virtual".to_owned()));
                    continue;
                }
                "services" => {
                    let services =
                        host_vars.get("services").and_then(Value::as_list).unwrap_or_default();
                    groups.extend(
                        services
                            .iter()
                            .filter_map(|service| string_at(service, "name"))
                            .map(|name| self.format_group_name("service", &name)),
                    );
                    continue;
                }
                "status" => string_at(machine, "status.value").into_iter().collect(),
                "tags" | "tag" => variable_strings(host_vars, &["tags"]),
                "role" | "device_roles" => variable_strings(host_vars, &["device_roles", "role"]),
                name => variable_strings(
                    host_vars,
                    &[name, &format!("{name}s"), name.trim_end_matches('s')],
                ),
            };
            groups.extend(
                values
                    .iter()
                    .filter(|value| !value.is_empty())
                    .map(|value| self.format_group_name(group_by, value)),
            );
        }
        groups
    }
}

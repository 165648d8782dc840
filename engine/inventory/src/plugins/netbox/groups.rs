//! `group_by`: groups for devices and virtual machines, and for the places that contain them.

use super::super::FoundGroup;
use super::text;
use super::variables::texts;
use crate::options::Options;
use language::diagnostic::Result;
use protocol::value::{Map, Value};

/// The grouping options.
pub(super) struct Grouping {
    by: Vec<String>,
    raw: bool,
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
        let mut by = options.texts("group_by")?;
        if by.iter().any(|name| name == "utc_offset") {
            return Err(options.invalid_option_error(
                "group_by",
                "does not support time zone offsets; `time_zone` groups by their names",
                &Value::str("utc_offset"),
            ));
        }
        if let Some(name) =
            by.iter().find(|name| !GROUPINGS.split_whitespace().any(|known| known == name.as_str()))
        {
            return Err(options.invalid_option_error(
                "group_by",
                "has an unknown entry",
                &Value::str(name),
            ));
        }
        // Regions contain sites, and sites contain locations, so both need the groups of sites.
        let has = |names: &[&str]| by.iter().any(|name| names.contains(&name.as_str()));
        if has(&["region", "location"]) && !has(LOCATION_KINDS[2]) {
            by.push(if options.flag("plurals", true)? { "sites" } else { "site" }.to_owned());
        }
        Ok(Grouping { by, raw: options.flag("group_names_raw", false)? })
    }

    /// Returns the group name `kind_value`, or the value alone with `group_names_raw`.
    fn named(&self, kind: &str, value: &str) -> String {
        if self.raw { value.to_owned() } else { format!("{kind}_{value}") }
    }

    /// Returns the first entry of `group_by` that is one of these spellings of a kind of place,
    /// such as `sites` and `site`.
    fn place(&self, names: &[&str]) -> Option<&str> {
        self.by.iter().map(String::as_str).find(|name| names.contains(name))
    }

    /// Returns the nested groups for the regions, site groups, sites and locations that `group_by`
    /// selects.
    pub(super) fn location_groups(&self, answer: &Value) -> Vec<FoundGroup> {
        let list = |name: &str| answer.get(name).and_then(Value::as_list).unwrap_or_default();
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
        let slug_of = |all: &str, id: Option<String>| {
            list(all)
                .iter()
                .find(|one| id.is_some() && text(one, "id") == id)
                .and_then(|one| text(one, "slug"))
        };
        for (kind, all) in [
            (self.place(LOCATION_KINDS[0]), "regions"),
            (self.place(LOCATION_KINDS[1]), "site_groups"),
            (self.place(LOCATION_KINDS[3]), "locations"),
        ] {
            let Some(kind) = kind else { continue };
            for one in list(all) {
                let own = self.named(kind, &text(one, "slug").unwrap_or_default());
                add(own.clone(), None);
                if let Some(parent) = slug_of(all, text(one, "parent.id")) {
                    add(self.named(kind, &parent), Some(own));
                } else if let (Some(site), "locations") = (self.place(LOCATION_KINDS[2]), all)
                    && let Some(slug) = slug_of("sites", text(one, "site.id"))
                {
                    add(self.named(site, &slug), Some(own));
                }
            }
        }
        if let Some(site) = self.place(LOCATION_KINDS[2]) {
            for one in list("sites") {
                let own = self.named(site, &text(one, "slug").unwrap_or_default());
                add(own.clone(), None);
                for (kind, all, field_path) in [
                    (self.place(LOCATION_KINDS[0]), "regions", "region.id"),
                    (self.place(LOCATION_KINDS[1]), "site_groups", "group.id"),
                ] {
                    if let (Some(kind), Some(slug)) = (kind, slug_of(all, text(one, field_path))) {
                        add(self.named(kind, &slug), Some(own.clone()));
                    }
                }
            }
        }
        groups
    }

    /// Returns a machine's groups, based on its variables.
    pub(super) fn of(&self, machine: &Value, known: &Map) -> Vec<String> {
        let mut groups = Vec::new();
        let site = texts(known, &["sites", "site"]);
        let location = texts(known, &["locations"]).into_iter().next();
        for by in &self.by {
            let found = match by.as_str() {
                "location" => location.clone().into_iter().collect(),
                // The machine is already a member through the group of a nested place.
                "sites" | "site"
                    if location.is_some() && self.place(LOCATION_KINDS[3]).is_some() =>
                {
                    Vec::new()
                }
                "sites" | "site" => site.clone(),
                "region" | "site_group"
                    if self.place(LOCATION_KINDS[2]).is_some() && !site.is_empty() =>
                {
                    Vec::new()
                }
                "region" => texts(known, &["regions"]).into_iter().take(1).collect(),
                "site_group" => texts(known, &["site_groups"]).into_iter().take(1).collect(),
                "is_virtual" => {
                    let is_virtual = known.get("is_virtual").is_some_and(Value::truthy);
                    groups.extend(Some("is_virtual".to_owned()).filter(|_| is_virtual));
                    continue;
                }
                "services" => {
                    let all = known.get("services").and_then(Value::as_list).unwrap_or_default();
                    groups.extend(
                        all.iter()
                            .filter_map(|one| text(one, "name"))
                            .map(|name| self.named("service", &name)),
                    );
                    continue;
                }
                "status" => text(machine, "status.value").into_iter().collect(),
                "tags" | "tag" => texts(known, &["tags"]),
                "role" | "device_roles" => texts(known, &["device_roles", "role"]),
                name => texts(known, &[name, &format!("{name}s"), name.trim_end_matches('s')]),
            };
            groups.extend(
                found.iter().filter(|value| !value.is_empty()).map(|value| self.named(by, value)),
            );
        }
        groups
    }
}

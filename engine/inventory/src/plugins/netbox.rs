//! `netbox.netbox.nb_inventory`: NetBox devices and virtual machines.
//!
//! Sources:
//! <https://docs.ansible.com/ansible/latest/collections/netbox/netbox/nb_inventory_inventory.html>
//! for the options, <https://netboxlabs.com/docs/netbox/integrations/rest-api/> for the API.

use super::{CacheKeyInputs, DiscoveredInventory, FoundHost, Plugin, Unsupported};
use crate::options::Options;
use language::diagnostic::Result;
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use services::{Api, Failure, next_page_path};
use std::time::Duration;

mod filters;
mod groups;
mod variables;

pub(super) const PLUGIN: Plugin = Plugin {
    name: "netbox.netbox.nb_inventory",
    former_names: &[],
    file_suffixes: &[],
    unsupported_options: &[Unsupported::Equals("follow_redirects", "none")],
    cache_key_inputs: CacheKeyInputs::from_env_prefixes(&["NETBOX_"]),
    group: None,
    query_service,
    hosts,
};

/// The related lists that are always fetched, as response key and API path. All of them are small.
const RELATED_LISTS: [(&str, &str); 5] = [
    ("sites", "/dcim/sites/"),
    ("regions", "/dcim/regions/"),
    ("site_groups", "/dcim/site-groups/"),
    ("locations", "/dcim/locations/"),
    ("clusters", "/virtualization/clusters/"),
];

/// Returns a NetBox client with the configured TLS settings, headers and token.
fn api<'a>(options: &'a Options<'_>) -> Result<Api<'a>> {
    let root = options.required_string("NetBox", &["api_endpoint"], &["NETBOX_API"])?;
    let path = |name: &str| {
        Ok::<_, Box<language::diagnostic::Diagnostic>>(
            options
                .string(&[name])?
                .filter(|path| path != "False")
                .map(|path| options.environment.expand_path(&path)),
        )
    };
    let mut api = Api {
        validate_certs: options.flag("validate_certs", true)?,
        ca_path: path("ca_path")?,
        timeout: Duration::from_secs(options.number("timeout", 60)?),
        ..Api::new("NetBox", format!("{}/api", root.trim_end_matches('/')), &options.environment)
    };
    if let Some(certificate) = path("cert")? {
        api.client_certificate = Some((certificate, path("key")?));
    }
    let mut headers = options.value(&["headers"])?.unwrap_or_default();
    if let Some(text) = options.environment.get("NETBOX_HEADERS").filter(|_| !headers.truthy()) {
        headers = Value::parse_json(text).map_err(|e| {
            options.service_error(
                Failure::new("NETBOX_HEADERS does not contain JSON").note(e.to_string()),
            )
        })?;
    }
    if let Some(text) = headers.reveal().as_str().filter(|text| !text.is_empty()) {
        headers = Value::parse_json(text).map_err(|e| {
            options
                .service_error(Failure::new("`headers` does not contain JSON").note(e.to_string()))
        })?;
    }
    api.headers.extend(
        headers
            .reveal()
            .as_map()
            .into_iter()
            .flatten()
            .map(|(name, value)| (name.to_string(), value.reveal().to_string())),
    );
    let token = options.value(&["token"])?;
    let part = |name: &str| {
        token
            .as_ref()
            .and_then(|token| token.reveal().get(name))
            .map(|part| part.reveal().to_string())
    };
    let token = match part("value") {
        Some(value) => {
            let is_bearer = part("type").is_some_and(|kind| kind.eq_ignore_ascii_case("bearer"));
            Some(format!("{} {value}", if is_bearer { "Bearer" } else { "Token" }))
        }
        None => options
            .string_or_env(&["token"], &["NETBOX_TOKEN", "NETBOX_API_KEY"])?
            .map(|token| format!("Token {token}")),
    };
    if !api.headers.iter().any(|(name, _)| name.eq_ignore_ascii_case("authorization")) {
        api.headers.extend(token.map(|token| ("Authorization".to_owned(), token)));
    }
    Ok(api)
}

/// Fetches all results of a paginated NetBox list.
fn fetch_all_pages(api: &Api<'_>, path: &str) -> services::Result<Vec<Json>> {
    api.collect_pages(path, "results", |page| next_page_path(path, page.get("next")))
}

/// Fetches a list. Returns `None`, with a warning, if the token may not view it.
fn fetch_if_allowed(
    api: &Api<'_>,
    path: &str,
    options: &Options<'_>,
) -> services::Result<Option<Vec<Json>>> {
    match fetch_all_pages(api, path) {
        Err(failure) if failure.status == Some(403) => {
            options.warn(format!("the inventory may be incomplete: {}", failure.summary));
            Ok(None)
        }
        list => list.map(Some),
    }
}

/// Fetches NetBox's devices and virtual machines, with the sites, racks, interfaces and other
/// related objects that the options need.
fn query_service(options: &Options<'_>) -> Result<Value> {
    let api = api(options)?;
    let to_diagnostic = |failure: Box<Failure>| options.service_error(*failure);
    let flag = |name: &str, default: bool| options.flag(name, default);
    let context = if flag("config_context", false)? { "" } else { "&exclude=config_context" };
    let paths = filters::machine_paths(&api, options)?;
    let lists = services::map_parallel(&paths, |path| match path {
        Some(path) => fetch_if_allowed(&api, &format!("{path}{context}"), options),
        None => Ok(None),
    })
    .map_err(to_diagnostic)?;
    // NetBox also returns 403 for an invalid token.
    if lists.iter().all(Option::is_none) {
        let failure = Failure::new("NetBox denies access to the devices and virtual machines: 403");
        return Err(options.service_error(failure.hint("check `token` and its permissions")));
    }
    let mut machines: Vec<Vec<Json>> = lists.into_iter().map(Option::unwrap_or_default).collect();
    let (virtual_machines, devices) =
        (machines.pop().unwrap_or_default(), machines.pop().unwrap_or_default());

    let mut requests: Vec<(&str, String)> =
        RELATED_LISTS.iter().map(|(name, path)| (*name, format!("{path}?limit=0"))).collect();
    let mut add = |name: &'static str, path: &str, query: &str| {
        requests.push((name, format!("{path}?limit=0{query}")))
    };
    if flag("racks", true)? {
        add("racks", "/dcim/racks/", "");
    }
    let (network_interfaces, wants_dns_names) = (
        flag("interfaces", false)?,
        flag("dns_name", false)? || flag("ansible_host_dns_name", false)?,
    );
    if network_interfaces || wants_dns_names {
        add("addresses", "/ipam/ip-addresses/", "&assigned_to_interface=true");
    }
    if flag("prefixes", false)? {
        add("prefixes", "/ipam/prefixes/", "");
    }
    let fetch_all = flag("fetch_all", true)?;
    let max_uri_length = usize::try_from(options.number("max_uri_length", 4000)?).unwrap_or(4000);
    for (name, path, is_enabled, for_devices, for_virtual_machines) in [
        ("services", "/ipam/services/", flag("services", true)?, true, true),
        ("interfaces", "/dcim/interfaces/", network_interfaces, true, false),
        ("virtual_interfaces", "/virtualization/interfaces/", network_interfaces, false, true),
        (
            "virtual_disks",
            "/virtualization/virtual-disks/",
            flag("virtual_disks", false)?,
            false,
            true,
        ),
    ] {
        if !is_enabled {
            continue;
        }
        if fetch_all {
            add(name, path, "");
            continue;
        }
        for (machines, key, _) in [
            (&devices, "device_id", for_devices),
            (&virtual_machines, "virtual_machine_id", for_virtual_machines),
        ]
        .iter()
        .filter(|it| it.2)
        {
            id_queries(
                machines,
                key,
                max_uri_length.saturating_sub(api.root.len() + path.len() + 20),
            )
            .iter()
            .for_each(|query| add(name, path, query));
        }
    }
    let responses = services::map_parallel(&requests, |(name, path)| {
        match fetch_if_allowed(&api, path, options) {
            // Older NetBox versions have no site groups or locations.
            Err(failure)
                if failure.status == Some(404) && ["site_groups", "locations"].contains(name) =>
            {
                Ok(Vec::new())
            }
            response => response.map(Option::unwrap_or_default),
        }
    });
    let list = |items: Vec<Json>| Value::from_json(&Json::Array(items));
    let mut response = Map::from_iter([
        (Value::str("devices"), list(devices)),
        (Value::str("virtual_machines"), list(virtual_machines)),
    ]);
    for ((name, _), found) in requests.iter().zip(responses.map_err(to_diagnostic)?) {
        let existing = response.get(*name).and_then(Value::as_list).unwrap_or_default().to_vec();
        response.insert(
            Value::str(name),
            Value::list(
                existing
                    .into_iter()
                    .chain(list(found).as_list().unwrap_or_default().iter().cloned()),
            ),
        );
    }
    Ok(response.into())
}

/// Splits the IDs of these machines into query strings of `&key=id` parts, each at most
/// `max_length` bytes long.
fn id_queries(machines: &[Json], key: &str, max_length: usize) -> Vec<String> {
    let mut queries: Vec<String> = Vec::new();
    for id in machines.iter().filter_map(|machine| machine["id"].as_u64()) {
        let part = format!("&{key}={id}");
        match queries.last_mut().filter(|query| query.len() + part.len() <= max_length) {
            Some(query) => *query += &part,
            None => queries.push(part),
        }
    }
    queries
}

/// Returns the value at a dotted path as a string, or `None` if it is missing, null or empty.
fn string_at(object: &Value, field_path: &str) -> Option<String> {
    super::get_path(object, field_path)
        .map(|value| value.to_string())
        .filter(|text| !text.is_empty())
}

/// Turns the fetched devices and virtual machines into inventory hosts, grouped by `group_by`.
fn hosts(response: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let list = |name: &str| response.get(name).and_then(Value::as_list).unwrap_or_default();
    let (field, use_chassis_name) = (
        options.string(&["hostname_field"])?.filter(|name| name != "False"),
        options.flag("virtual_chassis_name", false)?,
    );
    let variable_builder = variables::VariableBuilder::new(response, options)?;
    let grouping = groups::Grouping::new(options)?;
    let mut discovered = DiscoveredInventory {
        groups: grouping.location_groups(response),
        ..DiscoveredInventory::default()
    };
    for (machine, is_virtual) in list("devices")
        .iter()
        .map(|it| (it, false))
        .chain(list("virtual_machines").iter().map(|it| (it, true)))
    {
        let master = string_at(machine, "virtual_chassis.master.id");
        // A virtual chassis is managed through its master.
        if master.is_some() && master != string_at(machine, "id") {
            continue;
        }
        let chassis_name = string_at(machine, "virtual_chassis.name")
            .filter(|_| use_chassis_name && master.is_some());
        let custom_name =
            field.as_ref().and_then(|field| string_at(machine, &format!("custom_fields.{field}")));
        let name = chassis_name.or(custom_name).or_else(|| string_at(machine, "name"));
        // NetBox devices may be unnamed, so fall back to the ID, which is stable.
        let name = name
            .unwrap_or_else(|| format!("device-{}", string_at(machine, "id").unwrap_or_default()));
        let host_vars = variable_builder.variables_for(machine, is_virtual)?;
        let groups = grouping.groups_for(machine, &host_vars);
        let mut expression_vars = machine.as_map().cloned().unwrap_or_default();
        expression_vars.insert(Value::str("is_virtual"), is_virtual.into());
        discovered.hosts.push(FoundHost {
            names: vec![name],
            vars: variable_builder.rename_variables(host_vars)?,
            expression_vars,
            groups,
        });
    }
    Ok(discovered)
}

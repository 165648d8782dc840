//! `community.general.linode`: Linode instances.
//!
//! Sources:
//! <https://docs.ansible.com/ansible/latest/collections/community/general/linode_inventory.html>
//! for the options, <https://techdocs.akamai.com/linode-api/reference/get-linode-instances> for the
//! API.

use crate::options::Options;
use crate::plugins::{CacheKeyInputs, DiscoveredInventory, FoundHost, Plugin, get_path};
use language::diagnostic::Result;
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use services::{Api, Failure};

pub(in crate::plugins) const PLUGIN: Plugin = Plugin {
    name: "community.general.linode",
    former_names: &[],
    file_suffixes: &["linode"],
    unsupported_options: &[],
    cache_key_inputs: CacheKeyInputs::from_env_prefixes(&["LINODE_"]),
    group: None,
    query_service,
    hosts,
};

/// Fetches all Linode instances, with the details of their addresses if `ip_style` is `api`.
fn query_service(options: &Options<'_>) -> Result<Value> {
    let token = options.required_string("Linode", &["access_token"], &["LINODE_ACCESS_TOKEN"])?;
    // These are the Linode CLI's environment variables.
    let host = options.environment.get("LINODE_CLI_API_HOST").unwrap_or("api.linode.com");
    let (scheme, version) = ("LINODE_CLI_API_SCHEME", "LINODE_CLI_API_VERSION");
    let (scheme, version) = (
        options.environment.get(scheme).unwrap_or("https"),
        options.environment.get(version).unwrap_or("v4"),
    );
    let api = Api::new("Linode", format!("{scheme}://{host}/{version}"), &options.environment)
        .with_bearer_token(&token);
    let list_all = |path: &str| {
        let next = |page: &Json| {
            let (current, last) = (page.get("page")?.as_u64()?, page.get("pages")?.as_u64()?);
            (current < last).then(|| format!("{path}?page_size=500&page={}", current + 1))
        };
        api.collect_pages(&format!("{path}?page_size=500"), "data", next)
    };
    let to_diagnostic = |failure: Box<Failure>| options.service_error(*failure);
    let mut instances = list_all("/linode/instances").map_err(to_diagnostic)?;
    if options.choice("ip_style", &["plain", "api"])? == "api" {
        let address_details = services::map_parallel(&instances, |linode| {
            api.get(&format!("/linode/instances/{}/ips", linode["id"]))
        })
        .map_err(to_diagnostic)?;
        for (instance, addresses) in instances.iter_mut().zip(address_details) {
            instance["addresses"] = addresses;
        }
    }
    Ok(Value::from_json(&Json::Array(instances)))
}

/// Turns the fetched instances that match `regions`, `types` and `tags` into inventory hosts.
fn hosts(response: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let (regions, types, tags) =
        (options.strings("regions")?, options.strings("types")?, options.strings("tags")?);
    let mut found = Vec::new();
    for instance in response.as_list().unwrap_or_default() {
        let text = |name: &str| instance.get(name).map(ToString::to_string).unwrap_or_default();
        let instance_tags: Vec<String> = instance
            .get("tags")
            .and_then(Value::as_list)
            .unwrap_or_default()
            .iter()
            .map(ToString::to_string)
            .collect();
        let is_allowed = |allowed: &[String], actual: &str| {
            allowed.is_empty() || allowed.iter().any(|candidate| candidate == actual)
        };
        if !is_allowed(&regions, &text("region"))
            || !is_allowed(&types, &text("type"))
            || !tags.is_empty() && !tags.iter().any(|tag| instance_tags.contains(tag))
        {
            continue;
        }
        let mut vars = instance.as_map().cloned().unwrap_or_default();
        if let Some(addresses) = vars.shift_remove("addresses") {
            vars.extend(address_details(&addresses));
        }
        let groups = Some(text("group")).filter(|group| !group.is_empty()).into_iter().collect();
        found.push(FoundHost { names: vec![text("label")], vars, groups, ..FoundHost::default() });
    }
    Ok(DiscoveredInventory { hosts: found, ..DiscoveredInventory::default() })
}

/// Returns the `ipv4` and `ipv6…` host variables with the API's full details of each address, for
/// `ip_style: api`.
fn address_details(addresses: &Value) -> Map {
    let part = |field_path: &str| get_path(addresses, field_path);
    let ipv4 = ["public", "private", "shared", "reserved"]
        .iter()
        .filter_map(|kind| part(&format!("ipv4.{kind}")));
    let ipv4: Vec<Value> =
        ipv4.filter_map(|list| list.as_list().map(<[Value]>::to_vec)).flatten().collect();
    let mut vars = Map::from_iter([(Value::str("ipv4"), Value::list(ipv4))]);
    for (name, field_path) in [
        ("ipv6", "ipv6.slaac"),
        ("ipv6_link_local", "ipv6.link_local"),
        ("ipv6_ranges", "ipv6.global"),
    ] {
        vars.extend(part(field_path).map(|value| (Value::str(name), value)));
    }
    vars
}

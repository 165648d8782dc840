//! `hetzner.hcloud.hcloud`: Hetzner Cloud servers.
//!
//! Sources:
//! <https://docs.ansible.com/ansible/latest/collections/hetzner/hcloud/hcloud_inventory.html> for
//! the options, <https://docs.hetzner.cloud> for the API.

use crate::options::Options;
use crate::plugins::{CacheKeyInputs, DiscoveredInventory, FoundHost, Plugin, get_path};
use language::diagnostic::Result;
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use services::Api;

pub(in crate::plugins) const PLUGIN: Plugin = Plugin {
    name: "hetzner.hcloud.hcloud",
    former_names: &[],
    file_suffixes: &["hcloud"],
    unsupported_options: &[],
    cache_key_inputs: CacheKeyInputs::from_env_prefixes(&["HCLOUD_"]),
    group: None,
    query_service,
    hosts,
};

/// Fetches the servers from Hetzner Cloud's API, and the networks if any server is attached to one.
fn query_service(options: &Options<'_>) -> Result<Value> {
    let token =
        options.required_string("Hetzner Cloud", &["api_token", "token"], &["HCLOUD_TOKEN"])?;
    let root = options
        .string_or_env(&["api_endpoint"], &["HCLOUD_ENDPOINT"])?
        .unwrap_or_else(|| "https://api.hetzner.cloud/v1".into());
    let api = Api::new("Hetzner Cloud", root, &options.environment).with_bearer_token(&token);
    let list_all = |kind: &str, query: &str| {
        let page = |number: u64| format!("/{kind}?{query}page={number}&per_page=50");
        let next_page = |response: &Json| {
            response.pointer("/meta/pagination/next_page").and_then(Json::as_u64).map(page)
        };
        api.collect_pages(&page(1), kind, next_page)
            .map_err(|failure| options.service_error(*failure))
    };
    let mut query = String::new();
    if let Some(labels) = options.string(&["label_selector"])? {
        query += &format!("label_selector={}&", services::percent_encode(&labels));
    }
    for status in options.strings("status")? {
        query += &format!("status={}&", services::percent_encode(&status));
    }
    let servers = list_all("servers", &query)?;
    // Servers refer to their networks only by ID.
    let is_connected = |server: &Json| {
        server["private_net"].as_array().is_some_and(|networks| !networks.is_empty())
    };
    let networks =
        if servers.iter().any(is_connected) { list_all("networks", "")? } else { Vec::new() };
    let list = |items: Vec<Json>| Value::from_json(&Json::Array(items));
    Ok(Value::map([("servers", list(servers)), ("networks", list(networks))]))
}

/// Turns the fetched servers that pass the filter options into inventory hosts.
fn hosts(response: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let list = |name: &str| response.get(name).and_then(Value::as_list).unwrap_or_default();
    let filters: [(Vec<String>, &[&str]); 4] = [
        (options.strings("locations")?, &["location.name", "datacenter.location.name"]),
        (options.strings("types")?, &["server_type.name"]),
        // The option takes OS flavours, such as `debian`.
        (options.strings("images")?, &["image.os_flavor"]),
        (options.strings("status")?, &["status"]),
    ];
    let first = |server: &Value, field_paths: &[&str]| {
        field_paths.iter().find_map(|field_path| get_path(server, field_path))
    };
    let network = options.string(&["network"])?;
    let is_network = |candidate: &&Value| {
        ["id", "name"].iter().any(|key| candidate.get(key).map(ToString::to_string) == network)
    };
    let network = match network.is_some() {
        true => Some(
            list("networks")
                .iter()
                .find(is_network)
                .and_then(|found| found.get("id"))
                .cloned()
                .unwrap_or_default(),
        ),
        false => None,
    };
    if network == Some(Value::Null) {
        options.warn("no server is attached to the Hetzner Cloud network in `network`".to_owned());
    }
    let group = options.string(&["group"])?.unwrap_or_else(|| "hcloud".into());
    let (prefix, suffix) = (
        options.string_or("hostvars_prefix", "hcloud_")?,
        options.string_or("hostvars_suffix", "")?,
    );
    let connect_with = options.string(&["connect_with"])?.unwrap_or_else(|| "public_ipv4".into());
    let mut found = Vec::new();
    for server in list("servers") {
        let matches_filter = |(names, field_paths): &(Vec<String>, &[&str])| {
            names.is_empty()
                || first(server, field_paths).is_some_and(|it| names.contains(&it.to_string()))
        };
        let attachments = server.get("private_net").and_then(Value::as_list).unwrap_or_default();
        let selected_attachment = network.as_ref().map(|network| {
            attachments.iter().find(|attachment| attachment.get("network") == Some(network))
        });
        if !filters.iter().all(matches_filter) || selected_attachment == Some(None) {
            continue;
        }
        let private_ip =
            selected_attachment.flatten().and_then(|attachment| attachment.get("ip")).cloned();
        let vars = variables(server, attachments, list("networks"), private_ip);
        let get = |name: &str| vars.get(name).cloned();
        let address = match connect_with.as_str() {
            "public_ipv4" => get("ipv4"),
            "public_ipv6" => get("ipv6"),
            "private_ipv4" => get("private_ipv4"),
            "hostname" => get("name"),
            "ipv4_dns_ptr" => get_path(server, "public_net.ipv4.dns_ptr"),
            other => {
                return Err(options.invalid_option_error(
                    "connect_with",
                    "must be `public_ipv4`, `public_ipv6`, `private_ipv4`, `hostname` or `ipv4_dns_ptr`",
                    &Value::str(other),
                ));
            }
        };
        let mut vars: Map = vars
            .into_iter()
            .map(|(name, value)| (Value::from(format!("{prefix}{name}{suffix}")), value))
            .collect();
        let name = match options.file.get("hostname") {
            Some(template) if template.as_str().is_some_and(|text| !text.is_empty()) => {
                let mut variables = vars.clone();
                variables.extend((*options.read_options.extra).clone());
                options.render(template, &variables)?.to_string()
            }
            _ => get_path(server, "name").unwrap_or_default().to_string(),
        };
        vars.extend(address.map(|address| (Value::str("ansible_host"), address)));
        found.push(FoundHost {
            names: vec![name],
            vars,
            groups: vec![group.clone()],
            ..FoundHost::default()
        });
    }
    Ok(DiscoveredInventory { hosts: found, ..DiscoveredInventory::default() })
}

/// Returns a server's host variables, without prefix and suffix. `attachments` lists its private
/// network attachments, and `private_ip` is its address in the selected network.
fn variables(
    server: &Value,
    attachments: &[Value],
    networks: &[Value],
    private_ip: Option<Value>,
) -> Map {
    let ipv6 = get_path(server, "public_net.ipv6.ip").map(|ip| ip.to_string());
    let (network, mask) = ipv6.as_deref().and_then(|text| text.split_once('/')).unzip();
    let location =
        get_path(server, "location.name").or_else(|| get_path(server, "datacenter.location.name"));
    let private_networks = attachments.iter().map(|attachment| {
        let id = attachment.get("network").cloned().unwrap_or_default();
        let name = networks
            .iter()
            .find(|network| network.get("id") == Some(&id))
            .and_then(|network| network.get("name"))
            .cloned();
        Value::map([
            ("id", id),
            ("name", name.unwrap_or_default()),
            ("ip", attachment.get("ip").cloned().unwrap_or_default()),
        ])
    });
    let fields = [
        ("id", get_path(server, "id")),
        ("name", get_path(server, "name")),
        ("status", get_path(server, "status")),
        ("type", get_path(server, "server_type.name")),
        ("server_type", get_path(server, "server_type.name")),
        ("architecture", get_path(server, "server_type.architecture")),
        ("ipv4", get_path(server, "public_net.ipv4.ip")),
        // The first address in the server's IPv6 network.
        ("ipv6", network.map(|network| Value::from(format!("{network}1")))),
        ("ipv6_network", network.map(Value::str)),
        ("ipv6_network_mask", mask.map(Value::str)),
        ("private_ipv4", private_ip),
        ("private_networks", Some(Value::list(private_networks))),
        ("location", location),
        ("datacenter", Some(get_path(server, "datacenter.name").unwrap_or_default())),
        ("image_id", get_path(server, "image.id")),
        (
            "image_name",
            get_path(server, "image.name").or_else(|| get_path(server, "image.description")),
        ),
        ("image_os_flavor", get_path(server, "image.os_flavor")),
        ("labels", get_path(server, "labels")),
    ];
    fields.into_iter().filter_map(|(name, value)| Some((Value::str(name), value?))).collect()
}

//! `consul`: the nodes of a Consul datacenter. Ansible has no equivalent plugin, so the options are
//! specific to `engine`.
//!
//! Sources: <https://developer.hashicorp.com/consul/api-docs/catalog> for the API,
//! <https://developer.hashicorp.com/consul/commands#environment-variables> for the environment
//! variables.

use super::{CacheKeyInputs, DiscoveredInventory, FoundHost, Plugin};
use crate::options::Options;
use language::diagnostic::Result;
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use services::{Api, Failure, percent_encode};

pub(super) const PLUGIN: Plugin = Plugin {
    name: "engine.consul",
    former_names: &[],
    file_suffixes: &[],
    unsupported_options: &[],
    cache_key_inputs: CacheKeyInputs::from_env_prefixes(&["CONSUL_"]),
    group: Some("consul"),
    query_service,
    hosts,
};

/// Fetches the nodes of Consul's catalogue, each with its services.
fn query_service(options: &Options<'_>) -> Result<Value> {
    let environment = &options.environment;
    let address = options
        .string_or_env(&["url"], &["CONSUL_HTTP_ADDR"])?
        .unwrap_or_else(|| "127.0.0.1:8500".into());
    let scheme = if environment.flag("CONSUL_HTTP_SSL") { "https" } else { "http" };
    let root = if address.contains("://") { address } else { format!("{scheme}://{address}") };
    let verify_by_default =
        environment.get("CONSUL_HTTP_SSL_VERIFY").is_none_or(|text| !matches!(text, "false" | "0"));
    let mut api = Api {
        validate_certs: options.flag("validate_certs", verify_by_default)?,
        ca_path: options
            .string_or_env(&["ca_path"], &["CONSUL_CACERT"])?
            .map(|path| environment.expand_path(&path)),
        ..Api::new("Consul", format!("{}/v1", root.trim_end_matches('/')), environment)
    };
    let path = |variable: &str| environment.get(variable).map(|path| environment.expand_path(path));
    api.client_certificate =
        path("CONSUL_CLIENT_CERT").map(|certificate| (certificate, path("CONSUL_CLIENT_KEY")));
    // Without its token, Consul silently omits the nodes that anonymous users may not see.
    let token = match (options.string(&["token"])?, path("CONSUL_HTTP_TOKEN_FILE")) {
        (None, Some(file)) => {
            let text = std::fs::read_to_string(&file).map_err(|e| {
                options.service_error(
                    Failure::new(format!("cannot read the token {}", file.display()))
                        .note(e.to_string()),
                )
            })?;
            Some(text.trim().to_owned())
        }
        (token, _) => token.or_else(|| environment.get("CONSUL_HTTP_TOKEN").map(str::to_owned)),
    };
    if let Some(token) = token {
        api.headers.push(("X-Consul-Token".into(), token));
    }
    let mut query = String::new();
    for (name, option, variable) in [
        ("dc", "datacenter", "CONSUL_DATACENTER"),
        ("ns", "namespace", "CONSUL_NAMESPACE"),
        ("partition", "partition", "CONSUL_PARTITION"),
        ("filter", "filter", ""),
    ] {
        if let Some(value) = options.string_or_env(&[option], &[variable])? {
            query += &format!("&{name}={}", percent_encode(&value));
        }
    }
    let query = query.trim_start_matches('&');
    let to_diagnostic = |failure: Box<Failure>| options.service_error(*failure);
    let nodes = api.get(&format!("/catalog/nodes?{query}")).map_err(to_diagnostic)?;
    let names: Vec<String> = nodes
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|node| node["Node"].as_str())
        .map(str::to_owned)
        .collect();
    // The filter applies only to the node list.
    let query: Vec<&str> = query.split('&').filter(|part| !part.starts_with("filter=")).collect();
    let query = query.join("&");
    let response = services::map_parallel(&names, |name| {
        api.get(&format!("/catalog/node-services/{}?{query}", percent_encode(name)))
    });
    Ok(Value::from_json(&Json::Array(response.map_err(to_diagnostic)?)))
}

/// Turns the fetched nodes that pass `filters` into inventory hosts, with a group for each service.
fn hosts(responses: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let mut found = Vec::new();
    for response in responses.as_list().unwrap_or_default() {
        let Some(node) = response.get("Node").filter(|node| node.truthy()) else { continue };
        let services = response.get("Services").and_then(Value::as_list).unwrap_or_default();
        let field = |object: &Value, name: &str| object.get(name).cloned().unwrap_or_default();
        let service_entry = |service: &Value| {
            let parts = [
                ("port", "Port"),
                ("address", "Address"),
                ("tags", "Tags"),
                ("meta", "Meta"),
                ("id", "ID"),
            ];
            (
                field(service, "Service").to_string(),
                Value::map(parts.map(|(name, consul_key)| (name, field(service, consul_key)))),
            )
        };
        let name = field(node, "Node").to_string();
        let vars = Map::from_iter([
            (Value::str("ansible_host"), field(node, "Address")),
            (Value::str("consul_datacenter"), field(node, "Datacenter")),
            (Value::str("consul_meta"), field(node, "Meta")),
            (Value::str("consul_addresses"), field(node, "TaggedAddresses")),
            (Value::str("consul_services"), Value::map(services.iter().map(service_entry))),
        ]);
        if options.all_conditions_hold("filters", &vars)? {
            // Add the node to a group for each of its services.
            let groups = services.iter().map(|service| {
                crate::formats::constructed::sanitize_group_name(
                    &field(service, "Service").to_string(),
                    false,
                )
            });
            found.push(FoundHost {
                names: vec![name],
                vars,
                groups: groups.collect(),
                ..FoundHost::default()
            });
        }
    }
    Ok(DiscoveredInventory { hosts: found, ..DiscoveredInventory::default() })
}

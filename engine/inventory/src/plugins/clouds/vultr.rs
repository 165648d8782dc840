//! `vultr.cloud.vultr`: Vultr instances.
//!
//! Sources: <https://docs.ansible.com/ansible/latest/collections/vultr/cloud/vultr_inventory.html>
//! for the options, <https://www.vultr.com/api/#operation/list-instances> for the API.

use crate::options::Options;
use crate::plugins::{CacheKeyInputs, DiscoveredInventory, FoundHost, Plugin};
use language::diagnostic::Result;
use protocol::value::Value;
use serde_json::Value as Json;
use services::{Api, percent_encode};
use std::time::Duration;

pub(in crate::plugins) const PLUGIN: Plugin = Plugin {
    name: "vultr.cloud.vultr",
    former_names: &["ngine_io.vultr.vultr"],
    file_suffixes: &["vultr", "vultr_hosts", "vultr_instances"],
    unsupported_options: &[],
    cache_key_inputs: CacheKeyInputs::from_env_prefixes(&["VULTR_"]),
    group: None,
    query_service,
    hosts,
};

const DEFAULT_ATTRIBUTES: [&str; 9] =
    ["id", "region", "label", "plan", "hostname", "main_ip", "v6_main_ip", "tags", "internal_ip"];

/// Fetches all cloud instances or bare-metal servers from Vultr's API.
fn query_service(options: &Options<'_>) -> Result<Value> {
    let token = options.required_string("Vultr", &["api_key"], &["VULTR_API_KEY"])?;
    let root = options
        .string_or_env(&["api_endpoint"], &["VULTR_API_ENDPOINT"])?
        .unwrap_or_else(|| "https://api.vultr.com/v2".into());
    let number = |name: &str, variable: &str, default: u64| {
        let env_value = options.environment.get(variable).and_then(|text| text.parse().ok());
        options.number(name, env_value.unwrap_or(default))
    };
    let api = Api {
        validate_certs: options.flag("validate_certs", true)?,
        timeout: Duration::from_secs(number("api_timeout", "VULTR_API_TIMEOUT", 180)?),
        ..Api::new("Vultr", root, &options.environment).with_bearer_token(&token)
    };
    let (kind, key) = match options.string(&["instance_type"])?.as_deref() {
        None | Some("cloud") => ("instances", "instances"),
        Some("bare_metal") => ("bare-metals", "bare_metals"),
        Some(other) => {
            return Err(options.invalid_option_error(
                "instance_type",
                "must be `cloud` or `bare_metal`",
                &Value::str(other),
            ));
        }
    };
    let path = format!(
        "/{kind}?per_page={}",
        number("api_results_per_page", "VULTR_API_RESULTS_PER_PAGE", 100)?
    );
    let next = |page: &Json| {
        let cursor =
            page.pointer("/meta/links/next")?.as_str().filter(|cursor| !cursor.is_empty())?;
        Some(format!("{path}&cursor={}", percent_encode(cursor)))
    };
    let found = api.collect_pages(&path, key, next);
    found
        .map(|found| Value::from_json(&Json::Array(found)))
        .map_err(|failure| options.service_error(*failure))
}

/// Turns the fetched instances that pass `filters` into inventory hosts.
fn hosts(response: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let prefix = options.string_or("variable_prefix", "vultr_")?;
    let mut found = Vec::new();
    for instance in response.as_list().unwrap_or_default() {
        let vars = options.select_attributes(instance, &DEFAULT_ATTRIBUTES, &prefix)?;
        if options.all_conditions_hold("filters", &vars)? {
            found.push(FoundHost {
                names: instance.get("label").map(ToString::to_string).into_iter().collect(),
                vars,
                ..FoundHost::default()
            });
        }
    }
    Ok(DiscoveredInventory { hosts: found, ..DiscoveredInventory::default() })
}

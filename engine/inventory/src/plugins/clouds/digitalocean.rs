//! `community.digitalocean.digitalocean`: DigitalOcean droplets.
//!
//! Sources:
//! <https://docs.ansible.com/ansible/latest/collections/community/digitalocean/digitalocean_inventory.html>
//! for the options, <https://docs.digitalocean.com/reference/api/reference/droplets/#droplets_list>
//! for the API.

use crate::options::Options;
use crate::plugins::{CacheKeyInputs, DiscoveredInventory, FoundHost, Plugin};
use language::diagnostic::Result;
use protocol::value::Value;
use serde_json::Value as Json;
use services::{Api, next_page_path};
use std::time::Duration;

pub(in crate::plugins) const PLUGIN: Plugin = Plugin {
    name: "community.digitalocean.digitalocean",
    former_names: &[],
    file_suffixes: &["do_hosts", "digitalocean", "digital_ocean"],
    unsupported_options: &[],
    cache_key_inputs: CacheKeyInputs::from_env_prefixes(&["DO_", "OAUTH_TOKEN"]),
    group: None,
    query_service,
    hosts,
};

/// Fetches all droplets from DigitalOcean's API.
fn query_service(options: &Options<'_>) -> Result<Value> {
    let variables = ["DO_API_TOKEN", "DO_API_KEY", "DO_OAUTH_TOKEN", "OAUTH_TOKEN"];
    let token =
        options.required_string("DigitalOcean", &["oauth_token", "api_token"], &variables)?;
    let root =
        options.string(&["baseurl"])?.unwrap_or_else(|| "https://api.digitalocean.com/v2".into());
    let api = Api {
        validate_certs: options.flag("validate_certs", true)?,
        timeout: Duration::from_secs(options.number("timeout", 30)?),
        ..Api::new("DigitalOcean", root, &options.environment).with_bearer_token(&token)
    };
    let path = format!("/droplets?per_page={}", options.number("pagination", 200)?);
    let found = api.collect_pages(&path, "droplets", |page| {
        next_page_path(&path, page.pointer("/links/pages/next"))
    });
    found
        .map(|found| Value::from_json(&Json::Array(found)))
        .map_err(|failure| options.service_error(*failure))
}

/// Turns the fetched droplets that pass `filters` into inventory hosts.
fn hosts(response: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let prefix = options.string_or("var_prefix", "do_")?;
    let mut found = Vec::new();
    for droplet in response.as_list().unwrap_or_default() {
        let vars = options.select_attributes(
            droplet,
            &["id", "name", "networks", "region", "size_slug"],
            &prefix,
        )?;
        if options.all_conditions_hold("filters", &vars)? {
            found.push(FoundHost {
                names: droplet.get("name").map(ToString::to_string).into_iter().collect(),
                vars,
                ..FoundHost::default()
            });
        }
    }
    Ok(DiscoveredInventory { hosts: found, ..DiscoveredInventory::default() })
}

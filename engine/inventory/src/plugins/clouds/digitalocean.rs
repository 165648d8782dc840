//! `community.digitalocean.digitalocean`: DigitalOcean droplets.
//!
//! Sources:
//! <https://docs.ansible.com/ansible/latest/collections/community/digitalocean/digitalocean_inventory.html>
//! for the options, <https://docs.digitalocean.com/reference/api/reference/droplets/#droplets_list>
//! for the API.

use crate::options::Options;
use crate::plugins::{DiscoveredInventory, FoundHost, Plugin, Selectors};
use language::diagnostic::Result;
use protocol::value::Value;
use serde_json::Value as Json;
use services::{Api, page_of};
use std::time::Duration;

pub(in crate::plugins) const PLUGIN: Plugin = Plugin {
    name: "community.digitalocean.digitalocean",
    former_names: &[],
    file_suffixes: &["do_hosts", "digitalocean", "digital_ocean"],
    unsupported_options: &[],
    selectors: Selectors::variables(&["DO_", "OAUTH_TOKEN"]),
    group: None,
    query_service,
    hosts,
};

/// Fetches all droplets from DigitalOcean's API.
fn query_service(options: &Options<'_>) -> Result<Value> {
    let variables = ["DO_API_TOKEN", "DO_API_KEY", "DO_OAUTH_TOKEN", "OAUTH_TOKEN"];
    let token = options.required_text("DigitalOcean", &["oauth_token", "api_token"], &variables)?;
    let root =
        options.text(&["baseurl"])?.unwrap_or_else(|| "https://api.digitalocean.com/v2".into());
    let api = Api {
        validate_certs: options.flag("validate_certs", true)?,
        timeout: Duration::from_secs(options.number("timeout", 30)?),
        ..Api::new("DigitalOcean", root, &options.environment).with_bearer_token(&token)
    };
    let path = format!("/droplets?per_page={}", options.number("pagination", 200)?);
    let found =
        api.pages(&path, "droplets", |page| page_of(&path, page.pointer("/links/pages/next")));
    found
        .map(|found| Value::from_json(&Json::Array(found)))
        .map_err(|failure| options.service_error(*failure))
}

/// Turns the fetched droplets that pass `filters` into inventory hosts.
fn hosts(response: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let prefix = options.text_or("var_prefix", "do_")?;
    let mut found = Vec::new();
    for droplet in response.as_list().unwrap_or_default() {
        let vars = options.attributes(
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

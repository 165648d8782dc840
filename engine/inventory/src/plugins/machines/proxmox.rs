//! `community.proxmox.proxmox`: the virtual machines and containers of a Proxmox cluster.
//!
//! Sources:
//! <https://docs.ansible.com/ansible/latest/collections/community/proxmox/proxmox_inventory.html>
//! for the options, <https://pve.proxmox.com/pve-docs/api-viewer/> for the API.

use crate::formats::constructed::PluginQuirks;
use crate::options::Options;
use crate::plugins::{
    CacheKeyInputs, DiscoveredInventory, FoundGroup, FoundHost, Plugin, get_path,
};
use language::diagnostic::Result;
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use services::{Api, Failure, percent_encode};

pub(in crate::plugins) const PLUGIN: Plugin = Plugin {
    name: "community.proxmox.proxmox",
    former_names: &["community.general.proxmox"],
    file_suffixes: &["proxmox"],
    unsupported_options: &[],
    cache_key_inputs: CacheKeyInputs::from_env_prefixes(&["PROXMOX_"]),
    group: None,
    query_service,
    hosts,
};

/// Guest types.
const GUEST_TYPES: [&str; 2] = ["lxc", "qemu"];

/// Returns a client for the Proxmox API, authenticated by password or API token.
fn authenticated_api<'a>(options: &'a Options<'_>) -> Result<Api<'a>> {
    let root = options
        .string_or_env(&["url"], &["PROXMOX_URL"])?
        .unwrap_or_else(|| "http://localhost:8006".into());
    let root = format!("{}/api2/json", root.trim_end_matches('/'));
    // `settled` lists the statuses not to retry. That includes 500: Proxmox uses it for permanent
    // conditions, such as a guest without an agent.
    let validate_certs = options.flag("validate_certs", true)?;
    let mut api =
        Api { validate_certs, settled: &[500], ..Api::new("Proxmox", root, &options.environment) };
    let user = options.required_string("Proxmox", &["user"], &["PROXMOX_USER"])?;
    let token = options.string_or_env(&["token_id"], &["PROXMOX_TOKEN_ID"])?;
    // A password takes precedence over a token.
    let has_password = options.string_or_env(&["password"], &["PROXMOX_PASSWORD"])?.is_some();
    if !has_password
        && let Some((id, secret)) =
            token.zip(options.string_or_env(&["token_secret"], &["PROXMOX_TOKEN_SECRET"])?)
    {
        api.headers.push(("Authorization".into(), format!("PVEAPIToken={user}!{id}={secret}")));
        return Ok(api);
    }
    let password = options.required_string("Proxmox", &["password"], &["PROXMOX_PASSWORD"])?;
    let form = format!("username={}&password={}", percent_encode(&user), percent_encode(&password));
    let response =
        api.send("POST", "/access/ticket", Some(("application/x-www-form-urlencoded", form)));
    let response =
        response.and_then(|response| services::parse_json_body(&response)).map_err(|failure| {
            match failure.status {
                Some(401) => options.service_error(
                    Failure::new(format!("Proxmox rejected the login of `{user}`"))
                        .hint("check `user`, with its realm, and `password`"),
                ),
                _ => options.service_error(*failure),
            }
        })?;
    let ticket = response.pointer("/data/ticket").and_then(Json::as_str).unwrap_or_default();
    api.headers.push(("Cookie".into(), format!("PVEAuthCookie={ticket}")));
    Ok(api)
}

/// Fetches the cluster's nodes, guests and pools and, depending on the options, the nodes' networks
/// and the guests' facts.
fn query_service(options: &Options<'_>) -> Result<Value> {
    if options.flag("qemu_extended_statuses", false)? && !options.flag("want_facts", false)? {
        return Err(
            options.service_error(Failure::new("`qemu_extended_statuses` requires `want_facts`"))
        );
    }
    let api = authenticated_api(options)?;
    let get = |path: &str| {
        api.get(path).map(|response| response.get("data").map(Value::from_json).unwrap_or_default())
    };
    let to_diagnostic = |failure: Box<Failure>| options.service_error(*failure);
    let text =
        |object: &Value, name: &str| object.get(name).map(ToString::to_string).unwrap_or_default();
    let items = |list: &Value| list.as_list().unwrap_or_default().to_vec();
    let nodes = items(&get("/nodes").map_err(to_diagnostic)?);
    let online: Vec<String> = nodes
        .iter()
        .filter(|node| text(node, "status") == "online")
        .map(|node| text(node, "node"))
        .collect();
    let wants_addresses = options.flag("want_proxmox_nodes_ansible_host", false)?
        && !options.flag("exclude_nodes", false)?;
    let networks = services::map_parallel(if wants_addresses { &online } else { &[] }, |node| {
        get(&format!("/nodes/{node}/network"))
    });
    let networks = online.iter().map(String::as_str).zip(networks.map_err(to_diagnostic)?);
    let requests: Vec<(&String, &str)> =
        online.iter().flat_map(|node| GUEST_TYPES.map(|kind| (node, kind))).collect();
    let guest_lists =
        services::map_parallel(&requests, |(node, kind)| get(&format!("/nodes/{node}/{kind}")))
            .map_err(to_diagnostic)?;
    let mut guests = Vec::new();
    for ((node, kind), list) in requests.iter().zip(&guest_lists) {
        for guest in items(list) {
            guests.push(Value::map([
                ("node", Value::str(node)),
                ("kind", Value::str(kind)),
                ("guest", guest),
            ]));
        }
    }
    let want_facts = options.flag("want_facts", false)?;
    if want_facts || options.flag("want_post_filter_facts", false)? {
        if !want_facts {
            let mut selected = Vec::new();
            for guest in guests {
                if options.no_condition_is_false("filters", &guest_vars(&guest, options)?)? {
                    selected.push(guest);
                }
            }
            guests = selected;
        }
        guests = services::map_parallel(&guests, |guest| Ok(with_facts(guest, &get, options)))
            .map_err(to_diagnostic)?;
    }
    let pools = items(&get("/pools").map_err(to_diagnostic)?);
    let pools = services::map_parallel(&pools, |pool| {
        let id = text(pool, "poolid");
        let members = get(&format!("/pools/{}", percent_encode(&id)))?;
        Ok(Value::map([
            ("name", Value::from(id)),
            ("members", members.get("members").cloned().unwrap_or_default()),
        ]))
    });
    Ok(Value::map([
        ("nodes", Value::list(nodes)),
        ("networks", Value::map(networks)),
        ("guests", Value::list(guests)),
        ("pools", Value::list(pools.map_err(to_diagnostic)?)),
    ]))
}

/// Returns a guest with its configuration, snapshots, status and interfaces added. A failed
/// request, for example because the guest has no agent, yields null.
fn with_facts(
    guest: &Value,
    get: &dyn Fn(&str) -> services::Result<Value>,
    options: &Options<'_>,
) -> Value {
    let mut details = guest.as_map().cloned().unwrap_or_default();
    let field_text = |field_path: &str| {
        get_path(guest, field_path).map(|value| value.to_string()).unwrap_or_default()
    };
    let root = format!(
        "/nodes/{}/{}/{}",
        field_text("node"),
        field_text("kind"),
        field_text("guest.vmid")
    );
    let mut add = |name: &'static str, path: &str| {
        let response = get(&format!("{root}/{path}")).unwrap_or_else(|failure| {
            // Many guests have no agent, and older releases cannot list a container's interfaces.
            if !path.ends_with("interfaces") {
                options.warn(format!(
                    "the facts of `{}` are incomplete: {}",
                    field_text("guest.name"),
                    failure.summary
                ));
            }
            Value::Null
        });
        details.insert(Value::str(name), response.clone());
        response
    };
    let config = add("config", "config");
    add("snapshots", "snapshot");
    let is_running = field_text("guest.status") == "running";
    if field_text("kind") == "lxc" {
        if is_running {
            add("interfaces", "interfaces");
        }
    } else {
        add("current", "status/current");
        let agent = config.get("agent").map(ToString::to_string).unwrap_or_default();
        if is_running && (agent.starts_with('1') || agent.contains("enabled=1")) {
            add("agent", "agent/network-get-interfaces");
        }
    }
    details.into()
}

/// Parses a configuration value such as `virtio=BC:24…,bridge=vmbr0` into a dictionary. A disk's
/// unnamed part becomes `disk_image`. Other values are returned unchanged.
fn parse_config_value(name: &str, value: &Value) -> Value {
    // A container's raw settings are a list of pairs.
    if let ("lxc", Some(pairs)) = (name, value.as_list()) {
        let setting = |pair: &Value| {
            let [key, value] = pair.as_list()? else { return None };
            Some((key.to_string().trim_start_matches("lxc.").to_owned(), value.clone()))
        };
        return Value::map(pairs.iter().filter_map(setting));
    }
    let Some(text) = value
        .as_str()
        .filter(|text| text.contains('=') && !matches!(name, "description" | "sshkeys"))
    else {
        return value.clone();
    };
    let kind = name.trim_end_matches(|c: char| c.is_ascii_digit());
    let is_disk =
        name == "rootfs" || kind != name && matches!(kind, "virtio" | "sata" | "ide" | "scsi");
    let mut parts = Map::default();
    for part in text.split(',') {
        match part.split_once('=') {
            Some((name, value)) => parts.insert(Value::str(name), Value::str(value)),
            None if is_disk => parts.insert(Value::str("disk_image"), Value::str(part)),
            None => return value.clone(),
        };
    }
    parts.into()
}

/// Returns a guest's host variables.
fn guest_vars(guest: &Value, options: &Options<'_>) -> Result<Map> {
    let prefix = options.string_or("facts_prefix", "proxmox_")?;
    let mut facts = Map::default();
    let mut add = |name: &str, value: Option<Value>| {
        let value = value.map(|value| (Value::from(prefixed_name(&prefix, name)), value));
        facts.extend(value);
    };
    let list = |field_path: &str| {
        get_path(guest, field_path).and_then(|found| found.as_list().map(<[Value]>::to_vec))
    };
    add("node", get_path(guest, "node"));
    add("vmtype", get_path(guest, "kind"));
    for name in ["vmid", "name", "status", "tags"] {
        add(name, get_path(guest, &format!("guest.{name}")));
    }
    add("template", Some(is_template(guest).into()));
    for (name, value) in guest.get("config").and_then(Value::as_map).into_iter().flatten() {
        add(&name.to_string(), Some(parse_config_value(&name.to_string(), value)));
    }
    let tags =
        get_path(guest, "config.tags").map(|tags| tags.to_string()).filter(|tags| !tags.is_empty());
    add(
        "tags_parsed",
        tags.map(|tags| Value::list(tags.split([',', ';']).map(|tag| Value::str(tag.trim())))),
    );
    add("qmpstatus", get_path(guest, "current.qmpstatus"));
    add("lxc_interfaces", list("interfaces").map(Value::list));
    let snapshot =
        |entry: &Value| entry.get("name").filter(|name| name.as_str() != Some("current")).cloned();
    add(
        "snapshots",
        list("snapshots").map(|snapshots| Value::list(snapshots.iter().filter_map(snapshot))),
    );
    let address = |entry: &Value| {
        Some(Value::from(format!("{}/{}", entry.get("ip-address")?, entry.get("prefix")?)))
    };
    let interface = |entry: &Value| {
        let addresses = entry.get("ip-addresses").and_then(Value::as_list).unwrap_or_default();
        let part = |name: &str| entry.get(name).cloned().unwrap_or_default();
        let addresses = Value::list(addresses.iter().filter_map(address));
        Value::map([
            ("name", part("name")),
            ("mac-address", part("hardware-address")),
            ("ip-addresses", addresses),
        ])
    };
    add(
        "agent_interfaces",
        list("agent.result").map(|interfaces| Value::list(interfaces.iter().map(interface))),
    );
    Ok(facts)
}

fn is_template(guest: &Value) -> bool {
    get_path(guest, "guest.template").is_some_and(|flag| flag.truthy())
}

/// Builds a group or variable name as Ansible's plugin does: `My Pool-1` becomes `mypool_1`.
fn prefixed_name(prefix: &str, name: &str) -> String {
    format!("{prefix}{}", name.to_lowercase())
        .replace(' ', "")
        .chars()
        .map(|c| if c.is_ascii_alphanumeric() { c } else { '_' })
        .collect()
}

/// Turns the fetched nodes and guests into inventory hosts, grouped by kind, node, status and pool.
fn hosts(response: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let list = |name: &str| response.get(name).and_then(Value::as_list).unwrap_or_default();
    let prefix = options.string_or("group_prefix", "proxmox_")?;
    let group_name = |name: &str| prefixed_name(&prefix, name);
    let text = |object: &Value, field_path: &str| {
        get_path(object, field_path).map(|value| value.to_string()).unwrap_or_default()
    };
    let extended_statuses =
        options.flag("want_facts", false)? && options.flag("qemu_extended_statuses", false)?;
    let is_already_filtered =
        !options.flag("want_facts", false)? && options.flag("want_post_filter_facts", false)?;
    let mut groups: Vec<String> =
        ["all_lxc", "all_qemu", "all_running", "all_stopped", "all_templates"]
            .map(&group_name)
            .to_vec();
    groups.extend(
        ["all_prelaunch", "all_paused"]
            .iter()
            .filter(|_| extended_statuses)
            .map(|name| group_name(name)),
    );
    let mut found: Vec<FoundHost> = Vec::new();
    let mut quirks = PluginQuirks::default();
    let exclude_nodes = options.flag("exclude_nodes", false)?;
    for node in list("nodes") {
        let name = text(node, "node");
        if text(node, "status") == "online" {
            groups.extend(GUEST_TYPES.map(|kind| group_name(&format!("{name}_{kind}"))));
        }
        if !exclude_nodes {
            let interfaces = response
                .get("networks")
                .and_then(|all| all.get(&name))
                .and_then(Value::as_list)
                .unwrap_or_default();
            // The API lists interfaces in no fixed order. The one with the gateway is reachable.
            let address = interfaces
                .iter()
                .filter(|interface| {
                    interface.get("active").is_some_and(Value::truthy)
                        && interface.get("address").is_some()
                })
                .min_by_key(|interface| {
                    (interface.get("gateway").is_none(), text(interface, "iface"))
                })
                .and_then(|interface| interface.get("address"))
                .cloned();
            // `groups` and `keyed_groups` are meant for guests, so do not apply them to nodes.
            quirks.compose_only.insert(name.clone());
            let vars =
                address.map(|address| (Value::str("ansible_host"), address)).into_iter().collect();
            found.push(FoundHost {
                names: vec![name],
                vars,
                groups: vec![group_name("nodes")],
                ..FoundHost::default()
            });
        }
    }
    for guest in list("guests") {
        let vars = guest_vars(guest, options)?;
        if !is_already_filtered && !options.no_condition_is_false("filters", &vars)? {
            continue;
        }
        let kind = text(guest, "kind");
        let status = match text(guest, "current.qmpstatus") {
            status if extended_statuses && matches!(status.as_str(), "prelaunch" | "paused") => {
                status
            }
            _ => text(guest, "guest.status"),
        };
        let unprefixed_groups = match is_template(guest) {
            true => vec!["all_templates".to_owned()],
            false => vec![
                format!("all_{kind}"),
                format!("{}_{kind}", text(guest, "node")),
                format!("all_{status}"),
            ],
        };
        let mut groups: Vec<String> =
            unprefixed_groups.iter().map(|name| group_name(name)).collect();
        for pool in list("pools") {
            let members = pool.get("members").and_then(Value::as_list).unwrap_or_default();
            if members.iter().any(|member| {
                member.get("vmid").is_some() && text(member, "vmid") == text(guest, "guest.vmid")
            }) {
                groups.push(group_name(&format!("pool_{}", text(pool, "name"))));
            }
        }
        found.push(FoundHost {
            names: vec![text(guest, "guest.name")],
            vars,
            groups,
            ..FoundHost::default()
        });
    }
    groups.extend(
        list("pools").iter().map(|pool| group_name(&format!("pool_{}", text(pool, "name")))),
    );
    let groups = groups
        .into_iter()
        .map(|name| FoundGroup { name, children: Vec::new(), vars: Map::default() })
        .collect();
    Ok(DiscoveredInventory { hosts: found, groups, quirks, ..DiscoveredInventory::default() })
}

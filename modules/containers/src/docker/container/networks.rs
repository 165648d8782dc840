//! Connects a container to the networks that its task requests.

use super::super::compare::{Shape, Strictness};
use super::super::{json_at, suboption, to_docker_string};
use super::Args;
use super::comparisons::Comparisons;
use host::Host;
use host::clients::docker::{DockerRequest, Engine, url_encode};
use protocol::arguments::FromValue;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use serde_json::{Value as Json, json};

/// A network that the container should be connected to.
#[derive(Debug, Clone)]
pub(super) struct WantedNetwork {
    /// The network's name, as written in the task.
    pub(super) name: String,
    /// The endpoint settings, in the format of the Docker API.
    pub(super) endpoint: Json,
}

/// Converts the task's `networks` to names with endpoint settings for Docker's API.
pub(super) fn wanted_networks(args: &Args) -> Result<Vec<WantedNetwork>, ModuleError> {
    let mut all = Vec::new();
    for map in args.networks.iter().flatten() {
        let name = suboption(map, "name")
            .map(to_docker_string)
            .ok_or_else(|| Failure::new("networks: `name` is required"))?;
        let list = |key: &str| suboption(map, key).map(Vec::<String>::from_value).transpose();
        let mut endpoint = json!({});
        for (key, path) in [
            ("ipv4_address", "IPAMConfig.IPv4Address"),
            ("ipv6_address", "IPAMConfig.IPv6Address"),
            ("mac_address", "MacAddress"),
        ] {
            if let Some(value) = suboption(map, key) {
                super::set_at_path(&mut endpoint, path, json!(to_docker_string(value)));
            }
        }
        for (key, path) in [("aliases", "Aliases"), ("links", "Links")] {
            if let Some(names) =
                list(key).map_err(|why| ModuleError::failed(format!("networks: {key} {why}")))?
            {
                endpoint[path] = json!(names);
            }
        }
        all.push(WantedNetwork { name, endpoint });
    }
    Ok(all)
}

/// The changes needed to a container's network connections.
#[derive(Debug, Default)]
pub(super) struct NetworkChanges {
    /// Networks to disconnect from.
    pub(super) disconnect: Vec<String>,
    /// Networks to connect to.
    pub(super) connect: Vec<WantedNetwork>,
    /// The network names before and after, for the diff.
    pub(super) diff: (Vec<String>, Vec<String>),
}

impl NetworkChanges {
    pub(super) fn is_empty(&self) -> bool {
        self.disconnect.is_empty() && self.connect.is_empty()
    }

    /// Returns the networks to disconnect from and connect to so that an existing container matches
    /// the task, honouring `comparisons`.
    pub(super) fn for_existing(
        args: &Args,
        wanted: &[WantedNetwork],
        container: &Json,
        comparisons: &Comparisons,
    ) -> NetworkChanges {
        let strictness = comparisons.strictness_for("networks", Shape::Set);
        if args.networks.is_none() && strictness != Strictness::Strict
            || strictness == Strictness::Ignore
        {
            return NetworkChanges::default();
        }
        NetworkChanges::compute(
            wanted,
            container,
            strictness == Strictness::Strict && args.networks.is_some(),
        )
    }

    /// Returns the steps that connect a container to the `wanted` networks, reconnecting where
    /// settings differ; `is_exclusive` also disconnects it from all others.
    pub(super) fn compute(
        wanted: &[WantedNetwork],
        container: &Json,
        is_exclusive: bool,
    ) -> NetworkChanges {
        let mut changes = NetworkChanges::default();
        // A container that shares the network stack of another container or the host has no
        // networks of its own.
        let existing =
            json_at(container, "NetworkSettings.Networks").as_object().cloned().unwrap_or_default();
        changes.diff.0 = existing.keys().cloned().collect();
        changes.diff.1 = changes.diff.0.clone();
        for network in wanted {
            match existing.get(&network.name) {
                Some(endpoint) if endpoint_matches(&network.endpoint, endpoint) => {}
                Some(_) => {
                    changes.disconnect.push(network.name.clone());
                    changes.connect.push(network.clone());
                }
                None => {
                    changes.connect.push(network.clone());
                    changes.diff.1.push(network.name.clone());
                }
            }
        }
        if is_exclusive {
            let unwanted =
                existing.keys().filter(|name| !wanted.iter().any(|w| w.name == **name)).cloned();
            changes.disconnect.extend(unwanted);
            changes.diff.1.retain(|name| wanted.iter().any(|w| w.name == *name));
        }
        changes
    }

    /// Applies the changes to the container `id`: first the disconnections, then the connections.
    pub(super) fn apply(
        &self,
        id: &str,
        engine: &Engine,
        host: &mut Host,
    ) -> Result<(), ModuleError> {
        for name in &self.disconnect {
            disconnect(name, id, engine, host)?;
        }
        for network in &self.connect {
            connect(network, id, engine, host)?;
        }
        Ok(())
    }
}

/// Returns true if the endpoint has the requested settings. Settings that the task omits are
/// ignored.
fn endpoint_matches(wanted: &Json, existing: &Json) -> bool {
    let address_matches = |path: &str, actual: &str| match json_at(wanted, path).as_str() {
        None => true,
        Some(text) => {
            let same = |other: &Json| other.as_str().is_some_and(|other| same_address(text, other));
            same(json_at(existing, path)) || same(json_at(existing, actual))
        }
    };
    let names = |json: &Json| {
        json.as_array()
            .into_iter()
            .flatten()
            .filter_map(Json::as_str)
            .map(str::to_string)
            .collect::<Vec<_>>()
    };
    let contains_all =
        |key: &str| names(&wanted[key]).iter().all(|name| names(&existing[key]).contains(name));
    let mac =
        |json: &Json| json["MacAddress"].as_str().map(|mac| mac.to_lowercase().replace('-', ":"));
    address_matches("IPAMConfig.IPv4Address", "IPAddress")
        && address_matches("IPAMConfig.IPv6Address", "GlobalIPv6Address")
        && contains_all("Aliases")
        && contains_all("Links")
        && (wanted["MacAddress"].is_null() || mac(wanted) == mac(existing))
}

fn same_address(a: &str, b: &str) -> bool {
    match (a.parse::<std::net::IpAddr>(), b.parse::<std::net::IpAddr>()) {
        (Ok(a), Ok(b)) => a == b,
        _ => a == b,
    }
}

/// Disconnects a container from a network.
pub(super) fn disconnect(
    name: &str,
    id: &str,
    engine: &Engine,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let call = DockerRequest::post(
        format!("/networks/{}/disconnect", url_encode(name)),
        &json!({"Container": id}),
    );
    host.docker_modify(engine, &call)?
        .map(|a| a.require_success(&format!("Error disconnecting container from network {name}")))
        .transpose()
        .map(|_| ())
}

/// Connects a container to a network.
fn connect(
    network: &WantedNetwork,
    id: &str,
    engine: &Engine,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let body = json!({"Container": id, "EndpointConfig": network.endpoint});
    let call =
        DockerRequest::post(format!("/networks/{}/connect", url_encode(&network.name)), &body);
    let error_context = format!("Error connecting container to network {}", network.name);
    host.docker_modify(engine, &call)?
        .map(|a| a.require_success(&error_context))
        .transpose()
        .map(|_| ())
}

/// Returns the host address for published ports that name none: `default_host_ip`, else the first
/// binding address set on a bridge network, else `0.0.0.0`. Empty if no ports are published.
pub(super) fn default_host_ip(
    args: &Args,
    wanted: &[WantedNetwork],
    engine: &Engine,
    host: &mut Host,
) -> Result<String, ModuleError> {
    if args.published_ports.is_none() {
        return Ok(String::new());
    }
    if let Some(ip) = &args.default_host_ip {
        return Ok(ip.clone());
    }
    let names = wanted.iter().map(|w| w.name.as_str()).chain(["bridge"]);
    for name in names {
        // A network that this plan creates cannot be queried for the option.
        if host.planned_state("network", name).is_some() {
            continue;
        }
        let network = host
            .docker_get(engine, &format!("/networks/{}", url_encode(name)))?
            .unwrap_or_default();
        let option = network
            .get("Options")
            .and_then(|o| o.get("com.docker.network.bridge.host_binding_ipv4"))
            .and_then(Json::as_str);
        if let Some(ip) = option.filter(|_| network["Driver"] == "bridge") {
            return Ok(ip.to_string());
        }
    }
    Ok("0.0.0.0".into())
}

/// Returns `network_mode`, defaulting to the first network's name with `networks_cli_compatible`.
pub(super) fn network_mode(args: &Args) -> Option<String> {
    let first =
        args.networks.as_ref().filter(|_| args.networks_cli_compatible).and_then(|n| n.first());
    args.network_mode
        .clone()
        .or_else(|| first.and_then(|map| suboption(map, "name").map(to_docker_string)))
}

/// Predicts, for a plan, the container's map from network name to endpoint settings.
pub(super) fn predict_endpoints(wanted: &[WantedNetwork], mode: Option<&str>) -> Value {
    let mode_network = mode
        .filter(|m| !m.starts_with("container:"))
        .map(|m| if m == "default" { "bridge" } else { m });
    let primary = mode_network
        .or(wanted.is_empty().then_some("bridge"))
        .map(|name| (name.to_string(), Value::map::<&str>([])));
    let requested = wanted.iter().map(|w| (w.name.clone(), Value::from_json(&w.endpoint)));
    Value::map(primary.into_iter().chain(requested))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matching_network_connections() {
        let existing = json!({"IPAMConfig": {"IPv4Address": "10.0.0.2"}, "Aliases": ["web", "abc"], "Links": null, "GlobalIPv6Address": "fd00::1"});
        for (wanted, met) in [
            (json!({}), true),
            (json!({"IPAMConfig": {"IPv4Address": "10.0.0.2"}}), true),
            (json!({"IPAMConfig": {"IPv4Address": "10.0.0.3"}}), false),
            (json!({"IPAMConfig": {"IPv6Address": "fd00:0::1"}}), true),
            (json!({"Aliases": ["web"]}), true),
            (json!({"Aliases": ["db"]}), false),
            (json!({"Links": ["db:db"]}), false),
            (json!({"Links": []}), true),
        ] {
            assert_eq!(endpoint_matches(&wanted, &existing), met, "{wanted}");
        }
    }
}

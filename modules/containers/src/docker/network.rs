//! The `docker_network` module: manages Docker networks and the containers connected to them.

use super::compare::{Shape, Strictness, satisfies};
use super::{
    api_minor_version, json_at, json_to_value, suboption, to_docker_string, to_string_map,
};
use crate::arguments;
use contract::module;
use host::Host;
use host::clients::docker::{DockerRequest, Engine, url_encode};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};
use std::net::IpAddr;

mod recreate;

use recreate::{connect, copy_omitted_settings, create_network, disconnect, list_members, replace};

choices! { pub enum Scope { Local = "local", Global = "global", Swarm = "swarm" } }
choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        /// Name of the network.
        name ["network_name"]: String,
        /// Whether the network should exist.
        state: State = State::Present,
        /// Network driver.
        driver: String = "bridge".to_string(),
        /// Options for the network driver.
        driver_options: Map = Map::default(),
        /// IP address management (IPAM) driver.
        ipam_driver: Option<String>,
        /// Options for the IPAM driver.
        ipam_driver_options: Option<Map>,
        /// Address pools, each with `subnet`, `iprange`, `gateway` and `aux_addresses`.
        ipam_config: Option<Vec<Map>> {
            /// Subnet in CIDR notation, such as `172.30.0.0/24`.
            subnet: Option<String>,
            /// Range within the subnet from which containers are assigned addresses.
            iprange: Option<String>,
            /// Address of the gateway.
            gateway: Option<String>,
            /// Reserved addresses that are not assigned to containers, as a dictionary from name to
            /// address.
            aux_addresses: Option<Map>,
        },
        /// Enable IPv4.
        enable_ipv4: Option<bool>,
        /// Enable IPv6.
        enable_ipv6: Option<bool>,
        /// Isolate the network from external networks.
        internal: Option<bool>,
        /// Scope of the network.
        scope: Option<Scope>,
        /// Allow standalone containers to connect to a swarm network.
        attachable: Option<bool>,
        /// Use the network for the swarm's routing mesh.
        ingress: Option<bool>,
        /// Create a network that only holds configuration for other networks.
        config_only: Option<bool>,
        /// Network to take the configuration from.
        config_from: Option<String>,
        /// Labels of the network.
        labels: Map = Map::default(),
        /// Names or IDs of the containers to connect. Missing containers cause a warning. If the
        /// list is empty, existing connections are left unchanged.
        connected ["containers"]: Vec<String> = Vec::new(),
        /// Keep containers that are not listed in `connected`, instead of disconnecting them.
        appends ["incremental"]: bool = false,
        /// Recreate the network on every run.
        force: bool = false,
    } with docker connection
}

module! {
    name: "docker_network", collection: "community.docker", aliases: [], effects: World,
    traits: [prune_argument = Some(("state", "absent"))],
    resources: |task| {
        task.resources(Kind::Network, "{name}")
            .recreated_to_set(&[
                "attachable", "driver", "driver_options", "enable_ipv6", "internal", "ipam_config",
                "ipam_driver", "ipam_driver_options", "labels",
            ])
            .recreated_if(task.flag("force"))
    },
    doc: "Manages Docker networks. A network whose settings differ is recreated, and its \
          containers are reconnected. If the task lists containers, all others are disconnected \
          unless `appends` is set.",
    examples: [
        r#"{"name": "back", "ipam_config": [{"subnet": "172.30.0.0/24", "gateway": "172.30.0.1"}], "labels": {"tier": "back"}}"#,
        r#"{"name": "back", "connected": ["db"], "appends": true}"#,
        r#"{"name": "old", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    let path = format!("/networks/{}", url_encode(&args.name));
    host.declare_resource("network", args.name.as_str(), args.state == State::Absent);
    let existing = match host.planned_state("network", &args.name) {
        Some(planned_state) => planned_state.to_json(),
        None => host.docker_get(&engine, &path)?.unwrap_or_default(),
    };
    let old_members = running_containers(&existing);
    let matches_container = |(id, name): &(String, String), wanted: &str| {
        name == wanted || id == wanted || wanted.len() >= 12 && id.starts_with(wanted)
    };
    let disconnect_container =
        |host: &mut Host, container_ref: &str| disconnect(&args.name, container_ref, &engine, host);
    let remove = |host: &mut Host| {
        for (_, name) in &old_members {
            disconnect_container(host, name)?;
        }
        let response = host.docker_modify(&engine, &DockerRequest::new("DELETE", path.as_str()))?;
        response
            .map(|a| a.require_success(&format!("cannot remove the network {}", args.name)))
            .transpose()
            .map(|_| ())
    };
    if args.state == State::Absent {
        if !existing.is_null() {
            let change = Change::new(Action::Delete, Kind::Network, args.name.as_str()).field(
                "driver",
                json_to_value(&existing["Driver"]),
                Value::Null,
            );
            host.perform_change(change, Value::Null, remove)?;
        }
        return Ok(Outcome::new().with("network", Value::map::<&str>([])));
    }
    let mut body = create_request_body(args)?;
    args.enable_ipv4.map(|_| require_ipv4_option(&engine, host)).transpose()?;
    let differing =
        if existing.is_null() { Vec::new() } else { differing_options(args, &body, &existing) };
    let must_recreate = !existing.is_null() && (args.force || !differing.is_empty());
    let members = if must_recreate { list_members(&existing, &engine, host)? } else { Vec::new() };
    // Include stopped containers, which could no longer start after the network is recreated.
    let old_members: Vec<(String, String)> = if must_recreate {
        members.iter().map(|m| (m.id.clone(), m.name.clone())).collect()
    } else {
        old_members.clone()
    };
    if must_recreate {
        copy_omitted_settings(args, &mut body, &existing);
    }
    let remaining: Vec<&(String, String)> =
        if must_recreate || existing.is_null() { Vec::new() } else { old_members.iter().collect() };
    let mut joining = Vec::new();
    for name in
        args.connected.iter().filter(|name| !remaining.iter().any(|m| matches_container(m, name)))
    {
        if container_exists(name, &engine, host)? {
            joining.push(name);
        } else {
            host.warn(format!(
                "cannot connect {name} to the network {}: the container does not exist",
                args.name
            ));
        }
    }
    // Reconnect the containers of a recreated network, unless the task lists its members
    // exhaustively.
    let should_rejoin = |m: &&(String, String)| {
        must_recreate
            && (args.connected.is_empty() || args.appends)
            && !joining.iter().any(|name| matches_container(m, name))
    };
    let rejoining: Vec<&String> =
        old_members.iter().filter(should_rejoin).map(|(_, name)| name).collect();
    joining.extend(rejoining);
    let leaving: Vec<&String> = remaining
        .iter()
        .filter(|m| {
            !args.appends
                && !args.connected.is_empty()
                && !args.connected.iter().any(|name| matches_container(m, name))
        })
        .map(|(_, name)| name)
        .collect();
    let mut change = Change::new(
        if existing.is_null() { Action::Create } else { Action::Update },
        Kind::Network,
        args.name.as_str(),
    );
    if existing.is_null() {
        change = change.field("driver", Value::Null, args.driver.as_str());
        for (name, given) in [("driver_options", &args.driver_options), ("labels", &args.labels)] {
            if !given.is_empty() {
                change = change.field(name, Value::Null, given.clone());
            }
        }
        if let Some(config) = &args.ipam_config {
            change = change.field("ipam_config", Value::Null, config.clone());
        }
    }
    for (option, before, after) in &differing {
        change = change.field(option, json_to_value(before), json_to_value(after));
    }
    let addresses_outside: Vec<String> =
        members.iter().flat_map(|member| member.addresses_outside_subnets(&body)).collect();
    if !addresses_outside.is_empty() {
        change = change.field("addresses", addresses_outside, Value::Null);
    }
    if must_recreate {
        change = change.field("recreated", false, true);
    }
    if !joining.is_empty() || !leaving.is_empty() {
        let names: Vec<String> = old_members.iter().map(|(_, name)| name.clone()).collect();
        let mut after: Vec<String> = remaining
            .iter()
            .map(|(_, name)| name.clone())
            .filter(|name| !leaving.contains(&name))
            .collect();
        after.extend(joining.iter().map(|name| name.to_string()));
        change = change.field("connected", names, after);
    }
    if !change.fields.is_empty() {
        let planned = predict_inspection(&body, &existing, &joining, &leaving, must_recreate);
        host.perform_change(change, Value::from_json(&planned), |host| {
            if must_recreate {
                let joining: Vec<(&str, Json)> = joining
                    .iter()
                    .map(|name| {
                        let member = members.iter().find(|member| {
                            matches_container(&(member.id.clone(), member.name.clone()), name)
                        });
                        (
                            name.as_str(),
                            member.map_or_else(|| json!({}), |member| member.endpoint_for(&body)),
                        )
                    })
                    .collect();
                return replace(&existing, &members, &body, &joining, &engine, host);
            }
            if existing.is_null() {
                create_network(&body, &engine, host)?;
            }
            for name in leaving.iter().chain(&[]) {
                disconnect_container(host, name)?;
            }
            joining.iter().try_for_each(|name| connect(&args.name, name, &json!({}), &engine, host))
        })?;
    }
    if host.planned_state("network", &args.name).is_some() {
        return Ok(Outcome::new().with_unknown("network"));
    }
    let network = host.docker_get(&engine, &path)?.unwrap_or_default();
    Ok(Outcome::new().with("network", json_to_value(&network)))
}

/// Returns the ID and name of each running container in an inspected network.
fn running_containers(network: &Json) -> Vec<(String, String)> {
    let all = network["Containers"].as_object().into_iter().flatten();
    all.map(|(id, c)| (id.clone(), c["Name"].as_str().unwrap_or_default().to_string())).collect()
}

/// Returns true if the container exists or the plan creates it.
fn container_exists(name: &str, engine: &Engine, host: &mut Host) -> Result<bool, ModuleError> {
    match host.planned_state("container", name) {
        Some(planned_state) => Ok(planned_state != Value::Null),
        None => Ok(host
            .docker_get(engine, &format!("/containers/{}/json", url_encode(name)))?
            .is_some()),
    }
}

/// Fails if the Docker API is older than 1.47, which would silently ignore `enable_ipv4`.
fn require_ipv4_option(engine: &Engine, host: &mut Host) -> Result<(), ModuleError> {
    match api_minor_version(engine, host)? {
        minor @ 1..47 => Err(ModuleError::failed(format!(
            "Docker API version is 1.{minor}. Minimum version required is 1.47 to set enable_ipv4 option."
        ))),
        _ => Ok(()),
    }
}

/// Builds the body of the request that creates the network.
fn create_request_body(args: &Args) -> Result<Json, ModuleError> {
    let mut body = json!({"Name": args.name, "Driver": args.driver, "Options": to_string_map(&args.driver_options), "CheckDuplicate": true});
    let mut ipam = json!({});
    if let Some(driver) = &args.ipam_driver {
        ipam["Driver"] = json!(driver);
    }
    if let Some(options) = &args.ipam_driver_options {
        ipam["Options"] = to_string_map(options);
    }
    if let Some(config) = &args.ipam_config {
        let blocks = config.iter().map(to_ipam_pool).collect::<Result<Vec<_>, _>>()?;
        ipam["Config"] = json!(blocks);
    }
    if ipam != json!({}) {
        body["IPAM"] = ipam;
    }
    for (key, flag) in [
        ("EnableIPv4", args.enable_ipv4),
        ("EnableIPv6", args.enable_ipv6),
        ("Internal", args.internal),
        ("Attachable", args.attachable),
        ("Ingress", args.ingress),
        ("ConfigOnly", args.config_only),
    ] {
        if let Some(flag) = flag {
            body[key] = json!(flag);
        }
    }
    if let Some(scope) = args.scope {
        body["Scope"] = json!(scope.word());
    }
    if let Some(from) = &args.config_from {
        body["ConfigFrom"] = json!({"Network": from});
    }
    if !args.labels.is_empty() {
        body["Labels"] = to_string_map(&args.labels);
    }
    Ok(body)
}

/// Converts one entry of `ipam_config` to the form of Docker's API, validating its subnet.
fn to_ipam_pool(entry: &Map) -> Result<Json, ModuleError> {
    let mut out = json!({});
    for (name, key) in [("subnet", "Subnet"), ("iprange", "IPRange"), ("gateway", "Gateway")] {
        if let Some(given) = suboption(entry, name) {
            out[key] = json!(to_docker_string(given));
        }
    }
    if let Some(subnet) = out["Subnet"].as_str().filter(|subnet| !is_cidr(subnet)) {
        return Err(ModuleError::failed(format!("\"{subnet}\" is not a valid CIDR")));
    }
    if let Some(aux_addresses) = suboption(entry, "aux_addresses").and_then(Value::as_map) {
        out["AuxiliaryAddresses"] = to_string_map(aux_addresses);
    }
    Ok(out)
}

/// Returns true if the string is valid CIDR notation, such as `10.0.0.0/24`.
fn is_cidr(text: &str) -> bool {
    let Some((address, bits)) = text.split_once('/') else { return false };
    let max_prefix = match address.parse() {
        Ok(IpAddr::V4(_)) => 32,
        Ok(IpAddr::V6(_)) => 128,
        Err(_) => return false,
    };
    bits.parse::<u8>().is_ok_and(|bits| bits <= max_prefix)
}

/// Returns the options in which the network differs from the task, as tuples of name, current and
/// wanted value.
fn differing_options(args: &Args, body: &Json, existing: &Json) -> Vec<(&'static str, Json, Json)> {
    let mut out = Vec::new();
    let mut compare_option = |option, path: &str, shape| {
        let (wanted, actual) = (json_at(body, path), json_at(existing, path));
        if !wanted.is_null() && !satisfies(shape, shape_strictness(shape), wanted, actual) {
            out.push((option, actual.clone(), wanted.clone()));
        }
    };
    // A `config_from` network takes its settings from the other network, and a `config_only`
    // network has no driver.
    if args.config_from.is_none() && args.config_only != Some(true) {
        compare_option("driver", "Driver", Shape::Value);
    }
    compare_option("driver_options", "Options", Shape::Dict);
    compare_option("ipam_driver", "IPAM.Driver", Shape::Value);
    compare_option("ipam_driver_options", "IPAM.Options", Shape::Dict);
    compare_option("ipam_config", "IPAM.Config", Shape::Set);
    compare_option("enable_ipv4", "EnableIPv4", Shape::Value);
    compare_option("enable_ipv6", "EnableIPv6", Shape::Value);
    compare_option("internal", "Internal", Shape::Value);
    compare_option("attachable", "Attachable", Shape::Value);
    compare_option("ingress", "Ingress", Shape::Value);
    compare_option("config_only", "ConfigOnly", Shape::Value);
    compare_option("scope", "Scope", Shape::Value);
    compare_option("config_from", "ConfigFrom.Network", Shape::Value);
    compare_option("labels", "Labels", Shape::Dict);
    out
}

fn shape_strictness(shape: Shape) -> Strictness {
    shape.default_strictness()
}

/// Predicts the network's inspection data after this task, for later tasks of a plan.
/// `must_recreate` is true if it is recreated.
fn predict_inspection(
    body: &Json,
    existing: &Json,
    joining: &[&String],
    leaving: &[&String],
    must_recreate: bool,
) -> Json {
    let mut planned =
        if existing.is_null() || must_recreate { body.clone() } else { existing.clone() };
    let mut members = if must_recreate {
        serde_json::Map::new()
    } else {
        planned["Containers"].as_object().cloned().unwrap_or_default()
    };
    members.retain(|_, c| !leaving.iter().any(|name| c["Name"] == **name));
    for name in joining {
        members.insert(name.to_string(), json!({"Name": name}));
    }
    planned["Containers"] = Json::Object(members);
    planned
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;

    fn args(json: Json) -> Args {
        Args::parse("docker_network", Value::from_json(&json).as_map().unwrap()).unwrap()
    }

    #[test]
    fn differences() {
        let existing = json!({"Driver": "bridge", "Options": {"a": "1", "b": "2"}, "Internal": false, "EnableIPv6": false, "Labels": {},
            "IPAM": {"Driver": "default", "Config": [{"Subnet": "10.0.0.0/24", "Gateway": "10.0.0.1"}]}});
        let of = |json: Json| {
            let args = args(json);
            differing_options(&args, &create_request_body(&args).unwrap(), &existing)
                .iter()
                .map(|d| d.0)
                .collect::<Vec<_>>()
        };
        assert_eq!(of(json!({"name": "n"})), [""; 0]);
        assert_eq!(of(json!({"name": "n", "driver_options": {"a": 1}})), [""; 0]);
        assert_eq!(
            of(json!({"name": "n", "driver_options": {"a": 2}, "internal": true})),
            ["driver_options", "internal"]
        );
        assert_eq!(of(json!({"name": "n", "ipam_config": [{"subnet": "10.0.0.0/24"}]})), [""; 0]);
        assert_eq!(
            of(json!({"name": "n", "ipam_config": [{"subnet": "10.1.0.0/24"}]})),
            ["ipam_config"]
        );
        assert_eq!(
            of(json!({"name": "n", "driver": "overlay", "labels": {"x": true}})),
            ["driver", "labels"]
        );
        let given = json!({"name": "n", "ipam_config": [{"subnett": "x"}]});
        assert!(Args::parse("docker_network", Value::from_json(&given).as_map().unwrap()).is_err());
    }
}

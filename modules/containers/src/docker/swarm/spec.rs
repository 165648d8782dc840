//! Builds a service's spec from a task's options.

use super::service::{Args, Mode};
use crate::docker::compare::{Shape, Strictness};
use crate::docker::swarm::service_info::{ROLLBACK_SUBOPTIONS, spec_path_and_shape};
use crate::docker::{
    env_pairs, json_at, parse_bytes, parse_duration_nanos, suboption, to_docker_string,
    to_string_map,
};
use host::Host;
use host::clients::docker::{DockerRequest, Engine, url_encode};
use protocol::arguments::FromValue;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};

/// One service option that the task sets.
pub(super) struct ServiceOption {
    /// The option's name in `service_info::SERVICE_OPTIONS`.
    pub(super) name: &'static str,
    /// The path in the service's spec.
    pub(super) path: &'static str,
    /// The requested value.
    pub(super) wanted: Json,
    /// The data shape, which determines how the option is compared.
    pub(super) shape: Shape,
}

impl ServiceOption {
    /// Returns this option's current value in a service's spec. The image's digest is dropped
    /// unless the wanted image has one.
    pub(super) fn current_value(&self, spec: &Json) -> Json {
        let existing = json_at(spec, self.path);
        match (self.name, existing.as_str()) {
            // Docker appends the resolved digest to the image name.
            ("image", Some(name)) if !self.wanted.as_str().unwrap_or_default().contains('@') => {
                json!(name.split('@').next())
            }
            // Docker keeps the spelling of the client that set them, such as Ansible.
            ("cap_add" | "cap_drop", _) => existing.as_array().map_or(Json::Null, |names| {
                names.iter().filter_map(Json::as_str).map(full_capability_name).collect()
            }),
            _ => existing.clone(),
        }
    }
    /// Returns how this option is compared: strictly, except that `healthcheck` and
    /// `rollback_config` may have further keys.
    pub(super) fn strictness(&self) -> Strictness {
        match self.name {
            "healthcheck" | "rollback_config" => Strictness::AllowMorePresent,
            _ => Strictness::Strict,
        }
    }
}

/// Spells a capability as Docker's CLI does: `CAP_NET_ADMIN` or `ALL`.
fn full_capability_name(name: &str) -> String {
    match name.to_uppercase() {
        full if full == "ALL" || full.starts_with("CAP_") => full,
        name => format!("CAP_{name}"),
    }
}

/// Sets the value at a dotted path, creating intermediate objects as needed.
pub(super) fn set_at_path(json: &mut Json, path: &str, value: Json) {
    let mut current = json;
    for name in path.split('.') {
        if !current.is_object() {
            *current = json!({});
        }
        current = &mut current[name];
    }
    *current = value;
}

struct ServiceOptions(Vec<ServiceOption>);

impl ServiceOptions {
    /// Adds the option `name` with its wanted value, if the task gives one.
    fn add(&mut self, name: &'static str, wanted: Option<Json>) {
        if let Some(wanted) = wanted {
            let (path, shape) = spec_path_and_shape(name);
            self.0.push(ServiceOption { name, path, wanted, shape });
        }
    }
}

/// Converts every option that the task gives to its wanted value in the service's spec.
pub(super) fn wanted_options(
    args: &Args,
    engine: &Engine,
    host: &mut Host,
) -> Result<Vec<ServiceOption>, ModuleError> {
    let mut options = ServiceOptions(Vec::new());
    let string_json = |given: &Option<String>| given.as_ref().map(|t| json!(t));
    let list_json = |given: &Option<Vec<String>>| given.as_ref().map(|t| json!(t));
    let image = args
        .image
        .as_ref()
        .map(|name| image_reference(name, args.resolve_image, engine, host))
        .transpose()?;
    options.add("image", image.map(|i| json!(i)));
    let command = match args.command.as_ref().map(Value::reveal) {
        None | Some(Value::Null) => None,
        Some(Value::List(words)) => Some(words.iter().map(to_docker_string).collect::<Vec<_>>()),
        Some(line) => Some(
            host::processes::command::split_words(&to_docker_string(line))
                .map_err(|why| ModuleError::failed(format!("command: {why}")))?,
        ),
    };
    options.add("command", command.map(|c| json!(c)));
    options.add("args", list_json(&args.args));
    options.add("env", merged_env(args, host)?);
    options.add("working_dir", string_json(&args.working_dir));
    options.add("user", string_json(&args.user));
    options.add("groups", list_json(&args.groups));
    options.add("hostname", string_json(&args.hostname));
    let hosts = args.hosts.as_ref().map(|map| {
        map.iter().map(|(name, ip)| format!("{} {name}", to_docker_string(ip))).collect::<Vec<_>>()
    });
    options.add("hosts", hosts.map(|h| json!(h)));
    options.add("dns", list_json(&args.dns));
    options.add("dns_options", list_json(&args.dns_options));
    options.add("dns_search", list_json(&args.dns_search));
    for (name, given) in [("tty", args.tty), ("read_only", args.read_only), ("init", args.init)] {
        options.add(name, given.map(|g| json!(g)));
    }
    let capabilities = |given: &Option<Vec<String>>| {
        given.as_ref().map(|list| list.iter().map(|name| full_capability_name(name)).collect())
    };
    options.add("cap_add", capabilities(&args.cap_add));
    options.add("cap_drop", capabilities(&args.cap_drop));
    options.add("sysctls", args.sysctls.as_ref().map(to_string_map));
    options.add("stop_signal", string_json(&args.stop_signal));
    let grace = args
        .stop_grace_period
        .as_ref()
        .map(|t| parse_duration_nanos("stop_grace_period", t))
        .transpose()?;
    options.add("stop_grace_period", grace.map(|g| json!(g)));
    options.add("healthcheck", args.healthcheck.as_ref().map(healthcheck_spec).transpose()?);
    options.add("labels", args.labels.as_ref().map(to_string_map));
    options.add("container_labels", args.container_labels.as_ref().map(to_string_map));
    if args.replicas >= 0 && args.mode == Mode::Replicated {
        options.add("replicas", Some(json!(args.replicas)));
    }
    options.add("endpoint_mode", args.endpoint_mode.map(|m| json!(m.word())));
    options.add("publish", convert_each(&args.publish, published_port_spec)?);
    let networks = args
        .networks
        .as_ref()
        .map(|list| {
            list.iter()
                .map(|n| network_attachment_spec(n, engine, host))
                .collect::<Result<Vec<_>, _>>()
        })
        .transpose()?;
    options.add("networks", networks.map(Json::Array));
    options.add("mounts", convert_each(&args.mounts, mount_spec)?);
    for (name, kind, given) in
        [("configs", "config", &args.configs), ("secrets", "secret", &args.secrets)]
    {
        let all = given
            .as_ref()
            .map(|list| {
                list.iter()
                    .map(|map| secret_or_config_ref(kind, map, engine, host))
                    .collect::<Result<Vec<_>, _>>()
            })
            .transpose()?;
        options.add(name, all.map(Json::Array));
    }
    for (option, cpus, memory, given) in [
        ("limits", "limit_cpu", "limit_memory", &args.limits),
        ("reservations", "reserve_cpu", "reserve_memory", &args.reservations),
    ] {
        let Some(given) = given else { continue };
        let cpu_count = suboption(given, "cpus")
            .map(f64::from_value)
            .transpose()
            .map_err(|why| ModuleError::failed(format!("{option}.cpus {why}")))?;
        options.add(cpus, cpu_count.map(|s| json!((s * 1e9).round() as i64)));
        let size = suboption(given, "memory")
            .map(|m| parse_bytes(memory, &to_docker_string(m)))
            .transpose()?;
        options.add(memory, size.map(|s| json!(s)));
    }
    if let Some(given) = &args.logging {
        options.add("log_driver", suboption(given, "driver").map(|d| json!(to_docker_string(d))));
        options.add(
            "log_driver_options",
            suboption(given, "options").and_then(Value::as_map).map(to_string_map),
        );
    }
    if let Some(given) = &args.placement {
        add_placement_options(given, &mut options)?;
    }
    let restart = [
        ("condition", "restart_policy"),
        ("delay", "restart_policy_delay"),
        ("max_attempts", "restart_policy_attempts"),
        ("window", "restart_policy_window"),
    ];
    let update = [
        ("parallelism", "update_parallelism"),
        ("delay", "update_delay"),
        ("failure_action", "update_failure_action"),
        ("monitor", "update_monitor"),
        ("max_failure_ratio", "update_max_failure_ratio"),
        ("order", "update_order"),
    ];
    for (option, given, names) in [
        ("restart_config", &args.restart_config, restart.as_slice()),
        ("update_config", &args.update_config, &update),
    ] {
        let Some(given) = given else { continue };
        for (key, name) in names {
            options.add(name, convert_policy_suboption(option, key, given)?);
        }
    }
    options.add(
        "rollback_config",
        args.rollback_config.as_ref().map(rollback_config_spec).transpose()?,
    );
    Ok(options.0)
}

/// Returns the image reference for the spec; with `resolve`, pinned to the digest that the registry
/// has.
fn image_reference(
    name: &str,
    resolve: bool,
    engine: &Engine,
    host: &mut Host,
) -> Result<String, ModuleError> {
    let (repository, tag) = crate::docker::split_image_name(name);
    let full = crate::docker::image_name(repository, tag.unwrap_or("latest"));
    if !resolve {
        return Ok(if tag.is_some() { full } else { name.to_string() });
    }
    let path = format!(
        "/distribution/{}/json",
        full.split('/').map(url_encode).collect::<Vec<_>>().join("/")
    );
    let response = host.docker_read(engine, &DockerRequest::new("GET", path))?;
    if response.status >= 400 {
        // In a plan, an earlier task may push the image.
        return Err(host.defer_failure(Failure::new(format!(
            "Error looking for an image named {name}: {}",
            response.message()
        ))));
    }
    let digest = response.json()["Descriptor"]["digest"].as_str().map(str::to_string);
    Ok(digest.map_or(full.clone(), |digest| format!("{full}@{digest}")))
}

/// Merges `env_files` and `env` into a sorted list of `NAME=value`, later ones winning; `None` if
/// neither is given.
fn merged_env(args: &Args, host: &mut Host) -> Result<Option<Json>, ModuleError> {
    if args.env.is_none() && args.env_files.is_none() {
        return Ok(None);
    }
    let mut variables: Vec<(String, String)> = Vec::new();
    let mut set = |name: &str, value: &str| {
        variables.retain(|(other, _)| other != name);
        variables.push((name.to_string(), value.to_string()));
    };
    for file in args.env_files.iter().flatten() {
        let content = host.files().read(file)?.ok_or_else(|| {
            Failure::new(format!("the env_file {} does not exist", file.display()))
        })?;
        let content = String::from_utf8_lossy(&content).into_owned();
        content
            .lines()
            .map(str::trim)
            .filter(|l| !l.starts_with('#'))
            .filter_map(|l| l.split_once('='))
            .for_each(|(k, v)| set(k, v));
    }
    match args.env.as_ref().map(Value::reveal) {
        None | Some(Value::Null) => {}
        Some(Value::Map(map)) => env_pairs(map)?.iter().for_each(|(k, v)| set(k, v)),
        Some(other) => {
            let lines = Vec::<String>::from_value(other)
                .map_err(|why| ModuleError::failed(format!("env {why}")))?;
            for line in &lines {
                let (name, value) = line.split_once('=').ok_or_else(|| {
                    Failure::new(format!("Invalid environment variable found in list, needs to be in format KEY=VALUE: {line}"))
                })?;
                set(name, value);
            }
        }
    }
    variables.sort();
    Ok(Some(json!(variables.iter().map(|(k, v)| format!("{k}={v}")).collect::<Vec<_>>())))
}

/// Converts the option `healthcheck` to the form of Docker's API.
fn healthcheck_spec(suboptions: &Map) -> Result<Json, ModuleError> {
    let mut out = json!({});
    match suboption(suboptions, "test").map(Value::reveal) {
        None => return Ok(json!({"Test": ["NONE"]})),
        Some(Value::List(words)) => {
            out["Test"] = json!(words.iter().map(to_docker_string).collect::<Vec<_>>())
        }
        Some(line) => out["Test"] = json!(["CMD-SHELL", to_docker_string(line)]),
    }
    for (name, key) in
        [("interval", "Interval"), ("timeout", "Timeout"), ("start_period", "StartPeriod")]
    {
        if let Some(time) = suboption(suboptions, name) {
            out[key] = json!(parse_duration_nanos(name, &to_docker_string(time))?);
        }
    }
    if let Some(retries) = suboption(suboptions, "retries") {
        out["Retries"] = json!(
            i64::from_value(retries)
                .map_err(|why| ModuleError::failed(format!("healthcheck.retries {why}")))?
        );
    }
    Ok(out)
}

/// Converts each entry of a list option with `convert` into a JSON array; `None` if the option is
/// not given.
fn convert_each(
    given: &Option<Vec<Map>>,
    convert: impl Fn(&Map) -> Result<Json, ModuleError>,
) -> Result<Option<Json>, ModuleError> {
    given
        .as_ref()
        .map(|list| list.iter().map(convert).collect::<Result<Vec<_>, _>>().map(Json::Array))
        .transpose()
}

/// Converts one entry of `publish` to a port of the service's spec.
fn published_port_spec(map: &Map) -> Result<Json, ModuleError> {
    let port = |name: &str| {
        suboption(map, name)
            .map(u16::from_value)
            .transpose()
            .map_err(|why| ModuleError::failed(format!("publish: {name} {why}")))
    };
    let target = port("target_port")?
        .ok_or_else(|| Failure::new("missing required arguments: target_port found in publish"))?;
    let mut out = json!({"TargetPort": target, "Protocol": suboption(map, "protocol").map_or("tcp".into(), to_docker_string)});
    if let Some(port) = port("published_port")? {
        out["PublishedPort"] = json!(port);
    }
    if let Some(mode) = suboption(map, "mode") {
        out["PublishMode"] = json!(to_docker_string(mode));
    }
    Ok(out)
}

/// Converts one entry of `networks` to a network attachment. The network's ID is looked up, because
/// Docker reports a service's networks by ID only.
fn network_attachment_spec(
    entry: &Value,
    engine: &Engine,
    host: &mut Host,
) -> Result<Json, ModuleError> {
    let (name, map) = match entry.as_map() {
        Some(map) => (
            suboption(map, "name").map(to_docker_string).ok_or_else(|| {
                Failure::new("\"name\" is required when networks are passed as dictionaries.")
            })?,
            Some(map),
        ),
        None => (to_docker_string(entry), None),
    };
    let existing = host.docker_get(engine, &format!("/networks/{}", url_encode(&name)))?;
    let id = match existing.as_ref().and_then(|n| n["Id"].as_str()) {
        Some(id) => id.to_string(),
        None if host.planned_state("network", &name).is_some() => name,
        None => {
            return Err(host
                .defer_failure(Failure::new(format!("Could not find a network named: {name}."))));
        }
    };
    let mut out = json!({"Target": id});
    if let Some(aliases) = map.and_then(|m| suboption(m, "aliases")) {
        out["Aliases"] = json!(
            Vec::<String>::from_value(aliases)
                .map_err(|why| ModuleError::failed(format!("networks: aliases {why}")))?
        );
    }
    if let Some(options) = map.and_then(|m| suboption(m, "options")).and_then(Value::as_map) {
        out["DriverOpts"] = to_string_map(options);
    }
    Ok(out)
}

/// Converts one entry of `mounts` to a mount of the service's spec.
fn mount_spec(map: &Map) -> Result<Json, ModuleError> {
    let target = suboption(map, "target")
        .map(to_docker_string)
        .ok_or_else(|| Failure::new("missing required arguments: target found in mounts"))?;
    let kind = suboption(map, "type").map_or("bind".to_string(), to_docker_string);
    let mut out = json!({"Type": kind, "Target": target});
    let bool_option = |name: &str| {
        suboption(map, name)
            .map(bool::from_value)
            .transpose()
            .map_err(|why| ModuleError::failed(format!("mounts: {name} {why}")))
    };
    if let Some(source) = suboption(map, "source") {
        out["Source"] = json!(to_docker_string(source));
    } else if kind != "tmpfs" {
        return Err(Failure::new("mounts: `source` must be given if the type is not tmpfs").into());
    }
    if let Some(enabled) = bool_option("readonly")? {
        out["ReadOnly"] = json!(enabled);
    }
    if let Some(propagation) = suboption(map, "propagation") {
        set_at_path(&mut out, "BindOptions.Propagation", json!(to_docker_string(propagation)));
    }
    if let Some(enabled) = bool_option("no_copy")? {
        set_at_path(&mut out, "VolumeOptions.NoCopy", json!(enabled));
    }
    if let Some(labels) = suboption(map, "labels").and_then(Value::as_map) {
        set_at_path(&mut out, "VolumeOptions.Labels", to_string_map(labels));
    }
    if let Some(driver) = suboption(map, "driver_config").and_then(Value::as_map) {
        if let Some(name) = suboption(driver, "name") {
            set_at_path(&mut out, "VolumeOptions.DriverConfig.Name", json!(to_docker_string(name)));
        }
        if let Some(options) = suboption(driver, "options").and_then(Value::as_map) {
            set_at_path(&mut out, "VolumeOptions.DriverConfig.Options", to_string_map(options));
        }
    }
    if let Some(size) = suboption(map, "tmpfs_size") {
        set_at_path(
            &mut out,
            "TmpfsOptions.SizeBytes",
            json!(parse_bytes("mounts: tmpfs_size", &to_docker_string(size))?),
        );
    }
    if let Some(mode) = suboption(map, "tmpfs_mode") {
        set_at_path(
            &mut out,
            "TmpfsOptions.Mode",
            json!(
                i64::from_value(mode)
                    .map_err(|why| ModuleError::failed(format!("mounts: tmpfs_mode {why}")))?
            ),
        );
    }
    Ok(out)
}

/// Converts one entry of `secrets` or `configs` to a reference in the service's spec, looking up
/// its ID unless given.
fn secret_or_config_ref(
    kind: &str,
    map: &Map,
    engine: &Engine,
    host: &mut Host,
) -> Result<Json, ModuleError> {
    let (id_key, name_key) = (format!("{kind}_id"), format!("{kind}_name"));
    let name = suboption(map, &name_key).map(to_docker_string).ok_or_else(|| {
        Failure::new(format!("missing required arguments: {name_key} found in {kind}s"))
    })?;
    let id = match suboption(map, &id_key) {
        Some(id) => to_docker_string(id),
        None => {
            let filter = json!({"name": [name]}).to_string();
            let found = host
                .docker_get(engine, &format!("/{kind}s?filters={}", url_encode(&filter)))?
                .unwrap_or_default();
            let object = found
                .as_array()
                .into_iter()
                .flatten()
                .find(|object| json_at(object, "Spec.Name") == name.as_str());
            match object.and_then(|object| object["ID"].as_str()) {
                Some(id) => id.to_string(),
                None if host.planned_state(&format!("swarm {kind}"), &name).is_some() => {
                    name.clone()
                }
                None => {
                    return Err(host.defer_failure(Failure::new(format!(
                        "Could not find a {kind} named \"{name}\""
                    ))));
                }
            }
        }
    };
    let suboption_or = |key: &str, default: &str| {
        suboption(map, key).map_or(default.to_string(), to_docker_string)
    };
    let mode = suboption(map, "mode")
        .map(i64::from_value)
        .transpose()
        .map_err(|why| ModuleError::failed(format!("{kind}s: mode {why}")))?;
    let file = json!({"Name": suboption_or("filename", &name), "UID": suboption_or("uid", "0"), "GID": suboption_or("gid", "0"), "Mode": mode.unwrap_or(0o444)});
    let title = if kind == "secret" { "Secret" } else { "Config" };
    Ok(json!({format!("{title}ID"): id, format!("{title}Name"): name, "File": file}))
}

/// Adds the suboptions of `placement` to `options`.
fn add_placement_options(
    suboptions: &Map,
    options: &mut ServiceOptions,
) -> Result<(), ModuleError> {
    if let Some(list) = suboption(suboptions, "constraints") {
        let list = Vec::<String>::from_value(list)
            .map_err(|why| ModuleError::failed(format!("placement.constraints {why}")))?;
        options.add("constraints", Some(json!(list)));
    }
    if let Some(list) = suboption(suboptions, "preferences").and_then(Value::as_list) {
        let pairs = list.iter().filter_map(Value::as_map).flatten();
        let spread: Vec<Json> = pairs
            .map(
                |(kind, descriptor)| json!({capitalize(&kind.to_string()): {"SpreadDescriptor": to_docker_string(descriptor)}}),
            )
            .collect();
        options.add("placement_preferences", Some(Json::Array(spread)));
    }
    if let Some(max_replicas) = suboption(suboptions, "replicas_max_per_node") {
        let max_replicas = i64::from_value(max_replicas)
            .map_err(|why| ModuleError::failed(format!("placement.replicas_max_per_node {why}")))?;
        options.add("replicas_max_per_node", Some(json!(max_replicas)));
    }
    Ok(())
}

fn capitalize(word: &str) -> String {
    let mut chars = word.chars();
    chars.next().map_or(String::new(), |c| c.to_uppercase().chain(chars).collect())
}

/// Converts the option `rollback_config` to the form of Docker's API.
fn rollback_config_spec(suboptions: &Map) -> Result<Json, ModuleError> {
    let mut out = json!({});
    for (name, key) in ROLLBACK_SUBOPTIONS {
        if let Some(setting) = convert_policy_suboption("rollback_config", name, suboptions)? {
            out[key] = setting;
        }
    }
    Ok(out)
}

/// Converts one suboption of `restart_config`, `update_config` or `rollback_config`, if given;
/// durations become nanoseconds.
fn convert_policy_suboption(
    option: &str,
    name: &str,
    suboptions: &Map,
) -> Result<Option<Json>, ModuleError> {
    let Some(given) = suboption(suboptions, name) else { return Ok(None) };
    let invalid_value = |why: String| ModuleError::failed(format!("{option}.{name} {why}"));
    Ok(Some(match name {
        "delay" | "window" | "monitor" => {
            json!(parse_duration_nanos(name, &to_docker_string(given))?)
        }
        "parallelism" | "max_attempts" => json!(i64::from_value(given).map_err(invalid_value)?),
        "max_failure_ratio" => json!(f64::from_value(given).map_err(invalid_value)?),
        _ => json!(to_docker_string(given)),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn map(json: Json) -> Map {
        Value::from_json(&json).as_map().unwrap().clone()
    }

    #[test]
    fn parts_of_services() {
        assert_eq!(
            published_port_spec(&map(
                json!({"target_port": "80", "published_port": 8080, "mode": "host"})
            ))
            .ok(),
            Some(
                json!({"TargetPort": 80, "Protocol": "tcp", "PublishedPort": 8080, "PublishMode": "host"})
            )
        );
        assert!(published_port_spec(&map(json!({"published_port": 8080}))).is_err());
        assert_eq!(
            rollback_config_spec(&map(json!({"order": "start-first", "delay": "5s"}))).ok(),
            Some(json!({"Order": "start-first", "Delay": 5_000_000_000i64}))
        );
        assert_eq!(
            mount_spec(&map(json!({"source": "/a", "target": "/b", "readonly": "yes"}))).ok(),
            Some(json!({"Type": "bind", "Target": "/b", "Source": "/a", "ReadOnly": true}))
        );
        let image =
            ServiceOption { name: "image", path: "I", wanted: json!("web:1"), shape: Shape::Value };
        assert_eq!(image.current_value(&json!({"I": "web:1@sha256:12"})), json!("web:1"));
    }

    #[test]
    fn capabilities_are_compared_in_any_spelling() {
        for name in ["cap_add", "cap_drop"] {
            let option = ServiceOption { name, path: "C", wanted: json!([]), shape: Shape::Set };
            assert_eq!(
                option.current_value(&json!({"C": ["NET_ADMIN", "cap_sys_time", "all"]})),
                json!(["CAP_NET_ADMIN", "CAP_SYS_TIME", "ALL"])
            );
            assert_eq!(option.current_value(&json!({})), Json::Null);
        }
    }
}

//! Builds images through the Docker Engine API, for `docker_image` and `docker_image_build`.

use super::pull::{find_image, parse_progress_stream, registry_config_header};
use crate::docker::{json_to_value, parse_bytes, suboption, to_docker_string, to_string_map};
use host::Host;
use host::clients::docker::{DockerRequest, Engine, url_encode};
use protocol::arguments::FromValue;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};
use std::path::PathBuf;
use std::time::Duration;

/// Builds an image, unless it exists and `force` is false. Returns its inspection data, if known
/// yet, and the build's log, if one ran.
pub fn build(
    name: &str,
    build: &Map,
    force: bool,
    engine: &Engine,
    host: &mut Host,
) -> Result<(Option<Json>, Option<String>), ModuleError> {
    let path = suboption(build, "path")
        .ok_or_else(|| Failure::new("missing required arguments: path found in build"))?;
    let directory = PathBuf::from_value(path)
        .map_err(|why| ModuleError::failed(format!("build.path {why}")))?;
    let query = build_query_string(build, name)?;
    let mut output = None;
    let image = build_or_load(name, force, engine, host, |host| {
        output = Some(run_build(&directory, &query, build, engine, host)?);
        Ok(())
    })?;
    Ok((image, output))
}

/// Runs `work` to build or load an image if it is missing or `force` is set, and records any
/// change. Returns its inspection data, or `None` if that is known only after apply.
pub(super) fn build_or_load(
    name: &str,
    force: bool,
    engine: &Engine,
    host: &mut Host,
    work: impl FnOnce(&mut Host) -> Result<(), ModuleError>,
) -> Result<Option<Json>, ModuleError> {
    let existing = find_image(name, engine, host)?;
    if let Some(image) = existing.as_ref().filter(|image| !force || image.is_null()) {
        return Ok(Some(image.clone()).filter(|image| !image.is_null()));
    }
    let before = existing.map(|image| image["Id"].clone()).unwrap_or_default();
    if !before.is_null() && host.is_unchanged_by_plan("image", name) {
        // A rebuild or reload may produce the same image.
        if host.run_if_live(work)? {
            let after = find_image(name, engine, host)?.unwrap_or_default();
            if after["Id"] != before {
                host.record_change(Change::new(Action::Update, Kind::Image, name).field(
                    "id",
                    json_to_value(&before),
                    json_to_value(&after["Id"]),
                ));
            }
            return Ok(Some(after));
        }
        host.record_unpredictable(Change::new(
            Action::Run,
            Kind::Command,
            format!("make the image {name} again"),
        ));
        return Ok(None);
    }
    let unknown = Value::unknown(format!("the image {name}"));
    let change = Change::new(Action::Create, Kind::Image, name).field(
        "id",
        json_to_value(&before),
        unknown.clone(),
    );
    host.perform_change(change, unknown, work)?;
    Ok(if host.is_unchanged_by_plan("image", name) {
        find_image(name, engine, host)?
    } else {
        None
    })
}

/// Builds the URL query string of `POST /build` from the option `build` and the image's name.
fn build_query_string(build: &Map, name: &str) -> Result<String, ModuleError> {
    let bool_option = |key: &str, default: bool| {
        suboption(build, key)
            .map_or(Ok(default), bool::from_value)
            .map_err(|why| ModuleError::failed(format!("build.{key} {why}")))
    };
    let mut query = vec![("t".to_string(), name.to_string())];
    query.push(("rm".into(), bool_option("rm", true)?.to_string()));
    query.push(("nocache".into(), bool_option("nocache", false)?.to_string()));
    if bool_option("pull", false)? {
        query.push(("pull".into(), "1".into()));
    }
    for (key, name) in [
        ("dockerfile", "dockerfile"),
        ("network", "networkmode"),
        ("target", "target"),
        ("platform", "platform"),
    ] {
        query
            .extend(suboption(build, key).map(|given| (name.to_string(), to_docker_string(given))));
    }
    for (key, name) in [("args", "buildargs"), ("labels", "labels")] {
        query.extend(
            suboption(build, key)
                .and_then(Value::as_map)
                .map(|map| (name.to_string(), to_string_map(map).to_string())),
        );
    }
    if let Some(from) = suboption(build, "cache_from").and_then(Value::as_list) {
        query.push((
            "cachefrom".into(),
            json!(from.iter().map(to_docker_string).collect::<Vec<_>>()).to_string(),
        ));
    }
    if let Some(hosts) = suboption(build, "etc_hosts").and_then(Value::as_map) {
        query.extend(
            hosts.iter().map(|(name, ip)| {
                ("extrahosts".into(), format!("{name}:{}", to_docker_string(ip)))
            }),
        );
    }
    if let Some(size) = suboption(build, "shm_size") {
        query.push((
            "shmsize".into(),
            parse_bytes("shm_size", &to_docker_string(size))?.to_string(),
        ));
    }
    if let Some(limits) = suboption(build, "container_limits").and_then(Value::as_map) {
        for (key, value) in limits.iter().filter(|(_, v)| !matches!(v, Value::Null)) {
            let (key, limit) = (key.to_string(), to_docker_string(value));
            let limit = match key.as_str() {
                "memswap" if matches!(limit.as_str(), "unlimited" | "-1") => "-1".into(),
                "memory" | "memswap" => parse_bytes(&key, &limit)?.to_string(),
                _ => limit,
            };
            query.push((key, limit));
        }
    }
    Ok(query
        .iter()
        .map(|(key, value)| format!("{key}={}", url_encode(value)))
        .collect::<Vec<_>>()
        .join("&"))
}

/// Sends `directory` to Docker as the build context and builds the image. Returns the build's log.
fn run_build(
    directory: &std::path::Path,
    query: &str,
    build: &Map,
    engine: &Engine,
    host: &mut Host,
) -> Result<String, ModuleError> {
    let dockerfile =
        suboption(build, "dockerfile").map_or_else(|| "Dockerfile".to_string(), to_docker_string);
    let context = host.pack_build_context(directory, &dockerfile)?;
    let request_timeout = suboption(build, "http_timeout")
        .and_then(Value::as_int)
        .and_then(|s| u64::try_from(s).ok())
        .map(Duration::from_secs);
    let request_timeout = Some(request_timeout.unwrap_or(Duration::from_secs(1800)));
    let headers = registry_config_header(host)?
        .map(|logins| ("X-Registry-Config", logins))
        .into_iter()
        .collect();
    let call = DockerRequest {
        body: Some((context.into(), "application/x-tar")),
        read_timeout: request_timeout,
        headers,
        ..DockerRequest::new("POST", format!("/build?{query}"))
    };
    let response = host.docker_modify(engine, &call)?.unwrap_or_default();
    let error_context = "Error building the image";
    let response = response.require_success(error_context)?;
    let lines = parse_progress_stream(&response.body, error_context)?;
    Ok(lines.iter().filter_map(|line| line["stream"].as_str()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn build_requests() {
        let of = |json: Json| {
            build_query_string(Value::from_json(&json).as_map().unwrap(), "app:1").map_err(|_| ())
        };
        assert_eq!(of(json!({"path": "/x"})).unwrap(), "t=app%3A1&rm=true&nocache=false");
        assert_eq!(
            of(json!({"path": "/x", "args": {"A": 1}, "container_limits": {"memory": "1M"}, "pull": "yes"})).unwrap(),
            "t=app%3A1&rm=true&nocache=false&pull=1&buildargs=%7B%22A%22%3A%221%22%7D&memory=1048576"
        );
        let hosts =
            of(json!({"path": "/x", "etc_hosts": {"one": "10.0.0.1", "two": "10.0.0.2"}})).unwrap();
        assert!(hosts.ends_with("&extrahosts=one%3A10.0.0.1&extrahosts=two%3A10.0.0.2"), "{hosts}");
    }
}

//! The `docker_host_info` module: returns information about a Docker daemon and its objects.

use crate::arguments;
use crate::docker::json_to_value;
use crate::docker::prune::filters_parameter;
use contract::module;
pub use host::Host;
use host::clients::docker::url_encode;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};

arguments! {
    pub struct Args {
        /// List running containers.
        containers: bool = false,
        /// Include containers that are not running.
        containers_all: bool = false,
        /// Filters for the container list.
        containers_filters: Option<Map>,
        /// List images.
        images: bool = false,
        /// Filters for the image list.
        images_filters: Option<Map>,
        /// List networks.
        networks: bool = false,
        /// Filters for the network list.
        networks_filters: Option<Map>,
        /// List volumes.
        volumes: bool = false,
        /// Filters for the volume list.
        volumes_filters: Option<Map>,
        /// Return Docker's disk usage.
        disk_usage: bool = false,
        /// Return all fields of each object instead of a summary.
        verbose_output: bool = false,
    } with docker connection
}

module! {
    name: "docker_host_info", collection: "community.docker", aliases: [], effects: World,
    foresight: Reads,
    doc: "Returns information about a Docker daemon, and optionally lists its containers, images, \
          networks and volumes.",
    examples: [r#"{"containers": true, "networks": true}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    let mark_unreachable =
        |error: ModuleError| error.with_return_value("can_talk_to_docker", false);
    let info = host.docker_get(&engine, "/info").map_err(mark_unreachable)?.unwrap_or_default();
    let mut outcome =
        Outcome::new().with("can_talk_to_docker", true).with("host_info", json_to_value(&info));
    if args.disk_usage {
        let usage = host.docker_get(&engine, "/system/df")?.unwrap_or_default();
        outcome = outcome.with(
            "disk_usage",
            if args.verbose_output {
                json_to_value(&usage)
            } else {
                json_to_value(&json!({"LayersSize": usage["LayersSize"]}))
            },
        );
    }
    let all_parameter = if args.containers_all { "&all=1" } else { "" };
    for (name, wanted, filters, extra_query, keys) in [
        (
            "containers",
            args.containers,
            &args.containers_filters,
            all_parameter,
            &["Id", "Image", "Command", "Created", "Status", "Ports", "Names"][..],
        ),
        (
            "images",
            args.images,
            &args.images_filters,
            "",
            &["Id", "RepoTags", "Created", "Size"][..],
        ),
        (
            "networks",
            args.networks,
            &args.networks_filters,
            "",
            &["Id", "Driver", "Name", "Scope"][..],
        ),
        ("volumes", args.volumes, &args.volumes_filters, "", &["Driver", "Name"][..]),
    ] {
        if !wanted {
            continue;
        }
        let endpoint = if matches!(name, "networks" | "volumes") {
            name.to_string()
        } else {
            format!("{name}/json")
        };
        let path = format!(
            "/{endpoint}?filters={}{extra_query}",
            url_encode(&filters_parameter(filters.as_ref()).to_string())
        );
        let response = host.docker_get(&engine, &path)?.unwrap_or_default();
        let list = if name == "volumes" { &response["Volumes"] } else { &response };
        let entries = list.as_array().into_iter().flatten().map(|item| {
            if args.verbose_output { json_to_value(item) } else { pick_keys(item, keys) }
        });
        outcome = outcome.with(name, Value::list(entries));
    }
    Ok(outcome)
}

/// Returns a map of just these keys of a JSON object.
fn pick_keys(item: &Json, keys: &[&str]) -> Value {
    Value::map(keys.iter().filter_map(|key| Some((*key, json_to_value(item.get(key)?)))))
}

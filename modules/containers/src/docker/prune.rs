//! The `docker_prune` module: removes unused Docker objects.

mod filters;
mod unused;

use super::{api_minor_version, json_to_value, parse_bytes};
use crate::arguments;
use contract::module;
use filters::Filters;
pub(super) use filters::filters_parameter;
use formats::size::{SizeStyle, format_size};
use host::Host;
use host::clients::docker::{DockerRequest, Engine, url_encode};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use std::time::Duration;
use unused::{Containers, DiskUsage, UnusedObject};

arguments! {
    pub struct Args {
        /// Remove containers that are not running.
        containers: bool = false,
        /// Filters that select the containers to remove.
        containers_filters: Option<Map>,
        /// Remove untagged images that no container uses. The filter `dangling: false` includes
        /// tagged images.
        images: bool = false,
        /// Filters that select the images to remove.
        images_filters: Option<Map>,
        /// Remove networks that no container is connected to.
        networks: bool = false,
        /// Filters that select the networks to remove.
        networks_filters: Option<Map>,
        /// Remove volumes that no container uses. Their data is lost.
        volumes: bool = false,
        /// Filters that select the volumes to remove.
        volumes_filters: Option<Map>,
        /// Remove the build cache.
        builder_cache: bool = false,
        /// Remove all types of build cache, not only dangling entries.
        builder_cache_all: bool = false,
        /// Filters that select the build cache entries to remove.
        builder_cache_filters: Option<Map>,
        /// Amount of build cache to keep.
        builder_cache_keep_storage: Option<String>,
    } with docker connection
}

module! {
    name: "docker_prune", collection: "community.docker", aliases: [], effects: World,
    traits: [declares_nothing],
    doc: "Removes unused containers, images, networks, volumes and build cache. A plan lists each \
          object with its size, including objects that become unused only through this task, and \
          only those are removed.",
    examples: [r#"{"containers": true, "images": true, "images_filters": {"dangling": false}}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    let minor_version = api_minor_version(&engine, host)?;
    let zone = host.time_zone();
    let parse_filters = |option: &str, given: &Option<Map>, supported: &[&str]| {
        Filters::parse(option, given.as_ref(), supported, &zone)
    };
    let container_filters = parse_filters(
        "containers_filters",
        &args.containers_filters,
        &["until", "label", "label!"],
    )?;
    let image_filters = parse_filters(
        "images_filters",
        &args.images_filters,
        &["dangling", "until", "label", "label!"],
    )?;
    let network_filters =
        parse_filters("networks_filters", &args.networks_filters, &["until", "label", "label!"])?;
    let volume_filters =
        parse_filters("volumes_filters", &args.volumes_filters, &["all", "label", "label!"])?;
    let sizes = DiskUsage::query(minor_version, &engine, host)?;
    let mut outcome = Outcome::new();
    // Order matters: removing a container can leave its image, networks and volumes unused.
    if args.containers {
        let prunable = Containers::list(&engine, host)?.prunable(&container_filters, &sizes);
        outcome = remove("container", prunable, &engine, host)?.add_to_outcome(outcome, true);
    }
    if args.images {
        let prunable = unused::images(
            &Containers::list(&engine, host)?,
            &image_filters,
            &sizes,
            &engine,
            host,
        )?;
        outcome = remove("image", prunable, &engine, host)?.add_to_outcome(outcome, true);
    }
    if args.networks {
        let prunable =
            unused::networks(&Containers::list(&engine, host)?, &network_filters, &engine, host)?;
        outcome = remove("network", prunable, &engine, host)?.add_to_outcome(outcome, false);
    }
    if args.volumes {
        let prunable = unused::volumes(
            &Containers::list(&engine, host)?,
            &volume_filters,
            &sizes,
            minor_version,
            &engine,
            host,
        )?;
        outcome = remove("volume", prunable, &engine, host)?.add_to_outcome(outcome, true);
    }
    if args.builder_cache {
        outcome = prune_build_cache(
            args,
            sizes.build_cache_bytes(),
            minor_version,
            &engine,
            host,
            outcome,
        )?;
    }
    Ok(outcome)
}

/// The removed objects of one kind.
struct Removed {
    kind: &'static str,
    result_entries: Vec<Json>,
    size: i64,
}

impl Removed {
    /// Adds the removed objects to the return values and, if `report_size`, the space reclaimed.
    fn add_to_outcome(self, outcome: Outcome, report_size: bool) -> Outcome {
        let kind = format!("{}s", self.kind);
        let outcome =
            outcome.with(&kind, Value::list(self.result_entries.iter().map(json_to_value)));
        if report_size {
            outcome.with(&format!("{kind}_space_reclaimed"), self.size)
        } else {
            outcome
        }
    }
}

/// Deletes these unused objects, recording a change for each, and returns what was removed. An
/// object that has since come into use is skipped with a warning.
fn remove(
    kind: &'static str,
    prunable: Vec<UnusedObject>,
    engine: &Engine,
    host: &mut Host,
) -> Result<Removed, ModuleError> {
    let mut removed = Removed { kind, result_entries: Vec::new(), size: 0 };
    for object in prunable {
        let shown_size = object.size.map_or(Value::str("present"), |bytes| {
            Value::from(format_size(bytes.max(0).unsigned_abs(), SizeStyle::Docker))
        });
        let field = if object.size.is_some() { "size" } else { "state" };
        let change = Change::new(Action::Delete, kind, object.name.as_str()).field(
            field,
            shown_size,
            Value::Null,
        );
        let mut conflict_message = None;
        host.perform_change(change, Value::Null, |host| {
            for path in &object.paths {
                let response = host
                    .docker_modify(engine, &DockerRequest::new("DELETE", path.as_str()))?
                    .unwrap_or_default();
                if response.status == 409 {
                    conflict_message = Some(response.message());
                    return Ok(());
                }
                // Another client may already have removed it.
                if response.status != 404 {
                    response
                        .require_success(&format!("cannot remove the {kind} {}", object.name))?;
                }
            }
            Ok(())
        })?;
        if let Some(why) = conflict_message {
            // The object has come into use since it was listed.
            host.discard_last_change();
            host.warn(format!("the {kind} {} was not removed: {why}", object.name));
            continue;
        }
        removed.size += object.size.unwrap_or(0);
        removed.result_entries.extend(object.result_entries);
    }
    Ok(removed)
}

/// Prunes the build cache and adds the return values to `outcome`. The change shows only its size,
/// `unused` bytes, as its many records have no names.
fn prune_build_cache(
    args: &Args,
    unused: i64,
    minor_version: u32,
    engine: &Engine,
    host: &mut Host,
    outcome: Outcome,
) -> Result<Outcome, ModuleError> {
    let mut path = format!(
        "/build/prune?filters={}",
        url_encode(&filters_parameter(args.builder_cache_filters.as_ref()).to_string())
    );
    if args.builder_cache_all {
        path += "&all=true";
    }
    if let Some(keep) = &args.builder_cache_keep_storage {
        let name = if minor_version >= 48 { "reserved-space" } else { "keep-storage" };
        path += &format!("&{name}={}", parse_bytes("builder_cache_keep_storage", keep)?);
    }
    let call = DockerRequest {
        read_timeout: Some(engine.timeout.max(Duration::from_secs(600))),
        ..DockerRequest::new("POST", path)
    };
    let is_partial =
        args.builder_cache_filters.is_some() || args.builder_cache_keep_storage.is_some();
    let shown_size = format!(
        "{}{}",
        if is_partial { "up to " } else { "" },
        format_size(unused.max(0).unsigned_abs(), SizeStyle::Docker)
    );
    let change = Change::new(Action::Run, Kind::Command, "prune build cache").field(
        "size",
        shown_size,
        Value::Null,
    );
    let Some(response) = host.docker_modify(engine, &call)? else {
        if unused > 0 || args.builder_cache_all {
            host.record_change(change);
        }
        return Ok(outcome.with_unknown("builder_cache_space_reclaimed"));
    };
    let response_json = response.require_success("cannot prune build cache")?.json();
    let list = |json: &Json| if json.is_null() { Value::list([]) } else { json_to_value(json) };
    if response_json["CachesDeleted"].as_array().is_some_and(|l| !l.is_empty())
        || response_json["SpaceReclaimed"].as_i64().unwrap_or(0) > 0
    {
        host.record_change(change);
    }
    Ok(outcome
        .with("builder_cache_space_reclaimed", json_to_value(&response_json["SpaceReclaimed"]))
        .with("builder_cache_caches_deleted", list(&response_json["CachesDeleted"])))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, Server};
    use serde_json::json;

    #[test]
    fn resources_used_only_by_a_pruned_container_are_pruned() {
        let containers = r#"[{"Id": "c1", "Names": ["/nightly"], "State": "exited", "ImageID": "i1", "Image": "box:1", "Mounts": [{"Name": "sales"}]},
            {"Id": "c2", "Names": ["/web"], "State": "running", "ImageID": "i2", "Image": "box:2", "Mounts": [{"Name": "pages"}]}]"#;
        let usage = r#"{"Volumes": [{"Name": "sales", "UsageData": {"Size": 2500000}}]}"#;
        let server = Server::start(&[
            ("/version", "200 OK", r#"{"ApiVersion": "1.41"}"#),
            ("/containers/json?all=1", "200 OK", containers),
            ("/system/df", "200 OK", usage),
            ("/volumes", "200 OK", r#"{"Volumes": [{"Name": "sales"}, {"Name": "pages"}]}"#),
            (
                "/images/json",
                "200 OK",
                r#"[{"Id": "i1", "RepoTags": ["box:1"]}, {"Id": "i2", "RepoTags": ["box:2"]}]"#,
            ),
        ]);
        let mut harness = ModuleHarness::new();
        let args = json!({"containers": true, "volumes": true, "images": true, "images_filters": {"dangling": false}, "docker_host": server.url});
        let plan = harness.run(false, &MODULE, args);
        let reported: Vec<String> = plan
            .changes
            .iter()
            .map(|change| format!("{} {} {}", change.kind, change.name, change.fields[0].before))
            .collect();
        assert_eq!(
            reported,
            ["container nightly present", "image box:1 present", "volume sales 2.5 MB"]
        );
        assert!(
            server.requests().iter().all(|request| request.starts_with("GET ")),
            "a plan only asks"
        );
    }
}

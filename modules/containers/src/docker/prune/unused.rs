//! Finds unused Docker objects and their disk usage.

use super::filters::Filters;
use crate::docker::{json_at, short_id};
use host::Host;
use host::clients::docker::{DockerRequest, Engine};
use protocol::outcome::ModuleError;
use protocol::value::Value;
use serde_json::{Value as Json, json};
use std::collections::HashMap;
use std::time::Duration;

/// An object to prune.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct UnusedObject {
    /// The name to display.
    pub(super) name: String,
    /// The API paths to delete, in order. An image has one for each tag.
    pub(super) paths: Vec<String>,
    /// The object's entries in the task's return value.
    pub(super) result_entries: Vec<Json>,
    /// The number of bytes reclaimed, if known.
    pub(super) size: Option<i64>,
}

/// The daemon's containers, including the changes of earlier tasks in a plan.
pub(super) struct Containers(Vec<Json>);

impl Containers {
    pub(super) fn list(engine: &Engine, host: &mut Host) -> Result<Containers, ModuleError> {
        let listed = host.docker_get(engine, "/containers/json?all=1")?.unwrap_or_default();
        let planned_containers = host.planned_resources("container");
        let mut all = Vec::new();
        for container in listed.as_array().into_iter().flatten() {
            match planned_containers.iter().find(|(name, _)| *name == name_of(container)) {
                None => all.push(container.clone()),
                Some((_, Value::Null)) => {}
                Some((name, planned)) => all.push(to_list_entry(name, planned, container)),
            }
        }
        for (name, planned) in
            planned_containers.iter().filter(|(_, planned)| !matches!(planned, Value::Null))
        {
            if !all.iter().any(|known| name_of(known) == name) {
                all.push(to_list_entry(name, planned, &json!({})));
            }
        }
        Ok(Containers(all))
    }

    /// Returns the containers to prune: those that are not running and pass the filters.
    pub(super) fn prunable(&self, filters: &Filters, sizes: &DiskUsage) -> Vec<UnusedObject> {
        let is_prunable = |c: &&Json| {
            matches!(c["State"].as_str(), Some("created" | "exited" | "dead"))
                && filters.accepts(&c["Created"], &c["Labels"])
        };
        let to_unused = |c: &Json| {
            let id = c["Id"].as_str()?;
            Some(UnusedObject {
                name: name_of(c).to_string(),
                paths: vec![format!("/containers/{id}")],
                result_entries: vec![json!(id)],
                size: sizes.0.get(id).copied(),
            })
        };
        self.0.iter().filter(is_prunable).filter_map(to_unused).collect()
    }

    fn any_uses_image(&self, image: &Json) -> bool {
        let tags = image["RepoTags"].as_array().cloned().unwrap_or_default();
        self.0.iter().any(|c| c["ImageID"] == image["Id"] || tags.contains(&c["Image"]))
    }

    fn any_uses_volume(&self, name: &str) -> bool {
        self.0.iter().any(|c| {
            c["Mounts"].as_array().into_iter().flatten().any(|mount| mount["Name"] == name)
        })
    }

    /// Returns true if any container is attached to the network.
    fn any_in_network(&self, network: &Json) -> bool {
        let is_this_network = |(name, endpoint): (&String, &Json)| {
            network["Name"] == **name || endpoint["NetworkID"] == network["Id"]
        };
        self.0.iter().any(|c| {
            json_at(c, "NetworkSettings.Networks")
                .as_object()
                .into_iter()
                .flatten()
                .any(is_this_network)
        })
    }
}

fn name_of(container: &Json) -> &str {
    container["Names"][0].as_str().unwrap_or_default().trim_start_matches('/')
}

/// Converts a container that the plan created or changed to the format of Docker's container list.
fn to_list_entry(name: &str, planned: &Value, listed: &Json) -> Json {
    let planned = planned.to_json();
    let mut out = listed.clone();
    out["Names"] = json!([format!("/{name}")]);
    out["State"] =
        json!(if json_at(&planned, "State.Running") == true { "running" } else { "exited" });
    for (key, path) in [("ImageID", "Image"), ("Image", "Config.Image"), ("Mounts", "Mounts")] {
        out[key] = json_at(&planned, path).clone();
    }
    out["NetworkSettings"] = json!({"Networks": json_at(&planned, "NetworkSettings.Networks")});
    out
}

/// Disk usage in bytes, by object name or ID.
pub(super) struct DiskUsage(HashMap<String, i64>);

impl DiskUsage {
    /// Queries Docker's disk usage, for which it scans all files of volumes. An error response
    /// gives no sizes.
    pub(super) fn query(
        minor_version: u32,
        engine: &Engine,
        host: &mut Host,
    ) -> Result<DiskUsage, ModuleError> {
        // Before API 1.52, the lists are top-level fields. Later versions return them only with
        // `verbose`.
        let path = if minor_version >= 52 { "/system/df?verbose=1" } else { "/system/df" };
        let call = DockerRequest {
            read_timeout: Some(engine.timeout.max(Duration::from_secs(600))),
            ..DockerRequest::new("GET", path)
        };
        let mut sizes = HashMap::new();
        // Pruning continues even if the sizes are unavailable.
        collect_sizes(&host.docker_read(engine, &call)?.json(), &mut sizes);
        Ok(DiskUsage(sizes))
    }

    /// Returns the size in bytes of the unused build cache.
    pub(super) fn build_cache_bytes(&self) -> i64 {
        self.0.get(BUILD_CACHE_KEY).copied().unwrap_or(0)
    }
}

/// The key under which the sizes of all unused build records are summed up.
const BUILD_CACHE_KEY: &str = "build cache";

/// Walks a `/system/df` response and collects the reclaimable bytes of containers, images, volumes
/// and the build cache into `sizes`.
fn collect_sizes(json: &Json, sizes: &mut HashMap<String, i64>) {
    match json {
        Json::Array(items) => items.iter().for_each(|item| collect_sizes(item, sizes)),
        Json::Object(fields) => {
            let number = |key: &str| json[key].as_i64().filter(|size| *size >= 0);
            let text = |key: &str| json[key].as_str().map(str::to_string);
            let found = if let Some(in_use) = json["InUse"].as_bool() {
                let is_reclaimable = !in_use && json["Shared"] != true;
                *sizes.entry(BUILD_CACHE_KEY.into()).or_default() +=
                    number("Size").filter(|_| is_reclaimable).unwrap_or(0);
                None
            } else if let Some(usage) = json.get("UsageData") {
                text("Name").zip(usage["Size"].as_i64().filter(|size| *size >= 0))
            } else if json.get("Names").is_some() {
                text("Id").zip(Some(number("SizeRw").unwrap_or(0)))
            } else if json.get("SharedSize").is_some() {
                text("Id").zip(number("Size").map(|size| size - number("SharedSize").unwrap_or(0)))
            } else {
                fields.values().for_each(|field| collect_sizes(field, sizes));
                None
            };
            sizes.extend(found);
        }
        _ => {}
    }
}

/// Returns the images to prune: those that no container uses and that pass the filters; only
/// untagged ones unless `dangling` is false.
pub(super) fn images(
    containers: &Containers,
    filters: &Filters,
    sizes: &DiskUsage,
    engine: &Engine,
    host: &mut Host,
) -> Result<Vec<UnusedObject>, ModuleError> {
    let listed = host.docker_get(engine, "/images/json")?.unwrap_or_default();
    let planned_images = host.planned_resources("image");
    let is_planned_removal = |name: &str| {
        planned_images.iter().any(|(known, state)| known == name && matches!(state, Value::Null))
    };
    let mut out = Vec::new();
    for image in listed.as_array().into_iter().flatten() {
        let id = image["Id"].as_str().unwrap_or_default();
        let tags: Vec<&str> = image["RepoTags"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Json::as_str)
            .filter(|t| !t.starts_with("<none>"))
            .collect();
        let is_candidate = tags.is_empty() || filters.dangling == Some(false);
        if !is_candidate
            || containers.any_uses_image(image)
            || !filters.accepts(&image["Created"], &image["Labels"])
            || is_planned_removal(id)
            || tags.iter().any(|tag| is_planned_removal(tag))
        {
            continue;
        }
        let names = if tags.is_empty() { vec![id] } else { tags.clone() };
        let untagged = tags.iter().map(|tag| json!({"Untagged": tag}));
        out.push(UnusedObject {
            name: tags.first().map_or_else(|| short_id(id).to_string(), ToString::to_string),
            paths: names
                .iter()
                .map(|name| format!("/images/{}", crate::docker::image::escape_image_name(name)))
                .collect(),
            result_entries: untagged.chain([json!({"Deleted": id})]).collect(),
            size: sizes.0.get(id).copied(),
        });
    }
    Ok(out)
}

/// Returns the networks to prune: those that pass the filters and that no container or service
/// uses. A stopped container counts, as it could not start without its network.
pub(super) fn networks(
    containers: &Containers,
    filters: &Filters,
    engine: &Engine,
    host: &mut Host,
) -> Result<Vec<UnusedObject>, ModuleError> {
    let listed = host.docker_get(engine, "/networks")?.unwrap_or_default();
    let planned_networks = host.planned_resources("network");
    // Only swarm managers can list services.
    let services = host.docker_read(engine, &DockerRequest::new("GET", "/services"))?;
    let services = if services.status < 400 { services.json() } else { Json::Null };
    let mut out = Vec::new();
    for network in listed.as_array().into_iter().flatten() {
        let name = network["Name"].as_str().unwrap_or_default();
        let is_protected = ["bridge", "host", "none"].contains(&name)
            || network["Ingress"] == true
            || network["ConfigOnly"] == true;
        if is_protected
            || containers.any_in_network(network)
            || !filters.accepts(&network["Created"], &network["Labels"])
            || planned_networks.iter().any(|(known, _)| known == name)
        {
            continue;
        }
        let id = network["Id"].as_str().unwrap_or_default();
        let used = services.as_array().into_iter().flatten().any(|service| {
            let service_networks =
                [json_at(service, "Spec.TaskTemplate.Networks"), json_at(service, "Spec.Networks")];
            service_networks
                .into_iter()
                .filter_map(Json::as_array)
                .flatten()
                .any(|n| n["Target"] == id || n["Target"] == name)
        });
        // Some networks contain endpoints of Docker itself, whose keys are not container IDs.
        let details = host.docker_get(engine, &format!("/networks/{id}"))?.unwrap_or_default();
        let has_other_endpoints =
            details["Containers"].as_object().into_iter().flatten().any(|(id, _)| id.len() != 64);
        if !used && !has_other_endpoints {
            out.push(UnusedObject {
                name: name.into(),
                paths: vec![format!("/networks/{id}")],
                result_entries: vec![json!(name)],
                size: None,
            });
        }
    }
    Ok(out)
}

/// Returns the volumes to prune: those that no container uses and that pass the filters. Since API
/// 1.42, named ones only with the filter `all`.
pub(super) fn volumes(
    containers: &Containers,
    filters: &Filters,
    sizes: &DiskUsage,
    minor_version: u32,
    engine: &Engine,
    host: &mut Host,
) -> Result<Vec<UnusedObject>, ModuleError> {
    let listed = host.docker_get(engine, "/volumes")?.unwrap_or_default();
    let planned_volumes = host.planned_resources("volume");
    let is_named = |volume: &Json| volume["Labels"].get("com.docker.volume.anonymous").is_none();
    let mut out = Vec::new();
    for volume in listed["Volumes"].as_array().into_iter().flatten() {
        let name = volume["Name"].as_str().unwrap_or_default();
        let is_protected = minor_version >= 42 && !filters.all && is_named(volume);
        if is_protected
            || containers.any_uses_volume(name)
            || !filters.accepts(&Json::Null, &volume["Labels"])
            || planned_volumes.iter().any(|(known, _)| known == name)
        {
            continue;
        }
        let path = format!("/volumes/{}", host::clients::docker::url_encode(name));
        out.push(UnusedObject {
            name: name.into(),
            paths: vec![path],
            result_entries: vec![json!(name)],
            size: sizes.0.get(name).copied(),
        });
    }
    Ok(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_in_old_and_new_api_responses() {
        let container = json!({"Id": "c", "Names": ["/c"], "SizeRw": 5, "Mounts": []});
        let image = json!({"Id": "i", "Size": 9, "SharedSize": 4});
        let volume = json!({"Name": "v", "UsageData": {"Size": 7, "RefCount": 0}});
        let records = json!([{"ID": "a", "InUse": false, "Shared": false, "Size": 3}, {"ID": "b", "InUse": true, "Shared": false, "Size": 8}]);
        for answer in [
            json!({"LayersSize": 1, "Containers": [container], "Images": [image], "Volumes": [volume], "BuildCache": records}),
            json!({"ContainersUsage": {"Items": [container]}, "ImagesUsage": {"TotalSize": 9, "Items": [image]}, "VolumesUsage": {"Items": [volume]},
                "BuildCacheUsage": {"Items": records}}),
        ] {
            let mut sizes = HashMap::new();
            collect_sizes(&answer, &mut sizes);
            assert_eq!(["c", "i", "v", BUILD_CACHE_KEY].map(|key| sizes[key]), [5, 5, 7, 3]);
        }
    }
}

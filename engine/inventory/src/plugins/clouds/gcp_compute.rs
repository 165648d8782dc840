//! `google.cloud.gcp_compute`: Google Compute Engine instances.
//!
//! Sources:
//! <https://docs.ansible.com/ansible/latest/collections/google/cloud/gcp_compute_inventory.html>
//! for the options,
//! <https://cloud.google.com/compute/docs/reference/rest/v1/instances/aggregatedList> for the API.

use crate::options::Options;
use crate::plugins::{DiscoveredInventory, FoundHost, Plugin, at};
use language::diagnostic::Result;
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use services::google::{self, Chosen};
use services::{Api, encoded};

pub(in crate::plugins) const PLUGIN: Plugin = Plugin {
    name: "google.cloud.gcp_compute",
    former_names: &[],
    file_suffixes: &["gcp", "gcp_compute"],
    unsupported_options: &[],
    group: None,
    query_service,
    hosts,
};

/// Reads the Google credentials and OAuth scopes from the options and the environment.
fn read_credentials(options: &Options<'_>) -> Result<Chosen> {
    let scopes = match options.texts("scopes")? {
        scopes if !scopes.is_empty() => scopes,
        _ => {
            let given = options
                .environment
                .get("GCP_SCOPES")
                .unwrap_or("https://www.googleapis.com/auth/compute");
            given.split(',').map(str::to_owned).collect()
        }
    };
    Ok(Chosen {
        kind: options.text_or_env(&["auth_kind"], &["GCP_AUTH_KIND"])?,
        file: options.text_or_env(
            &["service_account_file"],
            &["GCP_SERVICE_ACCOUNT_FILE", "GCE_CREDENTIALS_FILE_PATH"],
        )?,
        contents: options
            .text_or_env(&["service_account_contents"], &["GCP_SERVICE_ACCOUNT_CONTENTS"])?,
        email: options.text_or_env(&["service_account_email"], &["GCP_SERVICE_ACCOUNT_EMAIL"])?,
        token: options.text_or_env(&["access_token"], &["GCP_ACCESS_TOKEN"])?,
        scopes,
    })
}

/// Fetches the instances of each configured project and folder, and their disks with
/// `retrieve_image_info`.
fn query_service(options: &Options<'_>) -> Result<Value> {
    let chosen = read_credentials(options)?;
    let failed = |failure: Box<services::Failure>| options.service_error(*failure);
    let api = google::api(
        "Google Compute Engine",
        "compute",
        "https://compute.googleapis.com/compute/v1",
        &chosen,
        &options.environment,
    );
    let api = api.map_err(failed)?;
    let mut projects = options.texts("projects")?;
    for folder in options.texts("folders")? {
        projects.extend(projects_in_folder(&folder, &chosen, options).map_err(failed)?);
    }
    let filters: Vec<String> =
        options.texts("filters")?.iter().map(|filter| format!("({filter})")).collect();
    let query = if filters.is_empty() {
        String::new()
    } else {
        format!("?filter={}", encoded(&filters.join(" ")))
    };
    let wants_images = options.flag("retrieve_image_info", false)?;
    let found = services::side_by_side(&projects, |project| {
        let all = |kind: &str, query: &str| {
            aggregated_list(
                &api,
                &format!("/projects/{}/aggregated/{kind}{query}", encoded(project)),
                kind,
            )
        };
        let disks = if wants_images { all("disks", "")? } else { Vec::new() };
        let list = |items: Vec<Json>| Value::from_json(&Json::Array(items));
        Ok(Value::map([
            ("project", Value::str(project)),
            ("instances", list(all("instances", &query)?)),
            ("disks", list(disks)),
        ]))
    });
    Ok(Value::list(found.map_err(failed)?))
}

/// Fetches the IDs of the active projects in a Google Cloud folder.
fn projects_in_folder(
    folder: &str,
    chosen: &Chosen,
    options: &Options<'_>,
) -> services::Result<Vec<String>> {
    // The compute scope does not allow listing projects.
    let chosen = Chosen {
        scopes: vec!["https://www.googleapis.com/auth/cloud-platform.read-only".into()],
        ..chosen.clone()
    };
    let default_url = "https://cloudresourcemanager.googleapis.com/v3";
    let api = google::api(
        "Google's resource manager",
        "cloudresourcemanager",
        default_url,
        &chosen,
        &options.environment,
    )?;
    let path =
        format!("/projects?parent=folders/{}", encoded(folder.trim_start_matches("folders/")));
    let mut found = Vec::new();
    api.walk(&path, |page| {
        let projects = page.get("projects").and_then(Json::as_array).into_iter().flatten();
        let active =
            projects.filter(|project| project.get("state").is_none_or(|state| state == "ACTIVE"));
        found.extend(active.filter_map(|project| project["projectId"].as_str()).map(str::to_owned));
        Ok(next_page_path(&path, &page))
    })?;
    Ok(found)
}

/// Fetches all resources of a `kind` from every page and zone of an aggregated list.
fn aggregated_list(api: &Api<'_>, path: &str, kind: &str) -> services::Result<Vec<Json>> {
    let mut found = Vec::new();
    api.walk(path, |mut page| {
        let after = next_page_path(path, &page);
        // An empty zone has a warning instead of a list.
        for (_, zone) in page.get_mut("items").and_then(Json::as_object_mut).into_iter().flatten() {
            found.extend(
                zone.get_mut(kind)
                    .and_then(Json::as_array_mut)
                    .map(std::mem::take)
                    .unwrap_or_default(),
            );
        }
        Ok(after)
    })?;
    Ok(found)
}

/// Returns the request path of the next page, or `None` on the last page.
fn next_page_path(path: &str, page: &Json) -> Option<String> {
    let token = page.get("nextPageToken")?.as_str().filter(|token| !token.is_empty())?;
    Some(format!(
        "{path}{}pageToken={}",
        if path.contains('?') { "&" } else { "?" },
        encoded(token)
    ))
}

/// Returns the last path segment of a URL.
fn last_path_segment(url: &Value) -> String {
    url.to_string().rsplit('/').next().unwrap_or_default().to_owned()
}

/// Turns the fetched instances in the configured `zones` into inventory hosts, named by
/// `hostnames`.
fn hosts(answer: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let zones = options.texts("zones")?;
    let mut names = options.texts("hostnames")?;
    if names.is_empty() {
        names = ["public_ip", "private_ip", "name"].map(str::to_owned).to_vec();
    }
    let (prefix, suffix) = (
        options.text(&["vars_prefix"])?.unwrap_or_default(),
        options.text(&["name_suffix"])?.unwrap_or_default(),
    );
    let mut found = Vec::new();
    for part in answer.as_list().unwrap_or_default() {
        let list = |name: &str| part.get(name).and_then(Value::as_list).unwrap_or_default();
        for instance in list("instances") {
            let facts = facts(instance, part.get("project"), list("disks"));
            if !zones.is_empty()
                && !facts.get("zone").is_some_and(|zone| zones.contains(&zone.to_string()))
            {
                continue;
            }
            let Some(name) = names.iter().find_map(|kind| host_name(instance, kind, &suffix))
            else {
                continue;
            };
            let vars = facts
                .iter()
                .map(|(name, value)| (Value::from(format!("{prefix}{name}")), value.clone()))
                .collect();
            found.push(FoundHost { names: vec![name], vars, facts, ..FoundHost::default() });
        }
    }
    Ok(DiscoveredInventory { hosts: found, ..DiscoveredInventory::default() })
}

/// Returns an instance's host name for one entry of `hostnames`: `public_ip`, `private_ip`, `name`
/// (with `suffix`) or a dotted path.
fn host_name(instance: &Value, kind: &str, suffix: &str) -> Option<String> {
    let network_interfaces =
        || instance.get("networkInterfaces").and_then(Value::as_list).unwrap_or_default().iter();
    let name = match kind {
        "public_ip" => network_interfaces()
            .flat_map(|network_interface| {
                network_interface.get("accessConfigs").and_then(Value::as_list).unwrap_or_default()
            })
            .find_map(|it| it.get("natIP")),
        "private_ip" => {
            network_interfaces().find_map(|network_interface| network_interface.get("networkIP"))
        }
        "name" => return Some(format!("{}{suffix}", instance.get("name")?)),
        other => {
            return at(instance, other)
                .map(|name| name.to_string())
                .filter(|name| !name.is_empty());
        }
    };
    name.map(ToString::to_string).filter(|name| !name.is_empty())
}

/// Returns an instance's variables: its API fields, with short names in addition to URLs, its
/// metadata as a dictionary, its project and its image.
fn facts(instance: &Value, project: Option<&Value>, disks: &[Value]) -> Map {
    let mut facts = instance.as_map().cloned().unwrap_or_default();
    for name in ["zone", "machineType"] {
        if let Some(url) = instance.get(name) {
            facts.insert(Value::str(name), last_path_segment(url).into());
            facts.insert(Value::from(format!("{name}_selflink")), url.clone());
        }
    }
    let items = instance
        .get("metadata")
        .and_then(|all| all.get("items"))
        .and_then(Value::as_list)
        .unwrap_or_default();
    let pairs = items.iter().filter_map(|item| {
        Some((item.get("key")?.clone(), item.get("value").cloned().unwrap_or_default()))
    });
    facts.insert(Value::str("metadata"), pairs.collect::<Map>().into());
    if let Some(network_interfaces) = instance.get("networkInterfaces").and_then(Value::as_list) {
        facts.insert(
            Value::str("networkInterfaces"),
            Value::list(network_interfaces.iter().map(network_interface)),
        );
    }
    facts.extend(project.map(|project| (Value::str("project"), project.clone())));
    facts.insert(Value::str("image"), image(instance, disks).map_or(Value::Null, Value::from));
    facts
}

/// Returns a network interface with its network and subnetwork URLs expanded to `selfLink`, `name`
/// and `region`.
fn network_interface(network_interface: &Value) -> Value {
    let mut parts = network_interface.as_map().cloned().unwrap_or_default();
    for name in ["network", "subnetwork"] {
        if let Some(url) = network_interface.get(name) {
            // `…/projects/p/regions/europe-west1/subnetworks/a`, or `…/global/networks/a`.
            let text = url.to_string();
            let region = text.rsplit('/').nth(2).unwrap_or_default().to_owned();
            parts.insert(
                Value::str(name),
                Value::map([
                    ("selfLink", url.clone()),
                    ("name", last_path_segment(url).into()),
                    ("region", region.into()),
                ]),
            );
        }
    }
    parts.into()
}

/// Returns the name of the source image of an instance's first disk, or else the disk's own name.
fn image(instance: &Value, disks: &[Value]) -> Option<String> {
    let source = instance.get("disks")?.as_list()?.first()?.get("source")?;
    let disk = disks.iter().find(|disk| disk.get("selfLink") == Some(source))?;
    disk.get("sourceImage").or_else(|| disk.get("name")).map(last_path_segment)
}

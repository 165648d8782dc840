//! `google.cloud.gcp_compute`: Google Compute Engine instances.
//!
//! Sources:
//! <https://docs.ansible.com/ansible/latest/collections/google/cloud/gcp_compute_inventory.html>
//! for the options,
//! <https://cloud.google.com/compute/docs/reference/rest/v1/instances/aggregatedList> for the API.

use crate::formats::constructed::PluginQuirks;
use crate::options::Options;
use crate::plugins::{CacheKeyInputs, DiscoveredInventory, FoundHost, Plugin, get_path};
use indexmap::IndexSet;
use language::diagnostic::Result;
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use services::google::{self, CredentialOptions};
use services::{Api, Failure, percent_encode};

pub(in crate::plugins) const PLUGIN: Plugin = Plugin {
    name: "google.cloud.gcp_compute",
    former_names: &[],
    file_suffixes: &["gcp", "gcp_compute"],
    unsupported_options: &[],
    cache_key_inputs: CacheKeyInputs {
        env_prefixes: &["GCP_", "GCE_", "GOOGLE_", "CLOUDSDK_"],
        files: |options| {
            let directory =
                options.environment.get("CLOUDSDK_CONFIG").unwrap_or("~/.config/gcloud");
            Ok(vec![
                options
                    .environment
                    .expand_path(directory)
                    .join("application_default_credentials.json"),
            ])
        },
    },
    group: None,
    query_service,
    hosts,
};

/// The error reasons for a project that is skipped: Compute Engine is disabled in it, or a service
/// perimeter protects it.
const SKIPPED_PROJECT_REASONS: [&str; 4] =
    ["accessNotConfigured", "SERVICE_DISABLED", "vpcServiceControls", "SECURITY_POLICY_VIOLATED"];

/// Reads the Google credentials and OAuth scopes from the options and the environment.
fn read_credentials(options: &Options<'_>) -> Result<CredentialOptions> {
    let scopes = match options.strings("scopes")? {
        scopes if !scopes.is_empty() => scopes,
        _ => {
            let configured = options
                .environment
                .get("GCP_SCOPES")
                .unwrap_or("https://www.googleapis.com/auth/compute");
            configured.split(',').map(str::to_owned).collect()
        }
    };
    let contents = options.value(&["service_account_contents"])?.map(|value| value.reveal_deep());
    let credential_options = CredentialOptions {
        kind: options.string_or_env(&["auth_kind"], &["GCP_AUTH_KIND"])?,
        file: options.string_or_env(
            &["service_account_file"],
            &["GCP_SERVICE_ACCOUNT_FILE", "GCE_CREDENTIALS_FILE_PATH"],
        )?,
        contents: match contents {
            Some(key @ Value::Map(_)) => Some(key.to_json().to_string()),
            _ => options
                .string_or_env(&["service_account_contents"], &["GCP_SERVICE_ACCOUNT_CONTENTS"])?,
        },
        email: options.string_or_env(&["service_account_email"], &["GCP_SERVICE_ACCOUNT_EMAIL"])?,
        token: options.string_or_env(&["access_token"], &["GCP_ACCESS_TOKEN"])?,
        scopes,
    };
    for (name, value, kind) in [
        ("service_account_file", &credential_options.file, "serviceaccount"),
        ("service_account_contents", &credential_options.contents, "serviceaccount"),
        ("service_account_email", &credential_options.email, "machineaccount"),
        ("access_token", &credential_options.token, "accesstoken"),
    ] {
        if value.is_some() && credential_options.kind.as_deref() != Some(kind) {
            let failure = Failure::new(format!("`{name}` requires `auth_kind: {kind}`"));
            return Err(options.service_error(failure.hint(
                "change `auth_kind`, or unset the option and its GCP_… environment variable",
            )));
        }
    }
    Ok(credential_options)
}

/// Fetches the instances of each configured project and folder, and their disks with
/// `retrieve_image_info`.
fn query_service(options: &Options<'_>) -> Result<Value> {
    let credential_options = read_credentials(options)?;
    let to_diagnostic = |failure: Box<Failure>| options.service_error(*failure);
    let api = google::api(
        "Google Compute Engine",
        "compute",
        "https://compute.googleapis.com/compute/v1",
        &credential_options,
        &options.environment,
    );
    let api = api.map_err(to_diagnostic)?;
    let mut projects: IndexSet<String> = options.strings("projects")?.into_iter().collect();
    projects.extend(
        projects_in_folders(options.strings("folders")?, &credential_options, options)
            .map_err(to_diagnostic)?,
    );
    let projects: Vec<String> = projects.into_iter().collect();
    let parenthesize =
        |filter: String| if filter.starts_with('(') { filter } else { format!("({filter})") };
    let filters: Vec<String> = options.strings("filters")?.into_iter().map(parenthesize).collect();
    let query = if filters.is_empty() {
        String::new()
    } else {
        format!("?filter={}", percent_encode(&filters.join(" ")))
    };
    let wants_images = options.flag("retrieve_image_info", false)?;
    let found = services::map_parallel(&projects, |project| {
        let list_all = |kind: &str, query: &str| {
            aggregated_list(
                &api,
                &format!("/projects/{}/aggregated/{kind}{query}", percent_encode(project)),
                kind,
            )
        };
        let instances = match list_all("instances", &query) {
            Err(failure)
                if failure
                    .code
                    .as_deref()
                    .is_some_and(|code| SKIPPED_PROJECT_REASONS.contains(&code)) =>
            {
                options.warn(format!(
                    "the project `{project}` is skipped: {}",
                    failure.notes.join(" ")
                ));
                return Ok(Value::Null);
            }
            instances => instances?,
        };
        let disks = if wants_images { list_all("disks", "")? } else { Vec::new() };
        let list = |items: Vec<Json>| Value::from_json(&Json::Array(items));
        Ok(Value::map([
            ("project", Value::str(project)),
            ("instances", list(instances)),
            ("disks", list(disks)),
        ]))
    });
    Ok(Value::list(found.map_err(to_diagnostic)?))
}

/// Fetches the IDs of the active projects in these Google Cloud folders and all folders below them.
fn projects_in_folders(
    mut folders: Vec<String>,
    credential_options: &CredentialOptions,
    options: &Options<'_>,
) -> services::Result<Vec<String>> {
    if folders.is_empty() {
        return Ok(Vec::new());
    }
    // The compute scope does not allow listing projects.
    let credential_options = CredentialOptions {
        scopes: vec!["https://www.googleapis.com/auth/cloud-platform.read-only".into()],
        ..credential_options.clone()
    };
    let default_url = "https://cloudresourcemanager.googleapis.com/v3";
    let api = google::api(
        "Google's resource manager",
        "cloudresourcemanager",
        default_url,
        &credential_options,
        &options.environment,
    )?;
    let children = |folder: &str, kind: &str, field: &str| -> services::Result<Vec<String>> {
        let path = format!(
            "/{kind}?parent=folders/{}",
            percent_encode(folder.trim_start_matches("folders/"))
        );
        let mut found = Vec::new();
        api.for_each_page(&path, |page| {
            let items = page.get(kind).and_then(Json::as_array).into_iter().flatten();
            let active =
                items.filter(|item| item.get("state").is_none_or(|state| state == "ACTIVE"));
            found.extend(active.filter_map(|item| item[field].as_str()).map(str::to_owned));
            Ok(next_page_path(&path, &page))
        })?;
        Ok(found)
    };
    let mut projects = Vec::new();
    while !folders.is_empty() {
        let level = services::map_parallel(&folders, |folder| {
            Ok((children(folder, "projects", "projectId")?, children(folder, "folders", "name")?))
        })?;
        folders.clear();
        for (folder_projects, subfolders) in level {
            projects.extend(folder_projects);
            folders.extend(subfolders);
        }
    }
    Ok(projects)
}

/// Fetches all resources of a `kind` from every page and zone of an aggregated list.
fn aggregated_list(api: &Api<'_>, path: &str, kind: &str) -> services::Result<Vec<Json>> {
    let mut found = Vec::new();
    api.for_each_page(path, |mut page| {
        let next_path = next_page_path(path, &page);
        // An empty zone has a warning instead of a list.
        for (_, zone) in page.get_mut("items").and_then(Json::as_object_mut).into_iter().flatten() {
            found.extend(
                zone.get_mut(kind)
                    .and_then(Json::as_array_mut)
                    .map(std::mem::take)
                    .unwrap_or_default(),
            );
        }
        Ok(next_path)
    })?;
    Ok(found)
}

/// Returns the request path of the next page, or `None` on the last page.
fn next_page_path(path: &str, page: &Json) -> Option<String> {
    let token = page.get("nextPageToken")?.as_str().filter(|token| !token.is_empty())?;
    Some(format!(
        "{path}{}pageToken={}",
        if path.contains('?') { "&" } else { "?" },
        percent_encode(token)
    ))
}

/// Returns the last path segment of a URL.
fn last_path_segment(url: &Value) -> String {
    url.to_string().rsplit('/').next().unwrap_or_default().to_owned()
}

/// Turns the fetched instances in the configured `zones` into inventory hosts, named by
/// `hostnames`.
fn hosts(response: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let zones = options.strings("zones")?;
    let mut names = options.strings("hostnames")?;
    if names.is_empty() {
        names = ["public_ip", "private_ip", "name"].map(str::to_owned).to_vec();
    }
    let is_valid = |kind: &&String| {
        kind.contains('.')
            || ["public_ip", "private_ip", "name", "hostname"].contains(&kind.as_str())
    };
    if let Some(kind) = names.iter().find(|kind| !is_valid(kind)) {
        let expected =
            "may contain only `public_ip`, `private_ip`, `name`, `hostname` or `labels.NAME`";
        return Err(options.invalid_option_error("hostnames", expected, &Value::str(kind)));
    }
    let (prefix, suffix) = (
        options.string(&["vars_prefix"])?.unwrap_or_default(),
        options.string(&["name_suffix"])?.unwrap_or_default(),
    );
    let mut found = Vec::new();
    for project_data in response.as_list().unwrap_or_default() {
        let list = |name: &str| project_data.get(name).and_then(Value::as_list).unwrap_or_default();
        for instance in list("instances") {
            let expression_vars =
                instance_vars(instance, project_data.get("project"), list("disks"));
            if !zones.is_empty()
                && !expression_vars
                    .get("zone")
                    .is_some_and(|zone| zones.contains(&zone.to_string()))
            {
                continue;
            }
            let Some(name) = names.iter().find_map(|kind| host_name(instance, kind, &suffix))
            else {
                let name = get_path(instance, "name").unwrap_or_default();
                options.warn(format!(
                    "the instance `{name}` is skipped: `hostnames` gives it no name"
                ));
                continue;
            };
            let vars = expression_vars
                .iter()
                .map(|(name, value)| (Value::from(format!("{prefix}{name}")), value.clone()))
                .collect();
            found.push(FoundHost {
                names: vec![name],
                vars,
                expression_vars,
                ..FoundHost::default()
            });
        }
    }
    let raw_group_names = options.flag("use_contrib_script_compatible_sanitization", false)?;
    let quirks = PluginQuirks { raw_group_names, ..PluginQuirks::default() };
    Ok(DiscoveredInventory { hosts: found, quirks, ..DiscoveredInventory::default() })
}

/// Returns an instance's host name for one entry of `hostnames`: `public_ip`, `private_ip`, `name`
/// (with `suffix`), `hostname` or a dotted path.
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
        "hostname" if instance.get("hostname").is_some() => instance.get("hostname"),
        "name" | "hostname" => return Some(format!("{}{suffix}", instance.get("name")?)),
        other => {
            return get_path(instance, other)
                .map(|name| name.to_string())
                .filter(|name| !name.is_empty());
        }
    };
    name.map(ToString::to_string).filter(|name| !name.is_empty())
}

/// Returns an instance's variables: its API fields, with short names in addition to URLs, its
/// metadata as a dictionary, its project and its image.
fn instance_vars(instance: &Value, project: Option<&Value>, disks: &[Value]) -> Map {
    let mut facts = instance.as_map().cloned().unwrap_or_default();
    for name in ["zone", "machineType"] {
        if let Some(url) = instance.get(name) {
            facts.insert(Value::str(name), last_path_segment(url).into());
            facts.insert(Value::from(format!("{name}_selflink")), url.clone());
        }
    }
    let items = instance
        .get("metadata")
        .and_then(|metadata| metadata.get("items"))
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
    facts.insert(
        Value::str("image"),
        boot_image_name(instance, disks).map_or(Value::Null, Value::from),
    );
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

/// Returns the name of the source image of an instance's boot disk, or else the disk's own name.
fn boot_image_name(instance: &Value, disks: &[Value]) -> Option<String> {
    let attached = instance.get("disks")?.as_list()?;
    let boot = attached.iter().find(|disk| disk.get("boot").is_some_and(Value::truthy));
    let source = boot.or(attached.first())?.get("source")?;
    let disk = disks.iter().find(|disk| disk.get("selfLink") == Some(source))?;
    disk.get("sourceImage").or_else(|| disk.get("name")).map(last_path_segment)
}

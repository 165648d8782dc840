//! Finds the OpenStack clouds and regions in `clouds.yaml` and in the environment.
//!
//! Source: <https://docs.openstack.org/openstacksdk/latest/user/config/configuration.html>.

use crate::options::Options;
use language::diagnostic::Result;
use serde_json::{Map, Value as Json, json};
use services::Failure;
use std::path::PathBuf;

/// One region of a cloud.
pub(super) struct Region {
    pub(super) cloud_name: String,
    /// The region's name, or `None` if the cloud does not specify one.
    pub(super) name: Option<String>,
    /// The cloud's entry, with the region's own values applied.
    pub(super) settings: Json,
}

/// Returns the standard locations of the file `stem.yaml`, in search order.
fn standard_files(stem: &str, options: &Options<'_>) -> Vec<PathBuf> {
    let environment = &options.environment;
    let mut directories = vec![PathBuf::from(".")];
    directories.extend(
        environment
            .get("XDG_CONFIG_HOME")
            .map(|home| environment.expand_path(home).join("openstack")),
    );
    directories.extend(
        ["~/.config/openstack", "/etc/openstack"].map(|path| environment.expand_path(path)),
    );
    directories
        .iter()
        .flat_map(|directory| {
            ["yaml", "yml", "json"].map(|suffix| directory.join(format!("{stem}.{suffix}")))
        })
        .collect()
}

/// Returns the paths to search for `clouds.yaml`, `secure.yaml` and `clouds-public.yaml` (vendor
/// profiles), in that order.
fn config_file_candidates(options: &Options<'_>) -> Result<[Vec<PathBuf>; 3]> {
    let environment = &options.environment;
    let path_from_env = |variable: &str| -> Vec<PathBuf> {
        environment.get(variable).map(|path| environment.expand_path(path)).into_iter().collect()
    };
    let mut clouds = path_from_env("OS_CLIENT_CONFIG_FILE");
    clouds.extend(
        options.strings("clouds_yaml_path")?.iter().map(|path| environment.expand_path(path)),
    );
    clouds.extend(standard_files("clouds", options));
    clouds.extend(["/etc/ansible/openstack.yaml", "/etc/ansible/openstack.yml"].map(PathBuf::from));
    let mut secrets = path_from_env("OS_CLIENT_SECURE_FILE");
    secrets.extend(standard_files("secure", options));
    secrets.extend(
        clouds.iter().find(|path| path.exists()).map(|path| path.with_file_name("secure.yaml")),
    );
    Ok([clouds, secrets, standard_files("clouds-public", options)])
}

/// Returns every file that may configure a cloud.
pub(super) fn all_files(options: &Options<'_>) -> Result<Vec<PathBuf>> {
    Ok(config_file_candidates(options)?.concat())
}

/// Parses the first of these files that exists, or returns an empty object.
fn read_first(paths: &[PathBuf], options: &Options<'_>) -> Result<Json> {
    let Some(path) = paths.iter().find(|path| path.exists()) else { return Ok(json!({})) };
    let read_error = |why: String| {
        options.service_error(Failure::new(format!("cannot read {}", path.display())).note(why))
    };
    let text = formats::text::read(path).map_err(|e| read_error(e.to_string()))?;
    serde_yaml::from_str(&text).map_err(|e| read_error(e.to_string()))
}

/// Merges the JSON `overlay` into `base`. Objects are merged recursively, and other values except
/// null are replaced.
fn merge(base: &mut Json, overlay: Json) {
    match (base, overlay) {
        (Json::Object(base), Json::Object(overlay)) => overlay
            .into_iter()
            .for_each(|(name, value)| merge(base.entry(name).or_insert(Json::Null), value)),
        (_, Json::Null) => {}
        (base, overlay) => *base = overlay,
    }
}

/// Returns the configured clouds by name.
fn clouds(options: &Options<'_>) -> Result<Map<String, Json>> {
    let [clouds, secrets, profiles] = config_file_candidates(options)?;
    let mut config = read_first(&clouds, options)?;
    merge(&mut config, read_first(&secrets, options)?);
    let profiles = read_first(&profiles, options)?;
    let mut merged = Map::new();
    for (name, cloud_config) in config["clouds"].as_object().into_iter().flatten() {
        let profile =
            cloud_config["profile"].as_str().or(cloud_config["cloud"].as_str()).unwrap_or_default();
        let mut cloud = profiles["public-clouds"][profile].clone();
        merge(&mut cloud, cloud_config.clone());
        merged.insert(name.clone(), cloud);
    }
    let environment = &options.environment;
    if environment.get("OS_AUTH_URL").is_some() {
        let mut settings: Map<String, Json> = environment
            .pairs()
            .into_iter()
            .filter_map(|(name, value)| {
                Some((name.strip_prefix("OS_")?.to_lowercase(), Json::from(value)))
            })
            .collect();
        let auth = Json::Object(settings.clone());
        settings.insert("auth".into(), auth);
        merged.insert(
            environment.get("OS_CLOUD_NAME").unwrap_or("envvars").to_owned(),
            Json::Object(settings),
        );
    }
    Ok(merged)
}

/// Returns a cloud's `regions`, else those in its `region_name`, else one region without a name.
fn regions(cloud_name: &str, cloud: &Json) -> Vec<Region> {
    let entries: Vec<Json> = match cloud.get("regions").unwrap_or(&cloud["region_name"]) {
        Json::Array(entries) if !entries.is_empty() => entries.clone(),
        Json::String(names) => names.split(',').map(Json::from).collect(),
        _ => vec![Json::Null],
    };
    let region = |entry: &Json| {
        let name = entry.as_str().or(entry["name"].as_str()).filter(|name| !name.is_empty());
        let mut settings = cloud.clone();
        merge(&mut settings, entry["values"].clone());
        Region { cloud_name: cloud_name.to_owned(), name: name.map(str::to_owned), settings }
    };
    entries.iter().map(region).collect()
}

/// Returns the regions to query: the first region of each cloud in `only_clouds`, or else all
/// regions of all clouds.
pub(super) fn selected_regions(options: &Options<'_>) -> Result<Vec<Region>> {
    let (clouds, only_clouds) = (clouds(options)?, options.strings("only_clouds")?);
    let missing_error = |summary: String| {
        options.service_error(Failure::new(summary).hint("describe it in `clouds.yaml`"))
    };
    if clouds.is_empty() {
        return Err(missing_error("no OpenStack cloud is configured".into()));
    }
    if only_clouds.is_empty() {
        return Ok(clouds.iter().flat_map(|(name, cloud)| regions(name, cloud)).collect());
    }
    let mut selected = Vec::new();
    for name in &only_clouds {
        let cloud = clouds.get(name).ok_or_else(|| {
            missing_error(format!("the cloud `{name}` in `only_clouds` is not configured"))
        })?;
        selected.extend(regions(name, cloud).into_iter().take(1));
    }
    Ok(selected)
}

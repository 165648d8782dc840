//! Role documentation, which comes from argument specs.

use super::catalog::parse_yaml;
use crate::cli::galaxy::install_directories;
use crate::cli::setup::config::Config;
use galaxy::install::all_installed;
use galaxy::requirements::Kind;
use playbook::library::all_collection_roots;
use serde_json::{Map, Value as Json, json};
use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use terminal::escape::escape_single_line;

/// Files that may contain argument specs, relative to the role directory.
const SPEC_FILES: [&str; 4] =
    ["meta/argument_specs.yml", "meta/argument_specs.yaml", "meta/main.yml", "meta/main.yaml"];

/// Role directories by role name. Roles in collections use fully qualified names.
pub(super) struct Roles(BTreeMap<String, PathBuf>);

impl Roles {
    /// Finds the roles in the given directories, in `roles` below `base`, in the configured
    /// directories and in collections. The first role found with a given name wins.
    pub(super) fn discover(config: &Config, roles_paths: &[PathBuf], base: &Path) -> Roles {
        let mut all = BTreeMap::new();
        let directories = roles_paths
            .iter()
            .cloned()
            .chain([base.join("roles")])
            .chain(install_directories(config, None, None).roles);
        for directory in directories {
            for name in subdirectory_names(&directory) {
                all.entry(name.clone()).or_insert_with(|| directory.join(name));
            }
        }
        for root in all_collection_roots(&base.join("site.yml")) {
            for collection in all_installed(Kind::Collection, &root.join("ansible_collections")) {
                let directory = collection.path.join("roles");
                for name in subdirectory_names(&directory) {
                    all.entry(format!("{}.{name}", collection.name))
                        .or_insert_with(|| directory.join(name));
                }
            }
        }
        Roles(all)
    }

    /// Returns as JSON the roles whose names contain all of `names`, each with its collection,
    /// description and entry points.
    pub(super) fn summaries(&self, names: &[String]) -> Json {
        let matches_filter = |name: &str| names.iter().all(|word| name.contains(word.as_str()));
        let listed = self.0.iter().filter(|(name, _)| matches_filter(name)).map(|(name, directory)| {
            let summarize_entry_point = |(name, spec): (String, Json)| (name, spec["short_description"].as_str().unwrap_or("UNDOCUMENTED").into());
            let entry_points: Map<String, Json> = argument_specs(directory).into_iter().map(summarize_entry_point).collect();
            (
                name.clone(),
                json!({"collection": collection_of(name).unwrap_or_default(), "description": description(directory), "entry_points": entry_points}),
            )
        });
        Json::Object(listed.collect())
    }

    /// Returns a role's argument specs as JSON, optionally for one entry point only. Returns `None`
    /// if the role is unknown or has no specs.
    pub(super) fn documentation(&self, name: &str, entry_point: Option<&str>) -> Option<Json> {
        let directory = self.0.get(name)?;
        let mut all = argument_specs(directory);
        all.retain(|name, _| entry_point.is_none_or(|requested| requested == name));
        let path = std::path::absolute(directory).unwrap_or_else(|_| directory.clone());
        (!all.is_empty())
            .then(|| json!({"collection": collection_of(name), "entry_points": all, "path": path}))
    }
}

/// Returns the `namespace.collection` part of a fully qualified role name, or `None` for a short
/// name.
fn collection_of(name: &str) -> Option<String> {
    let parts: Vec<&str> = name.splitn(3, '.').collect();
    (parts.len() == 3).then(|| parts[..2].join("."))
}

fn subdirectory_names(directory: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(directory)
        .into_iter()
        .flatten()
        .flatten()
        .filter(|entry| entry.path().is_dir());
    entries
        .filter_map(|entry| entry.file_name().into_string().ok())
        .filter(|name| !name.starts_with('.'))
        .collect()
}

/// Reads a YAML file of a role as JSON, or returns `None` if it is missing or invalid.
fn read_role_yaml(directory: &Path, file: &str) -> Option<Json> {
    let path = directory.join(file);
    parse_yaml(&path, &std::fs::read_to_string(&path).ok()?)
}

/// Returns a role's `argument_specs`, keyed by entry point.
fn argument_specs(directory: &Path) -> Map<String, Json> {
    let specs = SPEC_FILES.iter().find_map(|file| {
        read_role_yaml(directory, file)?.get("argument_specs")?.as_object().cloned()
    });
    specs.unwrap_or_default()
}

/// Returns a role's `galaxy_info.description`, or `UNDOCUMENTED`.
fn description(directory: &Path) -> String {
    let meta = SPEC_FILES[2..].iter().find_map(|file| read_role_yaml(directory, file));
    let text = meta.and_then(|meta| {
        Some(meta.get("galaxy_info")?.get("description")?.as_str()?.trim().to_owned())
    });
    text.filter(|text| !text.is_empty()).unwrap_or_else(|| "UNDOCUMENTED".to_owned())
}

/// Formats the JSON of `Roles::summaries` as the text that `ansible-doc` prints.
pub(super) fn format_list(all: &Json) -> String {
    let mut out = String::new();
    for (name, role) in all.as_object().into_iter().flatten() {
        let entry_points =
            role["entry_points"].as_object().filter(|entry_points| !entry_points.is_empty());
        let _ = writeln!(
            out,
            "{}{}",
            escape_single_line(name),
            if entry_points.is_some() { ":\n  specs:" } else { "" }
        );
        for (entry_point, text) in entry_points.into_iter().flatten() {
            let _ = writeln!(
                out,
                "    {:19} : {}",
                escape_single_line(entry_point),
                escape_single_line(&super::markup::strip_markup(text.as_str().unwrap_or_default()))
            );
        }
    }
    out
}

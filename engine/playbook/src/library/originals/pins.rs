//! Detects that a project uses a major version of a collection that the built-in modules do not
//! follow.

use super::cache::Cache;
use super::{files, upstream};
use crate::library::MAX_ANCESTOR_DIRS;
use crate::library::short_names::bundled_collection_dir;
use contract::module::Module;
use galaxy::requirements::{self, Kind};
use galaxy::version::{self, Range};
use language::collections::installed::home_dir;
use std::path::{Path, PathBuf};

#[derive(Clone)]
pub(super) enum Pin {
    Installed { version: String, directory: PathBuf },
    NotInstalled { requirement: String },
}

/// Returns the project's pin of a module's collection, unless the module follows that version.
pub(super) fn find(collection: &str, module: &Module, task_file: &Path) -> Option<Pin> {
    static PINS: Cache<Option<Pin>> = Cache::new();
    if collection == upstream::CORE {
        return None;
    }
    PINS.get_or_insert_with(collection, task_file, || {
        let major = |text: &str| version::parse(text).map(|version| version.major);
        let followed: Vec<u64> =
            upstream::versions(module).iter().copied().filter_map(major).collect();
        let origins = files::search_origins(task_file);
        let range = origins.iter().find_map(|origin| required_range(collection, origin));
        let installed = origins.iter().find_map(|origin| files::collection_dir(collection, origin));
        let installed =
            installed.filter(|directory| range.is_some() || !is_shared_by_projects(directory));
        let other_range = range
            .filter(|range| !followed.iter().any(|major| version::allows_major(range, *major)));
        // Locating Ansible starts Python, so it is the last resort.
        let bundled = || other_range.as_ref().and_then(|_| bundled_collection_dir(collection));
        if let Some(directory) = installed.or_else(bundled)
            && let Some(version) = installed_version(&directory)
            && major(&version).is_some_and(|major| !followed.contains(&major))
        {
            return Some(Pin::Installed { version, directory });
        }
        other_range.map(|range| Pin::NotInstalled { requirement: format!("{collection} {range}") })
    })
}

/// Returns the versions of a collection that the nearest requirements file allows.
fn required_range(collection: &str, origin: &Path) -> Option<Range> {
    let files =
        origin.ancestors().skip(1).take(MAX_ANCESTOR_DIRS).flat_map(requirements::default_files);
    // `engine install` reports the errors in these files.
    files
        .filter_map(|file| requirements::read(&file).ok())
        .flat_map(|(requirements, _)| requirements)
        .find(|entry| entry.kind == Kind::Collection && entry.name.as_deref() == Some(collection))?
        .range()
        .ok()
}

/// Returns true for the user's and the system's collections, which say nothing about this project.
fn is_shared_by_projects(directory: &Path) -> bool {
    directory.starts_with("/usr/share/ansible")
        || home_dir().is_some_and(|home| directory.starts_with(home.join(".ansible/collections")))
}

fn installed_version(directory: &Path) -> Option<String> {
    let Ok(manifest) = std::fs::read(directory.join("MANIFEST.json")) else {
        return galaxy::manifest::read_galaxy_metadata(directory).ok()??.version;
    };
    let manifest: serde_json::Value = serde_json::from_slice(&manifest).ok()?;
    manifest["collection_info"]["version"].as_str().map(str::to_owned)
}

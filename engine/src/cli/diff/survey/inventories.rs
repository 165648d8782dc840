//! Finds a project's inventories by their names and content.

use super::Revision;
use super::index::Index;
use super::layout::{self, names, parent};
use crate::cli::setup::default_inventory::looks_like_inventory;
use crate::cli::setup::inventory::configured_sources;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

const INVENTORY_WORDS: [&str; 6] =
    ["environments", "envs", "hosts", "inv", "inventories", "inventory"];
const ENVIRONMENT_WORDS: [&str; 16] = [
    "acceptance",
    "demo",
    "dev",
    "development",
    "live",
    "local",
    "preprod",
    "prod",
    "production",
    "qa",
    "stage",
    "staging",
    "test",
    "testing",
    "uat",
    "vagrant",
];
const OTHER_DIRECTORIES: [&str; 10] = [
    "ansible_collections",
    "bin",
    "files",
    "plugins",
    "roles",
    "scripts",
    "tasks",
    "templates",
    "tests",
    "vars",
];

/// The sources of one inventory, relative to the project directory.
pub(super) type Sources = Vec<String>;

fn has_word(path: &Path, words: &[&str]) -> bool {
    let mut found = names(path).flat_map(|name| name.split(|c: char| !c.is_alphabetic()));
    found.any(|word| words.contains(&word))
}

pub(super) fn has_inventory_name(path: &Path) -> bool {
    has_word(path, &INVENTORY_WORDS) || has_word(path, &ENVIRONMENT_WORDS)
}

/// Returns the inventory files of each revision. A file that looks like one in only one revision
/// probably has a mistake in the other, which the evaluation then reports.
pub(super) fn find_files<'a>(
    revisions: &'a [Revision; 2],
    index: &Index<'a>,
) -> [Vec<&'a Path>; 2] {
    let found: BTreeSet<&Path> =
        revisions.iter().flat_map(|revision| find_in_revision(revision, index)).collect();
    revisions.each_ref().map(|revision| {
        revision.files.iter().map(PathBuf::as_path).filter(|path| found.contains(path)).collect()
    })
}

/// Returns the files of a revision that look like inventories.
fn find_in_revision<'a>(revision: &'a Revision, index: &Index<'a>) -> Vec<&'a Path> {
    let is_inventory = |path: &&'a Path| {
        let is_candidate = !layout::is_below(path, &OTHER_DIRECTORIES)
            && layout::owner(path).is_none()
            && !layout::is_auxiliary(path)
            && index.role_of(path).is_none()
            && !index.playbooks.contains_key(path)
            && (has_inventory_name(path)
                || revision.root.join(path).with_file_name("group_vars").is_dir());
        is_candidate
            && revision.read(path).is_some_and(|text| {
                looks_like_inventory(path, &text, has_word(path, &INVENTORY_WORDS))
            })
    };
    revision.files.iter().map(PathBuf::as_path).filter(is_inventory).collect()
}

/// Returns the sources that the environment or the project's `ansible.cfg` name, if they exist.
pub(super) fn configured(revision: &Revision, directory: &Path) -> Sources {
    let sources = configured_sources(&revision.config(directory));
    let directory = revision.root.join(directory);
    let paths = sources.iter().map(|source| revision.locate(&directory.join(source)));
    let paths = paths.filter(|path| path.exists() && language::confinement::may_read(path));
    let relative =
        |path: PathBuf| match (path.strip_prefix(&directory), path.strip_prefix(&revision.root)) {
            (Ok(path), _) => path.components().collect(),
            (_, Ok(path)) => revision.evaluated_at.join(path),
            _ => path.clone(),
        };
    paths.map(|path| relative(path).display().to_string()).collect()
}

/// Groups a project's inventory `files` into inventories. The `configured` one comes first.
pub(super) fn group(files: &[&Path], configured: Sources) -> Vec<Sources> {
    let is_environment = |path: &Path| {
        has_word(path, &ENVIRONMENT_WORDS)
            || layout::is_below(path, &["environments", "envs", "inventories", "inventory"])
    };
    let mut by_directory: BTreeMap<&Path, Vec<&Path>> = BTreeMap::new();
    for file in files {
        let is_configured = configured.iter().any(|source| file.starts_with(source));
        if !is_configured && (configured.is_empty() || is_environment(file)) {
            by_directory.entry(parent(file)).or_default().push(file);
        }
    }
    let mut inventories = Vec::new();
    for (directory, files) in by_directory {
        let names_environment = |file: &&Path| {
            file.file_name().is_some_and(|name| has_word(Path::new(name), &ENVIRONMENT_WORDS))
        };
        let are_alternatives = files.len() == 1
            || !has_inventory_name(directory)
            || directory.ends_with("inventories")
            || configured.iter().any(|source| Path::new(source).starts_with(directory))
            || !has_word(directory, &ENVIRONMENT_WORDS) && files.iter().any(names_environment);
        let sources = if are_alternatives { files } else { vec![directory] };
        inventories.extend(sources.iter().map(|path| vec![path.display().to_string()]));
    }
    if !configured.is_empty() {
        inventories.insert(0, configured);
    }
    inventories
}

/// Matches the inventories of the base revision with those of the new one.
pub(super) fn pair([mut old, new]: [Vec<Sources>; 2]) -> Vec<[Option<Sources>; 2]> {
    let mut pairs = Vec::new();
    for sources in new {
        let same = old.iter().position(|other| *other == sources);
        pairs.push([same.map(|index| old.remove(index)), Some(sources)]);
    }
    // The others have probably been renamed.
    let mut old = old.into_iter();
    for [base, _] in pairs.iter_mut().filter(|[base, _]| base.is_none()) {
        *base = old.next();
    }
    pairs.extend(old.map(|sources| [Some(sources), None]));
    if pairs.is_empty() {
        pairs.push([Some(Vec::new()), Some(Vec::new())]);
    }
    pairs
}

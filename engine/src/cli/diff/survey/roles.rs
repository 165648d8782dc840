//! Finds the roles of a repository that publishes a role or a collection, with what their metadata and
//! tests say about them.

use super::layout::{self, names, parent};
use super::references::{self, Reference};
use super::{Revision, SurveyRequest};
use language::yaml::Node;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// A role that is evaluated without a project.
#[derive(Serialize, Deserialize)]
pub(in crate::cli::diff) struct StandaloneRole {
    /// Empty if the repository is the role.
    pub(in crate::cli::diff) directory: PathBuf,
    pub(in crate::cli::diff) name: String,
    /// The names under which tests and the other roles of its collection use it.
    pub(in crate::cli::diff) aliases: BTreeSet<String>,
    /// The names in `galaxy_info.platforms`.
    pub(in crate::cli::diff) platforms: Vec<String>,
    /// A playbook of Molecule or in `tests` that calls it, and that playbook's host patterns.
    pub(in crate::cli::diff) test: Option<(PathBuf, Vec<String>)>,
}

/// Returns true if the repository has the metadata of a collection or a role.
pub(super) fn is_published(revision: &Revision) -> bool {
    let has = |stem: &str| revision.parse(Path::new(stem)).is_some();
    has("galaxy") || has("meta/main") && has("tasks/main")
}

pub(super) fn find(request: &SurveyRequest) -> Vec<StandaloneRole> {
    let files = request.revisions.iter().flat_map(|revision| &revision.files);
    let directories = files.filter_map(|file| layout::role_directory(file));
    let mut directories: BTreeSet<&Path> = directories
        .filter(|path| path.as_os_str().is_empty() || parent(path) == Path::new("roles"))
        .collect();
    let head = &request.revisions[1];
    // A collection has a `meta` directory too.
    if head.parse(Path::new("tasks/main")).is_none() {
        directories.remove(Path::new(""));
    }
    let collection = head.parse(Path::new("galaxy")).and_then(|(_, galaxy)| {
        Some(format!("{}.{}", galaxy.get("namespace")?.as_str()?, galaxy.get("name")?.as_str()?))
    });
    directories.into_iter().map(|path| describe(head, path, collection.as_deref())).collect()
}

fn describe(head: &Revision, directory: &Path, collection: Option<&str>) -> StandaloneRole {
    let meta = head.parse(&directory.join("meta/main"));
    let info = |key: &str| meta.as_ref()?.1.get("galaxy_info")?.get(key);
    let name = names(directory).next_back().or_else(|| info("role_name")?.as_str());
    let platforms = info("platforms").and_then(Node::as_list).into_iter().flatten();
    let mut role = StandaloneRole {
        directory: directory.to_owned(),
        name: name.unwrap_or("role").to_owned(),
        aliases: collection
            .iter()
            .zip(name)
            .map(|(owner, name)| format!("{owner}.{name}"))
            .collect(),
        platforms: platforms.filter_map(|it| Some(it.get("name")?.as_str()?.to_owned())).collect(),
        test: None,
    };
    let mut tests: Vec<&PathBuf> = head.files.iter().filter(|file| is_test(file)).collect();
    tests.sort_by_key(|file| (!file.starts_with(directory), !layout::is_below(file, &["default"])));
    for test in tests {
        let Some((_, root)) = head.parse(test) else { continue };
        let plays = root.as_list().unwrap_or_default();
        if let Some(alias) = name_in(plays, &role) {
            let patterns =
                plays.iter().filter_map(|play| Some(play.get("hosts")?.as_str()?.to_owned()));
            role.test = Some((test.clone(), patterns.collect()));
            role.aliases.insert(alias);
            break;
        }
    }
    role
}

fn is_test(file: &Path) -> bool {
    let stem = file.file_stem().and_then(|stem| stem.to_str());
    layout::is_yaml(file)
        && (layout::is_below(file, &["molecule"]) && matches!(stem, Some("converge" | "playbook"))
            || parent(file).ends_with("tests") && stem == Some("test"))
}

/// Returns the name under which these plays call the role.
fn name_in(plays: &[Node], role: &StandaloneRole) -> Option<String> {
    let used =
        plays.iter().flat_map(references::of_entry).filter_map(|reference| match reference {
            Reference::Role(name) if !name.contains('*') => Some(name),
            _ => None,
        });
    let used: BTreeSet<String> = used.collect();
    // A role's repository is installed under any name, so the only role of its test is itself.
    let is_only_one = used.len() == 1 && role.directory.as_os_str().is_empty();
    let is_same = |name: &String| name.rsplit(['.', '/']).next() == Some(&role.name);
    used.into_iter().find(|name| is_only_one || is_same(name))
}

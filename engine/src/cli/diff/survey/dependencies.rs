//! Finds the roles from outside the repository that a changed submodule or requirements file updates.

use super::layout::names;
use language::yaml::Node;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Roles whose content changes, although the repository does not show how.
#[derive(Serialize, Deserialize)]
pub(in crate::cli::diff) struct RoleUpdate {
    /// The names under which plays use them.
    pub(in crate::cli::diff) roles: BTreeSet<String>,
    /// The old and new version in a requirements file. `None` for a submodule.
    pub(in crate::cli::diff) versions: Option<[String; 2]>,
}

/// Returns the `external` roles that a submodule may hold: the one of its name, or else all if it is a
/// directory of roles.
pub(super) fn of_submodule(path: &Path, external: &BTreeSet<String>) -> Option<RoleUpdate> {
    let name = names(path).next_back()?;
    let mut roles = external.clone();
    roles.retain(|role| role.split('/').any(|part| part == name));
    if roles.is_empty() && name.ends_with("roles") {
        roles.clone_from(external);
    }
    (!roles.is_empty()).then_some(RoleUpdate { roles, versions: None })
}

/// Returns the roles that two revisions of a requirements file pin to different versions.
pub(super) fn of_requirements(path: &Path, roots: &[Option<Node>; 2]) -> Vec<RoleUpdate> {
    let [Some(old), Some(new)] = roots else { return Vec::new() };
    if path.file_stem().is_none_or(|stem| stem != "requirements") {
        return Vec::new();
    }
    let mut old = versions(old);
    let updates = versions(new).into_iter().filter_map(|(role, after)| {
        let before = old.remove(role).filter(|before| *before != after)?;
        Some(RoleUpdate { roles: [role.to_owned()].into(), versions: Some([before, after]) })
    });
    updates.collect()
}

fn versions(root: &Node) -> BTreeMap<&str, String> {
    let entries = root.get("roles").unwrap_or(root).as_list().into_iter().flatten();
    let versions = entries.filter_map(|entry| {
        let source = entry.get("name").or(entry.get("src")).unwrap_or(entry).as_str()?;
        let version = entry.get("version").map(|version| version.raw_value().to_string());
        let name = source.rsplit('/').next()?.trim_end_matches(".git");
        Some((name, version.unwrap_or_else(|| "(any)".to_owned())))
    });
    versions.collect()
}

//! Directories that Ansible finds only through settings outside the repository, such as a wrapper
//! script or `/etc/ansible/ansible.cfg`. A diff assumes that they are used, and reports that.

use super::checkout::{resolve, root, working_directory};
use super::recorder::record_assumed_directory;
use crate::confinement;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

const VARIABLE_DIRECTORIES: [&str; 2] = ["group_vars", "host_vars"];

static USES_PROJECT_VARIABLES: AtomicBool = AtomicBool::new(false);

static OWN_ROLES: OnceLock<BTreeMap<String, PathBuf>> = OnceLock::new();

/// States under which names the roles of a role or collection repository would be installed.
pub fn set_own_roles(directories: BTreeMap<String, PathBuf>) {
    OWN_ROLES.get_or_init(|| directories);
}

/// In a diff, finds a role among the repository's own, or in the nearest `roles` directory above the
/// playbook that has it.
pub fn assume_role(name: &str, playbook_dir: &Path) -> Option<PathBuf> {
    if let Some(directory) = OWN_ROLES.get().and_then(|roles| roles.get(name)) {
        return Some(root().join(directory).components().collect());
    }
    let start = confinement::is_active().then(|| resolve(playbook_dir))?;
    let parents = start.ancestors().skip(1).take_while(|parent| parent.starts_with(root()));
    let is_role =
        |path: PathBuf| path.is_dir() && confinement::may_read(&path) && !super::is_private(&path);
    let roles =
        parents.map(|parent| parent.join("roles")).find(|roles| is_role(roles.join(name)))?;
    record_assumed_directory(&roles);
    Some(roles.strip_prefix(working_directory()).unwrap_or(&roles).join(name))
}

/// Applies the working directory's `group_vars` and `host_vars` to the playbooks that have none.
pub fn assume_project_variables() {
    USES_PROJECT_VARIABLES.store(true, Ordering::Relaxed);
}

/// Returns the directory whose `group_vars` and `host_vars` apply to the playbooks in `playbook_dir`.
pub fn variables_directory(playbook_dir: &Path) -> &Path {
    let existing = |parent: &Path| {
        VARIABLE_DIRECTORIES.map(|name| parent.join(name)).into_iter().filter(|path| path.is_dir())
    };
    if !USES_PROJECT_VARIABLES.load(Ordering::Relaxed) || existing(playbook_dir).next().is_some() {
        return playbook_dir;
    }
    existing(&working_directory()).for_each(|path| record_assumed_directory(&path));
    Path::new("")
}

static CHANGED_VARIABLES: OnceLock<Vec<String>> = OnceLock::new();

/// Names the variables whose definitions differ between the compared revisions.
pub fn set_changed_variables(names: Vec<String>) {
    CHANGED_VARIABLES.get_or_init(|| names);
}

pub(crate) fn changed_variables() -> &'static [String] {
    CHANGED_VARIABLES.get().map_or(&[], Vec::as_slice)
}

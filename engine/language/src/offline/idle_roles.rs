//! The roles whose tasks a diff leaves out, because they are the same in both revisions.

use super::checkout::{resolve, root};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

static IDLE_ROLES: OnceLock<BTreeSet<PathBuf>> = OnceLock::new();

/// States the directories of those roles, relative to the repository.
pub fn set_idle_roles(directories: BTreeSet<PathBuf>) {
    IDLE_ROLES.get_or_init(|| directories);
}

/// Returns true if the tasks of the role in this directory are left out.
pub fn is_idle_role(directory: &Path) -> bool {
    let Some(roles) = IDLE_ROLES.get().filter(|roles| !roles.is_empty()) else { return false };
    resolve(directory).strip_prefix(root()).is_ok_and(|path| roles.contains(path))
}

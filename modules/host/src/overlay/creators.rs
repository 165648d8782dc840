//! The objects that a planned step may create, and where a package may put them.

use super::package_contents::ObservedPackage;
use serde::{Deserialize, Serialize};
use std::path::Path;

/// What the Filesystem Hierarchy Standard leaves to administrators and other vendors.
const LOCAL_DIRECTORIES: [&str; 3] = ["/opt", "/srv", "/usr/local"];

/// What it leaves to users, and where only administrators or running programs create files.
const UNPACKAGED_DIRECTORIES: [&str; 7] =
    ["/home", "/media", "/mnt", "/root", "/run/user", "/tmp", "/var/tmp"];

/// Where it lets a distribution's packages and their scripts create files.
const SYSTEM_DIRECTORIES: [&str; 13] = [
    "/bin", "/boot", "/dev", "/etc", "/lib", "/lib32", "/lib64", "/proc", "/run", "/sbin", "/sys",
    "/usr", "/var",
];

/// A package that a plan would newly install.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Package {
    /// True if the package may not follow a distribution's packaging rules.
    pub(super) is_third_party: bool,
    /// Set if the plan may read the package's archive.
    pub(super) observed: Option<ObservedPackage>,
}

impl Package {
    pub(crate) fn new(is_third_party: bool) -> Package {
        Package { is_third_party, observed: None }
    }

    /// Returns true if the plan has read the package, and found this path in it.
    pub(super) fn lists(&self, path: &Path) -> bool {
        self.contents().is_some_and(|contents| contents.lists(path))
    }

    /// Returns true if the package may create a path that it is not known to list. `is_target` is
    /// true if a task declares the path, which is then expected only where such packages belong.
    pub(super) fn may_install(&self, path: &Path, is_target: bool) -> bool {
        let is_in = |roots: &[&str]| roots.iter().any(|root| path.starts_with(root));
        match self.contents() {
            Some(contents) if !contents.has_scripts => false,
            _ if is_in(&UNPACKAGED_DIRECTORIES) => false,
            None if self.is_third_party => true,
            // A vendor's repository looks like a distribution's.
            None if !is_target && is_in(&["/opt", "/srv"]) => true,
            _ => is_in(&SYSTEM_DIRECTORIES) && !is_in(&LOCAL_DIRECTORIES),
        }
    }
}

/// An object that a host lacks now, but may have at a later point in the plan.
#[derive(Debug, Clone, Copy)]
pub enum HostObject<'a> {
    /// A file, directory or link, by resolved path.
    Path(&'a Path),
    /// A systemd unit or a service of another init system, by name.
    Unit(&'a str),
    /// A user, by name.
    User(&'a str),
    /// A group, by name.
    Group(&'a str),
    /// A program on the search path, by name.
    Program(&'a str),
    /// Anything else, such as a database, a container, a device or a server's response.
    Other,
}

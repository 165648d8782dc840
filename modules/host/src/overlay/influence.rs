//! Answers `Read::Input`. A program does not see the overlay, so even the simulated changes of a plan
//! may alter what it reads.

use super::footprint::Footprint;
use super::shared_map::{SharedMap, SharedSet};
use super::{Node, NodeKind, Overlay};
use protocol::change::{Action, Change, PACKAGE_LISTS};
use protocol::kind::Kind;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// What nearly every program reads as it starts. Services do not change these paths.
const PROGRAM_PATHS: [&str; 19] = [
    "/bin",
    "/dev/null",
    "/etc/alternatives",
    "/etc/group",
    "/etc/ld.so.cache",
    "/etc/ld.so.preload",
    "/etc/locale.alias",
    "/etc/localtime",
    "/etc/nsswitch.conf",
    "/etc/passwd",
    "/etc/selinux",
    "/lib",
    "/lib64",
    "/proc/filesystems",
    "/proc/self",
    "/sbin",
    "/selinux",
    "/sys/fs/selinux",
    "/usr",
];

/// What installing a distribution's package leaves alone. The linker's cache only gains entries.
const UNAFFECTED_BY_PACKAGES: [&str; 19] = [
    "/dev/null",
    "/etc/debian_version",
    "/etc/dpkg",
    "/etc/hostname",
    "/etc/ld.so.cache",
    "/etc/ld.so.preload",
    "/etc/os-release",
    "/etc/redhat-release",
    "/media",
    "/mnt",
    "/proc/cmdline",
    "/proc/cpuinfo",
    "/proc/meminfo",
    "/proc/self/maps",
    "/proc/sys/kernel/hostname",
    "/root",
    "/sys/devices/system/cpu",
    "/tmp",
    "/var/lib/dpkg/arch",
];

const PACKAGE_LIST_PATHS: [&str; 8] = [
    "/var/cache/apk",
    "/var/cache/apt",
    "/var/cache/dnf",
    "/var/cache/libdnf5",
    "/var/cache/yum",
    "/var/cache/zypp",
    "/var/lib/apt",
    "/var/lib/pacman/sync",
];

const ACCOUNT_FILES: &[&str] =
    &["/etc/group", "/etc/gshadow", "/etc/passwd", "/etc/shadow", "/etc/subgid", "/etc/subuid"];
const PACKAGE_DATABASES: &[&str] = &[
    "/lib/apk/db",
    "/usr/lib/sysimage",
    "/var/lib/dpkg/info",
    "/var/lib/dpkg/status",
    "/var/lib/pacman/local",
    "/var/lib/rpm",
];

/// How the earlier tasks of a plan bear on what a command reads. Later variants weigh more.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Influence {
    /// They leave it alone.
    None,
    /// A step with unknown effects may change it.
    Possible,
    /// The plan changes it.
    Planned,
}

/// How much of a path a command reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Extent {
    /// The path itself.
    Path,
    /// The path and its direct entries.
    Entries,
    /// The path and everything below it.
    Tree,
}

impl Extent {
    /// Returns true if reading `path` to this extent includes `other`.
    fn includes(self, path: &Path, other: &Path) -> bool {
        match self {
            Extent::Path => other == path,
            Extent::Entries => other == path || other.parent() == Some(path),
            Extent::Tree => other.starts_with(path),
        }
    }
}

/// The planned actions that the overlay's files do not show.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct PendingActions {
    /// The kinds of resources that change, other than paths.
    kinds: BTreeSet<String>,
    /// True if a package is newly installed. Upgrades and removals are in `kinds`.
    installs_package: bool,
    /// The paths at or below which commands write, although the plan lists no change there.
    pub(crate) undeclared_writes: SharedSet<PathBuf>,
    /// True if a command with `changed_when: false` has not run in the sandbox, and may do more than read.
    pub(crate) has_unobserved_query: bool,
}

impl PendingActions {
    /// Records a planned change. The code that plans a command records its effects instead.
    pub(crate) fn add_change(&mut self, change: &Change) {
        let kind = change.kind.get();
        let is_new_package = kind == Kind::Package && change.action == Action::Create;
        if is_new_package {
            self.installs_package = true;
        } else if !kind.is_path()
            && kind != Kind::Command
            && !self.kinds.contains(change.kind.name())
        {
            self.kinds.insert(change.kind.to_string());
        }
    }

    /// Records a planned command that may change something.
    pub(crate) fn add_command(&mut self) {
        self.kinds.insert(Kind::Command.name().to_owned());
    }

    /// Adds the actions of a task that may or may not run.
    pub(crate) fn merge(&mut self, other: PendingActions) {
        self.kinds.extend(other.kinds);
        self.installs_package |= other.installs_package;
        self.has_unobserved_query |= other.has_unobserved_query;
        self.undeclared_writes.extend(other.undeclared_writes.iter().cloned());
    }
}

impl Overlay {
    /// Returns true if no earlier task may change anything that a command can read.
    pub(crate) fn influences_nothing(&self) -> bool {
        self.nodes.is_empty()
            && self.unknown_content.is_empty()
            && self.steps.is_empty()
            && self.pending.kinds.is_empty()
            && !self.pending.installs_package
            && self.pending.undeclared_writes.is_empty()
            && self.states_of(PACKAGE_LISTS).next().is_none()
    }

    /// Returns true if an earlier task may change any path, as an arbitrary command may.
    pub(crate) fn may_change_anything(&self) -> bool {
        let is_limited = |kind: &String| acts_like_service(kind) || paths_of_kind(kind).is_some();
        let is_third_party = |footprint: &Footprint| match footprint {
            Footprint::Package(package) => package.is_third_party,
            _ => false,
        };
        // For a step with objects, the kind of the change decides.
        !self.pending.kinds.iter().all(is_limited)
            || self.pending.installs_package && !self.installs_packages()
            || self.steps.last_opaque().is_some()
            || self.steps.packages().any(|(_, step)| is_third_party(&step.footprint))
    }

    /// Returns how the earlier tasks bear on what a command reads at a resolved path.
    /// `is_found_elsewhere` marks a missing path that a successful search has tried.
    pub(crate) fn influence_on(
        &self,
        path: &Path,
        extent: Extent,
        is_found_elsewhere: bool,
    ) -> Influence {
        let by_package = self.new_package_may_change(path, extent, is_found_elsewhere);
        let new_packages = self.installs_packages().then_some(Kind::Package);
        let kinds = self.pending.kinds.iter().map(|kind| Kind::of(kind)).chain(new_packages);
        // As for `stat`, a package may bring what is missing, and is expected to keep the rest.
        if self.plans_change(path, extent)
            || kinds.flat_map(state_of_kind).any(|root| path.starts_with(root))
            || by_package && (extent != Extent::Path || !path.exists())
        {
            Influence::Planned
        } else if by_package
            || self.pending.has_unobserved_query
            || self.may_change_anything()
            || self.service_may_change(path, extent)
        {
            Influence::Possible
        } else {
            Influence::None
        }
    }

    /// Returns true if a new package of the distribution, or its scripts, may change what is read at
    /// a resolved path.
    fn new_package_may_change(
        &self,
        path: &Path,
        extent: Extent,
        is_found_elsewhere: bool,
    ) -> bool {
        let is_in = |roots: &[&str]| roots.iter().any(|root| path.starts_with(root));
        if !self.installs_packages() || is_in(&UNAFFECTED_BY_PACKAGES) {
            return false;
        }
        // The C library probes for translations.
        if is_in(&["/etc/locale.alias", "/usr/lib/locale", "/usr/share/locale"]) {
            return extent != Extent::Path;
        }
        // A package does not overwrite the programs and libraries of another.
        let is_program =
            is_in(&["/bin", "/lib", "/lib64", "/sbin", "/usr"]) && !is_in(&["/usr/share"]);
        let is_kept = path.is_dir() || is_program && (is_found_elsewhere || path.exists());
        extent != Extent::Path || !is_kept
    }

    /// Returns true if an earlier task with limited effects may change what is read at a resolved
    /// path. See `may_change_anything` for the other tasks.
    pub(super) fn may_change(&self, path: &Path, extent: Extent) -> bool {
        self.plans_change(path, extent) || self.service_may_change(path, extent)
    }

    /// Returns true if a planned change to a service may alter a path. Shells look at their working
    /// directory, so an existing directory counts only if its entries are read or it is in `/run`.
    fn service_may_change(&self, path: &Path, extent: Extent) -> bool {
        let is_lasting_directory =
            || extent == Extent::Path && !path.starts_with("/run") && path.is_dir();
        self.pending.kinds.iter().any(|kind| acts_like_service(kind))
            && !PROGRAM_PATHS.iter().any(|root| path.starts_with(root))
            && !is_lasting_directory()
    }

    /// Returns true if an earlier task names a resolved path as one that it changes.
    fn plans_change(&self, path: &Path, extent: Extent) -> bool {
        let overlaps = |root: &Path| {
            path.starts_with(root) || extent != Extent::Path && root.starts_with(path)
        };
        let may_create = |root: &Path| overlaps(root) || root.starts_with(path) && !path.exists();
        // A directory's mode and owner make no difference to what root finds below it.
        let is_root = rustix::process::geteuid().is_root();
        let changes_ancestor = |ancestor: &Path| match self.nodes.get(ancestor) {
            Some(Some(Node { kind: NodeKind::Kept, .. })) if is_root => false,
            node => node.is_some(),
        };
        let lists = self.states_of(PACKAGE_LISTS).next().map(|_| PACKAGE_LISTS);
        let kinds = self.pending.kinds.iter().map(String::as_str).chain(lists);
        has_key_in(&self.nodes, path, extent)
            || has_key_in(&self.unknown_content, path, extent)
            || path
                .ancestors()
                .any(|at| changes_ancestor(at) || self.unknown_content.contains_key(at))
            || self.pending.undeclared_writes.iter().any(|root| may_create(root))
            || kinds.filter_map(paths_of_kind).flatten().any(|root| overlaps(Path::new(root)))
            || self
                .steps
                .since(0)
                .flat_map(|(_, step)| step.footprint.paths())
                .any(|root| may_create(root))
    }
}

fn has_key_in<T: Clone>(map: &SharedMap<PathBuf, T>, path: &Path, extent: Extent) -> bool {
    let keys = map.range(path.to_path_buf()..).map(|(key, _)| key);
    let mut below = keys.take_while(|key| key.starts_with(path));
    match extent {
        Extent::Path => map.contains_key(path),
        _ => below.any(|key| extent.includes(path, key)),
    }
}

/// Returns true if a change of this kind leaves programs, libraries and account files alone.
fn acts_like_service(kind: &str) -> bool {
    use Kind::*;
    let kind = Kind::of(kind);
    kind.is_service()
        || matches!(kind, Database | DatabaseUser | DatabaseRole | DatabasePrivileges | Query)
        || matches!(kind, Port | IptablesRule | IptablesChain | Ufw | UfwRule | Firewalld | Crontab)
}

/// Returns the only paths that a change of this kind affects, if they are known.
fn paths_of_kind(kind: &str) -> Option<&'static [&'static str]> {
    match kind {
        PACKAGE_LISTS => Some(&PACKAGE_LIST_PATHS),
        "hostname" => Some(&["/etc/hostname", "/proc/sys/kernel/hostname"]),
        "parameter" => Some(&["/proc/sys", sandbox::NETWORK_STATE]),
        _ => None,
    }
}

/// Returns the paths at which programs find the resources of a kind.
fn state_of_kind(kind: Kind) -> &'static [&'static str] {
    use Kind::*;
    match kind {
        User | Group => ACCOUNT_FILES,
        Package => PACKAGE_DATABASES,
        Crontab => &["/var/spool/cron"],
        KernelModule => &["/proc/modules"],
        Mount => {
            &["/proc/1/mountinfo", "/proc/1/mounts", "/proc/self/mountinfo", "/proc/self/mounts"]
        }
        Port | PortFilter | IptablesRule | IptablesChain | Ufw | UfwRule | Firewalld => {
            &[sandbox::FIREWALL_STATE]
        }
        _ => &[],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kind_of_a_change_limits_what_it_may_alter() {
        for (kind, alters_programs) in
            [(Kind::Query, false), (Kind::UfwRule, false), (Kind::Gem, true)]
        {
            let mut overlay = Overlay::default();
            overlay.add_step("the task", Footprint::OBJECTS);
            overlay.pending.add_change(&Change::new(Action::Update, kind.name(), "x"));
            let alters = |path| {
                overlay.may_change_anything() || overlay.may_change(Path::new(path), Extent::Path)
            };
            assert_eq!([alters("/usr/bin/tool"), alters("/var/lib/data")], [alters_programs, true]);
        }
    }
}

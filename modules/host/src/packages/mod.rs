//! Manages installed packages and their versions through the host's package manager.

mod debian;
pub(crate) mod dnf;
mod failure;
mod lists;
pub(crate) mod observe;
mod other_managers;
mod queued_packages;
pub mod sources;
mod spec;

use debian::{apt, dpkg, repair};
use protocol::kind::Kind;

use super::{Command, Host, Output};
use crate::overlay::creators::Package;
use crate::overlay::footprint::Footprint;
pub use apt::{AptOptions, RetryPolicy, UpgradeMode};
pub use dnf::DnfOptions;
pub use other_managers::PackageManagerCli;
use protocol::change::{Action, Change, PACKAGE_LISTS};
use protocol::model::planned::PlannedValue;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::path::Path;

/// The overlay's kind for packages. The state is the version, or null after removal.
pub(crate) const PACKAGE_KIND: &str = Kind::Package.name();

/// The kind for dpkg selections, such as `install` or `hold`.
pub const SELECTION_KIND: &str = "selection";

/// Access to a host's packages.
pub struct Packages<'a> {
    host: &'a mut Host,
}

impl Host {
    /// Returns a handle for managing packages.
    pub fn packages(&mut self) -> Packages<'_> {
        Packages { host: self }
    }
}

/// A package manager.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub enum PackageManager {
    Apt,
    Dnf,
    Yum,
    Zypper,
    Apk,
    Pacman,
}

impl PackageManager {
    /// Returns the name used in `ansible_pkg_mgr`.
    pub fn name(self) -> &'static str {
        match self {
            PackageManager::Apt => "apt",
            PackageManager::Dnf => "dnf",
            PackageManager::Yum => "yum",
            PackageManager::Zypper => "zypper",
            PackageManager::Apk => "apk",
            PackageManager::Pacman => "pacman",
        }
    }

    /// Detects the host's package manager by the programs that are installed.
    pub fn detect() -> Option<PackageManager> {
        let any_exists = |paths: &[&str]| paths.iter().any(|p| Path::new(p).exists());
        // Other distributions' tools may be installed too. A Debian host with a dpkg status file
        // uses apt regardless.
        if Path::new("/var/lib/dpkg/status").exists()
            && Path::new("/etc/debian_version").exists()
            && any_exists(&["/usr/bin/apt-get"])
        {
            return Some(PackageManager::Apt);
        }
        [
            (PackageManager::Dnf, &["/usr/bin/dnf", "/usr/bin/dnf5", "/usr/bin/microdnf"][..]),
            (PackageManager::Yum, &["/usr/bin/yum"]),
            (PackageManager::Zypper, &["/usr/bin/zypper"]),
            (PackageManager::Apk, &["/sbin/apk", "/usr/sbin/apk"]),
            (PackageManager::Pacman, &["/usr/bin/pacman"]),
            (PackageManager::Apt, &["/usr/bin/apt-get"]),
        ]
        .into_iter()
        .find_map(|(manager, paths)| any_exists(paths).then_some(manager))
    }
}

/// The desired state of packages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PackageState {
    /// Installed, in any version unless one is specified.
    Present,
    /// Installed, in the newest available version.
    Latest,
    /// Not installed.
    Absent,
}

/// One package that a transaction touches.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct PackageStep {
    /// The package name, with its architecture if that is foreign: `libc6:i386`, `glibc.i686`.
    pub name: String,
    /// The installed version, if any.
    pub before: Option<String>,
    /// The new version; `None` for a removal.
    pub after: Option<String>,
    /// True if the new version is known only after installation. `after` is then the oldest
    /// possible version, if known.
    pub unknown: bool,
    /// True for a third-party package: one from an unnamed repository, typically a private one. It
    /// may not follow the distribution's rules about what packages install.
    pub homemade: bool,
}

impl PackageStep {
    fn unknown_version(&self) -> Value {
        Value::unknown(format!("version of {}", self.name))
    }

    /// Returns the step as a change. `unknown_before` replaces the previous version if the plan
    /// does not know it.
    fn to_change(&self, unknown_before: Option<Value>) -> Change {
        let action = match (&self.before, &self.after, self.unknown) {
            (_, None, false) => Action::Delete,
            (None, _, _) => Action::Create,
            _ => Action::Update,
        };
        let after = match &self.after {
            Some(oldest) if self.unknown => PlannedValue::MinimumVersion(oldest.clone()).to_value(),
            _ if self.unknown => self.unknown_version(),
            after => after.clone().into(),
        };
        let before = unknown_before
            .filter(|_| action != Action::Create)
            .unwrap_or_else(|| self.before.clone().into());
        Change::new(action, Kind::Package, &*self.name).field("version", before, after)
    }
}

/// Returns the result of a removal that the package manager refuses now, but may accept after the
/// planned changes. Its steps are not known, and must not pass as installations of unknown versions.
fn unknown_removal() -> ModuleError {
    ModuleError::Unknown("the package manager's answer after the earlier tasks".into())
}

/// The return value in which a failure describes the package changes that are missing from the
/// reviewed plan.
pub(crate) const UNREVIEWED_PACKAGES_KEY: &str = "unreviewed_packages";

impl Packages<'_> {
    /// Rejects installations and removals that are not in the reviewed plan, before anything
    /// changes.
    fn require_reviewed(&mut self, steps: &[PackageStep]) -> Result<(), ModuleError> {
        if self.host.is_restricted_to_review() {
            return self
                .host
                .check_changes(&steps.iter().map(|step| step.to_change(None)).collect::<Vec<_>>());
        }
        if !self.host.is_live() {
            return Ok(());
        }
        let is_reviewed = |step: &PackageStep| {
            self.host.job_permit().is_none_or(|job| job.permits(&step.to_change(None)))
        };
        let describe_step = |step: &PackageStep| match (&step.before, &step.after) {
            (_, None) if !step.unknown => format!("removing {}", step.name),
            (_, after) => format!(
                "installing {}{}",
                step.name,
                after.as_ref().map(|version| format!(" {version}")).unwrap_or_default()
            ),
        };
        let unreviewed: Vec<String> =
            steps.iter().filter(|step| !is_reviewed(step)).map(describe_step).collect();
        if unreviewed.is_empty() {
            return Ok(());
        }
        let failure =
            Failure::new(format!("the reviewed plan does not include: {}", unreviewed.join(", ")));
        Err(failure
            .hint("no package was touched; plan again, and have it reviewed")
            .with(UNREVIEWED_PACKAGES_KEY, unreviewed)
            .into())
    }

    /// Records each installation or removal as a change and, in a plan, in the overlay. The files,
    /// users and units of a new package are not predicted.
    fn record_package_changes(&mut self, steps: &[PackageStep]) {
        self.record_package_changes_with_pins(steps, &[]);
    }

    /// Records each installation or removal as a change and, in a plan, in the overlay. `requested`
    /// are the names as written in the task: a version pinned there stays known even if the package
    /// lists or apt's preferences change first.
    fn record_package_changes_with_pins(&mut self, steps: &[PackageStep], requested: &[String]) {
        if let Some(step) = steps.first() {
            self.host.record_root_required(|| format!("change the package {}", step.name));
        }
        let planned_steps = if self.host.is_live() { &[] } else { steps };
        let is_new =
            |step: &&PackageStep| step.before.is_none() && (step.after.is_some() || step.unknown);
        for step in planned_steps.iter().filter(is_new) {
            let mut package = Package::new(step.homemade);
            if self.host.observes() {
                package = package.observed_as(&step.name);
            }
            let description = format!("the package {}", step.name);
            self.host.overlay().add_step(description, Footprint::Package(package));
        }
        let lists_may_change = !self.host.is_live() && self.has_planned_list_update();
        let preferences_may_change = !self.host.is_live() && self.has_planned_preference_change();
        for step in steps {
            let mut step = step.clone();
            let is_unpinned = step.after.is_some()
                && !requested.iter().any(|requested| pins_version_of(requested, &step.name));
            step.unknown |= is_unpinned && (lists_may_change || preferences_may_change);
            step.after = step.after.filter(|_| !(is_unpinned && preferences_may_change));
            // An earlier task of the plan may have left the version unknown.
            let unknown_before = self
                .host
                .planned_state(PACKAGE_KIND, &step.name)
                .filter(|state| matches!(state, Value::Unknown(_)));
            self.host.record_change(step.to_change(unknown_before));
            if !self.host.is_live() {
                let after =
                    if step.unknown { step.unknown_version() } else { step.after.clone().into() };
                self.host.overlay().set_state(PACKAGE_KIND, &step.name, after);
            }
        }
    }

    /// Records in a plan's overlay that the package lists are updated at this point, so later
    /// packages may get newer versions. Does nothing in an apply.
    fn record_list_update(&mut self) {
        self.host.record_root_required(|| "update the package lists".to_owned());
        if !self.host.is_live() {
            self.host.overlay().set_state(PACKAGE_LISTS, "", Value::Bool(true));
        }
    }

    /// Returns true if this plan has already updated the package lists, or has a step that may have.
    fn has_planned_list_update(&mut self) -> bool {
        let overlay = self.host.overlay();
        overlay.state(PACKAGE_LISTS, "").is_some() || overlay.last_opaque_step().is_some()
    }

    /// Returns true if this plan changes apt's version preferences.
    fn has_planned_preference_change(&mut self) -> bool {
        self.host.overlay().nodes.keys().any(|path| {
            path.starts_with("/etc/apt/preferences.d") || path == Path::new("/etc/apt/preferences")
        })
    }

    /// Returns true if an earlier task of this plan would leave a package at this version, or
    /// removed if `version` is `None`.
    fn is_planned_at_version(&mut self, name: &str, version: Option<&str>) -> bool {
        match self.host.planned_state(PACKAGE_KIND, name) {
            Some(Value::Unknown(_)) => version.is_some(),
            Some(state) => state == version.map(str::to_owned).into(),
            None => false,
        }
    }

    /// Returns the version that this plan would leave installed, empty if it is unknown.
    /// `Some(None)`: the plan removes the package; `None`: the plan has not touched it.
    fn planned_version(&mut self, name: &str) -> Option<Option<String>> {
        match self.host.planned_state(PACKAGE_KIND, name)? {
            Value::Null => Some(None),
            Value::Unknown(_) => Some(Some(String::new())),
            v => Some(Some(v.to_string())),
        }
    }

    /// Runs a command that modifies the host, and fails with the message `error_context` if it does
    /// not succeed. Returns `None` in a plan, where nothing runs.
    fn run_mutating_checked(
        &mut self,
        command: &Command,
        error_context: &str,
    ) -> Result<Option<Output>, ModuleError> {
        self.host
            .run_mutating(&command.clone().uninterruptible())?
            .map(|o| o.require_success(error_context))
            .transpose()
    }
}

/// Strips apt's or dnf's architecture suffix from a package name.
pub(crate) fn without_architecture(name: &str) -> &str {
    let split_dnf_suffix = || {
        name.rsplit_once('.').filter(|(_, architecture)| dnf::is_foreign_architecture(architecture))
    };
    name.split_once(':').or_else(split_dnf_suffix).map_or(name, |(name, _)| name)
}

/// Returns true if a request such as `nginx=1.22.1-9` or `nginx-1.24.0` pins the version of the
/// package `name`.
fn pins_version_of(requested: &str, name: &str) -> bool {
    let version = requested.strip_prefix(name).and_then(|rest| rest.strip_prefix(['=', '-']));
    version.is_some_and(|version| {
        version.starts_with(|first: char| first.is_ascii_digit()) && !version.contains('*')
    })
}

/// Builds the error for an unknown package name.
fn no_such_package(name: &str) -> Failure {
    Failure::new(format!("No package matching '{name}' is available"))
        .hint("is the name right for this distribution, and are the package lists up to date (`update_cache`)?")
}

fn not_converged_error(names: &[String], wanted: PackageState) -> ModuleError {
    let problem =
        if wanted == PackageState::Absent { "are still installed" } else { "are still missing" };
    ModuleError::failed(format!(
        "packages did not converge: {} {problem}, though the package manager reported no error",
        names.join(", ")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_unknown_if_apply_updates_lists_first() {
        let mut harness = crate::test_support::TestHost::new();
        let steps = |name: &str| {
            [PackageStep {
                name: name.into(),
                before: None,
                after: Some("1.0".into()),
                unknown: false,
                ..PackageStep::default()
            }]
        };
        let versions = |host: &mut Host| {
            host.finish_module_run()
                .into_iter()
                .map(|change| change.fields[0].after.clone())
                .collect::<Vec<_>>()
        };
        let host = &mut harness.host;
        host.packages().record_package_changes(&steps("a"));
        assert_eq!(versions(host), [Value::str("1.0")]);
        host.packages().record_list_update();
        host.packages().record_package_changes(&steps("b"));
        assert_eq!(versions(host), [Value::str("1.0 or newer")]);
        assert!(
            host.packages().is_planned_at_version("b", Some("1.1"))
                && !host.packages().is_planned_at_version("b", None)
        );
        assert!(
            !host.packages().is_planned_at_version("a", Some("1.1")),
            "that one is of the old lists"
        );
        host.packages().record_package_changes_with_pins(&steps("d"), &["d=1.0".into()]);
        assert_eq!(versions(host), [Value::str("1.0")], "the task says it");
        host.clear_overlay();
        host.overlay().add_step("`./refresh`", Footprint::Anything);
        host.packages().record_package_changes(&steps("c"));
        assert_eq!(versions(host), [Value::str("1.0 or newer")]);
    }

    #[test]
    fn new_package_files_are_unknown_but_upgraded_ones_are_not() {
        let step = |name: &str, before: Option<&str>, after: Option<&str>| PackageStep {
            name: name.into(),
            before: before.map(Into::into),
            after: after.map(Into::into),
            unknown: false,
            ..PackageStep::default()
        };
        let missing = Path::new("/etc/no-such/conf.d");
        let mut harness = crate::test_support::TestHost::new();
        let host = &mut harness.host;
        host.packages().record_package_changes(&[
            step("old", Some("1"), Some("2")),
            step("gone", Some("1"), None),
        ]);
        assert_eq!(host.files().stat(missing).expect("known"), None);
        host.packages().record_package_changes(&[
            step("libsuch", None, Some("1")),
            step("no-such", None, Some("1")),
            step("x", None, Some("1")),
        ]);
        assert_eq!(
            host.files().stat(Path::new("/usr/local/etc/shop.conf")).expect("known"),
            None,
            "none of them brings this"
        );
        let Err(ModuleError::Unknown(why)) = host.files().stat(missing) else { panic!("known") };
        assert_eq!(why, "/etc/no-such/conf.d may be created by an earlier package");
    }
}

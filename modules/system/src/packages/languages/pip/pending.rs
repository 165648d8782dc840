//! Determines what pip would change, without installing or building anything.

use super::options::Options;
use super::{
    Args, KIND, Spec, State, normalize_name, pip_command, requirements_path, without_cwd_on_path,
};
use host::system::settings::Setting;
use host::{Command, Host, Output};
use protocol::outcome::ModuleError;
use protocol::value::Value;
use serde::Deserialize;
use std::collections::BTreeMap;

/// Versions by normalised package name.
type Versions = BTreeMap<String, String>;

/// Succeeds if the requirements in its arguments are installed with their extras and dependencies.
const REQUIRE_SCRIPT: &str = "import sys; sys.path[:] = filter(None, sys.path); \
    from pip._vendor import pkg_resources; pkg_resources.require(sys.argv[1:])";

/// The changes for which pip has to run.
#[derive(Default)]
pub(super) struct Pending {
    pub(super) field: &'static str,
    /// Each resource name, with the field's value before and after.
    pub(super) changes: Vec<(String, Value, Value)>,
    /// True if the only change stands for a run of pip that may do nothing.
    pub(super) is_uncertain: bool,
}

/// An entry of `pip list --outdated`.
#[derive(Deserialize)]
struct Outdated {
    name: String,
    latest_version: String,
    latest_filetype: Option<String>,
}

/// The upgrades of the packages that a task names.
#[derive(Default)]
struct Upgrades {
    versions: Versions,
    /// True if there may be others.
    is_incomplete: bool,
}

/// A Python environment, and a task's requirements for it.
pub(super) struct Environment<'a> {
    pub(super) args: &'a Args,
    pub(super) options: &'a Options,
    pub(super) specs: &'a [Spec],
    pub(super) pip: &'a [String],
    pub(super) installed: &'a Versions,
}

impl Environment<'_> {
    /// Returns the changes to the packages that the task names or, if there are none, one change
    /// for everything else that pip would install.
    pub(super) fn pending_changes(&self, host: &mut Host) -> Result<Pending, ModuleError> {
        if self.options.installs_elsewhere && self.args.state != State::Absent {
            return Ok(self.other_packages(None));
        }
        let upgrades = self.upgrades(host)?;
        let changes = self.named_changes(&upgrades.versions, host)?;
        if !changes.is_empty() {
            return Ok(Pending { field: "version", changes, is_uncertain: false });
        }
        if upgrades.is_incomplete || self.has_unnamed_spec() {
            return Ok(self.other_packages(None));
        }
        if self.args.state == State::Absent || !self.may_need_other_packages(host)? {
            return Ok(Pending::default());
        }
        if self.is_changed_by_plan(host) {
            return Ok(self.other_packages(None));
        }
        Ok(match self.dry_run(host)? {
            Some(versions) if versions.is_empty() => Pending::default(),
            None if !self.options.needs_resolver && self.has_all_dependencies(host)? => {
                Pending::default()
            }
            versions => self.other_packages(versions),
        })
    }

    fn resource_name(&self, package: &str) -> String {
        format!("{} {package}", self.pip.join(" "))
    }

    fn has_unnamed_spec(&self) -> bool {
        self.specs.iter().any(|spec| spec.name.is_none())
    }

    /// Returns true if earlier tasks of the plan change the environment, which pip cannot see.
    fn is_changed_by_plan(&self, host: &mut Host) -> bool {
        let prefix = self.resource_name("");
        !host.is_live() && host.overlay().states_of(KIND).any(|(name, _)| name.starts_with(&prefix))
    }

    /// Builds the change for these packages, or for unknown ones. It is named after the task's
    /// requirements, so that a plan that cannot list the packages still covers the apply.
    fn other_packages(&self, versions: Option<Versions>) -> Pending {
        let requirements: Vec<&str> =
            self.specs.iter().map(|spec| spec.requirement.as_str()).collect();
        let label = self.args.requirements.clone().unwrap_or_else(|| requirements.join(" "));
        let (before, after) = match &versions {
            Some(versions) => {
                let pins_in = |source: &Versions| {
                    let pins: Vec<String> = versions
                        .keys()
                        .filter_map(|name| Some(format!("{name}=={}", source.get(name)?)))
                        .collect();
                    Value::from((!pins.is_empty()).then(|| pins.join(", ")))
                };
                (pins_in(self.installed), pins_in(versions))
            }
            None => (
                Value::unknown("the packages that pip replaces"),
                Value::unknown("the packages that pip chooses"),
            ),
        };
        Pending {
            field: "packages",
            changes: vec![(self.resource_name(&label), before, after)],
            is_uncertain: versions.is_none(),
        }
    }

    /// Compares each requirement with the installed version; null means not installed.
    fn named_changes(
        &self,
        upgrades: &Versions,
        host: &mut Host,
    ) -> Result<Vec<(String, Value, Value)>, ModuleError> {
        let mut changes = Vec::new();
        for spec in self.specs {
            let package = spec.name.as_ref().unwrap_or(&spec.requirement);
            let name = self.resource_name(package);
            let installed = Value::from(self.installed.get(package).cloned());
            let setting = Setting { kind: KIND, name: &name, field: "version" };
            let current = host.read_setting(setting, |_| Ok(installed.clone()))?;
            let target = spec
                .pinned_version()
                .map_or_else(|| Value::unknown(format!("version of {package}")), Value::str);
            let after = match (self.args.state, &current, upgrades.get(package)) {
                (State::Absent, Value::Null, _) => continue,
                (State::Absent, ..) => Value::Null,
                (State::ForceReinstall, ..) => target,
                (_, Value::Unknown(_), _) => continue,
                (_, _, Some(newest)) if current.as_str() == Some(newest.as_str()) => continue,
                (_, _, Some(newest)) => Value::str(newest),
                // An earlier task of the plan installs a version that may not be the newest.
                _ if self.options.upgrades
                    && current != installed
                    && spec.pinned_version().is_none() =>
                {
                    target
                }
                _ if current.as_str().is_some_and(|version| spec.accepts(version)) => continue,
                _ => target,
            };
            changes.push((name, current, after));
        }
        Ok(changes)
    }

    fn upgrades(&self, host: &mut Host) -> Result<Upgrades, ModuleError> {
        let mut upgrades = Upgrades::default();
        let upgradable_spec = |name: &str| {
            self.specs
                .iter()
                .find(|spec| spec.name.as_deref() == Some(name) && spec.pinned_version().is_none())
        };
        if !self.options.upgrades
            || matches!(self.args.state, State::Absent | State::ForceReinstall)
            || !self.installed.keys().any(|name| upgradable_spec(name).is_some())
        {
            return Ok(upgrades);
        }
        let index = self.options.index.iter().map(String::as_str);
        let output =
            self.query(host, ["list", "--outdated", "--format=json"].into_iter().chain(index))?;
        let output = host.require_answer(output, "pip cannot list outdated packages")?;
        let mut outdated: Vec<Outdated> =
            serde_json::from_slice(&output.stdout).map_err(|error| {
                ModuleError::failed(format!("cannot read pip's list of outdated packages: {error}"))
            })?;
        outdated.retain(|entry| upgradable_spec(&normalize_name(&entry.name)).is_some());
        // Constraints and other packages may rule out the newest version.
        let resolved = if outdated.is_empty() { None } else { self.dry_run(host)? };
        for entry in outdated {
            let name = normalize_name(&entry.name);
            let is_wheel = entry.latest_filetype.as_deref() == Some("wheel");
            if let Some(resolved) = resolved.as_ref().filter(|_| is_wheel) {
                upgrades
                    .versions
                    .extend(resolved.get(&name).cloned().map(|version| (name, version)));
            } else if !self.options.needs_resolver
                && upgradable_spec(&name).is_some_and(|spec| spec.accepts(&entry.latest_version))
            {
                upgrades.versions.insert(name, entry.latest_version);
            } else {
                upgrades.is_incomplete = true;
            }
        }
        Ok(upgrades)
    }

    /// Returns true if pip may have work to do although every named package has a suitable version.
    fn may_need_other_packages(&self, host: &mut Host) -> Result<bool, ModuleError> {
        if self.options.needs_resolver || self.options.skips_dependencies {
            return Ok(self.options.needs_resolver);
        }
        let has_extras = self.specs.iter().any(|spec| spec.requirement.contains('['));
        Ok(has_extras || !self.installed.is_empty() && !self.query(host, ["check"])?.success())
    }

    /// Returns the packages that the task's command would install. Returns `None` if that takes a
    /// build, if pip is older than 22.2, or if the command fails, which the real run then reports.
    fn dry_run(&self, host: &mut Host) -> Result<Option<Versions>, ModuleError> {
        if self.options.may_build || self.has_unnamed_spec() {
            return Ok(None);
        }
        let path = requirements_path(self.args);
        let staged = host.files().stage(path.as_slice())?;
        let requirements = path.map(|path| staged.readable_path(&path).display().to_string());
        let args = Args { requirements, umask: None, ..self.args.clone() };
        let mut command = pip_command(&args, self.pip, self.specs)?;
        // pip would execute a source package to read its metadata, which a plan must not do.
        command.argv.extend(
            [
                "--dry-run",
                "--only-binary=:all:",
                "--report=-",
                "--quiet",
                "--disable-pip-version-check",
            ]
            .map(String::from),
        );
        Ok(host.query_cached(&command)?.success_text().and_then(|text| parse_report(&text)))
    }

    /// Checks extras and dependencies without a dry run. Returns false if that is not possible.
    fn has_all_dependencies(&self, host: &mut Host) -> Result<bool, ModuleError> {
        let details = self.query(host, ["debug"])?.stdout_text();
        let Some(python) = details.lines().find_map(|line| line.strip_prefix("sys.executable: "))
        else {
            return Ok(false);
        };
        let requirements = self.specs.iter().map(|spec| spec.requirement.as_str());
        let command = Command::new([python, "-c", REQUIRE_SCRIPT].into_iter().chain(requirements));
        Ok(host.query_cached(&command)?.success())
    }

    fn query<'w>(
        &self,
        host: &mut Host,
        arguments: impl IntoIterator<Item = &'w str>,
    ) -> Result<Output, ModuleError> {
        let arguments =
            arguments.into_iter().chain(["--disable-pip-version-check"]).map(String::from);
        let argv = without_cwd_on_path(self.pip.iter().cloned().chain(arguments).collect());
        host.query_cached(&Command { cwd: self.args.chdir.clone(), ..Command::new(argv) })
    }
}

/// Parses pip's installation report.
fn parse_report(text: &str) -> Option<Versions> {
    let report: serde_json::Value = serde_json::from_str(text).ok()?;
    let packages = report["install"].as_array()?.iter().map(|entry| &entry["metadata"]);
    packages
        .map(|package| {
            Some((
                normalize_name(package["name"].as_str()?),
                package["version"].as_str()?.to_string(),
            ))
        })
        .collect()
}

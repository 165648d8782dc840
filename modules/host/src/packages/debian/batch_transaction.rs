//! One apt transaction for the packages of several tasks. A task's *share* is the part of the
//! transaction that apt would perform for that task alone.
//!
//! apt reports which packages are installed and removed, but not why. The reasons are derived from
//! the packages' relationships. If apt might have decided differently for one task alone, that task
//! gets no share, and apt is run for it separately.

mod choices;

use super::apt::untranslated_locale;
use super::control::{Dependency, PackageMetadata, Relation};
use super::dpkg::{DpkgDatabase, parse_simulation};
use crate::Command;
use crate::packages::{PackageStep, Packages};
use protocol::model::version::compare_debian_versions;
use protocol::outcome::ModuleError;
use std::collections::{BTreeSet, HashMap, HashSet};

/// The maximum number of packages in one batch.
pub(super) const MAX_BATCH_PACKAGES: usize = 200;
/// Since this version, apt upgrades all installed packages built from the same source package
/// together (see apt's changelog).
const UPGRADES_BY_SOURCE_SINCE: &str = "2.5.2";

/// What apt would do for the packages of several tasks.
#[derive(Debug, Default)]
pub(super) struct BatchTransaction {
    /// The packages that tasks asked for.
    requested: HashSet<String>,
    /// The versions of the packages installed before the transaction, and the names that they
    /// provide.
    installed: HashMap<String, String>,
    provided: HashSet<String>,
    /// The packages to install, upgrade or remove, in apt's order. Empty if the transaction cannot
    /// be split into shares.
    affected: Vec<AffectedPackage>,
    /// For each name, the indexes in `affected` of the packages that have or provide it, before or
    /// after the transaction.
    by_name: HashMap<String, Vec<usize>>,
    /// True if recommended packages are installed too.
    installs_recommends: bool,
    /// The package that apt picks for each name by default. Only filled in if a plan needs it.
    candidates: HashMap<String, choices::Candidates>,
}

/// A package that is installed, upgraded or removed.
#[derive(Debug, Clone, PartialEq, Eq)]
struct AffectedPackage {
    name: String,
    before: Option<PackageMetadata>,
    after: Option<PackageMetadata>,
    /// The simulation's output lines for this package.
    lines: Vec<String>,
}

/// A set of indexes in [`BatchTransaction::affected`], such as one task's share.
pub(super) type PackageIndexes = BTreeSet<usize>;

/// Returns true for a bare package name, without a version, architecture or pattern (Debian Policy
/// 5.6.1).
pub(super) fn is_bare_name(name: &str) -> bool {
    name.len() > 1
        && name
            .chars()
            .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '+' | '-' | '.'))
}

/// Returns the "not upgraded" count from apt's output.
pub(super) fn parse_not_upgraded_count(apt_output: &str) -> usize {
    let count = |line: &str| line.strip_suffix(" not upgraded.")?.rsplit(' ').next()?.parse().ok();
    apt_output.lines().find_map(count).unwrap_or_default()
}

impl BatchTransaction {
    /// Parses steps in the format of `apt-get --simulate`. A transaction with a downgrade or a
    /// foreign architecture cannot be split by task, so it is left empty.
    fn parse(apt_output: &str, requested: &[&str], installed: &DpkgDatabase) -> BatchTransaction {
        let mut lines: HashMap<&str, Vec<String>> = HashMap::new();
        for line in apt_output.lines() {
            if let ["Inst" | "Conf" | "Remv" | "Purg", name, ..] =
                line.split_whitespace().collect::<Vec<_>>()[..]
            {
                lines.entry(name).or_default().push(line.into());
            }
        }
        let to_affected = |step: PackageStep| {
            let is_downgrade = step
                .before
                .as_ref()
                .zip(step.after.as_ref())
                .is_some_and(|(before, after)| compare_debian_versions(before, after).is_gt());
            let [before, after] = [&step.before, &step.after].map(|version| {
                Some(PackageMetadata::without_relations(&step.name, version.as_ref()?))
            });
            (!is_downgrade).then_some(AffectedPackage {
                lines: lines.get(step.name.as_str())?.clone(),
                name: step.name,
                before,
                after,
            })
        };
        let is_native = lines.keys().all(|name| !name.contains(':'));
        let affected = parse_simulation(apt_output)
            .into_iter()
            .map(to_affected)
            .collect::<Option<_>>()
            .filter(|_| is_native)
            .unwrap_or_default();
        let requested = requested.iter().map(ToString::to_string).collect();
        BatchTransaction {
            requested,
            installed: installed.versions_including_unfinished(),
            provided: installed.provided.clone(),
            affected,
            ..BatchTransaction::default()
        }
    }

    /// Returns the versions that are installed or removed.
    fn versions(&self) -> impl Iterator<Item = &PackageMetadata> {
        self.affected.iter().flat_map(|affected| affected.before.iter().chain(&affected.after))
    }

    /// Fills in the relationships of these versions from their control paragraphs.
    fn load_relationships<'a>(&mut self, paragraphs: impl Iterator<Item = &'a str>) {
        let controls = paragraphs.map(PackageMetadata::parse);
        let mut controls: HashMap<_, _> = controls
            .map(|control| ((control.name.clone(), control.version.clone()), control))
            .collect();
        for placeholder in self
            .affected
            .iter_mut()
            .flat_map(|affected| affected.before.iter_mut().chain(&mut affected.after))
        {
            if let Some(control) =
                controls.remove(&(placeholder.name.clone(), placeholder.version.clone()))
            {
                *placeholder = control;
            }
        }
        for (index, affected) in self.affected.iter().enumerate() {
            let provided = affected
                .before
                .iter()
                .chain(&affected.after)
                .flat_map(|control| &control.provides)
                .map(|provision| &provision.name);
            for name in provided.chain([&affected.name]).collect::<HashSet<_>>() {
                self.by_name.entry(name.clone()).or_default().push(index);
            }
        }
    }

    /// Empties the transaction if one of apt's steps has no known reason, because no task would
    /// report that step. Each task is then simulated separately.
    fn discard_if_unexplained(&mut self) {
        let requested = self
            .requested
            .iter()
            .flat_map(|name| self.indexes_providing(name))
            .filter(|at| self.affected[*at].before.is_none());
        let dependencies = self
            .affected
            .iter()
            .flat_map(|affected| self.dependencies_of(affected))
            .filter(|dependency| !self.is_satisfied(dependency, &|_| false));
        let wanted: PackageIndexes = requested
            .chain(
                dependencies
                    .flat_map(|dependency| self.indexes_satisfying(&dependency.alternatives)),
            )
            .collect();
        let is_forced_to_change = |other: &AffectedPackage| {
            let is_done = |name: &str| name != other.name && self.index_of(name).is_some();
            self.affected.iter().any(|cause| {
                cause.name != other.name && self.forces_change_of(cause, other, &is_done)
            })
        };
        if !self
            .affected
            .iter()
            .enumerate()
            .all(|(at, affected)| wanted.contains(&at) || is_forced_to_change(affected))
        {
            (self.affected, self.by_name) = Default::default();
        }
    }

    /// Returns true if the transaction is still valid for a host with the packages
    /// `installed_versions`: all changes since then are part of it.
    pub(super) fn is_valid_for(&self, installed_versions: &HashMap<String, String>) -> bool {
        let after = |name: &str| {
            self.index_of(name.split(':').next().unwrap_or_default())
                .map(|at| &self.affected[at].after)
        };
        let is_batch_version = |name: &str, version: &String| {
            after(name).is_some_and(|after| after.as_ref().is_some_and(|a| a.version == *version))
        };
        self.installed.keys().all(|name| {
            installed_versions.contains_key(name) || after(name).is_some_and(Option::is_none)
        }) && installed_versions.iter().all(|(name, version)| {
            self.installed.get(name) == Some(version) || is_batch_version(name, version)
        })
    }

    /// Returns the version that a package had before the transaction.
    pub(super) fn version_before(&self, name: &str) -> Option<&String> {
        self.installed.get(name)
    }

    /// Returns true if a package was requested, or is otherwise part of the transaction.
    pub(super) fn includes_package(&self, name: &str) -> bool {
        self.requested.contains(name) || self.index_of(name).is_some()
    }

    /// Returns how many packages the transaction touches.
    pub(super) fn len(&self) -> usize {
        self.affected.len()
    }

    fn index_of(&self, name: &str) -> Option<usize> {
        self.indexes_providing(name).find(|at| self.affected[*at].name == name)
    }

    /// Returns the indexes of the packages that have or provide a name, before or after the
    /// transaction.
    fn indexes_providing(&self, name: &str) -> impl Iterator<Item = usize> + use<'_> {
        self.by_name.get(name).into_iter().flatten().copied()
    }

    /// Returns the indexes of the incoming packages that satisfy one of these relations.
    fn indexes_satisfying(&self, alternatives: &[Relation]) -> PackageIndexes {
        let satisfies = |at: usize, relation: &Relation| {
            self.affected[at].after.as_ref().is_some_and(|after| after.satisfies(relation))
        };
        alternatives
            .iter()
            .flat_map(|relation| {
                self.indexes_providing(&relation.name).filter(move |at| satisfies(*at, relation))
            })
            .collect()
    }

    /// Returns the dependencies that apt tries to satisfy for an incoming version.
    fn dependencies_of<'a>(
        &'a self,
        affected: &'a AffectedPackage,
    ) -> impl Iterator<Item = &'a Dependency> {
        affected
            .after
            .iter()
            .flat_map(|after| &after.dependencies)
            .filter(|dependency| self.apt_tries_to_satisfy(dependency, affected))
    }

    /// Returns true if a dependency is satisfied once the transaction has processed the packages
    /// for which `is_done` is true.
    fn is_satisfied(&self, dependency: &Dependency, is_done: &dyn Fn(&str) -> bool) -> bool {
        dependency.alternatives.iter().any(|relation| {
            let satisfies = |control: &Option<PackageMetadata>| {
                control.as_ref().is_some_and(|control| control.satisfies(relation))
            };
            let providers = || self.indexes_providing(&relation.name).map(|at| &self.affected[at]);
            if providers().any(|affected| {
                satisfies(if is_done(&affected.name) { &affected.after } else { &affected.before })
            }) {
                return true;
            }
            let name = relation.name.as_str();
            let remains_installed = || {
                is_done(name)
                    || self.installed.get(name).is_some_and(|version| relation.accepts(version))
            };
            let was_provider = |affected: &AffectedPackage| {
                affected
                    .before
                    .iter()
                    .flat_map(|before| &before.provides)
                    .any(|provision| provision.name == name)
            };
            let is_provided = self.provided.contains(name) && !providers().any(was_provider);
            if self.index_of(name).is_some() {
                is_provided && relation.constraint.is_none()
            } else {
                is_provided || remains_installed()
            }
        })
    }

    /// Returns true if apt tries to satisfy this dependency of an incoming version. An upgrade
    /// leaves a previously unsatisfied recommendation unsatisfied.
    fn apt_tries_to_satisfy(&self, dependency: &Dependency, affected: &AffectedPackage) -> bool {
        let is_same = |old: &&Dependency| {
            old.recommended
                && old
                    .alternatives
                    .iter()
                    .any(|old| dependency.alternatives.iter().any(|new| new.name == old.name))
        };
        let mut old_dependencies =
            affected.before.iter().flat_map(|before| &before.dependencies).filter(is_same);
        !dependency.recommended
            || (self.installs_recommends
                && old_dependencies.all(|old| self.is_satisfied(old, &|_| false)))
    }

    /// Returns the index of the package that apt chose for a dependency, or `Some(None)` for an
    /// unavailable recommendation. Returns `None` if apt might have chosen another package for one
    /// task alone.
    fn chosen_provider(&self, dependency: &Dependency) -> Option<Option<usize>> {
        let providers_of = |relation: &Relation| {
            self.indexes_satisfying(std::slice::from_ref(relation)).into_iter().collect::<Vec<_>>()
        };
        let Some((rank, found)) = dependency
            .alternatives
            .iter()
            .map(providers_of)
            .enumerate()
            .find(|(_, found)| !found.is_empty())
        else {
            return dependency.recommended.then_some(None);
        };
        let direct =
            self.index_of(&dependency.alternatives[rank].name).filter(|at| found.contains(at));
        let chosen = direct.or(if let [only] = found[..] { Some(only) } else { None })?;
        // Without the task that requests it by name, apt might have chosen another package.
        let is_preferred = rank == 0 && direct.is_some();
        (is_preferred || !self.requested.contains(&self.affected[chosen].name))
            .then_some(Some(chosen))
    }

    /// Returns true if apt must upgrade or remove `other` once it has processed `cause`. `is_done`
    /// identifies the packages that it has processed by then.
    fn forces_change_of(
        &self,
        cause: &AffectedPackage,
        other: &AffectedPackage,
        is_done: &dyn Fn(&str) -> bool,
    ) -> bool {
        let Some(installed) = &other.before else { return false };
        let conflicts = cause.after.as_ref().is_some_and(|after| after.conflicts_with(installed));
        let was_satisfied = |dependency: &&Dependency| {
            cause.before.as_ref().is_some_and(|before| {
                dependency.alternatives.iter().any(|relation| before.satisfies(relation))
            })
        };
        let loses_dependency = installed
            .dependencies
            .iter()
            .filter(|dependency| !dependency.recommended)
            .filter(was_satisfied)
            .any(|dependency| !self.is_satisfied(dependency, is_done));
        let has_same_source = cause
            .after
            .as_ref()
            .zip(other.after.as_ref())
            .is_some_and(|(first, second)| first.source == second.source);
        conflicts
            || loses_dependency
            || (has_same_source
                && self.installed.get("apt").is_some_and(|apt| {
                    compare_debian_versions(apt, UPGRADES_BY_SOURCE_SINCE).is_ge()
                }))
    }

    /// Returns the part of the transaction that belongs to a task that requests the new packages
    /// `task_packages`: those packages, and everything that must be installed or removed with them.
    /// `is_done` identifies the packages that earlier tasks have processed. Returns `None` if the
    /// transaction does not show what apt would do for the task alone.
    pub(super) fn packages_for_task(
        &self,
        task_packages: &[&str],
        is_done: impl Fn(&str) -> bool,
    ) -> Option<PackageIndexes> {
        let is_new = |at: &usize| self.affected[*at].before.is_none();
        let mut share: PackageIndexes = task_packages
            .iter()
            .map(|name| self.index_of(name).filter(is_new))
            .collect::<Option<_>>()?;
        let mut names: HashSet<&str> =
            share.iter().map(|at| self.affected[*at].name.as_str()).collect();
        // Look for forced upgrades and removals only after adding all dependencies, because a
        // dependency may replace what those packages need.
        let (mut unvisited, mut causes): (Vec<usize>, Vec<usize>) =
            (share.iter().copied().collect(), Vec::new());
        loop {
            while let Some(index) = unvisited.pop() {
                for dependency in self.dependencies_of(&self.affected[index]) {
                    if !self.is_satisfied(dependency, &|name| names.contains(name) || is_done(name))
                        && let Some(chosen) = self.chosen_provider(dependency)?
                        && share.insert(chosen)
                    {
                        names.insert(&self.affected[chosen].name);
                        unvisited.push(chosen);
                    }
                }
                causes.push(index);
            }
            let Some(cause) = causes.pop() else { break };
            for (index, other) in
                self.affected.iter().enumerate().filter(|(_, other)| other.before.is_some())
            {
                let is_done = |name: &str| names.contains(name) || is_done(name);
                if !is_done(&other.name)
                    && self.forces_change_of(&self.affected[cause], other, &is_done)
                {
                    share.insert(index);
                    names.insert(&other.name);
                    unvisited.push(index);
                }
            }
        }
        Some(share)
    }

    /// Builds the output that `apt-get --simulate` would print for one task's share of the
    /// transaction. `task_packages` are the requested packages, and `not_upgraded` is apt's count
    /// for the whole transaction.
    pub(super) fn simulation_output(
        &self,
        share: &PackageIndexes,
        task_packages: &[&str],
        not_upgraded: usize,
    ) -> String {
        let affected = || share.iter().map(|at| &self.affected[*at]);
        let names_where = |predicate: &dyn Fn(&AffectedPackage) -> bool| {
            affected()
                .filter(|package| predicate(package))
                .map(|package| package.name.as_str())
                .collect::<BTreeSet<_>>()
        };
        let is_upgraded =
            |package: &AffectedPackage| package.before.is_some() && package.after.is_some();
        let (new, upgraded, removed) = (
            names_where(&|package| package.before.is_none()),
            names_where(&is_upgraded),
            names_where(&|package| package.after.is_none()),
        );
        let additional = names_where(&|package| {
            package.after.is_some() && !task_packages.contains(&package.name.as_str())
        });
        let mut output = String::new();
        for (title, names) in [
            ("additional packages will be installed", &additional),
            ("packages will be REMOVED", &removed),
            ("NEW packages will be installed", &new),
            ("packages will be upgraded", &upgraded),
        ] {
            if !names.is_empty() {
                output += &format!(
                    "The following {title}:\n  {}\n",
                    names.iter().copied().collect::<Vec<_>>().join(" ")
                );
            }
        }
        let not_upgraded_count = not_upgraded
            + self.affected.iter().filter(|package| is_upgraded(package)).count()
            - upgraded.len();
        output += &format!(
            "{} upgraded, {} newly installed, {} to remove and {not_upgraded_count} not upgraded.\n",
            upgraded.len(),
            new.len(),
            removed.len()
        );
        let (configure_lines, other_lines): (Vec<&String>, Vec<&String>) = affected()
            .flat_map(|package| &package.lines)
            .partition(|line| line.starts_with("Conf"));
        other_lines
            .into_iter()
            .chain(configure_lines)
            .fold(output, |output, line| output + line + "\n")
    }
}

impl Packages<'_> {
    /// Parses the steps that `command` would take for the packages `requested` from its output
    /// `apt_output`, and looks up the relationships between those packages.
    pub(super) fn build_batch_transaction(
        &mut self,
        apt_output: &str,
        requested: &[&str],
        command: &[String],
    ) -> Result<BatchTransaction, ModuleError> {
        let mut transaction =
            BatchTransaction::parse(apt_output, requested, &*self.predicted_database()?);
        if transaction.affected.is_empty() {
            return Ok(transaction);
        }
        let versions: Vec<String> = transaction
            .versions()
            .map(|control| format!("{}={}", control.name, control.version))
            .collect();
        transaction.load_relationships(
            self.status_paragraphs(&versions)?.iter().flatten().map(|paragraph| &**paragraph),
        );
        let are_recommended = transaction
            .versions()
            .flat_map(|control| &control.dependencies)
            .any(|dependency| dependency.recommended);
        transaction.installs_recommends = are_recommended && self.installs_recommends(command)?;
        transaction.discard_if_unexplained();
        Ok(transaction)
    }

    /// Returns true if recommended packages are installed too. The command's options override the
    /// host's configuration.
    fn installs_recommends(&mut self, argv: &[String]) -> Result<bool, ModuleError> {
        if argv.iter().any(|word| word == "--no-install-recommends") {
            return Ok(false);
        }
        if argv.iter().any(|word| word == "APT::Install-Recommends=yes") {
            return Ok(true);
        }
        let command =
            Command::new(["apt-config", "shell", "RECOMMENDS", "APT::Install-Recommends/b"]);
        // The option is on by default, and nothing is printed if it is not configured.
        Ok(!self
            .host
            .query(&Command { environment: untranslated_locale(), ..command })?
            .stdout_text()
            .contains("'false'"))
    }
}

#[cfg(test)]
pub(super) mod tests;

//! One apt transaction for the packages of several tasks, and each task's share of it.
//!
//! apt reports which packages are installed and removed, but not why. The reasons are derived from
//! the packages' relationships. If apt might have decided differently for one task alone, that task
//! gets no share, and apt is run for it separately.

mod choices;

use super::apt::untranslated_locale;
use super::control::{Control, Dependency, Relation};
use super::dpkg::{Installed, parse_simulation};
use crate::Command;
use crate::packages::others::compare;
use crate::packages::{Packages, Step};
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
    asked: HashSet<String>,
    /// The versions of the packages installed before the transaction, and the names that they
    /// provide.
    installed: HashMap<String, String>,
    provided: HashSet<String>,
    /// The packages to install, upgrade or remove, in apt's order. Empty if the transaction cannot
    /// be split into shares.
    touched: Vec<AffectedPackage>,
    /// For each name, the indexes in `touched` of the packages that have or provide it, before or
    /// after the transaction.
    by_name: HashMap<String, Vec<usize>>,
    /// True if recommended packages are installed too.
    recommends: bool,
    /// The package that apt picks for each name by default. Only filled in if a plan needs it.
    offers: HashMap<String, choices::Offer>,
}

/// A package that is installed, upgraded or removed.
#[derive(Debug, Clone, PartialEq, Eq)]
struct AffectedPackage {
    name: String,
    before: Option<Control>,
    after: Option<Control>,
    /// The simulation's output lines for this package.
    lines: Vec<String>,
}

/// The indexes in [`Joint::touched`] of one task's packages.
pub(super) type Share = BTreeSet<usize>;

/// Returns true for a bare package name, without a version, architecture or pattern (Debian Policy
/// 5.6.1).
pub(super) fn is_bare_name(name: &str) -> bool {
    name.len() > 1
        && name
            .chars()
            .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '+' | '-' | '.'))
}

/// Returns the "not upgraded" count from apt's output.
pub(super) fn not_upgraded(apt_output: &str) -> usize {
    let count = |line: &str| line.strip_suffix(" not upgraded.")?.rsplit(' ').next()?.parse().ok();
    apt_output.lines().find_map(count).unwrap_or_default()
}

impl BatchTransaction {
    /// Parses steps in the format of `apt-get --simulate`. A transaction with a downgrade or a
    /// foreign architecture cannot be split into shares.
    fn parse(apt_output: &str, asked: &[&str], installed: &Installed) -> BatchTransaction {
        let mut lines: HashMap<&str, Vec<String>> = HashMap::new();
        for line in apt_output.lines() {
            if let ["Inst" | "Conf" | "Remv" | "Purg", name, ..] =
                line.split_whitespace().collect::<Vec<_>>()[..]
            {
                lines.entry(name).or_default().push(line.into());
            }
        }
        let touch = |step: Step| {
            let is_downgrade = step
                .before
                .as_ref()
                .zip(step.after.as_ref())
                .is_some_and(|(before, after)| compare(before, after).is_gt());
            let [before, after] = [&step.before, &step.after]
                .map(|version| Some(Control::bare(&step.name, version.as_ref()?)));
            Some(AffectedPackage {
                lines: lines.get(step.name.as_str())?.clone(),
                name: step.name,
                before,
                after,
            })
            .filter(|_| !is_downgrade)
        };
        let is_native = lines.keys().all(|name| !name.contains(':'));
        let touched = parse_simulation(apt_output)
            .into_iter()
            .map(touch)
            .collect::<Option<_>>()
            .filter(|_| is_native)
            .unwrap_or_default();
        let asked = asked.iter().map(ToString::to_string).collect();
        BatchTransaction {
            asked,
            installed: installed.with_unfinished(),
            provided: installed.provided.clone(),
            touched,
            ..BatchTransaction::default()
        }
    }

    /// Returns the versions that are installed or removed.
    fn versions(&self) -> impl Iterator<Item = &Control> {
        self.touched.iter().flat_map(|touched| touched.before.iter().chain(&touched.after))
    }

    /// Fills in the relationships of these versions from their control paragraphs.
    fn load_relationships<'a>(&mut self, paragraphs: impl Iterator<Item = &'a str>) {
        let controls = paragraphs.map(Control::parse);
        let mut controls: HashMap<_, _> = controls
            .map(|control| ((control.name.clone(), control.version.clone()), control))
            .collect();
        for known in self
            .touched
            .iter_mut()
            .flat_map(|touched| touched.before.iter_mut().chain(&mut touched.after))
        {
            if let Some(control) = controls.remove(&(known.name.clone(), known.version.clone())) {
                *known = control;
            }
        }
        for (at, touched) in self.touched.iter().enumerate() {
            let provided = touched
                .before
                .iter()
                .chain(&touched.after)
                .flat_map(|control| &control.provides)
                .map(|own| &own.name);
            for name in provided.chain([&touched.name]).collect::<HashSet<_>>() {
                self.by_name.entry(name.clone()).or_default().push(at);
            }
        }
    }

    /// Disables sharing if one of apt's steps has no known reason, because no task would report
    /// that step.
    fn require_reasons(&mut self) {
        let asked = self
            .asked
            .iter()
            .flat_map(|name| self.indexes_providing(name))
            .filter(|at| self.touched[*at].before.is_none());
        let needs = self
            .touched
            .iter()
            .flat_map(|touched| self.dependencies_of(touched))
            .filter(|need| !self.is_satisfied(need, &|_| false));
        let wanted: Share =
            asked.chain(needs.flat_map(|need| self.indexes_satisfying(&need.any))).collect();
        let gives_way = |other: &AffectedPackage| {
            let is_done = |name: &str| name != other.name && self.index_of(name).is_some();
            self.touched
                .iter()
                .any(|cause| cause.name != other.name && self.displaces(cause, other, &is_done))
        };
        if !self
            .touched
            .iter()
            .enumerate()
            .all(|(at, touched)| wanted.contains(&at) || gives_way(touched))
        {
            (self.touched, self.by_name) = Default::default();
        }
    }

    /// Returns true if the transaction is still valid for a host with the packages `installed_versions`: all
    /// changes since then are part of it.
    pub(super) fn is_valid_for(&self, installed_versions: &HashMap<String, String>) -> bool {
        let after = |name: &str| {
            self.index_of(name.split(':').next().unwrap_or_default())
                .map(|at| &self.touched[at].after)
        };
        let has_come = |name: &str, version: &String| {
            after(name).is_some_and(|after| after.as_ref().is_some_and(|a| a.version == *version))
        };
        self.installed.keys().all(|name| {
            installed_versions.contains_key(name) || after(name).is_some_and(Option::is_none)
        }) && installed_versions.iter().all(|(name, version)| {
            self.installed.get(name) == Some(version) || has_come(name, version)
        })
    }

    /// Returns the version that a package had before the transaction.
    pub(super) fn version_before(&self, name: &str) -> Option<&String> {
        self.installed.get(name)
    }

    /// Returns true if a package was requested, or is otherwise part of the transaction.
    pub(super) fn includes_package(&self, name: &str) -> bool {
        self.asked.contains(name) || self.index_of(name).is_some()
    }

    /// Returns how many packages the transaction touches.
    pub(super) fn len(&self) -> usize {
        self.touched.len()
    }

    fn index_of(&self, name: &str) -> Option<usize> {
        self.indexes_providing(name).find(|at| self.touched[*at].name == name)
    }

    /// Returns the indexes of the packages that have or provide a name, before or after the
    /// transaction.
    fn indexes_providing(&self, name: &str) -> impl Iterator<Item = usize> + use<'_> {
        self.by_name.get(name).into_iter().flatten().copied()
    }

    /// Returns the indexes of the incoming packages that satisfy one of these relations.
    fn indexes_satisfying(&self, any: &[Relation]) -> Share {
        let meets = |at: usize, relation: &Relation| {
            self.touched[at].after.as_ref().is_some_and(|after| after.satisfies(relation))
        };
        any.iter()
            .flat_map(|relation| {
                self.indexes_providing(&relation.name).filter(move |at| meets(*at, relation))
            })
            .collect()
    }

    /// Returns the dependencies that apt tries to satisfy for an incoming version.
    fn dependencies_of<'a>(
        &'a self,
        touched: &'a AffectedPackage,
    ) -> impl Iterator<Item = &'a Dependency> {
        touched
            .after
            .iter()
            .flat_map(|after| &after.needs)
            .filter(|need| self.apt_tries_to_satisfy(need, touched))
    }

    /// Returns true if a dependency is satisfied once the transaction has processed the packages
    /// for which `is_done` is true.
    fn is_satisfied(&self, need: &Dependency, is_done: &dyn Fn(&str) -> bool) -> bool {
        need.any.iter().any(|relation| {
            let meets = |control: &Option<Control>| {
                control.as_ref().is_some_and(|control| control.satisfies(relation))
            };
            let called = || self.indexes_providing(&relation.name).map(|at| &self.touched[at]);
            if called().any(|touched| {
                meets(if is_done(&touched.name) { &touched.after } else { &touched.before })
            }) {
                return true;
            }
            let name = relation.name.as_str();
            let stays = || {
                is_done(name)
                    || self.installed.get(name).is_some_and(|version| relation.accepts(version))
            };
            let was_provider = |touched: &AffectedPackage| {
                touched
                    .before
                    .iter()
                    .flat_map(|before| &before.provides)
                    .any(|own| own.name == name)
            };
            let is_provided = self.provided.contains(name) && !called().any(was_provider);
            if self.index_of(name).is_some() {
                is_provided && relation.bound.is_none()
            } else {
                is_provided || stays()
            }
        })
    }

    /// Returns true if apt tries to satisfy this dependency of an incoming version. An upgrade
    /// leaves a previously unsatisfied recommendation unsatisfied.
    fn apt_tries_to_satisfy(&self, need: &Dependency, touched: &AffectedPackage) -> bool {
        let is_same = |old: &&Dependency| {
            old.recommended
                && old.any.iter().any(|old| need.any.iter().any(|new| new.name == old.name))
        };
        let mut earlier = touched.before.iter().flat_map(|before| &before.needs).filter(is_same);
        !need.recommended
            || (self.recommends && earlier.all(|old| self.is_satisfied(old, &|_| false)))
    }

    /// Returns the index of the package that apt chose for a dependency, or `Some(None)` for an
    /// unavailable recommendation. Returns `None` if apt might have chosen another package for one
    /// task alone.
    fn chosen_for(&self, need: &Dependency) -> Option<Option<usize>> {
        let able = |relation: &Relation| {
            self.indexes_satisfying(std::slice::from_ref(relation)).into_iter().collect::<Vec<_>>()
        };
        let Some((rank, found)) =
            need.any.iter().map(able).enumerate().find(|(_, found)| !found.is_empty())
        else {
            return need.recommended.then_some(None);
        };
        let direct = self.index_of(&need.any[rank].name).filter(|at| found.contains(at));
        let chosen = direct.or(if let [only] = found[..] { Some(only) } else { None })?;
        // Without the task that requests it by name, apt might have chosen another package.
        let is_preferred = rank == 0 && direct.is_some();
        (is_preferred || !self.asked.contains(&self.touched[chosen].name)).then_some(Some(chosen))
    }

    /// Returns true if the installed version of `other` cannot remain once apt has processed
    /// `cause`.
    fn displaces(
        &self,
        cause: &AffectedPackage,
        other: &AffectedPackage,
        is_done: &dyn Fn(&str) -> bool,
    ) -> bool {
        let Some(installed) = &other.before else { return false };
        let clashes = cause.after.as_ref().is_some_and(|after| after.conflicts_with(installed));
        let was_met = |need: &&Dependency| {
            cause
                .before
                .as_ref()
                .is_some_and(|before| need.any.iter().any(|relation| before.satisfies(relation)))
        };
        let loses = installed
            .needs
            .iter()
            .filter(|need| !need.recommended)
            .filter(was_met)
            .any(|need| !self.is_satisfied(need, is_done));
        let is_sibling = cause
            .after
            .as_ref()
            .zip(other.after.as_ref())
            .is_some_and(|(one, two)| one.source == two.source);
        clashes
            || loses
            || (is_sibling
                && self
                    .installed
                    .get("apt")
                    .is_some_and(|apt| compare(apt, UPGRADES_BY_SOURCE_SINCE).is_ge()))
    }

    /// Returns the share of a task that requests the new packages `own`: those packages, and
    /// everything that must be installed or removed with them. `is_done` identifies the packages
    /// that earlier tasks have processed. Returns `None` if the transaction does not show what apt
    /// would do for the task alone.
    pub(super) fn share_of(&self, own: &[&str], is_done: impl Fn(&str) -> bool) -> Option<Share> {
        let is_new = |at: &usize| self.touched[*at].before.is_none();
        let mut share: Share =
            own.iter().map(|name| self.index_of(name).filter(is_new)).collect::<Option<_>>()?;
        let mut names: HashSet<&str> =
            share.iter().map(|at| self.touched[*at].name.as_str()).collect();
        // Look for displaced packages only after adding all dependencies, because a dependency may
        // replace what they need.
        let (mut needy, mut causes): (Vec<usize>, Vec<usize>) =
            (share.iter().copied().collect(), Vec::new());
        loop {
            while let Some(at) = needy.pop() {
                for need in self.dependencies_of(&self.touched[at]) {
                    if !self.is_satisfied(need, &|name| names.contains(name) || is_done(name))
                        && let Some(chosen) = self.chosen_for(need)?
                        && share.insert(chosen)
                    {
                        names.insert(&self.touched[chosen].name);
                        needy.push(chosen);
                    }
                }
                causes.push(at);
            }
            let Some(cause) = causes.pop() else { break };
            for (at, other) in
                self.touched.iter().enumerate().filter(|(_, other)| other.before.is_some())
            {
                let is_done = |name: &str| names.contains(name) || is_done(name);
                if !is_done(&other.name) && self.displaces(&self.touched[cause], other, &is_done) {
                    share.insert(at);
                    names.insert(&other.name);
                    needy.push(at);
                }
            }
        }
        Some(share)
    }

    /// Builds the output that `apt-get --simulate` would print for a share. `own` are the requested
    /// packages, and `not_upgraded` is apt's count for the whole transaction.
    pub(super) fn simulation_output(
        &self,
        share: &Share,
        own: &[&str],
        not_upgraded: usize,
    ) -> String {
        let touched = || share.iter().map(|at| &self.touched[*at]);
        let named = |is: &dyn Fn(&AffectedPackage) -> bool| {
            touched().filter(|one| is(one)).map(|one| one.name.as_str()).collect::<BTreeSet<_>>()
        };
        let is_upgraded = |one: &AffectedPackage| one.before.is_some() && one.after.is_some();
        let (new, upgraded, removed) = (
            named(&|one| one.before.is_none()),
            named(&is_upgraded),
            named(&|one| one.after.is_none()),
        );
        let additional = named(&|one| one.after.is_some() && !own.contains(&one.name.as_str()));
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
        let left = not_upgraded + self.touched.iter().filter(|one| is_upgraded(one)).count()
            - upgraded.len();
        output += &format!(
            "{} upgraded, {} newly installed, {} to remove and {left} not upgraded.\n",
            upgraded.len(),
            new.len(),
            removed.len()
        );
        let (last, first): (Vec<&String>, Vec<&String>) =
            touched().flat_map(|one| &one.lines).partition(|line| line.starts_with("Conf"));
        first.into_iter().chain(last).fold(output, |output, line| output + line + "\n")
    }
}

impl Packages<'_> {
    /// Parses the steps that `command` would take for the packages `asked` from its output `apt_output`,
    /// and looks up the relationships between those packages.
    pub(super) fn joint(
        &mut self,
        apt_output: &str,
        asked: &[&str],
        command: &[String],
    ) -> Result<BatchTransaction, ModuleError> {
        let mut joint = BatchTransaction::parse(apt_output, asked, &*self.predicted_database()?);
        if joint.touched.is_empty() {
            return Ok(joint);
        }
        let versions: Vec<String> = joint
            .versions()
            .map(|control| format!("{}={}", control.name, control.version))
            .collect();
        joint.load_relationships(
            self.paragraphs(&versions)?.iter().flatten().map(|paragraph| &**paragraph),
        );
        let are_recommended =
            joint.versions().flat_map(|control| &control.needs).any(|need| need.recommended);
        joint.recommends = are_recommended && self.installs_recommends(command)?;
        joint.require_reasons();
        Ok(joint)
    }

    /// Returns true if recommended packages are installed too. The command's options override the
    /// host's configuration.
    fn installs_recommends(&mut self, words: &[String]) -> Result<bool, ModuleError> {
        if words.iter().any(|word| word == "--no-install-recommends") {
            return Ok(false);
        }
        if words.iter().any(|word| word == "APT::Install-Recommends=yes") {
            return Ok(true);
        }
        let command =
            Command::new(["apt-config", "shell", "RECOMMENDS", "APT::Install-Recommends/b"]);
        // The option is on by default, and nothing is printed if it is not configured.
        Ok(!self
            .host
            .query(&Command { environment: untranslated_locale(), ..command })?
            .text()
            .contains("'false'"))
    }
}

#[cfg(test)]
pub(super) mod tests;

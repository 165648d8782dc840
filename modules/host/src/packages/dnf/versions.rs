//! The installed versions of RPM packages. Most packages have one, but dnf keeps several kernels.

use super::{DnfOptions, TransactionRow, resource_name};
use crate::packages::{PackageStep, Packages};
use protocol::change::Action;
use protocol::model::version::is_older;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The overlay's kind for all versions of a package that a plan leaves installed.
const PLANNED_VERSIONS: &str = "rpm versions";

/// The installed versions of packages, by resource name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct VersionSets(BTreeMap<String, BTreeSet<String>>);

/// What a transaction does to the installed versions.
#[derive(Debug, Default)]
pub(super) struct Effects {
    pub(super) steps: Vec<PackageStep>,
    /// The `Installed: …` and `Removed: …` lines of the module's `results`.
    pub(super) results: Vec<String>,
    pub(super) after: VersionSets,
}

fn newest(versions: &BTreeSet<String>) -> Option<String> {
    versions.iter().reduce(|best, next| if is_older(best, next) { next } else { best }).cloned()
}

impl VersionSets {
    /// Applies a transaction. A package's own name stands for its newest version. A version that
    /// is removed while others stay, or added below the newest, is named as in `kernel-5.14.0-70`.
    pub(super) fn apply(&self, rows: &[TransactionRow]) -> Effects {
        let mut effects = Effects { after: self.clone(), ..Effects::default() };
        let (removals, additions): (Vec<_>, Vec<_>) =
            rows.iter().partition(|row| row.action == Action::Delete);
        for row in additions.into_iter().chain(removals) {
            let versions = effects.after.0.entry(row.resource_name()).or_default();
            let mut step = PackageStep {
                name: row.resource_name(),
                before: newest(versions),
                ..PackageStep::default()
            };
            let removed = match row.action {
                Action::Create => BTreeSet::new(),
                Action::Delete if versions.remove(&row.version) => {
                    BTreeSet::from([row.version.clone()])
                }
                // dnf also lists a removal under its old version if the plan has upgraded it.
                _ => std::mem::take(versions),
            };
            if row.action != Action::Delete {
                if versions.iter().any(|other| is_older(&row.version, other)) {
                    (step.name, step.before) = (row.versioned_name(), None);
                }
                versions.insert(row.version.clone());
                step.after = Some(row.version.clone());
                effects.results.push(format!("Installed: {}", row.full_name()));
            } else if !versions.is_empty() {
                (step.name, step.before) = (row.versioned_name(), Some(row.version.clone()));
            }
            let line = |version| format!("Removed: {}-{version}.{}", row.name, row.arch);
            effects.results.extend(removed.iter().map(line));
            effects.steps.push(step);
        }
        effects.results.sort();
        effects
    }

    /// Returns true if a row's package has a newer version than the row.
    pub(super) fn has_newer(&self, row: &TransactionRow) -> bool {
        let mut versions = self.0.get(&row.resource_name()).into_iter().flatten();
        versions.any(|other| is_older(&row.version, other))
    }

    /// Returns true if a row has been carried out since `before`. dnf may have found a newer
    /// version since its preview.
    pub(super) fn reflects(&self, row: &TransactionRow, before: &VersionSets) -> bool {
        let name = row.resource_name();
        let mut versions = self.0.get(&name).into_iter().flatten();
        if row.action == Action::Delete {
            return versions.all(|version| *version != row.version);
        }
        let is_new =
            |version: &String| before.0.get(&name).is_none_or(|old| !old.contains(version));
        versions.any(|version| *version == row.version || is_new(version))
    }
}

impl Packages<'_> {
    /// Returns the versions of a transaction's packages that are installed, or that the earlier
    /// tasks of a plan would leave installed.
    pub(super) fn installed_rpm_versions(
        &mut self,
        rows: &[TransactionRow],
        options: &DnfOptions,
    ) -> Result<VersionSets, ModuleError> {
        let format = "%{NAME} %{ARCH} %|EPOCH?{%{EPOCH}:}:{}|%{VERSION}-%{RELEASE}\\n";
        let mut args = vec!["-q", "--qf", format, "--"];
        args.extend(rows.iter().map(|row| row.name.as_str()));
        let mut sets = VersionSets::default();
        for line in self.query_rpm(&args, options)?.stdout_text().lines() {
            // The line for a package that is not installed has more than three words.
            if let [name, architecture, version] = line.split(' ').collect::<Vec<_>>()[..] {
                let versions = sets.0.entry(resource_name(name, architecture)).or_default();
                versions.insert(version.trim_start_matches("0:").to_owned());
            }
        }
        let names: BTreeSet<String> = rows.iter().map(TransactionRow::resource_name).collect();
        sets.0.retain(|name, _| names.contains(name));
        for name in names {
            if let Some(Value::List(planned)) = self.host.planned_state(PLANNED_VERSIONS, &name) {
                sets.0.insert(name, planned.iter().map(Value::to_string).collect());
            }
        }
        Ok(sets)
    }

    /// Records versions for the later tasks of a plan.
    pub(super) fn plan_rpm_versions(&mut self, sets: &VersionSets) {
        for (name, versions) in &sets.0 {
            let versions = Value::list(versions.iter().map(Value::str));
            self.host.overlay().set_state(PLANNED_VERSIONS, name, versions);
        }
    }

    /// Returns true if an earlier task of the same plan would already have performed this step.
    pub(super) fn is_row_planned(&mut self, row: &TransactionRow) -> bool {
        let version = (row.action != Action::Delete).then_some(row.version.as_str());
        self.is_planned_at_version(&row.resource_name(), version)
            || self.is_planned_at_version(&row.versioned_name(), version)
    }
}

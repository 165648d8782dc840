//! apt's marks for manually and automatically installed packages.

use super::control::PackageMetadata;
use super::dpkg::DpkgDatabase;
use super::planned::{PlannedParagraphs, package_name_in};
use crate::Command;
use crate::packages::apt::untranslated_locale;
use crate::packages::spec::PackageSpec;
use crate::packages::{PACKAGE_KIND, PackageStep, Packages};
use protocol::change::{Action, Change};
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::collections::{BTreeMap, HashSet};

const EXTENDED_STATES: &str = "/var/lib/apt/extended_states";
/// The overlay's state key for package marks.
const MARK_KIND: &str = "package mark";
/// The two marks: installed as a dependency, or on request.
const AUTOMATIC: &str = "automatically";
const MANUAL: &str = "manually";

/// Returns the packages that apt's `extended_states` marks as automatically installed.
fn auto_installed_packages(states: &str, installed: &DpkgDatabase) -> HashSet<String> {
    let is_automatic =
        |paragraph: &&str| paragraph.lines().any(|line| line.trim_end() == "Auto-Installed: 1");
    states
        .split("\n\n")
        .filter(is_automatic)
        .map(|paragraph| package_name_in(paragraph, installed))
        .collect()
}

impl Packages<'_> {
    /// Records that an automatically installed package is now marked as manually installed.
    pub(in crate::packages) fn record_manual_mark(&mut self, name: &str) {
        self.host.record_change(Change::new(Action::Update, PACKAGE_KIND, name).field(
            "installed",
            AUTOMATIC,
            MANUAL,
        ));
    }

    /// In a plan, records the marks of the packages that `steps` installs or removes. Dependencies
    /// of `pending` are marked as automatic.
    pub(in crate::packages) fn predict_marks(
        &mut self,
        steps: &[PackageStep],
        pending: &[PackageSpec],
    ) -> Result<(), ModuleError> {
        if self.host.is_live() {
            return Ok(());
        }
        let requested: Vec<&str> = pending.iter().map(|spec| spec.name_in_steps(steps)).collect();
        // For a virtual package name, apt marks the provider as manually installed.
        let virtual_names: Vec<&&str> =
            requested.iter().filter(|name| !steps.iter().any(|step| step.name == **name)).collect();
        let planned = if virtual_names.is_empty() {
            PlannedParagraphs::new()
        } else {
            self.planned_packages()?
        };
        let provides = |paragraph: &str| {
            PackageMetadata::parse(paragraph)
                .provides
                .iter()
                .any(|provision| virtual_names.contains(&&provision.name.as_str()))
        };
        for step in steps.iter().filter(|step| step.before.is_none() || step.after.is_none()) {
            let is_named = requested.contains(&step.name.as_str())
                || planned.get(&step.name).and_then(Option::as_deref).is_some_and(provides);
            let mark = if is_named || step.after.is_none() { MANUAL } else { AUTOMATIC };
            self.host.overlay().set_state(MARK_KIND, &step.name, mark.into());
        }
        // If a metapackage has to be removed, apt keeps its dependencies.
        let displaced = steps
            .iter()
            .filter(|step| step.after.is_none() && !requested.contains(&step.name.as_str()));
        let versions: Vec<String> = displaced
            .filter_map(|step| Some(format!("{}={}", step.name, step.before.as_ref()?)))
            .collect();
        let removed = self
            .status_paragraphs(&versions)?
            .into_iter()
            .flatten()
            .map(|paragraph| PackageMetadata::parse(&paragraph));
        for relation in removed
            .filter(|control| control.is_metapackage)
            .flat_map(|control| control.dependencies)
            .flat_map(|dependency| dependency.alternatives)
        {
            self.host.overlay().set_state(MARK_KIND, &relation.name, MANUAL.into());
        }
        Ok(())
    }

    /// Returns apt's `extended_states` after the earlier tasks of a plan; `None` if they mark
    /// nothing. `is_complete` means that the status passed to apt includes every planned package.
    /// Otherwise no new package is marked as automatic, because `autoremove` would remove the
    /// dependencies of a package that the status omits.
    pub(super) fn planned_marks(
        &mut self,
        installed: &DpkgDatabase,
        is_complete: bool,
    ) -> Option<String> {
        let marks: BTreeMap<String, Value> = self.planned_states(MARK_KIND).into_iter().collect();
        if marks.is_empty() {
            return None;
        }
        let states = std::fs::read_to_string(EXTENDED_STATES).unwrap_or_default();
        let unchanged = states.split("\n\n").filter(|paragraph| {
            !paragraph.trim().is_empty()
                && !marks.contains_key(&package_name_in(paragraph, installed))
        });
        let new = marks.iter().filter(|(_, mark)| is_complete && mark.as_str() == Some(AUTOMATIC));
        let new = new.map(|(name, _)| {
            format!("Package: {}\nAuto-Installed: 1\n\n", name.replace(':', "\nArchitecture: "))
        });
        Some(unchanged.map(|paragraph| format!("{}\n\n", paragraph.trim())).chain(new).collect())
    }

    /// Marks those of `specs` that are installed automatically as manually installed, as
    /// `apt-get install` does, so that autoremove keeps them.
    pub(in crate::packages) fn mark_requested_as_manual(
        &mut self,
        specs: &[PackageSpec],
    ) -> Result<(), ModuleError> {
        let states = std::fs::read_to_string(EXTENDED_STATES).unwrap_or_default();
        let installed = self.dpkg_database()?;
        let automatic = auto_installed_packages(&states, &installed);
        let is_automatic = |spec: &&PackageSpec| match self
            .host
            .planned_state(MARK_KIND, &spec.name)
        {
            Some(mark) => mark.as_str() == Some(AUTOMATIC),
            None => spec.installed_version(&installed).is_some() && automatic.contains(&spec.name),
        };
        let names: Vec<String> =
            specs.iter().filter(is_automatic).map(|spec| spec.name.clone()).collect();
        for name in &names {
            self.record_manual_mark(name);
            if !self.host.is_live() {
                self.host.overlay().set_state(MARK_KIND, name, MANUAL.into());
            }
        }
        if names.is_empty() {
            return Ok(());
        }
        let argv = ["apt-mark", "manual", "--"].into_iter().map(String::from).chain(names);
        self.run_mutating_checked(
            &Command { environment: untranslated_locale(), ..Command::new(argv) },
            "apt-mark manual failed",
        )
        .map(|_| ())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn automatically_installed_packages() {
        let states = "Package: a\nArchitecture: amd64\nAuto-Installed: 1\n\nPackage: b\nArchitecture: amd64\nAuto-Installed: 0\n\nPackage: c\nAuto-Installed: 1\n\nPackage: b\nArchitecture: i386\nAuto-Installed: 1\n";
        let installed = DpkgDatabase::parse("Package: dpkg\nArchitecture: amd64\n");
        assert_eq!(
            auto_installed_packages(states, &installed),
            ["a", "b:i386", "c"].map(String::from).into()
        );
        assert!(auto_installed_packages("", &installed).is_empty());
    }
}

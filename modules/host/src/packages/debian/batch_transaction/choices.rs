//! Checks that apt would make the same choices for one task alone, whichever other tasks run.
//!
//! An apply batches only consecutive tasks. A plan also adds the packages of tasks that may run
//! much later, or never. Those packages may have influenced apt's choice among alternative
//! dependencies, or for a recommendation.

use super::{BatchTransaction, PackageIndexes};
use crate::Command;
use crate::packages::Packages;
use crate::packages::apt::untranslated_locale;
use crate::packages::debian::control::Dependency;
use protocol::outcome::ModuleError;
use std::collections::{BTreeSet, HashMap};

/// The packages that apt could install to satisfy a name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Candidates {
    Nothing,
    /// The package of that name, or otherwise its only provider.
    Only(String),
    /// Several packages provide it.
    Several,
}

/// Parses the output of `apt-cache showpkg`, which lists each name's versions and, at the end, its
/// providers.
fn parse_candidates(apt_output: &str) -> HashMap<String, Candidates> {
    let parse_entry = |part: &str| {
        let mut lines = part.lines();
        let name = lines.next()?.trim().to_owned();
        let is_real = lines.nth(1).is_some_and(|version| !version.trim().is_empty());
        let providing = lines.skip_while(|line| !line.starts_with("Reverse Provides:")).skip(1);
        let mut providers: BTreeSet<&str> =
            providing.filter_map(|line| line.split([' ', ':']).next()).collect();
        let candidates = match providers.pop_first() {
            _ if is_real => Candidates::Only(name.clone()),
            Some(only) if providers.is_empty() => Candidates::Only(only.to_owned()),
            Some(_) => Candidates::Several,
            None => Candidates::Nothing,
        };
        Some((name, candidates))
    };
    format!("\n{apt_output}").split("\nPackage: ").skip(1).filter_map(parse_entry).collect()
}

impl BatchTransaction {
    /// Returns apt's default choice for an unsatisfied dependency: the candidates of the first
    /// alternative that has any. `None` if they were not looked up.
    fn default_candidates(&self, dependency: &Dependency) -> Option<Candidates> {
        for relation in &dependency.alternatives {
            match self
                .index_of(&relation.name)
                .map(|_| Candidates::Only(relation.name.clone()))
                .or_else(|| self.candidates.get(&relation.name).cloned())?
            {
                Candidates::Nothing => {}
                candidates => return Some(candidates),
            }
        }
        Some(Candidates::Nothing)
    }

    /// Returns true if the package at `index` is removed, and a task that has not run also forces
    /// it to change. Without that task, an upgrade might have been enough. `share` holds the
    /// current task's packages.
    fn is_removed_for_other_task(
        &self,
        index: usize,
        share: &PackageIndexes,
        is_done: impl Fn(&str) -> bool,
    ) -> bool {
        let removed = &self.affected[index];
        let mut others = self
            .affected
            .iter()
            .enumerate()
            .filter(|(other, affected)| !share.contains(other) && !is_done(&affected.name));
        removed.after.is_none()
            && others.any(|(_, other)| {
                self.forces_change_of(other, removed, &|name| {
                    name != removed.name && self.index_of(name).is_some()
                })
            })
    }

    /// Returns true if a task that requests `task_packages` affects exactly the packages in
    /// `share`, regardless of the other packages in the batch. `is_done` identifies the packages
    /// that earlier tasks have processed.
    pub(in crate::packages::debian) fn is_independent_of_other_tasks(
        &self,
        task_packages: &[&str],
        share: &PackageIndexes,
        is_done: impl Fn(&str) -> bool,
    ) -> bool {
        if share.iter().any(|at| self.is_removed_for_other_task(*at, share, &is_done)) {
            return false;
        }
        // The packages that the task names are always installed, and so are the upgrades that it
        // causes.
        let is_fixed = |at: &usize| {
            task_packages.contains(&self.affected[*at].name.as_str())
                || self.affected[*at].before.is_some()
        };
        let fixed: PackageIndexes = share.iter().copied().filter(is_fixed).collect();
        let (mut certain, mut unvisited, mut choices) =
            (fixed.clone(), fixed.iter().copied().collect::<Vec<_>>(), Vec::new());
        while let Some(at) = unvisited.pop() {
            for dependency in self
                .dependencies_of(&self.affected[at])
                .filter(|dependency| !self.is_satisfied(dependency, &is_done))
            {
                let providers: Vec<usize> = self
                    .indexes_satisfying(&dependency.alternatives)
                    .intersection(share)
                    .copied()
                    .collect();
                // apt starts with the named packages, and prefers upgrading an installed package to
                // installing a new one.
                let may_upgrade = dependency.alternatives.len() > 1
                    && dependency
                        .alternatives
                        .iter()
                        .any(|relation| self.installed.contains_key(&relation.name));
                match self.default_candidates(dependency) {
                    _ if providers
                        .iter()
                        .any(|at| task_packages.contains(&self.affected[*at].name.as_str())) => {}
                    Some(Candidates::Nothing) if providers.is_empty() => {}
                    Some(Candidates::Only(name)) => {
                        match self.index_of(&name).filter(|first| providers.contains(first)) {
                            Some(first) if may_upgrade && !fixed.contains(&first) => return false,
                            Some(first) if providers.len() == 1 => {
                                unvisited.extend(certain.insert(first).then_some(first))
                            }
                            Some(first) => choices.push(first),
                            None => return false,
                        }
                    }
                    _ => return false,
                }
            }
        }
        // If several alternatives are installed, apt either picks the first or finds another
        // already selected. The result is the same only if the first is installed anyway.
        choices.iter().all(|first| certain.contains(first)) && certain == *share
    }
}

impl Packages<'_> {
    /// Looks up the candidates for the names in the transaction's unresolved dependencies.
    pub(in crate::packages::debian) fn load_candidates(
        &mut self,
        batch: &mut BatchTransaction,
    ) -> Result<(), ModuleError> {
        let is_unresolved = |dependency: &&Dependency| {
            !batch.is_satisfied(dependency, &|_| false)
                && batch.default_candidates(dependency).is_none()
        };
        let unresolved = batch
            .affected
            .iter()
            .flat_map(|affected| batch.dependencies_of(affected))
            .filter(is_unresolved);
        let names: BTreeSet<String> = unresolved
            .flat_map(|dependency| &dependency.alternatives)
            .map(|relation| relation.name.clone())
            .collect();
        if !names.is_empty() {
            let argv = ["apt-cache".to_string()]
                .into_iter()
                .chain(self.private_apt_list_options()?)
                .chain(["showpkg".into(), "--".into()]);
            batch.candidates = parse_candidates(
                &self
                    .host
                    .query(&Command {
                        environment: untranslated_locale(),
                        ..Command::new(argv.chain(names))
                    })?
                    .stdout_text(),
            );
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::packages::debian::batch_transaction::tests::build_transaction;

    /// Returns sample `apt-cache showpkg` output.
    fn showpkg_output() -> String {
        let one = |(name, versions, providers): (&str, &str, &str)| {
            format!(
                "Package: {name}\nVersions: \n{versions}\nReverse Depends: \n  blog,{name}\nDependencies: \nProvides: \n\
                 Reverse Provides: \n{providers}"
            )
        };
        let real = "1 (/var/lib/apt/lists/own_Packages)\n Description Language: \n\n";
        let names = [
            ("default-mta", "", "exim 2 (= )\nexim:i386 1 (= )\n"),
            ("mta", "", "post 1 (= )\nexim 1 (= )\n"),
            ("none-such", "", ""),
            ("codec", real, "codec-extra 1 (= 1)\n"),
            ("gtk", real, ""),
        ];
        names.map(one).concat()
    }

    #[test]
    fn offers_as_apt_lists_them() {
        let only = |name: &str| Candidates::Only(name.into());
        let offers = parse_candidates(&showpkg_output());
        let found = ["default-mta", "mta", "none-such", "codec"].map(|name| offers[name].clone());
        assert_eq!(found, [only("exim"), Candidates::Several, Candidates::Nothing, only("codec")]);
    }

    /// Returns true if the share of `own`, which has these control fields, is certain in a
    /// transaction that also installs `others`, `editor` and `qt`.
    fn is_certain(fields: &str, others: &[&str]) -> bool {
        let output: String = ["own", "editor", "qt"]
            .iter()
            .chain(others)
            .map(|name| format!("Inst {name} (1 s [all])\n"))
            .collect();
        let paragraphs = format!(
            "Package: own\nVersion: 1\n{fields}\n\nPackage: editor\nVersion: 1\nDepends: qt\n\n\
             Package: exim\nVersion: 1\nProvides: mta, default-mta\n\nPackage: tool\nVersion: 1\nDepends: gtk, qt\n"
        );
        let joint = BatchTransaction {
            candidates: parse_candidates(&showpkg_output()),
            ..build_transaction(&output, &paragraphs, &["editor", "own"], &[])
        };
        let share = joint.packages_for_task(&["own"], |_| false).expect("a share");
        joint.is_independent_of_other_tasks(&["own"], &share, |_| false)
    }

    #[test]
    fn a_share_is_certain_where_apt_had_no_choice_or_took_the_first() {
        assert!(is_certain("Depends: qt | gtk", &[]));
        assert!(is_certain("Depends: default-mta | mta", &["exim"]));
        assert!(is_certain("Depends: none-such | qt\nRecommends: none-such", &[]));
        assert!(is_certain("Depends: gtk | qt, tool", &["gtk", "tool"]), "both come anyway");
    }

    #[test]
    fn share_is_uncertain_if_other_tasks_may_influence_apt() {
        assert!(!is_certain("Depends: gtk | qt", &[]), "`qt` came for the editor");
        assert!(!is_certain("Depends: mta", &["exim"]));
        assert!(!is_certain("Recommends: codec", &[]), "it may have been left out for a conflict");
        assert!(!is_certain("Depends: gtk | qt, qt", &["gtk"]), "the order decides");
    }

    #[test]
    fn a_removal_is_certain_only_if_no_other_task_needs_it() {
        let is_certain = |of_other: &str| {
            let output = "Remv plugin [1]\nInst own (1 s [all])\nInst other (1 s [all])\n";
            let paragraphs = format!(
                "Package: own\nVersion: 1\nBreaks: plugin (<< 2)\n\nPackage: other\nVersion: 1\n{of_other}"
            );
            let joint = build_transaction(output, &paragraphs, &["own", "other"], &["plugin 1"]);
            joint.is_independent_of_other_tasks(
                &["own"],
                &joint.packages_for_task(&["own"], |_| false).expect("a share"),
                |_| false,
            )
        };
        assert!(is_certain("") && !is_certain("Conflicts: plugin"));
    }
}

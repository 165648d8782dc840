//! Decides which of the changed files cause each effect of a scope.

use super::scope::ComparedScope;
use super::survey::{FileNote, Survey};
use super::workspace::Workspace;
use run::declarations::Effect;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};

/// Indexes into the effects of a comparison.
type Indexes = BTreeSet<usize>;

/// The effects of a scope, by the repository's files.
pub(super) struct ScopeEffects<'a> {
    pub(super) compared: &'a ComparedScope<'a>,
    by_tasks_file: HashMap<PathBuf, Indexes>,
    /// By the file that the task copies, or that a missing role gets.
    by_source: HashMap<PathBuf, Indexes>,
    /// The effects of no playbook have an empty path.
    by_playbook: HashMap<PathBuf, Indexes>,
    by_variable: HashMap<&'a str, Indexes>,
    sources: HashSet<PathBuf>,
    /// The effects that some changed file has directly.
    explained: Indexes,
}

fn listed<'m>(
    map: &'m HashMap<PathBuf, Indexes>,
    path: &Path,
) -> impl Iterator<Item = usize> + use<'m> {
    map.get(path).into_iter().flatten().copied()
}

impl<'a> ScopeEffects<'a> {
    pub(super) fn new(
        workspace: &Workspace<'_>,
        survey: &Survey,
        compared: &'a ComparedScope<'a>,
    ) -> ScopeEffects<'a> {
        let mut paths = HashMap::from([("", PathBuf::new())]);
        let mut resolve = |path: &'a str| {
            let resolve = || workspace.repository_path(&compared.scope.directory, Path::new(path));
            paths.entry(path).or_insert_with(resolve).clone()
        };
        let sources = compared.comparison.sources.iter().map(|path| resolve(path)).collect();
        let (by_tasks_file, by_source, by_playbook, by_variable, explained) = Default::default();
        let mut effects = ScopeEffects {
            compared,
            by_tasks_file,
            by_source,
            by_playbook,
            by_variable,
            sources,
            explained,
        };
        for (index, effect) in compared.comparison.effects.keys().enumerate() {
            effects.by_playbook.entry(resolve(&effect.playbook)).or_default().insert(index);
            effects.by_tasks_file.entry(resolve(&effect.file)).or_default().insert(index);
            let (files, variables): (Vec<_>, Vec<_>) =
                effect.inputs.iter().partition(|input| input.contains(['/', '.']));
            for path in effect.source.iter().chain(files) {
                effects.by_source.entry(resolve(path)).or_default().insert(index);
            }
            for name in variables {
                effects.by_variable.entry(name).or_default().insert(index);
            }
        }
        effects.explained =
            survey.files.iter().flat_map(|(path, note)| effects.direct(path, note)).collect();
        effects
    }

    fn effect(&self, index: usize) -> Option<&'a Effect> {
        Some(self.compared.comparison.effects.get_index(index)?.0)
    }

    /// Keeps the effects on the hosts that a variables file or a change to the inventory is about.
    fn on_own_hosts(&self, note: &FileNote, mut indexes: Indexes) -> Indexes {
        let ComparedScope { scope, summaries, comparison, .. } = self.compared;
        let hosts: HashSet<&String> = match (&note.owner, &scope.changed_hosts) {
            (Some(owner), _) if owner != "all" => summaries
                .iter()
                .filter_map(|summary| summary.groups.get(owner))
                .flatten()
                .chain([owner])
                .collect(),
            (None, Some(hosts)) if note.is_inventory => hosts.iter().collect(),
            _ => return indexes,
        };
        indexes.retain(|index| comparison.effects[*index].iter().any(|host| hosts.contains(host)));
        indexes
    }

    /// Returns the effects of the tasks that copy a file, have changed in it, or read its changed variables.
    fn direct(&self, path: &Path, note: &FileNote) -> Indexes {
        let names = note.variables.values().flat_map(|variable| &variable.dependents);
        let readers =
            names.filter_map(|name| self.by_variable.get(name.as_str())).flatten().copied();
        let mut found = self.on_own_hosts(note, readers.collect());
        found.extend(listed(&self.by_source, path));
        let effects = &self.compared.comparison.effects;
        found.extend(listed(&self.by_playbook, Path::new("")).filter(|index| {
            self.effect(*index).is_some_and(|effect| effect.is_host_change)
                && (note.is_inventory && !note.has_same_data
                    || note.owner.as_ref().is_some_and(|owner| effects[*index].contains(owner)))
        }));
        let is_changed = |index: &usize| {
            !note.has_same_data && self.effect(*index).is_some_and(|effect| effect.is_task_changed)
        };
        found.extend(listed(&self.by_tasks_file, path).filter(is_changed));
        found
    }

    /// Returns the effects in the playbooks that may use a file.
    fn reachable(&self, path: &Path, note: &FileNote) -> Indexes {
        if note.has_same_data || self.sources.contains(path) {
            return Indexes::new();
        } else if note.is_inventory || path.ends_with("ansible.cfg") {
            return (0..self.compared.comparison.effects.len()).collect();
        }
        let playbooks = note
            .playbooks
            .iter()
            .map(PathBuf::as_path)
            .chain(note.owner.as_ref().map(|_| Path::new("")));
        let found = playbooks.flat_map(|path| listed(&self.by_playbook, path)).collect();
        if note.affects_other_hosts { found } else { self.on_own_hosts(note, found) }
    }

    /// Returns true if a file may have a part in effects that other files are credited with.
    pub(super) fn may_contribute(&self, path: &Path, note: &FileNote) -> bool {
        !self.reachable(path, note).is_empty()
    }

    /// Returns the effects of a file. Unless it `is_evaluated`, only those count that name it or its
    /// variables.
    pub(super) fn of(&self, path: &Path, note: &FileNote, is_evaluated: bool) -> Vec<&'a Effect> {
        let (mut found, reachable) = (self.direct(path, note), self.reachable(path, note));
        let readers = note.readers.iter().flat_map(|path| {
            listed(&self.by_tasks_file, path).chain(listed(&self.by_source, path))
        });
        let own = listed(&self.by_tasks_file, path).filter(|_| !note.has_same_data);
        let nearby = own.chain(readers.filter(|index| reachable.contains(index)));
        found.extend(nearby.filter(|index| !self.explained.contains(index)));
        let has_own = |found: &Indexes| {
            found
                .iter()
                .any(|index| self.effect(*index).is_some_and(|effect| !effect.is_host_change))
        };
        if !has_own(&found) && is_evaluated {
            found.extend(&reachable - &self.explained);
        }
        if found.is_empty() && is_evaluated && !note.has_only_variables {
            // An include, a list of roles or a group decides whether another file's tasks run.
            found = self.on_own_hosts(note, reachable);
            found.retain(|index| {
                self.effect(*index).is_some_and(|effect| effect.is_added_or_removed)
            });
        }
        found.into_iter().filter_map(|index| self.effect(index)).collect()
    }
}

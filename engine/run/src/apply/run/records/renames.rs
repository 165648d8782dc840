//! Recognises renames from the inventory and from git, however much the tasks have changed.

use super::commit::was_ever_tracked;
use super::source::HOST_LIST;
use crate::apply::run::Run;
use host::ledger::{Generation, Inspection, PartSummary, RunOutcome};
use language::diagnostic::Diagnostic;
use language::files::project::Project;
use language::locks::{lock, read};
use protocol::ledger::TaskOwner;
use std::collections::HashMap;
use std::sync::{Mutex, OnceLock};
use transport::ConnectionKind;

/// The answers that hold for all hosts.
#[derive(Default)]
pub(super) struct RenameCache {
    host_counts_by_address: OnceLock<HashMap<String, usize>>,
    is_deleted_by_project: Mutex<HashMap<String, bool>>,
}

impl Run {
    /// Takes over the name under which this project and inventory last reached a machine, if the
    /// inventory has replaced that name with `host`.
    pub(crate) fn take_over_renamed_host(&self, host: &str, parts: &[&PartSummary]) {
        let (Some(project), scope) = (&self.options.project, self.scope_on(host)) else { return };
        let is_own = |run: &&Generation| {
            run.project == *project
                && run.clone_id == self.options.clone_id
                && !run.inventory.is_empty()
                && scope.covers_inventory(&run.inventory)
                && run.host != "localhost"
        };
        let (own, others): (Vec<_>, Vec<_>) = parts
            .iter()
            .flat_map(|part| &part.generations)
            .filter(is_own)
            .partition(|run| run.host == host);
        let Some(last) = others.iter().max_by_key(|run| &run.began) else { return };
        let former = TaskOwner { project: project.clone(), host: last.host.clone() };
        // Names that were in use at the same time are separate instances on one machine.
        let may_have_coexisted = others.iter().any(|run| run.host != last.host)
            || own.iter().any(|run| {
                run.outcome == RunOutcome::Succeeded || run.id == last.id || run.began < last.began
            });
        if !may_have_coexisted
            && self.may_be_former_name(host, &former)
            && !scope.inventory.iter().any(|source| source == HOST_LIST)
            && self.is_only_host_at_its_address(host)
            && self.records.former_names.take_over(host, former)
        {
            self.warn(Diagnostic::input(format!(
                "{host} was known as {} until {}: resources applied under that name are taken over",
                last.host, last.began
            )));
        }
    }

    fn is_only_host_at_its_address(&self, host: &str) -> bool {
        let address = |host: &str| {
            Some(match self.connection_and_user(host).ok()?.0.kind {
                ConnectionKind::Ssh(ssh) | ConnectionKind::SshClient(_, ssh) => {
                    format!("{} {:?}", ssh.address, ssh.port)
                }
                kind => format!("{kind:?}"),
            })
        };
        let counts = self.records.former_names.cache.host_counts_by_address.get_or_init(|| {
            let hosts: Vec<String> = read(&self.fleet.inventory).hosts.keys().cloned().collect();
            let mut counts = HashMap::new();
            hosts
                .iter()
                .filter_map(|host| address(host))
                .for_each(|key| *counts.entry(key).or_default() += 1);
            counts
        });
        let is_listed =
            read(&self.fleet.inventory).hosts.get(host).is_some_and(|entry| entry.source.is_some());
        is_listed && address(host).is_some_and(|key| counts.get(&key) == Some(&1))
    }

    /// Takes over the projects whose playbooks were deleted from git, if this project has imported
    /// them or declares half of their tasks. Returns true if that is news.
    pub(crate) fn take_over_deleted_projects(&self, host: &str, inspection: &Inspection) -> bool {
        let similar = inspection
            .similar_deployments
            .iter()
            .filter(|other| other.name.host == host && other.same * 2 >= other.tasks)
            .map(|other| &other.name.project);
        let imported = inspection
            .handed_over
            .iter()
            .filter(|(playbook, other)| playbook == other)
            .map(|(_, other)| other);
        let mut has_found_any = false;
        for project in similar.chain(imported).filter(|project| self.is_deleted_project(project)) {
            if self
                .records
                .former_names
                .take_over(host, TaskOwner { project: project.clone(), host: host.to_owned() })
            {
                self.warn(Diagnostic::input(format!(
                    "the playbook of {project} no longer exists: its resources are taken over"
                )));
                has_found_any = true;
            }
        }
        has_found_any
    }

    /// Returns true if a project has this project's playbook, in a repository of another name.
    pub(crate) fn is_same_playbook_elsewhere(&self, project: &str) -> bool {
        let (root, _) = self.inventory_root_and_id();
        let Some(own) = self.options.project.as_deref().filter(|own| *own != project) else {
            return false;
        };
        let mut splits = own.match_indices('/').map(|(slash, _)| own.split_at(slash + 1));
        splits.any(|(repository, path)| {
            Project::of(&[root.join(path)]).name == own
                && project.ends_with(&format!("/{path}"))
                && !project.starts_with(repository)
        })
    }

    /// Returns true if a project is a playbook that was deleted from this repository.
    pub(super) fn is_deleted_project(&self, project: &str) -> bool {
        let (root, _) = self.inventory_root_and_id();
        let is_deleted = || {
            project.match_indices('/').map(|(slash, _)| &project[slash + 1..]).any(|path| {
                let playbook = root.join(path);
                !playbook.exists()
                    && Project::of(&[playbook]).name == project
                    && was_ever_tracked(root, path)
            })
        };
        self.options.project.as_deref() != Some(project)
            && *lock(&self.records.former_names.cache.is_deleted_by_project)
                .entry(project.to_owned())
                .or_insert_with(is_deleted)
    }
}

impl RenameCache {
    pub(super) fn is_known_as_deleted(&self, project: &str) -> bool {
        lock(&self.is_deleted_by_project).get(project) == Some(&true)
    }
}

//! Moves records between deployments. A task belongs to its playbook file and its inventory, so it
//! follows renamed hosts and projects, and has one record however many playbooks import it.

use super::encoding::digest;
use super::model::{Deployment, Ledger, Origin, TaskRecord, TaskStatus};
use super::report::RunReport;
use super::scope::RunScope;
use protocol::ledger::TaskOwner;
use std::collections::{BTreeSet, HashSet};

/// Identifies this machine. `None` for users other than root, whose home may be on a network.
fn machine_id() -> Option<String> {
    let id = std::fs::read_to_string("/etc/machine-id").ok()?;
    (rustix::process::geteuid().is_root() && !id.trim().is_empty()).then(|| digest(id.trim()))
}

impl Ledger {
    /// Gives a run's deployments all the tasks that the run is responsible for. Returns the shared
    /// playbooks that it leaves to another project instead, each with that project.
    pub(super) fn take_over(&mut self, report: &RunReport) -> Vec<(String, String)> {
        let (run, scope, machine) = (&report.run, &report.scope, machine_id());
        let mut handed_over = Vec::new();
        for host_run in &run.hosts {
            let owner = TaskOwner { project: run.project.clone(), host: host_run.host.clone() };
            self.mark_lost_playbooks(&owner.host, scope);
            let original = machine.as_deref().and_then(|machine| self.cloned_from(&owner, machine));
            for former in host_run.formerly.iter().chain(&original) {
                self.move_deployment(former, &owner, run.clone.clone(), scope);
            }
            let index = self.find_or_add_deployment(&owner.project, &owner.host);
            self.deployments[index].machine.clone_from(&machine);
            self.gather_shared_tasks(index, report);
            if host_run.complete {
                handed_over.extend(self.hand_over_shared_tasks(index, report));
            }
            let tasks =
                self.deployments[index].all_tasks_mut().map(|task| &mut task.source.inventory);
            let runs = self.runs.iter_mut().filter(|past| past.belongs_to(&owner));
            tasks
                .chain(runs.map(|past| &mut past.inventory))
                .filter(|inventory| scope.former_inventories.contains(&**inventory))
                .for_each(|inventory| inventory.clone_from(&scope.inventory));
        }
        handed_over
    }

    /// Marks the tasks of the playbooks that no longer exist.
    fn mark_lost_playbooks(&mut self, host: &str, scope: &RunScope) {
        for deployment in self.deployments.iter_mut().filter(|other| other.host == host) {
            let is_deleted = scope.deleted_projects.contains(&deployment.project);
            for task in &mut deployment.tasks {
                task.has_lost_playbook |= (is_deleted || task.is_in_any(&scope.deleted_projects))
                    && !task.is_in_any(&scope.playbooks)
                    && !matches!(task.status, TaskStatus::Dropped(_))
                    && scope.covers_inventory(&task.source.inventory);
            }
        }
    }

    /// Returns the project's only deployment if it came with the disk image of another machine.
    fn cloned_from(&self, owner: &TaskOwner, machine: &str) -> Option<TaskOwner> {
        let mut deployments =
            self.deployments.iter().filter(|other| other.project == owner.project);
        let only = deployments.next().filter(|_| deployments.next().is_none())?;
        (only.machine.as_deref()? != machine).then(|| only.owner())
    }

    /// Moves the tasks of the run's playbook files from other projects to the deployment at `index`.
    fn gather_shared_tasks(&mut self, index: usize, report: &RunReport) {
        let (scope, own) = (&report.scope, &self.deployments[index]);
        let mut playbooks = scope.playbooks.clone();
        if scope.is_destroy || report.run.hosts.iter().any(|host_run| host_run.complete) {
            // The project may have stopped importing these.
            playbooks.extend(own.playbooks.iter().cloned());
        }
        let (host, mut gathered) = (own.host.clone(), Vec::new());
        for other in &mut self.deployments {
            if other.host != host || other.project == report.run.project {
                continue;
            }
            let is_imported = playbooks.contains(&other.project);
            gathered.extend(other.split_off(|task| {
                let is_same_repository = task
                    .clone_id
                    .as_ref()
                    .zip(report.run.clone.as_ref())
                    .is_none_or(|(theirs, ours)| theirs.is_empty() || theirs == ours);
                (task.is_in_any(&playbooks) || is_imported && task.source.playbook.is_none())
                    && is_same_repository
                    && scope.covers_inventory(&task.source.inventory)
            }));
        }
        gathered.into_iter().for_each(|tasks| self.deployments[index].absorb(tasks));
    }

    /// Moves the tasks of the playbook files that the run no longer uses to a project that still
    /// imports them. Returns each such file and project.
    fn hand_over_shared_tasks(
        &mut self,
        index: usize,
        report: &RunReport,
    ) -> Vec<(String, String)> {
        let (scope, own) = (&report.scope, self.deployments[index].owner());
        let unused: BTreeSet<String> = self.deployments[index]
            .tasks
            .iter()
            .filter_map(|task| task.source.playbook.as_ref())
            .filter(|playbook| scope.is_destroy || !scope.playbooks.contains(*playbook))
            .cloned()
            .collect();
        let mut handed_over = Vec::new();
        for playbook in unused {
            // A playbook that was imported and also applied alone is only a part of this project.
            let own_playbooks = &self.deployments[index].playbooks;
            let Some(importer) = self.deployments.iter().position(|other| {
                other.host == own.host
                    && other.project != own.project
                    && other.playbooks.contains(&playbook)
                    && !(scope.is_destroy && own_playbooks.contains(&other.project))
            }) else {
                continue;
            };
            if let Some(tasks) = self.deployments[index].split_off(|task| {
                task.source.playbook.as_ref() == Some(&playbook)
                    && scope.covers_inventory(&task.source.inventory)
            }) {
                self.deployments[importer].absorb(tasks);
                handed_over.push((playbook, self.deployments[importer].project.clone()));
            }
        }
        handed_over
    }

    /// Moves the tasks and runs in `scope` to another name, and assigns them to the repository clone
    /// `clone_id`.
    pub(super) fn move_deployment(
        &mut self,
        from: &TaskOwner,
        to: &TaskOwner,
        clone_id: Option<String>,
        scope: &RunScope,
    ) {
        let source = self.deployments.iter().position(|deployment| deployment.belongs_to(from));
        let Some(source) = source.filter(|_| from != to) else { return };
        let mut moved = self.deployments.remove(source);
        match moved.split_off(|task| !scope.covers_inventory(&task.source.inventory)) {
            Some(other_inventories) => self.deployments.push(other_inventories),
            None => self.moved_owners.push((from.clone(), Some(to.clone()))),
        }
        moved.all_tasks_mut().for_each(|task| task.clone_id.clone_from(&clone_id));
        let target = self.find_or_add_deployment(&to.project, &to.host);
        self.deployments[target].absorb(moved);
        for past in &mut self.runs {
            if past.belongs_to(from) && scope.covers_inventory(&past.inventory) {
                past.run.project.clone_from(&to.project);
                past.run.clone = clone_id.clone().filter(|id| !id.is_empty());
                let host_runs = past.run.hosts.iter_mut().filter(|run| run.host == from.host);
                host_runs.for_each(|host_run| host_run.host.clone_from(&to.host));
            }
        }
    }
}

impl Deployment {
    /// Returns the tasks, including those of revoked access.
    fn all_tasks_mut(&mut self) -> impl Iterator<Item = &mut TaskRecord> {
        self.tasks.iter_mut().chain(self.revoked.iter_mut().map(|old| &mut old.task))
    }

    /// Removes some tasks and returns them with their resources, or `None` if there are none.
    pub(super) fn split_off(
        &mut self,
        selects: impl Fn(&TaskRecord) -> bool,
    ) -> Option<Deployment> {
        let tasks: Vec<TaskRecord> = self.tasks.extract_if(.., |task| selects(task)).collect();
        if tasks.is_empty() {
            return None;
        }
        let revoked = self.revoked.extract_if(.., |old| selects(&old.task)).collect();
        let mut selected = Deployment { tasks, revoked, ..self.clone() };
        selected.remove_unclaimed();
        self.remove_unclaimed();
        Some(selected)
    }

    /// Adds the tasks and resources of `source`. If both have a record of a resource or a task, the
    /// existing record is kept.
    pub(super) fn absorb(&mut self, mut source: Deployment) {
        for (id, entry) in source.resources {
            let origin = entry.origin;
            let own_entry = self.resources.entry(id).or_insert(entry);
            if origin == Origin::Created {
                (own_entry.origin, own_entry.is_reverted) = (origin, false);
            }
        }
        let own_tasks: HashSet<(&str, &[String])> = self
            .declared_tasks()
            .flat_map(|task| {
                [&task.source.inventory[..], &[]]
                    .map(|inventory| (&*task.invocation_digest, inventory))
            })
            .collect();
        for task in &mut source.tasks {
            if own_tasks.contains(&(&*task.invocation_digest, &task.source.inventory[..])) {
                task.status = TaskStatus::Dropped(task.last_changing_run.clone());
            }
        }
        self.tasks.splice(..0, source.tasks);
        self.revoked.extend(source.revoked);
        self.users.extend(source.users);
        self.former_users.extend(source.former_users);
        self.logins.extend(source.logins);
        self.skips.extend(source.skips);
        self.release_dropped_claims();
    }
}

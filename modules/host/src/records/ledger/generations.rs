//! Records each run as a generation of the machine's record: its tasks, its changes of ownership
//! and its outcome.

use super::creations::Creations;
use super::final_state::{RunActivity, positions_by_task};
use super::model::{
    Commit, Deployment, FileGroup, Ledger, RecordedRun, RunChanges, RunOutcome, TaskStatus,
};
use super::replay::ModuleRegistry;
use super::report::RunReport;
use super::scope::RunScope;
use super::source::InventoryId;
use super::tracker::Declaration;
use super::undo::UndoRecording;
use super::{ownership, run_numbers, undo};
use crate::Host;
use crate::state_files::store;
use protocol::ledger::{HostRun, Run, TaskOwner};
use protocol::model::resource::ResourceId;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::PathBuf;

/// How many runs of each project the history keeps.
const MAX_RUNS_PER_PROJECT: usize = 100;

impl RunOutcome {
    pub(super) fn of(report: &RunReport) -> RunOutcome {
        if report.run.hosts.iter().all(|host_run| host_run.failed == 0) {
            return if report.is_interrupted {
                RunOutcome::Interrupted
            } else {
                RunOutcome::Succeeded
            };
        }
        let rollback_age = store::state_file_path(store::LAST_ROLLBACK_FILE)
            .and_then(|marker| std::fs::metadata(marker).ok()?.modified().ok()?.elapsed().ok());
        if !is_undo(report) && rollback_age.is_some_and(|age| age < report.scope.elapsed) {
            RunOutcome::RolledBack
        } else {
            RunOutcome::Failed
        }
    }
}

fn is_undo(report: &RunReport) -> bool {
    report.recording.as_ref().is_some_and(UndoRecording::is_undo)
}

/// A recorded run on one inventory host.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Generation {
    /// The run's ID.
    pub id: String,
    /// Its position among the runs of all users on the machine.
    pub number: u64,
    /// Its project.
    pub project: String,
    /// The inventory host.
    pub host: String,
    /// Its start time in RFC 3339 format.
    pub began: String,
    /// Who started it, as `user@machine`.
    pub by: String,
    /// The repository clone, if the project is named only after a directory.
    pub clone_id: Option<String>,
    /// Its inventory.
    pub inventory: InventoryId,
    /// The playbook files whose plays it shares with other projects.
    pub playbooks: BTreeSet<String>,
    /// The commit that it applied.
    pub commit: Option<Commit>,
    /// How it ended.
    pub outcome: RunOutcome,
    /// True if a task reported a change.
    pub has_changed: bool,
    /// True if it selected only some of the host's tasks.
    pub omits_tasks: bool,
    /// True for an undo.
    pub is_undo: bool,
    /// True for a destroy.
    pub is_destroy: bool,
    /// True if it did not succeed, and no later run in this ledger has made up for that.
    pub has_work_left: bool,
}

impl RecordedRun {
    pub(super) fn belongs_to(&self, owner: &TaskOwner) -> bool {
        self.run.project == owner.project && self.run.hosts.iter().any(|run| run.host == owner.host)
    }

    fn generations(&self, number: u64) -> impl Iterator<Item = Generation> {
        self.run.hosts.iter().map(move |host_run| {
            let by_counts =
                if host_run.failed > 0 { RunOutcome::Failed } else { RunOutcome::Succeeded };
            Generation {
                id: self.run.id.clone(),
                number,
                project: self.run.project.clone(),
                host: host_run.host.clone(),
                began: self.run.began.clone(),
                by: self.run.by.clone(),
                clone_id: self.run.clone.clone(),
                inventory: self.inventory.clone(),
                playbooks: self.playbooks.clone(),
                commit: self.commit.clone(),
                outcome: self.outcome.unwrap_or(by_counts),
                has_changed: host_run.changed > 0,
                omits_tasks: self.omits_tasks,
                is_undo: self.is_undo,
                is_destroy: self.is_destroy,
                has_work_left: self.has_work_left,
            }
        })
    }
}

/// A run to record.
pub(super) struct EndedRun<'a> {
    pub(super) report: &'a RunReport,
    pub(super) declarations: &'a [Declaration],
    /// The orphans to forget: those that were removed, and those that stay without being work left.
    pub(super) handled_orphans: &'a [(TaskOwner, ResourceId)],
    /// The undo directories of the runs that it has reverted.
    pub(super) reverted: &'a [PathBuf],
    pub(super) outcome: RunOutcome,
    /// `None` if the run ended earlier, so that the host may have changed since.
    pub(super) modules: Option<ModuleRegistry<'a>>,
}

impl Ledger {
    /// Returns the recorded runs, oldest first.
    pub(super) fn generations(&self) -> Vec<Generation> {
        let numbers =
            run_numbers::fill_in(self.runs.iter().map(|past| (past.number, &*past.run.began)));
        self.runs.iter().zip(numbers).flat_map(|(past, number)| past.generations(number)).collect()
    }

    /// Returns the commit that a project was last applied from.
    pub(super) fn last_commit(&self, owner: &TaskOwner, scope: &RunScope) -> Option<&Commit> {
        self.last_run(owner, scope)?.commit.as_ref()
    }

    /// Returns true if a project has had a successful apply since its last destroy.
    pub(super) fn was_applied(&self, owner: &TaskOwner) -> bool {
        let runs = self.runs.iter().rev().filter(|past| past.belongs_to(owner));
        let mut applies = runs.take_while(|past| !past.is_destroy).flat_map(|it| it.generations(0));
        applies.any(|run| run.outcome == RunOutcome::Succeeded && !run.is_undo)
    }

    /// Returns the digests of the commands that a project's last whole apply ran without a trigger.
    pub(super) fn routine_commands(&self, owner: &TaskOwner, scope: &RunScope) -> BTreeSet<String> {
        let runs = self.runs.iter().filter(|past| past.belongs_to(owner));
        let runs = runs.filter(|past| scope.covers_inventory(&past.inventory));
        runs.flat_map(|past| &past.routine_commands).cloned().collect()
    }

    /// Stores a whole apply's routine commands with the project's last generation. The apply may not be
    /// a generation itself, if it has changed nothing.
    fn replace_routine_commands(&mut self, report: &RunReport) {
        let RunReport { run, scope, .. } = report;
        for host_run in &run.hosts {
            let owner = TaskOwner { project: run.project.clone(), host: host_run.host.clone() };
            let mut commands = scope.routine_commands.clone();
            for past in self.runs.iter_mut().rev() {
                if past.belongs_to(&owner) && scope.covers_inventory(&past.inventory) {
                    past.routine_commands = std::mem::take(&mut commands);
                }
            }
        }
    }

    fn last_run(&self, owner: &TaskOwner, scope: &RunScope) -> Option<&RecordedRun> {
        self.runs
            .iter()
            .rfind(|past| past.belongs_to(owner) && scope.covers_inventory(&past.inventory))
    }

    /// Records a run's tasks, the final state of their resources, and its outcome.
    pub(super) fn record_run(&mut self, host: &mut Host, ended: &EndedRun<'_>) {
        let report = ended.report;
        self.take_over(report);
        if !ended.reverted.is_empty() {
            // An undo changes files without declaring them.
            self.unfold();
        }
        let mut declarations = Cow::Borrowed(ended.declarations);
        self.unfold_differences(&mut declarations, FileGroup::is_current);
        let creations = Creations::before(report);
        creations.unfold(self, &mut declarations);
        let ended = &EndedRun { declarations: &declarations, ..*ended };
        let declared_before = self.declared_digests(&report.run.project);
        let own = report
            .run
            .hosts
            .first()
            .map(|run| self.find_or_add_deployment(&report.run.project, &run.host));
        // A killed run is recorded later, without its report.
        let undo_directory = match &report.recording {
            Some(recording) => undo::run_directory(&recording.owner, &recording.run),
            None => own.and_then(|index| {
                undo::run_directory(&self.deployments[index].owner(), &report.run.id)
            }),
        };
        let undo_directory = undo_directory.filter(|directory| directory.exists());
        let before = own
            .zip(undo_directory)
            .map(|(index, directory)| (directory, self.deployments[index].clone()));
        let revocable = own
            .filter(|_| !report.scope.is_destroy && !is_undo(report))
            .map_or_else(Vec::new, |index| self.deployments[index].possible_revocations(report));
        let changes = RunChanges::of(
            ended.declarations,
            self.has_hidden_paths() || !self.secret_names().is_empty(),
        );
        self.record_tasks(host, ended);
        own.into_iter().for_each(|index| creations.enter(self, index, report));
        if let Some(deployment) = own.map(|index| &mut self.deployments[index]) {
            if !ended.reverted.is_empty()
                && let Err(why) =
                    ownership::restore(host, deployment, ended.reverted, &report.run.id)
            {
                store::queue_notice(format!("restored resources may not be pruned again: {why}"));
            }
            if let Some((directory, before)) = before
                && let Err(why) = ownership::save(&directory, before, deployment)
            {
                store::queue_notice(format!("the undo data of this run is incomplete: {why}"));
            }
            deployment.record_revocations(host, revocable);
            if is_destroyed(deployment, ended) {
                deployment.revoked.clear();
                deployment.playbooks.clear();
                self.moved_owners.push((deployment.owner(), None));
            }
        }
        self.remove_unused_deployments();
        let has_other_tasks = declared_before != self.declared_digests(&report.run.project);
        self.add_generation(ended, changes, has_other_tasks);
        if ended.outcome == RunOutcome::Succeeded && !report.scope.omits_tasks && !is_undo(report) {
            self.replace_routine_commands(report);
        }
    }

    /// Records a task that ended after its run, without a new generation.
    pub(super) fn record_late_task(
        &mut self,
        host: &mut Host,
        run: Run,
        declaration: &Declaration,
    ) {
        let mut report = RunReport::of(run);
        report.scope.inventory.clone_from(&declaration.task.source.inventory);
        let mut declarations = Cow::Borrowed(std::slice::from_ref(declaration));
        self.unfold_differences(&mut declarations, FileGroup::is_current);
        let ended = EndedRun {
            report: &report,
            declarations: &declarations,
            handled_orphans: &[],
            reverted: &[],
            outcome: RunOutcome::Interrupted,
            modules: None,
        };
        self.record_tasks(host, &ended);
    }

    /// Returns the host name and the digest of each task that has resources.
    fn declared_digests(&self, project: &str) -> HashSet<(String, String)> {
        let deployments =
            self.deployments.iter().filter(|deployment| deployment.project == project);
        deployments
            .flat_map(|deployment| {
                deployment
                    .declared_tasks()
                    .filter(|task| !task.claims.is_empty())
                    .map(|task| (deployment.host.clone(), task.invocation_digest.clone()))
            })
            .collect()
    }

    fn record_tasks(&mut self, host: &mut Host, ended: &EndedRun<'_>) {
        let EndedRun { report, declarations, outcome, modules, .. } = *ended;
        let changed_tasks = report.run.hosts.iter().map(|host_run| host_run.changed).sum();
        let activity = RunActivity::new(declarations, changed_tasks, modules.is_none());
        // A rollback may have restored them. Those that are really gone are forgotten below.
        let handled = if outcome == RunOutcome::RolledBack { &[] } else { ended.handled_orphans };
        for (index, positions) in self.merge(report, declarations) {
            let deployment = &mut self.deployments[index];
            let positions = positions_by_task(deployment, &positions);
            let own = handled.iter().filter(|(owner, _)| deployment.belongs_to(owner));
            let own: Vec<&ResourceId> = own.map(|(_, id)| id).collect();
            forget_undeclared(deployment, &own);
            for orphan in &report.scope.due_removals {
                if let Some(entry) = deployment.resources.get_mut(&orphan.id) {
                    (entry.is_removal_due, entry.is_undecided) = (true, orphan.is_undecided);
                }
            }
            let is_complete =
                report.run.hosts.iter().any(|run| run.host == deployment.host && run.complete);
            let edited = host.traverse(|host| activity.record_state(host, deployment, is_complete));
            if let Some(modules) = modules.filter(|_| outcome == RunOutcome::Succeeded) {
                activity.record_baselines(host, modules, deployment, &positions, &edited);
            }
        }
        // An earlier owner of a port or a container cannot see that it is gone.
        let named: Vec<&ResourceId> =
            handled.iter().map(|(_, id)| id).filter(|id| id.is_named()).collect();
        self.deployments.iter_mut().for_each(|other| forget_undeclared(other, &named));
    }

    fn remove_unused_deployments(&mut self) {
        let tasks = self.deployments.iter().flat_map(|deployment| &deployment.tasks);
        let playbooks: BTreeSet<String> =
            tasks.filter_map(|task| task.source.playbook.clone()).collect();
        self.deployments.retain(|deployment| {
            let Deployment { users, former_users, logins, delegated_tasks, .. } = deployment;
            !deployment.tasks.is_empty()
                || !deployment.revoked.is_empty()
                || [users, former_users, logins, delegated_tasks].iter().any(|set| !set.is_empty())
                || !deployment.playbooks.is_disjoint(&playbooks)
        });
    }

    /// Adds the run to the history, unless it has only confirmed the last generation.
    fn add_generation(&mut self, ended: &EndedRun<'_>, changes: RunChanges, has_other_tasks: bool) {
        let RunReport { run, scope, commit, .. } = ended.report;
        let has_succeeded = ended.outcome == RunOutcome::Succeeded;
        let has_completed_work = has_succeeded && self.complete_earlier_runs(ended.report);
        let is_significant = |host_run: &HostRun| {
            let owner = TaskOwner { project: run.project.clone(), host: host_run.host.clone() };
            let is_new_commit = |last: &RecordedRun| {
                last.commit.as_ref().map(ToString::to_string)
                    != commit.as_ref().map(ToString::to_string)
                    || last.omits_tasks && !scope.omits_tasks
            };
            !has_succeeded
                || host_run.changed + host_run.failed > 0
                || commit.is_some() && self.last_run(&owner, scope).is_some_and(is_new_commit)
        };
        if !(has_other_tasks || has_completed_work || run.hosts.iter().any(is_significant)) {
            return;
        }
        // Another agent of this user may have recorded it.
        self.runs.retain(|past| past.run.id != run.id || past.run.hosts != run.hosts);
        let numbers = self.runs.iter().filter_map(|past| past.number);
        let number = ended.modules.map(|_| run_numbers::next(numbers));
        self.runs.push(RecordedRun {
            run: run.clone(),
            number,
            commit: commit.clone(),
            is_undo: is_undo(ended.report),
            is_destroy: scope.is_destroy,
            outcome: Some(ended.outcome),
            has_work_left: !has_succeeded,
            omits_tasks: scope.omits_tasks,
            selection: scope.selection.clone(),
            inventory: scope.inventory.clone(),
            playbooks: scope.playbooks.clone(),
            changes: Some(changes),
            routine_commands: BTreeSet::new(),
        });
        self.trim_history();
    }

    /// Marks the unsuccessful runs whose work a successful run has done. Returns true if there are any.
    fn complete_earlier_runs(&mut self, report: &RunReport) -> bool {
        let RunReport { run, scope, .. } = report;
        let mut has_completed_any = false;
        for past in self.runs.iter_mut().filter(|past| past.has_work_left) {
            let is_same_host =
                past.run.hosts.iter().any(|a| run.hosts.iter().any(|b| a.host == b.host));
            let is_same_project =
                past.run.project == run.project || scope.playbooks.contains(&past.run.project);
            let covers_tasks = if is_undo(report) {
                past.is_undo
            } else {
                !scope.omits_tasks || past.selection == scope.selection
            };
            if is_same_host
                && is_same_project
                && covers_tasks
                && scope.covers_inventory(&past.inventory)
            {
                (past.has_work_left, has_completed_any) = (false, true);
            }
        }
        has_completed_any
    }

    /// Keeps only the latest `MAX_RUNS_PER_PROJECT` runs of each project.
    fn trim_history(&mut self) {
        let mut counts: HashMap<String, usize> = HashMap::new();
        self.runs.reverse();
        self.runs.retain(|recorded| {
            let count = counts.entry(recorded.run.project.clone()).or_default();
            *count += 1;
            *count <= MAX_RUNS_PER_PROJECT
        });
        self.runs.reverse();
    }
}

/// Forgets resources, except those that a task has declared again after their removal.
fn forget_undeclared(deployment: &mut Deployment, ids: &[&ResourceId]) {
    if ids.is_empty() {
        return;
    }
    let mut ids: HashSet<ResourceId> = ids.iter().copied().cloned().collect();
    let remaining =
        deployment.tasks.iter().filter(|task| !matches!(task.status, TaskStatus::Dropped(_)));
    for claim in remaining.flat_map(|task| &task.claims) {
        ids.remove(&claim.id);
    }
    deployment.forget(&ids);
}

/// Returns true if a destroy has left no role or inventory that uses the deployment.
fn is_destroyed(deployment: &Deployment, ended: &EndedRun<'_>) -> bool {
    let RunReport { run, scope, .. } = ended.report;
    scope.is_destroy
        && run.hosts.iter().all(|host_run| host_run.complete)
        && deployment.declared_tasks().next().is_none()
}

//! Finds the resources that differ from the state in which the last run left them.

use super::compare::{self, PartIndexCache};
use super::conflicts;
use super::ids::named_id;
use super::model::{
    Deployment, DriftCheck, Ledger, ManagedProperties, TaskRecord, TaskStatus, TaskSummary,
    is_path_kind,
};
use super::owners::OtherOwners;
use super::replay::{self, ModuleRegistry};
use super::source::{InventoryId, may_be_same_inventory};
use crate::Host;
use crate::files::private_text::TextSource;
use crate::overlay::OverlayEntry;
use protocol::change::{Action, Change};
use protocol::messages::PendingHandler;
use protocol::model::kind::Kind;
use protocol::model::resource::ResourceId;
use protocol::outcome::{Failure, ModuleError};
use protocol::unstable::withheld::withhold_content;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::Path;

/// What a drift check covers.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct DriftScope {
    /// The host's name in the ledger.
    pub host: String,
    /// The only project to check.
    pub project: Option<String>,
    /// If a project was applied with this inventory, its other inventories are left out.
    pub inventory: InventoryId,
}

/// The drift that one ledger shows for a host.
#[derive(Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DriftReport {
    /// False if the ledger has nothing for the host and project.
    pub has_records: bool,
    /// The tasks whose resources differ, or could not be inspected.
    pub tasks: Vec<TaskDrift>,
    /// The tasks that the ledger cannot check.
    pub unchecked: Vec<UncheckedTask>,
    /// The handlers that were notified and have not run.
    pub pending_handlers: Vec<PendingHandler>,
    /// Warnings about drifted resources that another project declares differently.
    pub conflicts: Vec<String>,
    /// Secrets that may appear in names.
    pub secrets: Vec<String>,
    /// The kind and name of each resource that a prune was to remove, and that still exists.
    #[doc(hidden)]
    #[serde(default)]
    pub due_removals: Vec<(String, String)>,
    /// The kind and name of each resource for which a prune could not tell whether it is declared.
    #[doc(hidden)]
    #[serde(default)]
    pub undecided: Vec<(String, String)>,
    /// The names of delegated tasks, and the machines that have their records.
    #[doc(hidden)]
    #[serde(default)]
    pub delegated: Vec<(BTreeSet<String>, BTreeSet<String>)>,
}

/// The differences in the resources of one task.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct TaskDrift {
    /// The task.
    pub task: TaskSummary,
    /// Its project.
    pub project: String,
    /// When and by whom the task last changed something, if that run is still in the history.
    pub last_applied: Option<(String, String)>,
    /// The changes that would restore the recorded state.
    pub changes: Vec<Change>,
    /// Why a resource could not be inspected.
    pub failure: Option<Failure>,
}

/// A task whose resources were not compared.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct UncheckedTask {
    /// The task's name.
    pub name: String,
    /// Why it was not checked.
    pub reason: String,
}

const NO_ARGUMENTS: &str = "secret or large arguments are not recorded";
const NEEDS_PLAYBOOK: &str = "cannot be checked without the playbook";

/// The result of checking one task.
#[derive(Default)]
pub(super) struct TaskCheck {
    pub(super) differences: Vec<(ResourceId, Change)>,
    failure: Option<Failure>,
    unchecked_reason: Option<&'static str>,
}

/// Checks the tasks of one deployment.
pub(super) struct DriftChecker<'a> {
    deployment: &'a Deployment,
    /// For each declared path: the aspects that tasks declare, and the last of those tasks.
    paths: HashMap<&'a ResourceId, (ManagedProperties, &'a TaskRecord)>,
    containers: PartIndexCache,
    /// Several tasks may declare the same resource, which is reported once.
    reported: HashSet<(ResourceId, String)>,
}

impl<'a> DriftChecker<'a> {
    pub(super) fn new(deployment: &'a Deployment) -> DriftChecker<'a> {
        let mut paths: HashMap<&ResourceId, (ManagedProperties, &TaskRecord)> = HashMap::new();
        for task in deployment.declared_tasks() {
            for claim in task.primary_claims().filter(|claim| claim.id.is_path()) {
                let (aspects, last) =
                    paths.entry(&claim.id).or_insert((claim.managed_properties, task));
                // Prefer the task that declares the content, because it can show a diff.
                if claim.managed_properties.content || !aspects.content {
                    *last = task;
                }
                *aspects |= claim.managed_properties;
            }
        }
        DriftChecker {
            deployment,
            paths,
            containers: PartIndexCache::default(),
            reported: HashSet::new(),
        }
    }

    /// Checks one task for drift: compares its paths and file parts with the ledger, and plans the
    /// task again if it has other state. Differences that were already reported are omitted.
    pub(super) fn check(
        &mut self,
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        task: &'a TaskRecord,
    ) -> TaskCheck {
        let mut result = TaskCheck::default();
        for claim in task.primary_claims() {
            match self.compare_with_record(host, task, &claim.id) {
                Ok(change) => {
                    result.differences.extend(change.map(|change| (claim.id.clone(), change)))
                }
                Err(error) => result.failure = Some(failure_of(error)),
            }
        }
        let has_named_resources = task.primary_claims().any(|claim| claim.id.is_named());
        let is_compared = !has_named_resources
            && task.primary_claims().next().is_some()
            && task.version1_resources.is_none();
        host.set_text_source(
            TextSource::Arguments(task.arguments().unwrap_or_default()),
            task.hides_diff,
        );
        host.has_missed_content = false;
        match task.check {
            DriftCheck::StateOnly => {}
            DriftCheck::Impossible => {
                result.unchecked_reason = (!is_compared).then_some(NEEDS_PLAYBOOK)
            }
            // A replay would report the same file again, or fail because it is missing.
            DriftCheck::Replay
                if !has_named_resources
                    && (!result.differences.is_empty() || self.has_missing_path(host, task)) => {}
            DriftCheck::Replay => match replay::differences(host, modules, task) {
                None => result.unchecked_reason = (!is_compared).then_some(NO_ARGUMENTS),
                Some(Ok(changes)) => result.differences.extend(
                    changes
                        .into_iter()
                        .filter_map(|change| self.without_compared_fields(host, change)),
                ),
                // A module from a collection or role may fail in check mode although nothing has
                // drifted.
                Some(Err(ModuleError::Unknown(_)))
                    if host.has_missed_content
                        || (modules.traits)(&task.module).runs_external_module
                        || task.claims.is_empty() =>
                {
                    result.unchecked_reason = Some(NEEDS_PLAYBOOK);
                }
                Some(Err(error)) if result.differences.is_empty() => {
                    result.failure = Some(failure_of(error))
                }
                Some(Err(_)) => {}
            },
        }
        if task.hides_diff {
            result.differences.iter_mut().for_each(|(_, change)| withhold_content(change));
        }
        result.differences.retain(|(id, change)| {
            let id =
                if change.action == Action::Create { id.whole().into_owned() } else { id.clone() };
            let fields = if change.action == Action::Update {
                format!("{:?}", change.fields)
            } else {
                String::new()
            };
            self.reported.insert((id, super::model::digest(fields)))
        });
        result
    }

    /// Returns the change that would restore a path or file part to its recorded state. A path that
    /// several tasks declare is compared for only one of them.
    fn compare_with_record(
        &mut self,
        host: &mut Host,
        task: &TaskRecord,
        id: &ResourceId,
    ) -> Result<Option<Change>, ModuleError> {
        if let Some(container) = id.container() {
            let is_compared_whole =
                self.paths.get(&container).is_some_and(|(aspects, _)| aspects.content);
            return if is_compared_whole {
                Ok(None)
            } else {
                self.containers.part_difference(host, self.deployment, id)
            };
        }
        match (id.path(), self.deployment.resources.get(id), self.paths.get(id)) {
            (Some(path), Some(entry), Some(&(aspects, last))) if std::ptr::eq(last, task) => {
                compare::path_difference(host, &path, entry, aspects, task)
            }
            _ => Ok(None),
        }
    }

    /// Returns true if a path of the task is missing, and is reported as such.
    fn has_missing_path(&self, host: &mut Host, task: &TaskRecord) -> bool {
        let compared = task.claims.iter().filter(|claim| self.paths.contains_key(&claim.id));
        let mut present = compared.filter(|claim| {
            self.deployment.resources.get(&claim.id).is_some_and(|entry| !entry.absent)
        });
        present.any(|claim| {
            claim.id.path().is_some_and(|path| matches!(compare::stat(host, &path), Ok(None)))
        })
    }

    /// Takes a change from planning a task again, and drops the fields that `compare_with_record`
    /// already checks. Returns `None` if nothing is left.
    fn without_compared_fields(
        &self,
        host: &mut Host,
        mut change: Change,
    ) -> Option<(ResourceId, Change)> {
        if !is_path_kind(&change.kind) {
            return Some((named_id(&change.kind, &change.name), change));
        }
        let path = Path::new(&change.name);
        let path = host
            .files()
            .resolve_recording_links(path, false, &mut Vec::new())
            .unwrap_or_else(|_| path.to_owned());
        let id = ResourceId::of_path(&path);
        if self.paths.contains_key(&id) && change.action != Action::Update {
            return None;
        }
        let aspects = self.paths.get(&id).map(|(aspects, _)| *aspects);
        // A format 1 ledger does not record which differences remained when the run ended. If the
        // file is as the run left it, the difference means that a later task overrode this one.
        let entry = self
            .deployment
            .resources
            .get(&id)
            .filter(|_| matches!(host.overlay.lookup(&path), OverlayEntry::Untracked));
        let is_untouched = entry.is_some_and(|entry| {
            entry.file_stamp.is_some() && entry.file_stamp == super::tracker::size_and_mtime(&path)
        });
        let has_fields = !change.fields.is_empty();
        let is_covered = |field: &str| {
            aspects.is_some_and(|aspects| aspects.includes_field(field))
                || is_untouched && field == "content"
        };
        change.fields.retain(|field| !is_covered(&field.name));
        (!has_fields || !change.fields.is_empty()).then_some((id, change))
    }
}

fn failure_of(error: ModuleError) -> Failure {
    match error {
        ModuleError::Failed(failure) => {
            Failure { returns: protocol::value::Map::default(), ..*failure }
        }
        ModuleError::Unknown(why) => Failure::new(format!("cannot be checked: {why}")),
    }
}

impl Ledger {
    /// Checks what one project, or every project, has declared for an inventory host.
    pub(super) fn drift(
        &self,
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        scope: &DriftScope,
    ) -> DriftReport {
        let (host_name, project) = (scope.host.as_str(), scope.project.as_deref());
        let is_selected = |other: &str| project.is_none_or(|project| project == other);
        let mut report = DriftReport { secrets: self.secret_names(), ..DriftReport::default() };
        let mut runs = self.runs.iter().map(|recorded| &recorded.run);
        report.has_records = runs.any(|run| {
            is_selected(&run.project) && run.hosts.iter().any(|host_run| host_run.host == host_name)
        });
        let deployments =
            || self.deployments.iter().filter(|deployment| deployment.host == host_name);
        let selected = deployments().filter(|deployment| is_selected(&deployment.project));
        let playbooks: BTreeSet<String> =
            selected.flat_map(|deployment| deployment.playbooks.clone()).collect();
        for deployment in deployments() {
            let is_whole = is_selected(&deployment.project);
            let has_inventory =
                deployment.tasks.iter().any(|task| task.source.inventory == scope.inventory);
            let inventory = if has_inventory { &scope.inventory[..] } else { &[] };
            let mut checked = deployment.clone();
            checked.tasks.retain(|task| {
                (is_whole || task.is_in_any(&playbooks))
                    && may_be_same_inventory(&task.source.inventory, inventory)
            });
            if is_whole || !checked.tasks.is_empty() {
                report.has_records = true;
                self.check_deployment(host, modules, &checked, &mut report);
                report.due_removals.extend(self.due_removals(host, &checked, inventory));
                let (undecided, mut containers) =
                    (checked.undecided_ids(), PartIndexCache::default());
                for (id, entry) in &checked.resources {
                    if undecided.contains(id) && containers.may_exist(host, &checked, id, entry) {
                        report.undecided.push((entry.kind.clone(), entry.name.clone()));
                    }
                }
            }
        }
        let handlers = self.pending_handlers().into_iter().filter(|handler| {
            handler.pending.host == host_name
                && handler.owner.as_ref().is_none_or(|owner| is_selected(&owner.project))
        });
        report.pending_handlers = handlers.map(|handler| handler.pending).collect();
        report.has_records |= !report.pending_handlers.is_empty();
        report
    }

    /// Returns the kind and name of each resource that a prune has failed or refused to remove, or
    /// that a rollback has restored. A directory is expected to stay while it holds other data.
    fn due_removals(
        &self,
        host: &mut Host,
        deployment: &Deployment,
        inventory: &[String],
    ) -> Vec<(String, String)> {
        let (dropped, remaining): (Vec<_>, Vec<_>) =
            deployment.tasks.iter().partition(|task| matches!(task.status, TaskStatus::Dropped(_)));
        if dropped.is_empty() {
            return Vec::new();
        }
        let mut seen: HashSet<&ResourceId> =
            remaining.iter().flat_map(|task| &task.claims).map(|claim| &claim.id).collect();
        let mut others = OtherOwners::new(self, &deployment.owner(), inventory);
        let (mut containers, mut due) = (PartIndexCache::default(), Vec::new());
        for id in dropped.iter().flat_map(|task| task.primary_claims()).map(|claim| &claim.id) {
            if let Some(entry) = deployment.resources.get(id)
                && entry.is_removal_due
                && entry.is_owned()
                && entry.kind() != Kind::Directory
                && seen.insert(id)
                && containers.may_exist(host, deployment, id, entry)
                && others.declaring(host, id).is_none()
            {
                due.push((entry.kind.clone(), entry.name.clone()));
            }
        }
        due
    }

    /// Adds the drifted tasks, unchecked tasks and conflicts of one project to `report`.
    fn check_deployment(
        &self,
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        deployment: &Deployment,
        report: &mut DriftReport,
    ) {
        let unchecked = |name: &str, reason: &str| UncheckedTask {
            name: name.to_owned(),
            reason: reason.to_owned(),
        };
        let (mut checker, declared) = (DriftChecker::new(deployment), deployment.declared_ids());
        let mut drifted = HashSet::new();
        for task in &deployment.tasks {
            if task.status != TaskStatus::Declared {
                let has_own_resources = task.claims.is_empty()
                    || task.claims.iter().any(|claim| !declared.contains(&claim.id));
                if matches!(task.status, TaskStatus::Skipped(_))
                    && has_own_resources
                    && !task.is_delegated()
                {
                    report
                        .unchecked
                        .push(unchecked(&task.name, "skipped or failed in the last apply"));
                }
                continue;
            }
            let TaskCheck { differences, failure, unchecked_reason: reason } =
                checker.check(host, modules, task);
            report.unchecked.extend(reason.map(|reason| unchecked(&task.name, reason)));
            if !differences.is_empty() || failure.is_some() {
                let (ids, changes): (Vec<ResourceId>, Vec<Change>) =
                    differences.into_iter().unzip();
                drifted.extend(ids);
                let last_applied = self
                    .find_run(&task.last_changing_run)
                    .map(|run| (run.began.clone(), run.by.clone()));
                report.tasks.push(TaskDrift {
                    task: task.summary(),
                    project: deployment.project.clone(),
                    last_applied,
                    changes,
                    failure,
                });
            }
        }
        report.delegated.push((deployment.delegated_tasks.clone(), deployment.delegates.clone()));
        report
            .conflicts
            .extend(conflicts::drift_conflict_warnings(host, modules, self, deployment, &drifted));
    }
}

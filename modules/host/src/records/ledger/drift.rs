//! Finds the resources that differ from the state in which the last run left them.

use super::compare::PartIndexCache;
use super::conflicts;
use super::drift_check::{DriftChecker, TaskCheck};
use super::model::{Deployment, Ledger, TaskStatus, TaskSummary};
use super::owners::OtherOwners;
use super::replay::ModuleRegistry;
use super::required_resources::RequiredResources;
use super::revoked::RevokedAccess;
use super::source::{InventoryId, may_be_same_inventory};
use crate::Host;
use indexmap::IndexSet;
use protocol::change::Change;
use protocol::model::resource::ResourceId;
use protocol::outcome::Failure;
use protocol::wire::PendingHandler;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, HashSet};

/// What a drift check covers.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct DriftScope {
    /// The host's name in the ledger.
    pub host: String,
    /// The hosts whose records this machine has only because it is a clone of them.
    pub originals: BTreeSet<String>,
    /// The only project to check.
    pub project: Option<String>,
    /// If a project was applied with this inventory, its other inventories are left out.
    pub inventory: InventoryId,
}

/// The drift that one ledger shows for a host.
#[derive(Debug, Default, Serialize, Deserialize)]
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
    /// The resources that a prune was to remove, and that still exist.
    #[serde(default)]
    pub due_removals: Vec<Leftover>,
    /// The resources for which a prune could not tell whether they are declared.
    #[serde(default)]
    pub undecided: Vec<Leftover>,
    /// The access that no task in this ledger declares any more.
    #[serde(default)]
    pub undeclared_access: Vec<Leftover>,
    /// The access that tasks in this ledger declare.
    #[serde(default, with = "super::ids")]
    pub declared_access: IndexSet<ResourceId>,
    /// The access that has been revoked, each with its project.
    #[serde(default)]
    pub revoked_access: Vec<(String, RevokedAccess)>,
    /// The names of delegated tasks, and the machines that have their records.
    #[serde(default)]
    pub delegated: Vec<(BTreeSet<String>, BTreeSet<String>)>,
}

/// A resource that still exists although its task is gone or skipped.
#[derive(Debug, Serialize, Deserialize)]
pub struct Leftover {
    /// Its identity.
    #[serde(with = "super::ids")]
    pub id: ResourceId,
    /// Its kind and name.
    pub label: String,
    /// The project that has declared it.
    pub project: String,
    /// True if a prune may remove it.
    pub is_created: bool,
    /// True if a prune keeps it only because the project did not create it.
    pub is_adoptable: bool,
}

/// The differences in the resources of one task.
#[derive(Debug, Serialize, Deserialize)]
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
pub struct UncheckedTask {
    /// The task's name.
    pub name: String,
    /// Why it was not checked.
    pub reason: String,
}

fn describe_leftover(deployment: &Deployment, id: &ResourceId) -> Leftover {
    let entry = &deployment.resources[id];
    Leftover {
        id: id.clone(),
        label: format!("{} {}", entry.kind, entry.name),
        project: deployment.project.clone(),
        is_created: entry.is_owned(),
        is_adoptable: super::model::is_adoptable(id, entry),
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
            report.declared_access.extend(deployment.declared_access().cloned());
            let is_whole = is_selected(&deployment.project);
            let revoked =
                deployment.revoked.iter().filter(|_| is_whole).filter_map(RevokedAccess::of);
            report
                .revoked_access
                .extend(revoked.map(|access| (deployment.project.clone(), access)));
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
                report.undeclared_access.extend(self.undeclared_access(host, &checked, inventory));
                let (undecided, mut containers) =
                    (checked.undecided_ids(), PartIndexCache::default());
                for (id, entry) in &checked.resources {
                    if undecided.contains(id) && containers.may_exist(host, &checked, id, entry) {
                        report.undecided.push(describe_leftover(&checked, id));
                    }
                }
            }
        }
        for original in self
            .deployments
            .iter()
            .filter(|other| scope.originals.contains(&other.host) && is_selected(&other.project))
        {
            let mut containers = PartIndexCache::default();
            for id in original.declared_access().chain(original.undeclared_access()) {
                if containers.may_exist(host, original, id, &original.resources[id]) {
                    // A prune takes the records over, and then knows who created it.
                    let access = Leftover { is_created: true, ..describe_leftover(original, id) };
                    report.undeclared_access.push(access);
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

    /// Returns the resources that a prune has kept or failed to remove, or that a rollback has restored.
    fn due_removals(
        &self,
        host: &mut Host,
        deployment: &Deployment,
        inventory: &[String],
    ) -> Vec<Leftover> {
        let mut ids = deployment.due_ids();
        if ids.is_empty() {
            return Vec::new();
        }
        let mut others = OtherOwners::new(self, &deployment.owner(), inventory);
        let mut containers = PartIndexCache::default();
        ids.retain(|id| {
            let entry = &deployment.resources[*id];
            (entry.is_owned() || !super::access::is_access(id, entry))
                && containers.may_exist(host, deployment, id, entry)
                && others.declaring(host, id).is_none()
        });
        ids.into_iter().map(|id| describe_leftover(deployment, id)).collect()
    }

    /// Returns the access that is no longer declared, except what `due_removals` lists.
    fn undeclared_access(
        &self,
        host: &mut Host,
        deployment: &Deployment,
        inventory: &[String],
    ) -> Vec<Leftover> {
        let mut ids = deployment.undeclared_access();
        if ids.is_empty() {
            return Vec::new();
        }
        let mut required = RequiredResources::of_remaining_tasks(deployment);
        let mut others = OtherOwners::new(self, &deployment.owner(), inventory);
        let mut containers = PartIndexCache::default();
        ids.retain(|id| {
            let entry = &deployment.resources[*id];
            !(entry.is_removal_due && entry.is_owned())
                && containers.may_exist(host, deployment, id, entry)
                && !required.requires(host, &mut containers, deployment, id)
                && others.declaring(host, id).is_none()
        });
        ids.into_iter().map(|id| describe_leftover(deployment, id)).collect()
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

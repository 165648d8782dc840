//! Recognises hosts and projects that ledgers record under a former name, and finds resources that
//! are no longer declared.

use super::queries::await_inspections;
use super::renames::RenameCache;
use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use crate::apply::run::progress::HostExit;
use crate::apply::run::redaction::Redactor;
use futures::future::BoxFuture;
use host::ledger::{Commit, Generation, Inspection, Orphan, Query, RunReport};
use indexmap::IndexSet;
use language::diagnostic::Diagnostic;
use language::locks::lock;
use plan::UndeclaredResources;
use protocol::hash_map::HashMap;
use protocol::ledger::{OwnerOverlap, TaskOwner};
use protocol::wire::Response;
use remote::SentRequest;
use std::collections::{BTreeSet, HashSet};
use std::sync::Mutex;

/// The variable that lists the former names of a host.
const HOST_ALIASES: &str = "engine_host_aliases";

/// The findings from the hosts' ledgers.
#[derive(Default)]
pub(crate) struct FormerNames {
    /// For each host, the former names whose entries are taken over.
    names_by_host: Mutex<HashMap<String, Vec<TaskOwner>>>,
    undeclared: Mutex<Vec<UndeclaredResources>>,
    /// Warnings about possible former names of the project, and about resources that other projects
    /// declare differently.
    rename_warnings: GroupedWarnings,
    /// The commits of the project's last runs on the hosts.
    last_commits: Mutex<Vec<Commit>>,
    /// The hosts and the commit IDs that the checkout has been compared with.
    checked_hosts: Mutex<HashSet<String>>,
    compared_commits: Mutex<HashSet<String>>,
    pub(super) cache: RenameCache,
}

impl FormerNames {
    /// Makes this run move the records of a former name to a host's current name. Returns false if it
    /// already does.
    pub(crate) fn take_over(&self, host: &str, former: TaskOwner) -> bool {
        let mut names = lock(&self.names_by_host);
        let names = names.entry(host.to_owned()).or_default();
        let is_new = !names.contains(&former);
        names.extend(is_new.then_some(former));
        is_new
    }

    /// Returns the projects that are taken over on a host because their playbooks are gone.
    pub(super) fn deleted_projects(&self, host: &str) -> BTreeSet<String> {
        let projects = self.for_host(host).into_iter().map(|name| name.project);
        projects.filter(|project| self.cache.is_known_as_deleted(project)).collect()
    }

    /// Returns the former names whose entries are taken over on a host.
    pub(crate) fn for_host(&self, host: &str) -> Vec<TaskOwner> {
        lock(&self.names_by_host).get(host).cloned().unwrap_or_default()
    }
}

/// Outstanding queries for undeclared resources, whose answers do not affect what is recorded on
/// the hosts.
#[derive(Default)]
#[must_use]
pub struct PendingInspections(Vec<(String, Vec<SentRequest>)>);

impl Run {
    /// Queries this run's hosts for former names and for resources that are no longer declared.
    /// Entries of the same project or host are taken over when the run is recorded. Uncertain
    /// matches are reported.
    pub async fn reconcile_ledgers(&self) {
        self.finish_reconciling_ledgers(self.begin_reconciling_ledgers().await).await;
    }

    /// Does the part of `reconcile_ledgers` that must happen before the run is recorded. Usually
    /// that is only sending the queries, so that they share a round trip with the recording.
    pub fn begin_reconciling_ledgers(&self) -> BoxFuture<'_, PendingInspections> {
        Box::pin(async move {
            if self.is_stopped() || self.options.project.is_none() {
                return PendingInspections::default();
            }
            let hosts = self.progress.counts().into_iter().map(async |(host, ..)| {
                self.inspect_host_ledgers(&host).await.map(|responses| (host, responses))
            });
            PendingInspections(
                futures::future::join_all(hosts).await.into_iter().flatten().collect(),
            )
        })
    }

    /// Waits for the answers left pending by `begin_reconciling_ledgers`, and reports uncertain
    /// matches.
    pub fn finish_reconciling_ledgers(&self, pending: PendingInspections) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            for (host, responses) in pending.0 {
                let ledger_inspections = await_inspections(&host, responses).await;
                self.record_inspections(&host, &ledger_inspections, self.mode.is_apply()).await;
            }
            self.records.former_names.rename_warnings.emit(self);
            let commits = lock(&self.records.former_names.last_commits).clone();
            commits.iter().for_each(|commit| self.warn_if_checkout_lacks(commit));
        })
    }

    /// Returns the names whose entries a host takes over: those that were found, and those that the
    /// user has listed.
    pub(crate) fn former_names_of(&self, host: &str) -> Vec<TaskOwner> {
        let project = self.options.project.clone().unwrap_or_default();
        let listed = self
            .list_variable(host, HOST_ALIASES)
            .into_iter()
            .map(|name| TaskOwner { project: project.clone(), host: name });
        listed
            .filter(|name| self.may_be_former_name(host, name))
            .chain(self.records.former_names.for_host(host))
            .collect()
    }

    /// Warns about the playbooks that this project no longer imports, and that another project keeps.
    pub(crate) fn warn_about_handovers(&self, inspection: &Inspection) {
        let project = transport::quote(self.options.project.as_deref().unwrap_or_default());
        for (playbook, other) in &inspection.handed_over {
            let text = format!(
                "{playbook} is no longer imported, but the project {other} keeps its resources"
            );
            let hint = format!(
                "if that project's playbook was renamed or deleted: `engine project rename {} {project}`",
                transport::quote(other)
            );
            self.warn(Diagnostic::input(text).hint(hint));
        }
    }

    /// Compares the checkout with a host's last run, as soon as the host has answered a request.
    pub(crate) async fn check_checkout_early(&self, host: &str) {
        let state = &self.records.former_names;
        if !self.commit.is_in_repository() || !lock(&state.checked_hosts).insert(host.to_owned()) {
            return;
        }
        for runs in self.remotes.last_runs(host).await {
            // The end of the run compares them again.
            let runs: Vec<Generation> = runs.decode().unwrap_or_default();
            let own = runs.iter().find(|run| {
                Some(&run.project) == self.options.project.as_ref()
                    && run.host == host
                    && run.inventory == *self.inventory_id()
            });
            own.iter()
                .flat_map(|run| &run.commit)
                .for_each(|last| self.warn_if_checkout_lacks(last));
        }
    }

    fn warn_if_checkout_lacks(&self, commit: &Commit) {
        let is_new = lock(&self.records.former_names.compared_commits).insert(commit.id.clone());
        if is_new && self.commit.lacks(commit) {
            let warning = Diagnostic::input(format!(
                "this checkout is older than the last apply, or on another branch: it lacks commit {commit}"
            ));
            self.warn(
                warning
                    .note("applying it reverts the changes of that commit")
                    .hint("unless that is intended, update the checkout and apply it"),
            );
        }
    }

    /// Returns the resources that remain on hosts although they are no longer declared.
    pub fn undeclared_resources(&self) -> Vec<UndeclaredResources> {
        lock(&self.records.former_names.undeclared).clone()
    }

    /// Returns the distinct commits that the project was last applied from.
    pub fn last_commits(&self) -> Vec<Commit> {
        let mut commits = lock(&self.records.former_names.last_commits).clone();
        commits.iter_mut().for_each(|commit| commit.content = None);
        commits.sort_by_key(ToString::to_string);
        commits.dedup();
        commits
    }

    /// Inspects a host's ledgers, and records the former names whose entries a complete run takes
    /// over. If no name can be taken over, only sends the queries and returns the pending
    /// responses.
    ///
    /// A former name is the name that the host or project had in a ledger before it was renamed. A
    /// run is complete if all of the project's tasks for the host ran.
    async fn inspect_host_ledgers(&self, host: &str) -> Option<Vec<SentRequest>> {
        let owners = self.remotes.take_task_owners(host).await;
        if let Some(owners) = &owners {
            self.query_former_inventories(host, &owners.inventories).await;
            if owners
                .names
                .iter()
                .any(|name| name.host != host && self.may_be_former_name(host, name))
            {
                self.take_over_renamed_host(
                    host,
                    &self.running_parts(host).await.iter().collect::<Vec<_>>(),
                );
            }
        }
        let report = self
            .run_report(host)
            .filter(|_| matches!(self.progress.exit_reason(host), None | Some(HostExit::Ended)))?;
        let inspect = async |mut report: RunReport| {
            // `prune` looks for orphans itself.
            report
                .run
                .hosts
                .iter_mut()
                .for_each(|host_run| host_run.complete &= self.options.prune.is_none());
            self.query_running_agents(host, &Query::Inspect(report)).await
        };
        if owners.is_some_and(|owners| {
            !is_complete(&report)
                || !owners.names.iter().any(|name| {
                    self.may_be_former_name(host, name) || self.is_deleted_project(&name.project)
                })
        }) {
            return Some(inspect(report).await);
        }
        let permit = self.limits.forks.acquire().await;
        let may_take_over = is_complete(&report);
        let mut ledger_inspections = await_inspections(host, inspect(report).await).await;
        let inventories: Vec<_> = ledger_inspections
            .iter()
            .flat_map(|inspection| inspection.inventories.clone())
            .collect();
        if self.query_former_inventories(host, &inventories).await {
            ledger_inspections =
                await_inspections(host, inspect(self.run_report(host)?).await).await;
        }
        let former_names = ledger_inspections
            .iter()
            .flat_map(|inspection| &inspection.similar_deployments)
            .filter(|candidate| may_take_over && self.is_confirmed_former_name(host, candidate));
        let former_names: Vec<TaskOwner> =
            former_names.map(|candidate| candidate.name.clone()).collect();
        let mut has_new_names = false;
        for name in former_names {
            has_new_names |= self.records.former_names.take_over(host, name);
        }
        for inspection in ledger_inspections.iter().filter(|_| may_take_over) {
            has_new_names |= self.take_over_deleted_projects(host, inspection);
        }
        if has_new_names {
            ledger_inspections =
                await_inspections(host, inspect(self.run_report(host)?).await).await;
        }
        drop(permit);
        self.record_inspections(host, &ledger_inspections, false).await;
        None
    }

    /// Records what a host's ledgers reported: likely renames, conflicts with other projects,
    /// last-applied commits and undeclared resources. `is_recorded` is true if the agents have
    /// already written this run to the ledgers.
    async fn record_inspections(
        &self,
        host: &str,
        ledger_inspections: &[Inspection],
        is_recorded: bool,
    ) {
        let Some(mut report) = self.run_report(host) else { return };
        let former_names = self.records.former_names.for_host(host);
        for inspection in ledger_inspections {
            self.warn_about_handovers(inspection);
            self.records.routine.record_last_applied(host, &inspection.routine_commands);
            let warnings = &self.records.former_names.rename_warnings;
            self.report_reverted_revocations(host, &inspection.granted_again, warnings);
            let similar = inspection.similar_deployments.iter().filter(|candidate| {
                is_complete(&report) && !former_names.contains(&candidate.name)
            });
            similar.for_each(|candidate| self.warn_if_likely_renamed(host, candidate));
            let redactor = Redactor::for_names(&inspection.secrets);
            inspection.conflicts.iter().for_each(|conflict| {
                self.records.former_names.rename_warnings.add(host, redactor.redact_text(conflict))
            });
            let mut commits = lock(&self.records.former_names.last_commits);
            let new_commit =
                inspection.last_commit.clone().filter(|commit| !commits.contains(commit));
            commits.extend(new_commit);
        }
        let is_undeclared = |orphan: &&Orphan| {
            orphan.is_created
                && !orphan.is_companion
                && !orphan.is_kept_directory()
                && orphan.retention.as_ref().is_none_or(|retention| retention.is_permanent)
        };
        let orphans: Vec<Orphan> = ledger_inspections
            .iter()
            .flat_map(|inspection| &inspection.orphans)
            .filter(is_undeclared)
            .cloned()
            .collect();
        let mut needed_indices: HashSet<usize> = HashSet::new();
        if ledger_inspections.len() > 1 && !orphans.is_empty() {
            // A task may now declare the resource through another agent. Once the run is
            // recorded, agents no longer have its declarations to merge.
            report.run.hosts.iter_mut().for_each(|host_run| host_run.complete &= !is_recorded);
            for pending in
                self.query_running_agents(host, &Query::Needed(report, orphans.clone())).await
            {
                needed_indices.extend(
                    pending
                        .wait()
                        .await
                        .iter()
                        .flat_map(Response::ledger_answer::<Vec<usize>>)
                        .flatten(),
                );
            }
        }
        let remaining =
            orphans.into_iter().enumerate().filter(|(index, _)| !needed_indices.contains(index));
        let resources: IndexSet<String> = remaining.map(|(_, orphan)| orphan.label).collect();
        if !resources.is_empty() {
            lock(&self.records.former_names.undeclared).push(UndeclaredResources {
                host: host.to_owned(),
                resources: resources.into_iter().collect(),
            });
        }
    }

    /// Returns true if `name` may be a former name of this project, or of this host because it is
    /// no longer in the inventory.
    pub(crate) fn may_be_former_name(&self, host: &str, name: &TaskOwner) -> bool {
        match (name.host == host, self.options.project.as_ref() == Some(&name.project)) {
            (false, true) => {
                !language::locks::read(&self.fleet.inventory).hosts.contains_key(&name.host)
            }
            (true, false) => self.options.former_project_names.contains(&name.project),
            _ => false,
        }
    }

    /// Returns true if a name is definitely a former name of this project or host. A possible
    /// former host name is reported either way.
    fn is_confirmed_former_name(&self, host: &str, candidate: &OwnerOverlap) -> bool {
        let OwnerOverlap { name, tasks, same, missing, last } = candidate;
        if self.records.former_names.for_host(host).contains(name) {
            return true;
        }
        if !self.may_be_former_name(host, name) {
            return false;
        }
        // Of the `tasks` recorded under that name, this run also declares `same`; `missing` counts
        // the run's other tasks. Accept the name if tasks were only added or only removed, and at
        // least half of the recorded ones remain.
        let is_match = (*missing == 0 || same == tasks) && same * 2 >= *tasks
            || self.former_names_of(host).contains(name);
        if name.host != host {
            let until_suffix =
                if last.is_empty() { String::new() } else { format!(" until {last}") };
            let consequence = if is_match {
                "resources applied under that name are taken over"
            } else {
                "resources applied under that name are left in place"
            };
            let warning = Diagnostic::input(format!(
                "{host} was known as {}{until_suffix}: {consequence}",
                name.host
            ));
            let hint =
                format!("to take them over, list that name in the host variable `{HOST_ALIASES}`");
            self.warn(if is_match { warning } else { warning.hint(hint) });
        }
        is_match
    }

    /// Returns the commands that end the reports about a project which may be this one.
    pub(crate) fn rename_hints(&self, other: &str) -> Vec<String> {
        let project = self.options.project.as_deref().unwrap_or_default();
        vec![
            format!(
                "if the project was renamed or moved into a repository: `engine project rename '{other}' '{project}'`, with the same `-i` option"
            ),
            format!(
                "if it is a different project that no longer exists: `engine project forget '{other}'`, with the same `-i` option"
            ),
        ]
    }

    /// Adds a warning if another project, which is not taken over, is probably this one under a
    /// former name: its playbook has the same name, and it has most of this run's tasks.
    fn warn_if_likely_renamed(&self, host: &str, candidate: &OwnerOverlap) {
        let OwnerOverlap { name, same, missing, .. } = candidate;
        let project = self.options.project.as_deref().unwrap_or_default();
        let playbook = |project: &str| project.rsplit('/').next().map(str::to_owned);
        if name.host == host && same > missing && playbook(&name.project) == playbook(project) {
            let text = format!(
                "most of this playbook was also applied there as the project `{}`",
                name.project
            );
            let hints = self.rename_hints(&name.project);
            self.records.former_names.rename_warnings.add_with_hints(host, text, hints);
        }
    }
}

/// Returns true if the run executed all of the project's tasks on the report's host.
fn is_complete(report: &RunReport) -> bool {
    report.run.hosts.iter().any(|host_run| host_run.complete)
}

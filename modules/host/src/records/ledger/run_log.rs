//! Collects what an agent declares during the current run, answers the controller's ledger queries,
//! and writes the run into the ledger when it ends.

use super::compare::PartIndexCache;
use super::creations::Creations;
use super::drift::{DriftReport, DriftScope};
use super::encoding::digest;
use super::file_groups::unfold_declarations;
use super::generations::EndedRun;
use super::job_records::CollectedJobs;
use super::journal::RunJournals;
use super::model::{Claim, Deployment, EntryCursor, Ledger, RecordedRun, RunOutcome};
use super::orphan::Orphan;
use super::queries::{DeclaredAccounts, Inspection, KeptResource, Query};
use super::replay::ModuleRegistry;
use super::report::RunReport;
use super::required_resources::RequiredResources;
use super::scope::RunScope;
use super::secret_names::TaskSecrets;
use super::tracker::{Declaration, Finding, TrackedTask, tracked_task};
use super::undo::{LedgerRun, PreparedUndoStep, StepAnswer, StepRequest, UndoHistory};
use super::unfinished_tasks;
use super::{conflicts, gaps, removal, run_numbers, storage, undo};
use crate::state_files::{pending_handlers, store};
use crate::{Host, ModuleRun};
use protocol::kind::Kind;
use protocol::ledger::{Run, TaskOwner};
use protocol::model::resource::ResourceId;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::wire::{
    Encoded, HandlerOwner, Notifications, Notifier, Operation, Request, Response, Status,
};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::Arc;

/// What an agent has declared and removed in the current run.
#[derive(Default, Serialize, Deserialize)]
pub struct RunLog {
    declarations: Vec<Declaration>,
    /// The orphans that were removed, or that will never be.
    handled_orphans: Vec<(TaskOwner, ResourceId)>,
    /// The orphans that no prune can remove. They are work left, unless the project is destroyed.
    unremovable_orphans: Vec<(TaskOwner, ResourceId)>,
    report: Option<RunReport>,
    /// The undo directories of the runs that this run reverts, oldest first.
    reverted: Vec<PathBuf>,
    /// True if an undo has reverted this user's changes. The next apply may not run as other users.
    has_restored: bool,
    is_closed: bool,
    jobs: CollectedJobs,
}

impl RunLog {
    /// Adds what a request has declared.
    pub fn push(&mut self, declaration: Declaration) {
        self.declarations.push(declaration);
    }

    /// Removes and returns what the last request has declared.
    pub fn take_last(&mut self) -> Option<Declaration> {
        self.declarations.pop()
    }

    /// Takes over what async jobs have declared since the last call. `run` is the ID of the current
    /// apply.
    pub fn collect_jobs(&mut self, host: &mut Host, run: Option<&str>) {
        self.declarations.extend(self.jobs.collect(host, run));
    }

    /// Gives a task the earlier declarations of this run that it must respect.
    pub fn add_context(&self, mut task: TrackedTask) -> TrackedTask {
        if task.declaration.task.module == "firewall" {
            let is_relevant = |earlier: &&Declaration| {
                earlier.owner.is_some() && earlier.task.module == "firewall"
            };
            task.earlier_ports = self.declarations.iter().filter(is_relevant).cloned().collect();
        }
        if task.traits.consults_earlier_tasks {
            let findings = self.declarations.iter().flat_map(|earlier| &earlier.findings);
            let is_relevant = |finding: &&Finding| {
                finding.changed && finding.claim.id.is_path()
                    || Kind::of(&finding.kind) == Kind::Unit
            };
            task.earlier_findings = findings.filter(is_relevant).cloned().collect();
        }
        task
    }

    /// Adds the declarations that other agents of this user have journalled in the same run, and
    /// adopts the journal's order, which is the order of execution.
    fn add_declarations_of_other_agents(
        &mut self,
        journals: &mut RunJournals,
        run: &Run,
        may_have_other_agents: bool,
    ) {
        let mut declarations = if self.is_closed {
            Vec::new()
        } else {
            journals.shared_declarations(run, may_have_other_agents)
        };
        if !declarations.is_empty() {
            let journalled: HashSet<Option<u64>> =
                declarations.iter().map(|declaration| declaration.id).collect();
            declarations.extend(
                self.declarations
                    .drain(..)
                    .filter(|declaration| !journalled.contains(&declaration.id)),
            );
            self.declarations = declarations;
        }
    }

    /// Runs the query of a request.
    fn answer_query(
        &mut self,
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        journals: &mut RunJournals,
        request: &Request,
        query: Query,
    ) -> Result<Response, String> {
        let response = Response { id: request.id, ..Response::default() };
        if let Query::Undo(step) = &query
            && request.is_live()
        {
            self.has_restored |= step.step == undo::UndoStep::RestorePaths;
            self.reverted =
                step.runs.iter().filter_map(|run| undo::run_directory(&step.owner, run)).collect();
        }
        match query {
            Query::Summary => {
                Ok(with_answer(response, &storage::read_folded()?.part_summary(host)))
            }
            Query::History(names) => Ok(with_answer(response, &storage::read()?.history(&names))),
            Query::DeclaredTasks(owner) => {
                Ok(with_answer(response, &storage::read()?.declared_tasks_of(&owner)))
            }
            Query::Drift(scope) => Ok(with_answer(response, &check_drift(host, modules, &scope)?)),
            Query::Adopt(adoption) => Ok(with_answer(response, &adoption.run(host)?)),
            Query::Revoked(report) => {
                Ok(with_answer(response, &storage::read_folded()?.revoked_access(&report)))
            }
            Query::SkippedCommands => {
                Ok(with_answer(response, &unfinished_tasks::skipped_commands(host)?))
            }
            Query::Inspect(report) => {
                Ok(with_answer(response, &self.inspect(host, modules, journals, &report)?))
            }
            Query::Needed(report, orphans) => {
                Ok(with_answer(response, &self.needed_orphans(host, journals, &report, &orphans)?))
            }
            Query::Remove { owner, orphans, removes_packages } => {
                let (response, kept) = self.remove_orphans(
                    host,
                    modules,
                    request,
                    (&owner, &orphans),
                    removes_packages,
                );
                Ok(with_answer(response, &kept))
            }
            Query::Accounts => Ok(with_answer(
                response,
                &self.declared_accounts(&storage::read_folded().unwrap_or_default()),
            )),
            Query::UndoHistory(owner) => {
                Ok(with_answer(response, &storage::read_folded()?.undo_history(host, &owner)?))
            }
            Query::Undo(step) => Ok(undo_step(host, modules, request, step)),
            Query::Finish(report) => {
                if self.has_restored
                    && let Err(why) = leave_handlers_pending(&report)
                {
                    store::queue_notice(format!(
                        "the next apply will not repeat the handlers: {why}"
                    ));
                }
                if let Err(why) = undo::finish_run(&report) {
                    store::queue_notice(format!("the undo data of this run is incomplete: {why}"));
                }
                self.report = Some(report);
                Ok(with_answer(response, &()))
            }
        }
    }

    /// Merges the run into an in-memory copy of the ledger, and returns the resulting orphans,
    /// conflicts and counts.
    fn inspect(
        &mut self,
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        journals: &mut RunJournals,
        report: &RunReport,
    ) -> Result<Inspection, String> {
        let run = &report.run;
        self.add_declarations_of_other_agents(journals, run, report.has_several_connections);
        let mut ledger = Arc::unwrap_or_clone(storage::read_folded()?);
        let user = host
            .account_lookup()
            .user_name(rustix::process::geteuid().as_raw())
            .unwrap_or_default();
        let mut inspection = Inspection {
            user,
            root_has_ledger: store::root_may_have("ledger.json"),
            ..Inspection::default()
        };
        let Some(host_run) = run.hosts.first() else { return Ok(inspection) };
        let owner = TaskOwner { project: run.project.clone(), host: host_run.host.clone() };
        inspection.inventories = ledger.inventories();
        let mut declarations = Cow::Borrowed(&self.declarations[..]);
        // Merging does not use the recorded state of files.
        ledger.unfold_differences(&mut declarations, |_, _| true);
        inspection.similar_deployments =
            ledger.similar_deployments(&owner, &report.scope, &declarations);
        inspection.handed_over = ledger.take_over(report);
        ledger.unfold_differences(&mut declarations, |_, _| true);
        for deployment in
            ledger.deployments.iter().filter(|candidate| !candidate.resources.is_empty())
        {
            if deployment.belongs_to(&owner) {
                inspection.managed_count = count_resources(deployment, &report.scope);
                let tasks = deployment.tasks.iter().filter(|task| !task.claims.is_empty());
                inspection.roles.extend(tasks.filter_map(|task| task.role()).map(str::to_owned));
            } else {
                let (project, host) = (deployment.project.clone(), deployment.host.clone());
                inspection.other_names.push(TaskOwner { project, host });
            }
        }
        inspection.last_commit = ledger.last_commit(&owner, &report.scope).cloned();
        inspection.routine_commands = ledger.routine_commands(&owner, &report.scope);
        inspection.granted_again = ledger.revoked_access(report);
        inspection
            .granted_again
            .retain(|access| self.declarations.iter().any(|task| access.is_granted_by(task)));
        let creations = Creations::before(report);
        creations.unfold(&mut ledger, &mut declarations);
        ledger.merge(report, &declarations);
        ledger.track_returned_access(host);
        let index = ledger.find_or_add_deployment(&owner.project, &owner.host);
        creations.enter(&mut ledger, index, report);
        let own = &ledger.deployments[index];
        let may_have_orphans = host_run.complete && own.declared_tasks().count() < own.tasks.len();
        if ledger.has_groups() && (may_have_orphans || conflicts::may_exist(&ledger, own)) {
            ledger.unfold();
            unfold_declarations(&mut declarations, |_, _, _| true);
        }
        let deployment = &ledger.deployments[index];
        inspection.users = deployment.users.union(&deployment.former_users).cloned().collect();
        inspection.declares_access = deployment.declared_access().next().is_some();
        inspection.conflicts = conflicts::run_conflict_warnings(host, modules, &ledger, deployment);
        if host_run.complete {
            inspection.orphans = ledger.orphans(host, modules, index, report, &declarations);
        }
        if !inspection.orphans.is_empty() || !inspection.conflicts.is_empty() {
            inspection.secrets = ledger.secret_names();
        }
        Ok(inspection)
    }

    /// Returns the users that this run or a recorded task declares, or gives an SSH key.
    fn declared_accounts(&self, ledger: &Ledger) -> DeclaredAccounts {
        let tasks = ledger.deployments.iter().flat_map(Deployment::declared_tasks);
        let current = self
            .declarations
            .iter()
            .flat_map(|declaration| &declaration.findings)
            .map(|finding| &finding.claim);
        let user = |claim: &Claim| {
            (claim.id.named_kind() == Some(Kind::User)).then(|| claim.id.name.clone())
        };
        let users = tasks.clone().flat_map(|task| &task.claims).chain(current).filter_map(user);
        let all_tasks = tasks.chain(self.declarations.iter().map(|declaration| &declaration.task));
        let key_owners = all_tasks
            .filter(|task| task.module == "authorized_key")
            .filter_map(|task| task.argument("user"));
        DeclaredAccounts(users.chain(key_owners.map(digest)).collect())
    }

    /// Returns the indexes of the orphans from another user's ledger that tasks in this ledger
    /// need.
    fn needed_orphans(
        &mut self,
        host: &mut Host,
        journals: &mut RunJournals,
        report: &RunReport,
        orphans: &[Orphan],
    ) -> Result<Vec<usize>, String> {
        self.add_declarations_of_other_agents(
            journals,
            &report.run,
            report.has_several_connections,
        );
        let mut ledger = storage::read_copy()?;
        let mut declarations = Cow::Borrowed(&self.declarations[..]);
        unfold_declarations(&mut declarations, |_, _, _| true);
        ledger.take_over(report);
        ledger.merge(report, &declarations);
        let mut required: Vec<RequiredResources<'_>> =
            ledger.deployments.iter().map(RequiredResources::of_remaining_tasks).collect();
        let (mut containers, unknown_owner) = (PartIndexCache::default(), Deployment::default());
        // Two agents may share a ledger. Its undecided tasks must not hide their own resources.
        let mut certainly_required: Vec<RequiredResources<'_>> =
            ledger.deployments.iter().map(RequiredResources::of_decided_tasks).collect();
        let mut is_needed = |orphan: &Orphan| {
            let required =
                if orphan.is_undecided { &mut certainly_required } else { &mut required };
            required
                .iter_mut()
                .any(|needs| needs.requires(host, &mut containers, &unknown_owner, &orphan.id))
        };
        Ok((0..orphans.len()).filter(|index| is_needed(&orphans[*index])).collect())
    }

    /// Plans or performs the removal of one task's orphans. Returns the response and the orphans
    /// that are kept. A removal notifies the handlers of the request.
    fn remove_orphans(
        &mut self,
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        request: &Request,
        (owner, orphans): (&TaskOwner, &[Orphan]),
        removes_packages: bool,
    ) -> (Response, Vec<KeptResource>) {
        let steps = removal::prepare(host, modules, orphans, removes_packages);
        host.begin_module_run(ModuleRun {
            is_live: request.is_live(),
            environment: orphans
                .first()
                .map(|orphan| orphan.record.environment.clone())
                .unwrap_or_default(),
            notifications: Notifications { notifier: None, ..request.notifications.clone() },
            access_backup_id: request.lockout.access_backup_id.clone(),
            ..ModuleRun::default()
        });
        tracked_task(request, (modules.traits)(&request.module), TaskSecrets::default())
            .into_iter()
            .for_each(|task| host.track(task));
        let mut results = Vec::new();
        let result = steps.and_then(|steps| {
            host.run_with_review(&request.module, |host| {
                results.clear();
                for (orphan, step) in orphans.iter().zip(&steps) {
                    results.push(removal::perform(host, modules, orphan, step)?);
                }
                Ok(Outcome::new())
            })
        });
        let result = host
            .take_missing_privilege()
            .filter(|_| !request.is_live())
            .map_or(result, |failure| Err(failure.into()));
        self.declarations.extend(
            host.take_tracked().and_then(|task| task.finish(host, &request.args, true, false)),
        );
        let status = status_of(result, request.is_live());
        if request.is_live() && matches!(status, Status::Done) {
            for (orphan, kept) in orphans.iter().zip(&results) {
                let list = match kept {
                    Some(kept) if !kept.is_permanent => continue,
                    Some(kept) if orphan.is_work_left(&kept.reason) => {
                        &mut self.unremovable_orphans
                    }
                    _ => &mut self.handled_orphans,
                };
                list.push((owner.clone(), orphan.id.clone()));
            }
        }
        let kept = results
            .into_iter()
            .enumerate()
            .filter_map(|(index, kept)| Some(KeptResource { index, reason: kept?.reason }))
            .collect();
        (finish_module_run(host, request, status), kept)
    }

    /// Writes the run into the ledger.
    ///
    /// # Errors
    /// The ledger cannot be written.
    pub fn close(
        &mut self,
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        journals: &mut RunJournals,
        run: Run,
    ) -> Result<(), String> {
        self.collect_jobs(host, Some(&run.id));
        self.add_declarations_of_other_agents(
            journals,
            &run,
            self.report.as_ref().is_none_or(|report| report.has_several_connections),
        );
        if let Some(Err(why)) =
            pending_handlers::file_path().map(|file| pending_handlers::merge_log(&file))
        {
            store::queue_notice(why);
        }
        let mut log = std::mem::take(self);
        // The journal still has the declarations that were just taken.
        self.is_closed = true;
        let report = RunReport { run, ..log.report.unwrap_or_default() };
        if report.scope.is_destroy {
            log.handled_orphans.append(&mut log.unremovable_orphans);
        }
        host.begin_module_run(ModuleRun::new(true, Vec::new()));
        host.begin_module_run(ModuleRun::default());
        let ended = EndedRun {
            report: &report,
            declarations: &log.declarations,
            handled_orphans: &log.handled_orphans,
            reverted: &log.reverted,
            outcome: RunOutcome::of(&report),
            modules: Some(modules),
        };
        let recorded = storage::update_folded(|ledger| {
            log.jobs.record_other_runs(host, ledger);
            ledger.record_run(host, &ended);
        });
        if recorded.is_err() && report.run.hosts.iter().any(|host_run| host_run.changed > 0) {
            gaps::mark_unrecorded(&report.run);
        }
        recorded?;
        log.jobs.delete_files();
        // A complete run has passed all tasks that the project still has.
        let is_complete = |name: &str| {
            report.run.hosts.iter().any(|host_run| host_run.complete && host_run.host == name)
        };
        unfinished_tasks::forget(|_, task| {
            task.attempt.project == report.run.project && is_complete(&task.attempt.host)
        })
        .unwrap_or_else(store::queue_notice);
        Ok(())
    }
}

/// Handles a request for which [`Request::is_for_ledger`] returns true.
pub fn handle_ledger_request(
    log: &mut RunLog,
    host: &mut Host,
    modules: ModuleRegistry<'_>,
    journals: &mut RunJournals,
    request: &Request,
) -> Response {
    // This drops what earlier tasks have cached, and in an apply what check mode has simulated.
    host.begin_module_run(ModuleRun::new(request.is_live(), Vec::new()));
    host.begin_module_run(ModuleRun::default());
    let result = match &request.operation {
        Operation::QueryLedger(message) => message
            .query
            .decode()
            .and_then(|query| log.answer_query(host, modules, journals, request, query)),
        Operation::RunModule
        | Operation::Inspect(_)
        | Operation::JournalOnly
        | Operation::StartJob(_)
        | Operation::InjectDrift { .. } => Err("the request is not about the ledger".to_owned()),
    };
    result.unwrap_or_else(|why| {
        let status = Status::Failed(Failure::new(why));
        Response { id: request.id, status, ..Response::default() }
    })
}

/// Makes the next apply run the handlers that an undo could not repeat.
fn leave_handlers_pending(report: &RunReport) -> Result<(), String> {
    let handlers = &report.scope.unrepeatable_handlers;
    let Some(file) = pending_handlers::file_path().filter(|_| !handlers.is_empty()) else {
        return Ok(());
    };
    let notifier = Notifier {
        key: String::new(),
        task: "undo".into(),
        project: Some(report.run.project.clone()),
    };
    let owner = HandlerOwner {
        project: report.run.project.clone(),
        clone_id: report.run.clone.clone(),
        playbook: None,
        inventory: report.scope.inventory.clone(),
    };
    pending_handlers::add(&file, handlers, Some(&notifier), Some(&owner))
}

fn check_drift(
    host: &mut Host,
    modules: ModuleRegistry<'_>,
    scope: &DriftScope,
) -> Result<DriftReport, String> {
    let mut ledger = storage::read_copy()?;
    // Handlers that cannot be read may be pending.
    pending_handlers::file_path().map(|file| pending_handlers::read(&file)).transpose()?;
    ledger.track_returned_access(host);
    Ok(ledger.drift(host, modules, scope))
}

fn with_answer(response: Response, answer: &impl Serialize) -> Response {
    Response { answer: Some(Encoded::new(answer)), ..response }
}

fn status_of(result: Result<Outcome, ModuleError>, is_live: bool) -> Status {
    match result {
        Ok(_) => Status::Done,
        Err(ModuleError::Unknown(why)) if !is_live => Status::Unknown(why),
        Err(ModuleError::Unknown(why)) => Status::Failed(Failure::new(why)),
        Err(ModuleError::Failed(failure)) => Status::Failed(*failure),
    }
}

fn finish_module_run(host: &mut Host, request: &Request, status: Status) -> Response {
    let changes = host.finish_module_run();
    Response {
        id: request.id,
        status,
        changes,
        affects_access: host.finish_lockout_tracking(),
        notification_failure: host.take_notification_failure(),
        warnings: host.take_warnings(),
        ..Response::default()
    }
}

/// Plans or performs one step of `engine undo`, and syncs the files that it has written.
fn undo_step(
    host: &mut Host,
    modules: ModuleRegistry<'_>,
    request: &Request,
    step: StepRequest,
) -> Response {
    let restore = PreparedUndoStep::prepare(host, modules, step);
    host.begin_module_run(ModuleRun {
        is_live: request.is_live(),
        is_before_any_change: true,
        access_backup_id: request.lockout.access_backup_id.clone(),
        ..ModuleRun::default()
    });
    let mut answer = StepAnswer::default();
    let result = host.run_with_review(&request.module, |host| restore.perform(host, &mut answer));
    let result = match crate::files::sync_new_files() {
        Err(error) if result.is_ok() => {
            Err(ModuleError::failed(format!("some written data was not flushed to disk: {error}")))
        }
        _ => result,
    };
    with_answer(finish_module_run(host, request, status_of(result, request.is_live())), &answer)
}

/// Counts the existing resources that tasks name. A by-product, such as a parent directory, counts
/// only if its task names nothing else.
fn count_resources(deployment: &Deployment, scope: &RunScope) -> usize {
    let tasks =
        deployment.tasks.iter().filter(|task| scope.covers_inventory(&task.source.inventory));
    let named = tasks.flat_map(|task| {
        let has_primary = task.primary_claims().next().is_some();
        task.claims.iter().filter(move |claim| !claim.incidental || !has_primary)
    });
    let mut cursor = EntryCursor::default();
    let mut present: Vec<usize> = named
        .filter_map(|claim| cursor.find(&deployment.resources, &claim.id))
        .filter(|index| !deployment.resources[*index].absent)
        .collect();
    present.sort_unstable();
    present.dedup();
    present.into_iter().map(|index| deployment.resources[index].resource_count()).sum()
}

impl Ledger {
    fn undo_history(&self, host: &mut Host, owner: &TaskOwner) -> Result<UndoHistory, String> {
        let project_runs =
            self.runs.iter().filter(|recorded| recorded.run.project == owner.project);
        let recorded = project_runs.filter_map(|RecordedRun { run, is_undo, .. }| {
            let host_run = run.hosts.iter().find(|host_run| host_run.host == owner.host)?;
            Some(LedgerRun {
                id: run.id.clone(),
                has_changed: host_run.changed > 0,
                is_undo: *is_undo,
            })
        });
        let deployments = self.deployments.iter().filter(|deployment| {
            deployment.project == owner.project && deployment.host == owner.host
        });
        let user = rustix::process::geteuid();
        Ok(UndoHistory {
            user: host.account_lookup().user_name(user.as_raw()).unwrap_or_default(),
            stored: undo::stored_runs(owner)?,
            recorded: recorded.collect(),
            users: deployments.flat_map(|deployment| deployment.users.iter().cloned()).collect(),
            root_has_data: store::root_may_have("undo"),
            clock: run_numbers::clock(),
        })
    }
}

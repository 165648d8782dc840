//! The ledger, in which hosts record the tasks that declare resources and the outcome of each run.

use super::run_id::{RunId, run_id_prefix};
use crate::apply::run::options::ReviewedPlan;
use crate::apply::run::progress::HostExit;
use crate::apply::run::{Run, emit_warning};
use data_encoding::HEXLOWER;
use futures::future::BoxFuture;
use host::ledger::Query;
use indexmap::IndexSet;
use language::diagnostic::{Diagnostic, Kind};
use plan::event::Counts;
use protocol::ledger;
use protocol::ledger::HostRun;
use protocol::wire::{AppliedPlanRecord, RunIdentity};
use remote::LockingRun;
use sha2::{Digest, Sha256};
use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

/// Returns a task ID that is stable across runs and controllers. It is derived from the host, the
/// task name and the file name, and from the line if the task is unnamed.
pub(crate) fn stable_task_id(host: &str, name: &str, is_named: bool, location: &str) -> String {
    let (file, line) = location.rsplit_once(':').unwrap_or((location, ""));
    let file = std::path::Path::new(file).file_name().unwrap_or_default().to_string_lossy();
    let line = if is_named { "" } else { line };
    HEXLOWER.encode(&Sha256::digest([host, name, &file, line].join("\n"))[..4])
}

/// A run's ID and start time.
pub(crate) struct RunStart {
    id: String,
    began: String,
    instant: Instant,
    microseconds: u64,
}

impl RunStart {
    /// Creates the start of a run that starts now.
    pub(crate) fn now(RunId { id, began }: RunId) -> RunStart {
        let since_epoch = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        RunStart {
            id,
            began,
            instant: Instant::now(),
            microseconds: since_epoch.as_micros() as u64,
        }
    }

    /// The ID of the run.
    pub(crate) fn id(&self) -> &str {
        &self.id
    }

    /// The start time in microseconds since 1970.
    pub(crate) fn microseconds(&self) -> u64 {
        self.microseconds
    }

    pub(crate) fn elapsed(&self) -> Duration {
        self.instant.elapsed()
    }
}

fn describe_use(applied_at: &str, applied_by: &str) -> String {
    let by = if applied_by.is_empty() { String::new() } else { format!(" by {applied_by}") };
    format!("on {applied_at}{by}")
}

impl ReviewedPlan {
    /// Returns the ID under which hosts record this plan: a hex digest of its key.
    fn id(&self) -> String {
        HEXLOWER.encode(&Sha256::digest(format!("plan {}", self.key))[..16])
    }

    /// Returns the error for a plan that was already applied, and is not known to have its effect.
    pub fn already_applied_error(&self, applied_at: &str, applied_by: &str) -> Diagnostic {
        let plan = self.path.display();
        Diagnostic::new(Kind::Stale, format!("the plan `{plan}` has been applied"))
            .note(format!("{}; a plan is applied once", describe_use(applied_at, applied_by)))
            .hint("plan again; `--resume` continues an interrupted apply")
    }
}

impl Run {
    /// Returns the identity that other runs see when this run locks a host.
    fn run_identity(&self, project: String) -> RunIdentity {
        RunIdentity {
            run: self.records.started.id.clone(),
            project,
            by: remote::user_at_machine(),
            since: self.records.started.began.clone(),
        }
    }

    /// Makes the run lock each host against other runs. Plans and runs without a project lock
    /// nothing, as in Ansible.
    pub fn enable_host_locking(&self) {
        let observer = self.observer.clone();
        let locking_run =
            self.options.project.clone().filter(|_| self.mode.is_apply()).map(|project| {
                LockingRun {
                    claim: self.run_identity(project),
                    lock_timeout: self.options.lock_timeout,
                    needs_ledger: self.options.needs_ledger,
                    tell: Arc::new(move |warning| emit_warning(&*observer, warning)),
                }
            });
        self.remotes.set_locking_run(locking_run);
    }

    /// Marks a saved plan as applied on its hosts, so that no copy of it can be applied again.
    /// Fails if it is already marked.
    pub(crate) async fn mark_plan_applied(
        &self,
        plan: &ReviewedPlan,
        hosts: &IndexSet<String>,
    ) -> Result<(), Vec<Diagnostic>> {
        let (plan_id, run_identity) = (plan.id(), self.run_identity(String::new()));
        let mark_applied = async |host: &String| -> language::diagnostic::Result<Option<String>> {
            let (connection, _) = self.connection_and_user(host)?;
            let _permit = self.limits.forks.acquire().await;
            match self.remotes.record_plan_use(&connection, &plan_id, &run_identity).await {
                // The plan may be the one that frees a full disk.
                Err(error)
                    if error.kind == Kind::Failed
                        && matches!(
                            self.remotes.find_plan_use(&connection, &plan_id).await,
                            Ok(None)
                        ) =>
                {
                    let summary = format!("{host} will not remember that this plan was applied");
                    self.warn(Diagnostic::input(summary).note(error.summary));
                    Ok(None)
                }
                result => result,
            }
        };
        let earlier_uses = futures::future::join_all(hosts.iter().map(mark_applied)).await;
        if earlier_uses.iter().any(|earlier_uses| matches!(earlier_uses, Ok(Some(_)))) {
            return self.require_unapplied_plan(plan, hosts.iter().map(String::as_str)).await;
        }
        // An unreachable host is reported when the run reaches it.
        earlier_uses
            .into_iter()
            .filter_map(Result::err)
            .find(|error| error.kind == Kind::Failed)
            .map_or(Ok(()), |error| Err(vec![*error]))
    }

    /// Resumes the run that began to apply a saved plan, or begins to apply it if no host records
    /// such a run. The project's last interrupted run may be another one, and resuming that would
    /// repeat the plan's commands.
    pub(crate) async fn resume_saved_plan(
        &self,
        plan: &ReviewedPlan,
        hosts: &IndexSet<String>,
    ) -> Result<(), Vec<Diagnostic>> {
        let (plan_id, project) = (plan.id(), self.options.project.clone().unwrap_or_default());
        let find_use =
            async |host: &String| -> language::diagnostic::Result<Option<AppliedPlanRecord>> {
                let (connection, _) = self.connection_and_user(host)?;
                let _permit = self.limits.forks.acquire().await;
                self.remotes.find_plan_use(&connection, &plan_id).await
            };
        let uses = futures::future::join_all(hosts.iter().map(find_use)).await;
        let interrupted = futures::future::join_all(
            hosts.iter().map(|host| self.interrupted_runs(host, &project)),
        )
        .await;
        let start_times: HashSet<String> =
            uses.iter().flatten().flatten().map(|plan_use| run_id_prefix(&plan_use.when)).collect();
        let applied_this_plan =
            |run: &&String| start_times.iter().any(|time| run.starts_with(time));
        let mut plan_run =
            interrupted.iter().flatten().flatten().filter(applied_this_plan).max().cloned();
        if plan_run.is_none() && !start_times.is_empty() {
            let runs =
                self.interrupted_runs_of_root(&project, hosts.iter().zip(&interrupted)).await;
            plan_run = runs.iter().filter(applied_this_plan).max().cloned();
        }
        if let Some(run) = plan_run {
            self.resume_run(run, project, hosts.iter().zip(&interrupted));
            return Ok(());
        }
        // A host that could not be queried may still have the run.
        let errors: Vec<Diagnostic> =
            uses.into_iter().filter_map(Result::err).map(|error| *error).collect();
        if !errors.is_empty() {
            Err(errors)
        } else if !start_times.is_empty() {
            let check_result =
                self.require_unapplied_plan(plan, hosts.iter().map(String::as_str)).await;
            check_result.map_err(|mut errors| {
                for error in errors.iter_mut().filter(|error| error.kind == Kind::Stale) {
                    error.hints = vec!["a later apply has superseded that run; plan again".into()];
                }
                errors
            })
        } else if self.mode.is_apply() {
            self.mark_plan_applied(plan, hosts).await
        } else {
            Ok(())
        }
    }

    /// Fails if any reachable host among `hosts` has recorded that the saved plan was applied.
    ///
    /// # Errors
    /// If the plan was applied before. The kind is `Applied` only if every host still has its end state.
    pub async fn require_unapplied_plan(
        &self,
        plan: &ReviewedPlan,
        hosts: impl Iterator<Item = &str>,
    ) -> Result<(), Vec<Diagnostic>> {
        let (plan_id, hosts) = (plan.id(), Vec::from_iter(hosts));
        let find_use = async |host: &str| -> Result<Option<AppliedPlanRecord>, Box<Diagnostic>> {
            if self.progress.exit_reason(host) == Some(HostExit::Unreachable) {
                let summary = format!("{host} cannot be reached");
                return Err(Box::new(Diagnostic::new(Kind::Unreachable, summary)));
            }
            let (connection, _) = self.connection_and_user(host)?;
            let _permit = self.limits.forks.acquire().await;
            self.remotes.find_plan_use(&connection, &plan_id).await
        };
        let uses = futures::future::join_all(hosts.iter().map(|host| find_use(host))).await;
        let Some(AppliedPlanRecord { when, by, .. }) = uses.iter().flatten().flatten().next()
        else {
            return Ok(());
        };
        let mut error = plan.already_applied_error(when, by);
        if uses.iter().flatten().flatten().any(|plan_use| !plan_use.whole) {
            return Err(vec![error]);
        }
        let find_change =
            async |host: &str, plan_use: &Result<Option<AppliedPlanRecord>, Box<Diagnostic>>| {
                match plan_use.clone()? {
                    Some(plan_use) => Box::pin(self.change_since(host, &plan_use)).await,
                    None => Ok(Some("has no record of it")),
                }
            };
        let changes = hosts.iter().zip(&uses).map(|(host, plan_use)| find_change(host, plan_use));
        for (host, change) in hosts.iter().zip(futures::future::join_all(changes).await) {
            let note = "the plan was applied before, but it is unknown whether its result remains";
            if let Some(change) = change.map_err(|error| vec![error.note(note)])? {
                error.hints = vec!["plan again".into()];
                return Err(vec![error.note(format!("{host} {change}"))]);
            }
        }
        let (plan, plan_use) = (plan.path.display(), describe_use(when, by));
        let summary = format!(
            "the plan `{plan}` was fully applied {plan_use}, and nothing has changed since"
        );
        Err(vec![Diagnostic::new(Kind::Applied, summary)])
    }

    /// Returns this run's ledger entry as if it ended now, or `None` if the run is not recorded.
    pub(crate) fn ledger_run(&self) -> Option<ledger::Run> {
        let mut run = self.ledger_run_without_hosts()?;
        let in_plays = self.progress.counts().into_iter().map(|(host, ..)| host);
        let hosts: IndexSet<String> =
            in_plays.chain(self.records.ledger_usage.delegates()).collect();
        run.hosts = hosts.iter().filter_map(|host| self.host_run(host)).collect();
        Some(run)
    }

    /// Like `ledger_run`, but includes only one host. Sending every host the full list would need
    /// memory quadratic in the number of hosts.
    pub(crate) fn ledger_run_for_host(&self, host: &str) -> Option<ledger::Run> {
        let mut run = self.ledger_run_without_hosts()?;
        run.hosts.extend(self.host_run(host));
        Some(run)
    }

    /// Returns the ledger entry of this run without its hosts, or `None` if the run has no project.
    fn ledger_run_without_hosts(&self) -> Option<ledger::Run> {
        let project = self.options.project.clone()?;
        let (RunStart { id, began, .. }, clone) =
            (&self.records.started, self.options.clone_id.clone());
        let (id, began, ended) = (id.clone(), began.clone(), plan::document::now());
        Some(ledger::Run {
            id,
            project,
            by: remote::user_at_machine(),
            began,
            ended,
            hosts: Vec::new(),
            clone,
        })
    }

    /// Builds a host's part of the run's ledger entry: its counts, its former names, and whether
    /// the whole project was applied to it.
    fn host_run(&self, host: &str) -> Option<HostRun> {
        let received = self.records.ledger_usage.received_changes(host);
        let (counts, host_exit) = self
            .progress
            .counts_of(host)
            .or_else(|| received.map(|_| (Counts::default(), None)))?;
        let received = received.unwrap_or(0);
        let undecided =
            counts.undecided - self.pruning.with_host(host, |state| state.unknown_tasks);
        let incomplete_count = counts.failed + counts.unreachable + undecided + counts.rescued;
        let has_finished = (self.is_destroy() || self.records.ledger_usage.has_play(host))
            && !self.records.partial_plays.has_unknown_tasks()
            && !self.is_stopped()
            && matches!(host_exit, None | Some(HostExit::Ended))
            && incomplete_count == 0;
        let formerly = self.former_names_of(host);
        Some(HostRun {
            host: host.to_owned(),
            ok: counts.ok + received,
            changed: counts.changed + received,
            failed: counts.failed + counts.unreachable,
            complete: has_finished && self.options.is_whole_project,
            limited: has_finished && self.options.is_only_limited,
            formerly,
        })
    }

    /// Returns true if the run completed all requested work.
    pub fn completed_all_work(&self) -> bool {
        !self.is_stopped()
            && self
                .progress
                .counts()
                .iter()
                .all(|(_, _, host_exit)| matches!(host_exit, None | Some(HostExit::Ended)))
    }

    /// Sends a host's agents what they need to record the run.
    async fn send_report(&self, host: &str, is_complete: bool) {
        if self.options.needs_ledger && !self.remotes.keeps_records(host) {
            return;
        }
        let Some(mut report) = self.run_report(host) else { return };
        report.commit = self.commit.with_content();
        report.is_interrupted |= self.progress.exit_reason(host) == Some(HostExit::Stale);
        report.scope.is_complete_everywhere = is_complete && self.options.is_whole_project;
        report.scope.due_removals =
            self.pruning.with_host(host, |state| std::mem::take(&mut state.due));
        report.recording = self
            .undo_recording(host, Default::default())
            .map(|recording| recording.with_began_on_resume(self.is_new_to_resumed_run(host)));
        self.records.ledger_usage.add_irreversible(host, &mut report);
        report.scope.checks = self.records.wave_checks.of_host(host);
        let has_changed = report.run.hosts.iter().any(|host_run| host_run.changed > 0);
        let query = Query::Finish(report);
        // A reboot or `reset_connection` may have ended agents. Their declarations are in the
        // journal.
        let exit = self.progress.exit_reason(host);
        if exit == Some(HostExit::Failed)
            || !self.is_stopped() && exit != Some(HostExit::Unreachable)
        {
            self.remotes.restart_ended_agents(host).await;
        }
        // If only other users have run tasks, the login user's part must point to them. Commands
        // find root's part without that, except on the controller.
        let agents = self.remotes.agent_targets(host);
        if let Some((connection, _)) = agents.first()
            && agents.iter().all(|(_, user)| user.is_some())
            && (connection.kind == transport::ConnectionKind::Local
                || has_changed
                    && exit != Some(HostExit::Unreachable)
                    && !self.is_stopped()
                    && agents.iter().flat_map(|(_, user)| user).all(|user| user.user != "root"))
            && let Err(error) = self.query_ledger::<()>(&(connection.clone(), None), &query).await
        {
            tracing::debug!(host, error = error.summary, "the login user does not record the run");
        }
        // A run can fail before its first module. A remote host is not contacted only to record that.
        if exit == Some(HostExit::Failed)
            && agents.is_empty()
            && let Ok((connection, _)) = self.connection_and_user(host)
            && matches!(connection.kind, transport::ConnectionKind::Local)
            && let Err(error) = self.query_ledger::<()>(&(connection, None), &query).await
        {
            tracing::debug!(host, error = error.summary, "the failed run is not recorded");
        }
        // Agents answer in order, so the reply to `RecordRunEnd` covers these too.
        drop(self.query_running_agents(host, &query).await);
    }

    /// Records the end of this run in its hosts' ledgers. If `is_complete` is true, nothing is left
    /// to do, and a saved plan is marked as fully applied.
    pub fn record_run_end(&self, is_complete: bool) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.clear_remaining_handlers().await;
            let Some(run) = self.ledger_run() else { return };
            for host_run in run.hosts.iter().filter(|it| it.complete && !self.is_destroy()) {
                self.report_handlers_without_play(&host_run.host).await;
            }
            futures::future::join_all(
                run.hosts.iter().map(|host_run| self.send_report(&host_run.host, is_complete)),
            )
            .await;
            for warning in self.remotes.record_run_end(&run, is_complete).await {
                self.warn(language::diagnostic::Diagnostic::input(warning));
            }
            let Some(plan) = self.options.saved_plan.as_ref().filter(|_| is_complete) else {
                return;
            };
            let (plan_id, hosts) = (plan.id(), self.progress.counts());
            let finish = async |host: &str| {
                let (connection, _) = self.connection_and_user(host).ok()?;
                // If this fails, applying the plan again is still refused.
                self.remotes
                    .mark_plan_applied(&connection, &plan_id, &self.records.started.id)
                    .await
                    .ok()
            };
            futures::future::join_all(hosts.iter().map(|(host, ..)| finish(host))).await;
        })
    }
}

//! `engine undo`: reverts runs from the undo data on the hosts. No handler runs, and of the tasks only
//! the checks that end a wave.

pub(super) mod access;
mod checks;
mod groups;
mod health;
mod histories;
mod timeline;
mod waves;

use crate::apply::outcome::action_result::result_from_response;
use crate::apply::run::Run;
use crate::apply::run::progress::HostExit;
use crate::apply::run::records::queries::Login;
use crate::apply::run::records::undo::{CHANGED_PASSWORD_REASON, UndoScope, UndoTarget};
use crate::apply::task::own_tasks::{recorded_task_info, report_result};
use crate::apply::task::statistics;
use crate::vars::HostScope;
use futures::future::{BoxFuture, join_all};
use histories::HostHistory;
use host::ledger::Query;
use host::ledger::undo::{
    Assessment, Holds, Rollout, StepAnswer, StepContext, StepRequest, UndoStep,
};
use host::ledger::undo::{Caution, WaveChecks};
use indexmap::{IndexMap, IndexSet};
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::{lock, read};
use plan::event::{Changed, Status, TaskInfo, TaskResult};
use protocol::change::Action;
use protocol::kind::Kind as ResourceKind;
use protocol::ledger::TaskOwner;
use protocol::protection::Protection;
use protocol::wire::{PendingHandler, Permission, Response};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

/// The number of resources that are named for each reason, unless `-v` is given.
const MAX_LISTED_RESOURCES: usize = 20;
const IMPLICIT_HOST: &str = "localhost";

/// The state of undoing runs on one host.
struct HostUndo<'a> {
    run: &'a Run,
    undo: &'a UndoScope,
    history: &'a HostHistory,
    run_ids: &'a [String],
    rollout: Rollout,
    /// The checks that follow its wave.
    checks: WaveChecks,
    /// Set while the host is in a wave of a group.
    wave: Option<Box<protocol::wire::WaveSettings>>,
    protection: Protection,
    context: StepContext,
    /// The users who have changes to revert, with root last.
    logins: Vec<(&'a str, &'a Login)>,
    /// The users whose homes the undo unmounts.
    users_losing_home: Vec<&'a str>,
    /// What is not undone, grouped by reason.
    not_undone: IndexMap<String, IndexSet<String>>,
    /// The users to remove, each with the login that has created it.
    new_users: Vec<(&'a Login, String)>,
    has_changed: bool,
    has_changed_service: bool,
    /// Why the host cannot continue. A failed step does not stop the others.
    exit_reason: Option<HostExit>,
    has_failed: bool,
}

impl Run {
    /// Reverts, or plans to revert, the runs that the scope selects. The playbooks only identify
    /// the project and its logins, and may be missing or invalid.
    ///
    /// # Errors
    /// Fails, before anything is changed, if variables are invalid or the runs cannot be determined.
    pub fn undo<'a>(
        self: &'a Arc<Run>,
        playbooks: &'a [PathBuf],
    ) -> BoxFuture<'a, Result<(), Vec<Diagnostic>>> {
        // The box keeps this code from being compiled again in the caller's crate.
        Box::pin(self.run_undo(playbooks))
    }

    /// Lists the hosts that the runs have reached, and that this undo does not cover.
    fn list_omitted_hosts(&self, undo: &UndoScope, histories: &[HostHistory], runs: &[String]) {
        let covered: IndexSet<&String> =
            histories.iter().map(|history| &history.recorded_name).chain(&undo.hosts).collect();
        for history in histories {
            for name in history.stray_names(runs).filter(|name| !covered.contains(name)) {
                undo.not_undone
                    .add(name, "everything: no selected host has this name any more".to_owned());
            }
            for delegate in history.delegates(runs).filter(|name| !covered.contains(name)) {
                if read(&self.fleet.inventory).hosts.contains_key(delegate) {
                    undo.not_undone.add(
                        &history.host,
                        format!("tasks delegated to {delegate}: that host is not selected"),
                    );
                }
            }
        }
    }

    /// Reads the hosts' undo data, selects the runs to revert, and reverts them.
    async fn run_undo(&self, playbooks: &[PathBuf]) -> Result<(), Vec<Diagnostic>> {
        let Some(undo) = self.options.undo_scope.as_deref() else { return Ok(()) };
        for playbook in playbooks {
            let directory = playbook.parent().unwrap_or(Path::new(""));
            self.fleet.enter_playbook_dir(directory, self.templates.vault())?;
        }
        self.note_playbooks(playbooks);
        if playbooks.is_empty() {
            self.enter_project_directory()?;
        }
        for host in &undo.hosts {
            self.fleet.check_variable_files(host)?;
            if self.allows_lockout(&HostScope::of_host(&self.fleet, host))? {
                self.access_changes.allow_lockout(host);
            }
        }
        // Plays may target the controller although the inventory does not list it. All projects
        // share its lock, so it is not locked without need.
        let has_implicit_host = self.options.limit.is_none()
            && !undo.spares_implicit_host.load(Ordering::Relaxed)
            && !read(&self.fleet.inventory).hosts.contains_key(IMPLICIT_HOST)
            && undo.hosts.iter().all(|host| host != IMPLICIT_HOST);
        let implicit_host = has_implicit_host.then_some(IMPLICIT_HOST);
        let hosts: Vec<&str> = undo.hosts.iter().map(String::as_str).chain(implicit_host).collect();
        let results = join_all(hosts.iter().map(|host| self.read_undo_history(host))).await;
        let (mut histories, mut read_errors) = (Vec::new(), Vec::new());
        for (host, history) in hosts.iter().zip(results) {
            match history {
                Ok(history) => histories.push(history),
                Err(error) => read_errors.push((*host, *error)),
            }
        }
        histories.iter().try_for_each(|history| require_unchanged_history(undo, history))?;
        let target = lock(&undo.target).clone();
        let mut runs =
            timeline::select_runs(self, &target, &histories, implicit_host, &read_errors)?;
        if target == UndoTarget::LastApply
            && undo
                .failed_attempt
                .is_some_and(|time| timeline::has_succeeded_before(&histories, &runs, time))
        {
            runs.clear();
            let note = "The last apply failed before it changed these hosts. To revert an earlier one, pass `--to RUN`.";
            lock(&undo.notes).push(note.to_owned());
        }
        if target == UndoTarget::LastApply && undo.options.requires_own_run {
            timeline::require_own_run(&histories, &runs, self.controller_id().as_deref())?;
        }
        if let (UndoTarget::Apply(id), []) = (&target, runs.as_slice()) {
            let earlier = timeline::explain_earlier_attempts(&histories, std::slice::from_ref(id));
            lock(&undo.notes).push(format!("The run {id} has changed nothing on these hosts."));
            lock(&undo.notes).extend(earlier);
        }
        *lock(&undo.target) = UndoTarget::Runs(runs.clone());

        let mut irreversible = histories.iter().flat_map(|it| it.irreversible_changes(&runs));
        if irreversible.any(|(_, reason)| reason == CHANGED_PASSWORD_REASON) {
            undo.keeps_new_password.store(true, Ordering::Relaxed);
        }
        self.list_omitted_hosts(undo, &histories, &runs);
        if matches!(target, UndoTarget::LastApply | UndoTarget::Apply(_)) {
            timeline::require_no_later_sibling(&histories, &runs)?;
            lock(&undo.notes).extend(timeline::explain_selection(&histories, &runs));
        }
        if undo.is_unattended {
            lock(&undo.notes).extend(timeline::explain_earlier_attempts(&histories, &runs));
        }
        let host_runs = timeline::runs_by_host(&histories, &runs, undo.keeps_successes);
        let is_affected = |history: &HostHistory| history.is_affected_by(&host_runs[&history.host]);
        let affected: Vec<String> = histories
            .iter()
            .filter(|history| is_affected(history))
            .map(|history| history.host.clone())
            .collect();
        if histories.iter().any(|it| Some(it.host.as_str()) == implicit_host && !is_affected(it)) {
            undo.spares_implicit_host.store(true, Ordering::Relaxed);
        }
        self.require_plan_for(&affected)?;
        if let Some(plan) = self
            .options
            .saved_plan
            .as_ref()
            .filter(|_| self.mode.is_apply() && !self.options.resumes)
        {
            self.mark_plan_applied(plan, &affected.iter().cloned().collect()).await?;
        }
        let mut host_undos = Vec::new();
        for history in histories.iter().filter(|history| is_affected(history)) {
            self.progress.enter_play(&history.host);
            let runs = &host_runs[&history.host];
            let checks = history.checks_before(runs);
            self.records.wave_checks.restore(&history.host, &checks);
            host_undos.push(HostUndo {
                run: self,
                undo,
                history,
                run_ids: runs,
                rollout: history.rollout(runs),
                checks,
                wave: None,
                protection: self.protection(&history.host, None)?,
                context: StepContext::new(
                    history.keys(self, runs),
                    undo.options.removes_packages,
                    self.options.undo_limits,
                ),
                logins: history.logins_with_changes(runs),
                not_undone: IndexMap::new(),
                users_losing_home: Vec::new(),
                new_users: Vec::new(),
                has_changed: false,
                has_changed_service: false,
                exit_reason: None,
                has_failed: false,
            });
        }
        let is_peer = |history: &&HostHistory| {
            !is_affected(history) && Some(history.host.as_str()) != implicit_host
        };
        let peers = histories.iter().filter(is_peer).collect();
        let host_count = host_undos.len();
        let repeated: IndexSet<&str> = host_undos
            .iter()
            .flat_map(|host| &host.checks.repeatable)
            .map(|check| check.name.as_str())
            .collect();
        if !repeated.is_empty() {
            let names = Vec::from_iter(repeated).join("`, `");
            lock(&undo.notes).push(format!("After each wave, the undo repeats `{names}`."));
        }
        let (others, stop_reason) =
            groups::revert(self, host_undos, &histories, &read_errors).await?;
        if host_count == 0 || !others.is_empty() || !read_errors.is_empty() {
            waves::revert(self, undo, (others, stop_reason), peers, &read_errors).await;
        }
        Ok(())
    }
}

/// Fails if a run has started or ended on a host since the plan, which does not hold the host's lock.
fn require_unchanged_history(
    undo: &UndoScope,
    history: &HostHistory,
) -> Result<(), Vec<Diagnostic>> {
    let applies = history.runs_with_undo_data().filter(|run| !run.is_undo);
    let runs: Vec<_> = applies.map(|run| (run.id.clone(), run.ends.len())).collect();
    let planned = lock(&undo.planned_histories).insert(history.host.clone(), runs.clone());
    if planned.is_none_or(|planned| planned == runs) {
        return Ok(());
    }
    let summary = format!("an apply has run on {} since this undo was planned", history.host);
    let error = Diagnostic::new(Kind::Stale, summary).note("nothing was changed");
    Err(vec![error.hint("run `engine undo` again, and review its plan")])
}

impl<'a> HostUndo<'a> {
    /// Decides which resources the steps must leave alone. Returns `None` if that fails.
    async fn find_holds(&mut self) -> Option<Holds> {
        let assessments = match self.collect_assessments().await {
            Ok(assessments) => assessments,
            Err(error) => {
                self.run.report_unread_ledger(&self.history.host, &error);
                let reason = "its undo data could not be checked".to_owned();
                self.not_undone.entry(reason).or_default().insert("everything".to_owned());
                return None;
            }
        };
        let keeps_revocations = !self.undo.options.restores_revoked;
        let keeps_secrets =
            keeps_revocations && self.undo.keeps_new_password.load(Ordering::Relaxed);
        let holds = Holds::decide(&assessments, Caution { keeps_revocations, keeps_secrets });
        holds
            .kept_out_of_caution()
            .for_each(|label| self.undo.revoked.add(&self.history.host, label.clone()));
        self.context.hold(&holds);
        let unmounted = self.history.homes.iter().filter(|(_, home)| holds.unmounts(home));
        self.users_losing_home = unmounted.map(|(user, _)| user.as_str()).collect();
        for (label, reason) in holds.reasons() {
            self.not_undone.entry(reason).or_default().insert(label);
        }
        Some(holds)
    }

    /// Returns false if no step may run.
    async fn assess(&mut self) -> bool {
        let Some(holds) = self.find_holds().await else { return false };
        if self.undo.is_unattended
            && (holds.is_partial()
                || holds.keeps_secret()
                || self.history.lacks_data(self.run_ids)
                || self.undo.unrecorded_hosts.contains(&self.history.host))
        {
            let reason = "the result would be partial; to review it, run `engine undo`".to_owned();
            self.not_undone.entry(reason).or_default().insert("all other changes".to_owned());
            return false;
        }
        true
    }

    /// Asks each user with changes what the undo would do, and all users whether their records need
    /// what it would remove.
    async fn collect_assessments(&mut self) -> Result<Vec<Assessment>> {
        let (run, mut assessments) = (self.run, Vec::new());
        let query = self.query(UndoStep::Assess);
        for (_, login) in &self.logins {
            assessments.push(run.query_ledger::<StepAnswer>(login, &query).await?.assessment);
        }
        let logins = self.history.logins();
        // A second assessment follows the removals, and some of these users may be gone.
        if logins.len() > 1 && !self.has_failed {
            self.context.set_removals(&assessments);
            let query = self.query(UndoStep::FindOwners);
            for login in logins {
                assessments.push(run.query_ledger::<StepAnswer>(login, &query).await?.assessment);
            }
        }
        Ok(assessments)
    }

    fn query(&self, step: UndoStep) -> Query {
        let project = self.run.options.project.clone().unwrap_or_default();
        let owner = TaskOwner { project, host: self.history.recorded_name.clone() };
        let request = StepRequest::new(owner, self.run_ids.to_vec(), step, self.protection.clone());
        Query::Undo(request.with_context(self.context.clone()))
    }

    /// Runs the undo steps on the host, in dependency order.
    async fn run_steps(&mut self) {
        for (label, reason) in self.history.irreversible_changes(self.run_ids) {
            self.not_undone.entry(reason).or_default().insert(label);
        }
        if !self.assess().await {
            return;
        }
        self.run_step_as_all_users("stop services", UndoStep::StopServices).await;
        self.finish_users_losing_home().await;
        self.run_step_as_all_users("remove new paths", UndoStep::RemovePaths).await;
        self.restore_accounts().await;
        for (name, step) in [
            ("restore paths", UndoStep::RestorePaths),
            ("restore settings", UndoStep::RestoreSettings),
            ("restore packages", UndoStep::RestorePackages),
        ] {
            self.run_step_as_all_users(name, step).await;
        }
        // An unfinished undo may have restored files without restarting their services.
        let should_restart = self.has_changed || self.history.ends_with_unfinished_undo();
        if should_restart {
            self.leave_handlers_pending();
        }
        self.run_step_as_all_users("start services", UndoStep::StartServices(should_restart)).await;
        self.run_step_as_all_users(
            "restore the firewall",
            UndoStep::RestoreFirewall(should_restart),
        )
        .await;
        self.remove_new_users("remove new users").await;
        self.run_step_as_all_users("remove new groups", UndoStep::RemoveGroups).await;
        let packages = UndoStep::RemovePackages(self.undo.options.removes_packages);
        self.run_step_as_all_users("remove new packages", packages).await;
    }

    /// Runs the remaining steps of the users whose undo data is about to be unmounted.
    async fn finish_users_losing_home(&mut self) {
        let (early, others): (Vec<_>, Vec<_>) = std::mem::take(&mut self.logins)
            .into_iter()
            .partition(|(user, _)| self.users_losing_home.contains(user));
        self.logins = early;
        for (name, step) in [
            ("remove new paths before the unmount", UndoStep::RemovePaths),
            ("restore paths before the unmount", UndoStep::RestorePaths),
            ("restore settings before the unmount", UndoStep::RestoreSettings),
            ("restore packages before the unmount", UndoStep::RestorePackages),
            ("start services before the unmount", UndoStep::StartServices(true)),
            (
                "remove new packages before the unmount",
                UndoStep::RemovePackages(self.undo.options.removes_packages),
            ),
        ] {
            self.run_step_as_all_users(name, step).await;
        }
        self.logins = others;
    }

    /// Restores accounts, after removing the new users that have taken their IDs.
    async fn restore_accounts(&mut self) {
        let leaving = self
            .logins
            .iter()
            .filter(|(user, _)| self.new_users.iter().any(|(_, new)| new == user));
        let requests = leaving.map(|(_, login)| (*login, UndoStep::RestorePaths)).collect();
        self.run_step("restore paths as new users", requests).await;
        self.remove_new_users("free reused IDs").await;
        self.run_step_as_all_users("restore accounts", UndoStep::RestoreAccounts).await;
        if self.has_failed && self.exit_reason.is_none() {
            // An ID may still be taken, and its holder must not get the files of the former owner.
            self.context.keep_id_holders();
            if self.find_holds().await.is_none() {
                self.exit_reason = Some(HostExit::Failed);
            }
        }
    }

    async fn remove_new_users(&mut self, step_name: &str) {
        let users = std::mem::take(&mut self.new_users);
        self.logins.retain(|(user, _)| users.iter().all(|(_, new)| new != user));
        let removals = users.into_iter().map(|(login, user)| (login, UndoStep::RemoveUser(user)));
        self.run_step(step_name, removals.collect()).await;
    }

    /// Makes the host record the handlers that the runs have used and the undo cannot repeat.
    fn leave_handlers_pending(&mut self) {
        let host = &self.history.host;
        let runs = self.history.runs_with_undo_data().filter(|run| self.run_ids.contains(&run.id));
        for handler in runs.flat_map(|run| &run.ends).flat_map(|end| &end.handlers) {
            let reason =
                "pending; until the next apply, a service may use the undone configuration";
            self.not_undone
                .entry(reason.to_owned())
                .or_default()
                .insert(format!("handler `{}`", handler.handler));
            let pending = PendingHandler {
                host: host.clone(),
                run: self.run.undo_id().to_owned(),
                ..handler.clone()
            };
            self.run.records.ledger_usage.record_handler(host, vec![pending], true);
        }
    }

    /// Runs one undo step as each user who has changes to revert.
    async fn run_step_as_all_users(&mut self, name: &str, step: UndoStep) {
        let mut requests: Vec<(&Login, UndoStep)> = Vec::new();
        for (_, login) in &self.logins {
            requests.push((*login, step.clone()));
        }
        // Root may remove, and must restore, the directories that hold the other users' files.
        if !matches!(step, UndoStep::StopServices | UndoStep::RemovePaths) {
            requests.reverse();
        }
        self.run_step(name, requests).await;
    }

    /// Sends the requests of one step, and reports them as one task.
    async fn run_step(&mut self, name: &str, requests: Vec<(&'a Login, UndoStep)>) {
        let (run, history) = (self.run, self.history);
        let task = recorded_task_info(name, "undo", "undo", name, false);
        let (started_at, mut result) =
            (Instant::now(), TaskResult::without_changes(Status::Ok, None));
        for (login, step) in requests {
            if self.exit_reason.is_some() || run.is_stopped() {
                break;
            }
            let mut step_result = match self.send(&task, login, step).await {
                Ok(response) => self.build_task_result(&task, login, response),
                Err(error) => {
                    self.exit_reason = Some(HostExit::Unreachable);
                    TaskResult::without_changes(Status::Unreachable, Some(error.summary.clone()))
                }
            };
            if run.has_deviated(&history.host) {
                self.exit_reason = Some(HostExit::Stale);
            }
            self.has_failed |= step_result.status == Status::Failed;
            result.changes.append(&mut step_result.changes);
            if step_result.status != Status::Ok {
                result = TaskResult { changes: result.changes, ..step_result };
            }
        }
        if result.changes.is_empty() && result.status == Status::Ok {
            return;
        }
        if !result.changes.is_empty() {
            (result.changed, self.has_changed) = (Changed::Yes, true);
        }
        for change in result.changes.iter().filter(|change| access::may_grant_access(change)) {
            let text = format!("{} {}", change.kind, change.name);
            self.undo.access_warnings.add(&history.host, text);
        }
        for change in &result.changes {
            let stops_service = change
                .fields
                .iter()
                .any(|field| field.name == "state" && field.after.as_str() == Some("stopped"));
            if stops_service && self.is_rolling() && !run.mode.is_apply() {
                run.warn(Diagnostic::input(format!(
                    "the undo stops {} on the hosts on which it was down before the apply; a cluster may lose its quorum",
                    change.name
                )));
            }
            self.has_changed_service |=
                matches!(change.kind.get(), ResourceKind::Unit | ResourceKind::Service);
            if change.action == Action::Create
                && change.kind.get() == ResourceKind::User
                && history.missing_users.contains(&change.name)
            {
                let reason = "the account was removed; if its undo data remains, repeating the undo reverts them";
                let label = format!("any changes made as {}", change.name);
                self.not_undone.entry(reason.to_owned()).or_default().insert(label);
            }
        }
        result.elapsed = started_at.elapsed();
        if let Some(fingerprinter) = &run.options.fingerprinter {
            result.seals = fingerprinter.fingerprint_changes(&result.changes, false);
        }
        statistics::count_result(run, &history.host, &task.module, &result);
        report_result(run, task, &history.host, result);
    }

    /// Sends one undo step to a user's agent, subject to the reviewed plan, if any.
    async fn send(&self, task: &TaskInfo, login: &Login, step: UndoStep) -> Result<Response> {
        let (run, host, (connection, user)) = (self.run, &self.history.host, login);
        let mut request = run.ledger_request(&self.query(step), Permission::Any);
        request.module = "undo".into();
        request.lockout.access_backup_id = run.lockout_rollback_id(connection);
        // An undo of this undo needs the same waves.
        run.keep_undo_data(host, self.rollout.clone(), &mut request);
        request.wave.clone_from(&self.wave);
        let _permit = run.limits.forks.acquire().await;
        let Some(reviewer) = run.reviewer(task, host) else {
            return run.remotes.run_request(connection, user.as_ref(), request).await;
        };
        reviewer.restrict(&mut request, None);
        let id = request.id;
        let response = run.remotes.run_request(connection, user.as_ref(), request);
        reviewer.await_with_review(id, response, || async { true }).await
    }

    /// Converts the response to an undo step into a result. Also records what was not undone, and
    /// which users are still to be removed.
    fn build_task_result(
        &mut self,
        task: &TaskInfo,
        login: &'a Login,
        mut response: Response,
    ) -> TaskResult {
        let (run, host) = (self.run, &self.history.host);
        // If there is no answer, the request has failed and its status says why.
        let answer: StepAnswer =
            response.answer.take().and_then(|answer| answer.decode().ok()).unwrap_or_default();
        for (label, reason) in answer.unrestored {
            self.not_undone.entry(reason).or_default().insert(label);
        }
        self.new_users.extend(answer.new_users.into_iter().map(|user| (login, user)));
        // The step changed login access, which the lockout guard must verify.
        if response.affects_access {
            run.access_changes.record(&login.0, login.1.as_ref());
        }
        run.check_undo_data(host, &task.name, response.undo_failure.take());
        for warning in std::mem::take(&mut response.warnings) {
            run.warn(Diagnostic::input(format!("{host}: {warning}")));
        }
        let result = result_from_response(response, None);
        TaskResult {
            changes: result.changes,
            changed: result.changed,
            hint: result.hint,
            ..TaskResult::without_changes(result.status, result.message)
        }
    }

    /// Lists what was not undone, and records how the host has ended.
    fn finish(self) {
        let (run, host) = (self.run, &self.history.host);
        let limit = if run.fleet.options.verbosity > 0 { usize::MAX } else { MAX_LISTED_RESOURCES };
        for (reason, labels) in &self.not_undone {
            let listed: Vec<&str> = labels.iter().take(limit).map(String::as_str).collect();
            let omitted = match labels.len() - listed.len() {
                0 => String::new(),
                omitted => format!(" and {omitted} more (listed with `-v`)"),
            };
            self.undo.not_undone.add(host, format!("{}{omitted}: {reason}", listed.join(", ")));
        }
        if self.exit_reason.is_some() || run.is_stopped() {
            let text = "the remaining steps: the undo was interrupted; run it again to continue";
            self.undo.not_undone.add(host, text.to_owned());
        }
        // A host that deviated from the reviewed plan (`Stale`) has already been removed from the
        // play.
        let exit = self.exit_reason.or(self.has_failed.then_some(HostExit::Failed));
        if let Some(exit) = exit.filter(|exit| *exit != HostExit::Stale) {
            run.progress.remove_from_play(host, exit);
        }
    }
}

//! Records what a request has done, for `--resume`, prune, undo, the lockout guard and the rest of a plan.

use super::ModuleCall;
use super::decision::{Decisions, Declaration, only_reads_own_host};
use crate::apply::context::calls;
use crate::apply::module::controller_files::{self, PossibleWrites};
use crate::apply::module::{possible_removals, rules};
use crate::apply::outcome::disclosure::record_private_content;
use crate::apply::run::recheck::WatchedCall;
use crate::apply::run::records::journal::StepReservation;
use crate::apply::run::records::undo::CHANGED_PASSWORD_REASON;
use crate::vars::prediction::{Restriction, mark_result_as_predicted};
use language::diagnostic::{Kind, Result};
use plan::resolutions::Resolved;
use protocol::change::{Action, Change};
use protocol::value::Value;
use protocol::wire::{RESULT_KIND, Request, Response, Status};
use transport::ConnectionKind;

impl ModuleCall<'_> {
    /// Returns what the apply needs to recheck a planned request, if it will.
    pub(super) fn watched_call(
        &self,
        decisions: &Decisions<'_>,
        request: &Request,
    ) -> Option<Box<WatchedCall>> {
        let ModuleCall { ctx, scope, target, module, .. } = *self;
        request.planning.reports_present_changes.then(|| {
            Box::new(WatchedCall {
                task: ctx.task_info.clone(),
                host: ctx.host.to_owned(),
                play: ctx.batch.play_number,
                target: target.clone(),
                module: module.to_owned(),
                args: request.args.clone(),
                process: request.process.clone(),
                observed_command: request.planning.observed_command.clone(),
                has_secrets: decisions.has_secrets,
                is_hidden: scope.hidden,
                redactor: decisions.redactor.clone(),
                baseline: Vec::new(),
                resolutions: Vec::new(),
            })
        })
    }

    /// Binds the plan to what the call's names stand for.
    pub(super) fn record_resolutions(&self, decisions: &Decisions<'_>, response: &mut Response) {
        let ModuleCall { ctx, scope, target, .. } = *self;
        let Some(log) = ctx.call_log() else { return };
        if response.interrupted_state.is_some() {
            log.resolutions.mark_begun(ctx.host);
        }
        // CI plans and applies on different runners.
        let is_controller = target.connection.kind == ConnectionKind::Local;
        response.resolutions.retain(|(subject, _)| !is_controller || subject.path().is_some());
        for (subject, resolution) in response.resolutions.iter().cloned() {
            let is_secret = subject
                .path()
                .is_some_and(|path| scope.hidden || decisions.redactor.redact_text(path) != path);
            let resolved = Resolved { task: ctx.task_info.clone(), resolution, is_secret };
            log.resolutions.record(ctx.host, ctx.run.machine_of(target), subject, resolved);
        }
    }

    /// Keeps a call for the recheck, unless its outcome depends on what the apply does first.
    pub(super) async fn record_baseline(
        &self,
        call: Option<Box<WatchedCall>>,
        response: &mut Response,
    ) {
        if let Some((call, baseline)) = call.zip(response.present_changes.take())
            && (matches!(response.status, Status::Done | Status::Skipped)
                || baseline.iter().any(|change| *change.kind == *RESULT_KIND))
        {
            // Without an answer in the plan, the recheck has none to compare.
            let has_answer = baseline.iter().any(|change| *change.kind == *RESULT_KIND);
            let observed_command = call.observed_command.clone().filter(|_| has_answer);
            let resolutions = std::mem::take(&mut response.resolutions);
            Box::pin(self.ctx.run.watch_call(WatchedCall {
                baseline,
                resolutions,
                observed_command,
                ..*call
            }))
            .await;
        }
    }

    /// Records that the request has ended, in whatever way.
    pub(super) fn record_attempt(
        &self,
        decisions: &Decisions<'_>,
        mut step: StepReservation<'_>,
        result: &Result<Response>,
    ) {
        let ModuleCall { ctx, target, module, .. } = *self;
        let has_failed = match result {
            // The request was sent too early and will be sent again, so it keeps its step's number.
            Ok(Response { status: Status::Refused, .. }) => false,
            Err(error) if error.kind == Kind::Unknown => false,
            Ok(response) => {
                if let Some(step) = step.take() {
                    ctx.run.records.journal.record_response(step, target, module, response);
                }
                matches!(response.status, Status::Failed(_) | Status::Unknown(_))
            }
            Err(error) => {
                drop(step.take());
                ctx.run.check_login_if_connection_lost(&target.connection.host, error);
                true
            }
        };
        let may_be_lost = result.as_ref().is_ok_and(|response| response.is_unjournalled);
        // The delegate may be the same machine. Its ledger then contains the task although the host's
        // own agent did not run it.
        let is_delegated = target.connection.host != ctx.host;
        // The host records nothing for a task that fails, even if the run continues.
        let is_missing_from_ledger = match decisions.declaration {
            Declaration::Nothing => false,
            Declaration::Recorded => has_failed || may_be_lost || is_delegated,
            Declaration::Unrecorded => true,
        };
        if is_missing_from_ledger {
            ctx.record_unevaluated();
        }
    }

    /// Records what the module did or would do, and returns its response without secrets.
    pub(super) async fn record_response(
        &self,
        decisions: &Decisions<'_>,
        writes: Option<PossibleWrites>,
        mut response: Response,
    ) -> Response {
        let ModuleCall { ctx, scope, target, .. } = *self;
        if response.has_observed_write {
            calls::mark_as_writing();
        }
        rules::record_protection_refusal(ctx, &response);
        if response.needs_decision() {
            ctx.run.halt(ctx.host);
        }
        if let Some(reason) = response.notification_failure.take() {
            let handlers = ctx.handlers_to_record(scope, true).into_iter();
            ctx.batch.record_unstored_handlers(ctx.host, handlers.map(|it| it.handler), &reason);
        }
        if decisions.mode.is_live() {
            ctx.run.check_checkout_early(ctx.host).await;
        } else {
            self.record_prediction(decisions, &mut response);
        }
        ctx.run.check_undo_data(ctx.host, &ctx.task_info.name, response.undo_failure.take());
        if decisions.mode.is_live() {
            self.record_live_changes(decisions, &mut response);
        }
        let planning = &decisions.planning;
        if let Some(origin) = &planning.conditional_task {
            controller_files::record_possible_changes(target, origin, &response);
        } else if !(ctx.run.mode.is_apply() || decisions.mode.is_live() || planning.is_only_checked)
        {
            let is_secret = decisions.has_secrets;
            controller_files::record_planned_changes(ctx, target, writes, is_secret, &response)
                .await;
        }
        // The task changed login access, which the lockout guard must verify.
        if response.affects_access {
            ctx.run.access_changes.record(&target.connection, target.user.as_ref());
        }
        record_private_content(&mut response.returns);
        decisions.redactor.redact_response(&mut response);
        decisions.redactor.record_printed_values(&response, ctx.run.templates.vault());
        // The values of a `no_log` task may legitimately appear elsewhere.
        if !scope.hidden && !response.changes.is_empty() {
            ctx.run.host_secrets.remember_arguments(ctx.host, &decisions.redactor);
        }
        response
    }

    /// Records what later tasks of a plan must know about a simulated call.
    fn record_prediction(&self, decisions: &Decisions<'_>, response: &mut Response) {
        let ModuleCall { ctx, scope, module, .. } = *self;
        if ctx.run.mode.is_plan() && !decisions.planning.is_only_checked {
            let removals = std::mem::take(&mut response.idle_removals);
            possible_removals::list(ctx, scope, &decisions.redactor, removals);
        }
        if ctx.run.mode.predicts_apply() {
            mark_result_as_predicted(restriction_for_result(module, response));
        }
        if decisions.planning.observes && self.runs_process() {
            // A plan lists its warnings apart from the tasks.
            let (name, warnings) = (&ctx.task_info.name, &mut response.warnings);
            warnings.iter_mut().for_each(|text| *text = format!("{name}: {text}"));
        }
    }

    /// Records real changes that the host's own undo data does not cover.
    fn record_live_changes(&self, decisions: &Decisions<'_>, response: &mut Response) {
        let (ctx, run, task) = (self.ctx, self.ctx.run, &self.ctx.task_info.name);
        let has_changed = response.changes.iter().any(|change| !change.may_be_no_op());
        if let Some(machine) = decisions.recording_host
            && machine != ctx.host
            && decisions.reach.host
        {
            run.records.ledger_usage.record_received_task(machine, has_changed);
        }
        let has_sent_write = decisions.reach.server && !matches!(response.status, Status::Skipped);
        let has_run = response.changes.iter().any(|change| change.action == Action::Run);
        // With `changed_when`, the playbook says itself whether the task has changed anything.
        if (has_sent_write || has_run) && ctx.task.changed_when.is_none() {
            run.record_command(ctx.host, task);
        }
        if response.changes.iter().any(replaces_unrestorable_password) {
            run.record_irreversible(ctx.host, task, CHANGED_PASSWORD_REASON);
            run.records.has_changed_password.store(true, std::sync::atomic::Ordering::Relaxed);
        }
        if self.job.is_some_and(|job| !job.is_awaited) {
            run.record_irreversible(ctx.host, task, "background tasks are not undone");
        } else if decisions.recording_host.is_none() && has_changed {
            let reason = "delegated tasks are not undone on hosts outside the inventory";
            run.record_irreversible(ctx.host, task, reason);
        }
        if run.mode.predicts_apply() {
            let changes = response.changes.iter_mut();
            changes.filter(|change| change.action != Action::Run).for_each(mark_as_made_by_plan);
        }
    }
}

/// Returns the restriction for the tasks that depend on a simulated module's result, which check mode
/// may not share.
fn restriction_for_result(module: &str, response: &Response) -> Restriction {
    let traits = modules::registry::traits(module);
    // Check mode skips commands, so they neither have output nor report a change.
    let is_command = traits.only_runs_program && !response.changes.is_empty();
    if is_command || response.uses_planned_state && only_reads_own_host(module) {
        Restriction::NoExecution
    } else if response.uses_planned_state || traits.sends_http_request {
        // On a new host, most tasks build on earlier ones, and check mode reports them as changed too.
        Restriction::NoChanges
    } else {
        Restriction::None
    }
}

/// Marks a change that a `check_mode: false` task actually made during the plan. The apply may find
/// nothing left to do.
fn mark_as_made_by_plan(change: &mut Change) {
    const ORIGIN: &str = "the plan itself (`check_mode: false`)";
    change.fields.iter_mut().for_each(|field| field.before = Value::unknown(ORIGIN));
    change.brought_by = Some(ORIGIN.into());
}

/// Returns true if a change replaces a password in a server, of which no undo data is kept.
fn replaces_unrestorable_password(change: &protocol::change::Change) -> bool {
    let kind = change.kind.get();
    change.action == Action::Update
        && kind != protocol::kind::Kind::User
        && !kind.is_path()
        && change.fields.iter().any(|field| field.name.contains("password"))
}

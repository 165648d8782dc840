//! Runs one task on one host: condition, loop, retries, result.

mod check_mode_dependence;
mod conditional;
mod dependents;
mod expected_answers;
mod expected_results;
mod failed_task;
pub(crate) mod failure;
pub(crate) mod handlers;
mod health_checks;
pub(crate) mod include;
mod irreversible;
pub(crate) mod loops;
pub(crate) mod own_tasks;
pub(crate) mod retries;
mod skipped;
pub(crate) mod statistics;
mod trigger;
mod undefined;
mod undo_checks;
pub(crate) mod unknown;

use super::run::records::unfinished_tasks;
use crate::apply::action;
use crate::apply::context::{RolledBack, TaskContext, pipelining, step_scope};
use crate::apply::module::check_mode::is_only_checked;
use crate::apply::module::target::{changed_delegate, empty_delegate_error};
use crate::apply::module::{abandoned_waves, subject};
use crate::apply::offline::{self, Reachability};
use crate::apply::outcome::action_result::{ActionResult, FactOwner};
use crate::apply::outcome::disclosure::{apply_diff_keyword, record_registered};
use crate::apply::outcome::{TaskOutcome, UnreportedChange};
use crate::apply::run::Run;
use crate::apply::run::batch::Batch;
use crate::apply::run::host_queue::{QueueSlot, QueueSnapshot};
use crate::apply::run::progress::HostExit;
use crate::apply::run::redaction::Redactor;
use crate::graph::{Step, StepKind};
use crate::vars::{HostScope, prediction};
use language::diagnostic::{Diagnostic, Result};
use language::template::Condition;
use language::yaml::Node;
use plan::event::{Changed, Event, Fingerprint, Notice, Status};
use playbook::{Task, short_name};
use protocol::change::{Action, Change, Field};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

/// Runs a `meta: flush_handlers` task, which may have a condition. Returns true if handlers should
/// run on `host` now.
pub(crate) async fn should_flush_handlers(
    run: &Arc<Run>,
    batch: &Arc<Batch>,
    step: &Arc<Step>,
    host: &Arc<str>,
) -> bool {
    let slot = run.queues.push(host, None, None, 1);
    let snapshot = slot.snapshot(false, false).await;
    run_task(run, batch, step, host, &slot, &snapshot)
        .await
        .is_ok_and(|status| status == Some(Status::Ok))
}

/// Runs the task of a step on `host` and applies its result. Returns its status, `None` if nothing
/// could run, or `RolledBack` if it was prepared speculatively and must run again.
pub(crate) async fn run_task(
    run: &Arc<Run>,
    batch: &Arc<Batch>,
    step: &Arc<Step>,
    host: &Arc<str>,
    slot: &QueueSlot,
    snapshot: &QueueSnapshot,
) -> Result<Option<Status>, RolledBack> {
    let restriction = run.fleet.prediction.as_ref().map(|prediction| {
        prediction.restriction_of_task(
            host,
            &step.path,
            &step.context.sections,
            step.context.handler,
        )
    });
    let executed_before = run.fleet.executed_lookup_count();
    let result = prediction::track_restriction(
        restriction.unwrap_or_default(),
        run_and_commit(run, batch, step, host, slot, snapshot),
    )
    .await;
    if run.mode.is_apply()
        && (!pipelining::reports_all_changes(run, step)
            || run.fleet.executed_lookup_count() != executed_before)
    {
        slot.record_change();
    }
    result
}

/// Does the work of `run_task`: runs the task, waits for the earlier steps, and applies the outcome
/// unless the task has to be rolled back.
async fn run_and_commit(
    run: &Arc<Run>,
    batch: &Arc<Batch>,
    step: &Arc<Step>,
    host: &Arc<str>,
    slot: &QueueSlot,
    snapshot: &QueueSnapshot,
) -> Result<Option<Status>, RolledBack> {
    let Some(task) = step.task() else { return Ok(None) };
    let scope = step_scope(run, batch, step, host, snapshot);
    // `group_by` may have added the host to a group whose variables cannot be read.
    let rendered_task = match run
        .fleet
        .check_variable_files(host)
        .and_then(|()| render_module_name(run, task, &scope))
    {
        Ok(rendered_task) => rendered_task,
        Err(_) if !slot.is_valid(snapshot) => {
            return Err(RolledBack {
                depends_on_pending_hosts: snapshot.depends_on_pending_hosts(),
            });
        }
        Err(error) => {
            if let Err(error) = language::offline::tolerate(error, &task.path) {
                run.stop_with_error(*error);
            }
            return Ok(None);
        }
    };
    let task = rendered_task.as_ref().unwrap_or(task);
    let handler_index =
        if let StepKind::Handler(_, number) = step.kind { Some(number) } else { None };
    let may_not_be_notified = handler_index.is_some_and(|number| {
        !run.mode.is_apply() && run.progress.take_uncertain_notification(host, number)
    });
    let may_speculate = pipelining::may_speculate(run, step);
    let ctx = TaskContext {
        handler_index,
        may_not_be_notified,
        may_speculate,
        ..TaskContext::new((run, batch), (step, task), host, scope, (slot, snapshot))
    };
    if snapshot.pending.is_none() {
        ctx.start().await;
        // A callback may have stopped the run when it received the start of this task.
        if run.is_stopped() {
            run.progress.end_task(host);
            return Err(RolledBack { depends_on_pending_hosts: false });
        }
    }
    offline::begin_task(&ctx, step, Reachability::Certain);
    offline::examine_task(&ctx);
    let started = Instant::now();
    let outcome = match step.is_include() {
        true => Box::pin(include::request_include(&ctx, step, host)).await,
        false => ctx.run_loop().await,
    };
    check_mode_dependence::propagate(&ctx, step, &outcome);
    let outcome = ctx.redact_outcome(outcome);
    ctx.publish_effects(&outcome);
    let has_started = ctx.start().await;
    if !has_started || ctx.was_refused.load(Ordering::Relaxed) {
        ctx.withdraw_skips();
        if has_started {
            // The host refused the task, so it is no longer running and still has to be done.
            run.progress.end_task(host);
        }
        return Err(RolledBack { depends_on_pending_hosts: snapshot.depends_on_pending_hosts() });
    }
    let mut outcome = offline::finish_task(&ctx, ctx.fail_if_unknown(outcome));
    if outcome.is_failure() {
        // Other hosts can observe any failure, through `ansible_play_hosts`.
        slot.wait_for_turn().await;
    }
    if dependents::is_involved(&ctx) {
        Box::pin(dependents::before_registering(&ctx, step, &mut outcome)).await;
    }
    let status = outcome.status;
    if !step.is_include() {
        ctx.record_skipped_calls(&outcome);
        ctx.record_expected_results(&outcome);
    }
    let is_observed = ctx.is_observed(&outcome);
    if !run.mode.is_apply() && !is_observed && unknown::may_fail(&outcome) {
        run.progress.mark_failure_uncertain(host, &step.context.sections);
    }
    if run.mode.predicts_apply() && (status != Status::Skipped || !outcome.ruled_out.is_empty()) {
        let has_changes = !is_observed && !outcome.changes.is_empty();
        run.progress.record_task_in_blocks(host, &step.context.sections, has_changes);
    }
    if run.mode.is_plan() {
        let assigned = outcome.assignments.iter().map(|(name, _)| name);
        let names = task.registered_names().chain(assigned);
        run.progress.record_block_variables(host, &step.context.sections, names);
    }
    let may_withdraw_notifications = run.mode.is_apply()
        && outcome.changed == Changed::No
        && task.changed_when.is_some()
        && ctx.may_notify();
    if let Some(dependents) =
        ctx.dependents().filter(|_| outcome.changed == Changed::No && task.changed_when.is_some())
        && !run.records.open_changes.names(host).contains(&dependents.name)
    {
        // The host has recorded them for a change that `changed_when` denies.
        Box::pin(batch.withdraw_notifications(run, host, vec![dependents.name.clone()])).await;
    }
    let elapsed = run.progress.record_task_duration(host, started);
    health_checks::record_task(&ctx, step, &outcome);
    undo_checks::record(&ctx, step, &outcome, elapsed);
    if run.mode.is_apply() && batch.has_serial() {
        Box::pin(abandoned_waves::record_task(&ctx, step, &outcome)).await;
    }
    check_mode_dependence::commit_registered(&ctx);
    let continues = apply_outcome(&ctx, step, outcome, elapsed);
    let may_have_failed = status == Status::Failed || unfinished_tasks::awaits_verdict(task);
    run.finish_journal_steps(host, continues, may_have_failed).await;
    run.progress.end_task(host);
    if may_withdraw_notifications {
        // The host recorded handlers as pending that turned out not to be notified.
        match ctx.notified_handlers(&ctx.scope) {
            Ok(names) if task.looped.is_none() => {
                batch
                    .withdraw_notifications(
                        run,
                        host,
                        names.into_iter().map(|(name, _)| name).collect(),
                    )
                    .await
            }
            // The names may differ between items.
            _ => batch.clear_finished_handlers_on(run, host, false).await,
        }
    }
    Ok(Some(status))
}

/// Returns the task with its module name rendered, if that is a template
/// (`action: "{{ module }} …"`).
fn render_module_name(run: &Run, task: &Task, scope: &HostScope) -> Result<Option<Arc<Task>>> {
    if !task.action.module.contains("{{") {
        return Ok(None);
    }
    let node = Node::new(
        task.action.place.clone(),
        language::yaml::Data::Str(task.action.module.as_str().into()),
    );
    let mut task = task.clone();
    task.action.module = run.templates.render_value(&node, &scope.template_scope())?.to_string();
    Ok(Some(Arc::new(task)))
}

/// Applies the result: registers it, stores facts, notifies handlers, propagates failures to the
/// enclosing blocks, and reports it. Returns false if the task failed.
fn apply_outcome(
    ctx: &TaskContext<'_>,
    step: &Step,
    mut outcome: TaskOutcome,
    elapsed: Duration,
) -> bool {
    let run = ctx.run;
    let registered = ctx.registered_variables(&mut outcome);
    if matches!(outcome.status, Status::Failed | Status::Unreachable) && !outcome.cannot_be_ignored
    {
        let keyword =
            if outcome.status == Status::Failed { "ignore_errors" } else { "ignore_unreachable" };
        // A loop has already evaluated this for each item.
        match if outcome.is_loop_result { Ok(outcome.ignored) } else { ctx.bool_keyword(keyword) } {
            Ok(ignored) => outcome.ignored |= ignored,
            Err(error) => outcome = TaskOutcome::task_error(&error),
        }
        if ctx.batch.is_for_former_host()
            && outcome.status == Status::Failed
            && !outcome.ignored
            && !ctx.run.has_deviated(ctx.host)
        {
            outcome.ignored = true;
            ctx.batch.abandon_handlers(ctx.run, ctx.host, &ctx.task_info.name);
        }
    }
    outcome.ignored &= !run.has_deviated(ctx.host);
    for (name, result) in &registered {
        record_registered(name, result);
    }
    // All hosts get the result of a `run_once` task, including those that left the play and may be
    // in the next one.
    let runs_once = ctx.runs_once();
    let other_hosts = ctx
        .batch
        .instance
        .batch
        .iter()
        .chain(&ctx.batch.failed_earlier)
        .map(String::as_str)
        .filter(|host| *host != ctx.host);
    let other_hosts =
        other_hosts.filter(|host| run.progress.exit_reason(host) != Some(HostExit::Unreachable));
    for host in
        std::iter::once(ctx.host).chain(runs_once.then_some(other_hosts).into_iter().flatten())
    {
        for (name, value) in &registered {
            run.fleet.set_variable(host, name, value.clone());
        }
        store_facts(run, host, &outcome);
        let owner = match &outcome.fact_owner {
            FactOwner::Delegate(other) => other.as_str(),
            _ => host,
        };
        offline::record_assignments(ctx, (host, registered.as_slice()), (owner, &outcome));
        for (name, fact) in &outcome.assignments {
            run.fleet.set_variable(owner, name, fact.clone());
        }
        for (names, origin) in &outcome.possibly_set_variables {
            run.fleet.add_uncertain_variables(owner, names.clone(), origin.clone());
        }
    }
    let has_run =
        !matches!(outcome.status, Status::Skipped | Status::Unreachable) && step.module() != "meta";
    if let Some(role) = ctx.inherited.role.as_ref().filter(|_| has_run) {
        run.progress.record_role_run(ctx.host, role);
    }
    if outcome.changed != Changed::No && matches!(outcome.status, Status::Ok | Status::Unknown) {
        // A loop has already evaluated this for each item. If the items are unknown, the names may
        // be too.
        let names = match (&outcome.notified_handlers, &ctx.task.looped) {
            (Some(names), _) => Ok(names.clone()),
            (None, Some(_)) => Ok(ctx.notified_handlers(&ctx.scope).unwrap_or_default()),
            (None, None) => ctx.notified_handlers(&ctx.scope),
        };
        // A file changes although a part of its new content is unknown.
        // Text with a secret cannot be compared with the old text.
        let is_partly_known = |it: &Change| {
            let may_be_same = |field: &Field| field.partial.is_some() && field.after.has_secret();
            it.brought_by.is_none()
                && !it.is_certain()
                && !it.may_change_nothing()
                && !(it.action == Action::Update && it.fields.iter().all(may_be_same))
        };
        let is_planned = outcome.is_certain_to_run && outcome.changes.iter().any(is_partly_known);
        let is_certain = outcome.changed == Changed::Yes
            || is_planned
            || unknown::definitely_runs_command(ctx, &outcome);
        match names.map(|names| handlers::notify(ctx, names, is_certain)) {
            // An error in the playbook ends the run and cannot be rescued.
            Ok(Err(error)) => run.stop_with_error(*error),
            // The host has changed, but its handlers are unknown. Only this host fails.
            Err(error) => outcome.fail_with_evaluation_error("notify", &error),
            Ok(Ok(())) => {}
        }
    }
    let mut result = outcome.to_task_result(run.templates.vault(), elapsed, None);
    result.seals = ctx.fingerprints(&outcome);
    ctx.emit_unreported_changes(&outcome);
    ctx.record_calls(&outcome);
    ctx.record_routine(step, &outcome, &result);
    irreversible::record_if_irreversible(ctx, &outcome, &result);
    if outcome.is_failure() {
        if run.mode.is_apply() && ctx.slot.has_turn() && ctx.slot.has_released_next() {
            // After `failed_when`, the host has answered later probes as if the task had succeeded.
            ctx.slot.roll_back_later_steps();
        }
        result.rescued =
            failure::apply_failure(ctx, step, &outcome, runs_once || step.applies_to_whole_play());
    }
    if step.module() == "meta" {
        // As in Ansible, `meta` is not reported or counted unless it fails.
        if result.status == Status::Ok {
            let text = result.message.clone().unwrap_or_default();
            run.observer.observe(&Event::Meta {
                task: ctx.task_info.clone(),
                host: ctx.host.to_string(),
                text,
            });
            return true;
        }
        run.observer.observe(&Event::TaskStarted {
            task: ctx.task_info.clone(),
            host: ctx.host.to_string(),
        });
    }
    if step.module() != "meta" || result.is_failure() {
        statistics::count_result(run, ctx.host, short_name(&ctx.task.action.module), &result);
        ctx.record_if_unknown(&result);
    }
    let continues = !result.is_failure();
    run.observer.observe(&Event::TaskDone {
        task: ctx.task_info.clone(),
        host: ctx.host.to_string(),
        result: Arc::new(result),
    });
    continues
}

/// Stores the facts in a result for the host that they belong to.
fn store_facts(run: &Run, host: &str, outcome: &TaskOutcome) {
    let Some(facts) = &outcome.facts else { return };
    match &outcome.fact_owner {
        FactOwner::TaskHost => run.fleet.store_reported_facts(host, facts),
        // `set_fact`: values set by the user, which also become variables.
        FactOwner::Delegate(other) if !outcome.assignments.is_empty() => {
            run.fleet.add_facts(other, facts)
        }
        FactOwner::Delegate(other) => run.fleet.store_reported_facts(other, facts),
        FactOwner::Nobody => {}
    }
}

impl TaskContext<'_> {
    /// Returns true if the task runs on one host for the whole batch.
    fn runs_once(&self) -> bool {
        self.batch.is_linear() && self.bool_keyword_or("run_once", false).unwrap_or(false)
    }

    /// Runs the task for one loop item, or once if there is no loop: evaluates the condition,
    /// retries, and determines the outcome.
    async fn run_single(&self, scope: &HostScope) -> TaskOutcome {
        let scope = &scope.with_no_log(self.evaluate_no_log(scope));
        let outcome = self.run_and_redact(scope).await;
        TaskOutcome { hidden: outcome.hidden || scope.hidden, ..outcome }
    }

    /// Runs the task once, subject to its `when`, and redacts secrets in the outcome's messages. An
    /// unknown outcome counts as unchanged if the task is read-only or not selected by `--target`.
    async fn run_and_redact(&self, scope: &HostScope) -> TaskOutcome {
        if let Some(outcome) = offline::evaluate(self, scope, true) {
            return outcome;
        }
        if let Some(error) = crate::graph::check::invalid_boolean_keyword(self.task)
            .or_else(|| empty_delegate_error(self, scope))
        {
            return TaskOutcome::task_error(&error);
        }
        let work = pin!(async {
            let outcome = self.run_if_condition_holds(scope).await;
            self.describe_if_unexplained(scope, outcome)
        });
        let mut outcome = self.fail_if_target_unknown(self.track_call(None, work).await);
        if is_only_checked(self, scope) {
            self.discard_checked_changes(&mut outcome);
        }
        self.mark_failure_unknown(scope, &mut outcome);
        if self.run.mode.predicts_apply() {
            Box::pin(self.record_effect_on_answers(scope, &outcome)).await;
        }
        undefined::point_to_unused_file(self.run, &mut outcome);
        // Only a result that a host has returned names its delegate already.
        let is_reported =
            !outcome.changes.is_empty() || !matches!(outcome.status, Status::Ok | Status::Skipped);
        if is_reported && outcome.delegate.is_none() {
            outcome.delegate = changed_delegate(self, scope);
        }
        let diff = if outcome.status == Status::Skipped { None } else { self.evaluate_diff(scope) };
        apply_diff_keyword(&mut outcome.changes, diff);
        // Some modules return a diff even if none was requested.
        if let Some(returned) = outcome.value.get("diff").filter(|_| diff == Some(false)).cloned() {
            outcome.set_result_entry("diff", returned.into_secret());
        }
        self.redact_outcome(self.suppress_uncertain_changes(outcome))
    }

    /// Removes the changes that the apply will only report. The task still notifies its handlers.
    fn discard_checked_changes(&self, outcome: &mut TaskOutcome) {
        outcome.changes.clear();
        outcome.unreported.clear();
        if outcome.status == Status::Unknown
            && subject::module_may_change_host(short_name(&self.task.action.module))
        {
            outcome.status = Status::Ok;
        }
    }

    /// Stops reporting changes that are uncertain at plan time if the task declares that it changes
    /// nothing or is not selected by `--target`.
    fn suppress_uncertain_changes(&self, mut outcome: TaskOutcome) -> TaskOutcome {
        // A temporary file is a change unless `changed_when` overrides that.
        let is_transient = !self.run.mode.is_apply()
            && modules::registry::traits(short_name(&self.task.action.module))
                .returns_temporary_path;
        if outcome.status != Status::Unknown && !is_transient {
            return outcome;
        }
        if self.matches_no_target(&outcome.changes) {
            outcome.changed = Changed::No;
            outcome.changes.clear();
        } else if self.changes_nothing() {
            outcome.changed = Changed::No;
            outcome.suppress_changes();
        }
        outcome
    }

    /// Returns the fingerprints of a task's changes, if the run needs them.
    fn fingerprints(&self, outcome: &TaskOutcome) -> Vec<Vec<Fingerprint>> {
        // Under a reviewed plan, the changes have already been checked.
        let fingerprinter = self.run.options.fingerprinter.as_ref();
        fingerprinter
            .filter(|_| self.run.rules.reviewed_plan.get().is_none())
            .map(|fingerprinter| {
                fingerprinter.fingerprint_changes(&outcome.changes, outcome.hidden)
            })
            .unwrap_or_default()
    }

    /// Notifies observers of the task's unreported actions, if the run is a plan.
    fn emit_unreported_changes(&self, outcome: &TaskOutcome) {
        if !self.run.mode.is_plan() && !self.run.mode.will_be_applied() {
            return;
        }
        for UnreportedChange { change, unknown, delegate } in outcome.redacted_unreported() {
            let (task, host) = (self.task_info.clone(), self.host.to_owned());
            let is_triggered = self.is_triggered();
            let notice = Notice::Unreported { task, host, delegate, change, unknown, is_triggered };
            self.run.observer.notice(&notice);
        }
    }

    /// Redacts the secrets that were used to render a result's messages.
    fn redact_outcome(&self, outcome: TaskOutcome) -> TaskOutcome {
        let secrets = language::locks::lock(&self.scope.secrets);
        if secrets.is_empty() || outcome.has_no_messages() {
            return outcome;
        }
        let mut redactor = Redactor::of(secrets.iter(), self.run.templates.vault());
        if let Some(action) = &*language::locks::lock(&self.latest_redactor) {
            redactor = redactor.with_public_text_of(action);
        }
        outcome.redacted(|text| redactor.redact_text(text))
    }

    /// Returns the outcome for a false condition. The task's resources are not pruned.
    pub(crate) fn skipped_by_condition(&self, condition: Option<String>) -> TaskOutcome {
        self.record_false_condition();
        TaskOutcome::skipped(condition)
    }

    /// Evaluates `when` and, if it is true, runs the task with its retries. If the condition is
    /// unknown at plan time, so is the outcome.
    async fn run_if_condition_holds(&self, scope: &HostScope) -> TaskOutcome {
        let is_meta = short_name(&self.task.action.module) == "meta";
        match self.evaluate_when(&self.scope_with_earlier_items(scope)) {
            Ok((Condition::True, _)) if self.may_not_be_notified => {
                return self
                    .plan_possible_run(
                        scope,
                        "runs only if a task that notifies it changes something".into(),
                        true,
                    )
                    .await;
            }
            Ok((Condition::True, _)) => {}
            Ok((Condition::False, _)) if is_meta => {
                if let Some(returns) = action::meta::skipped_result(self) {
                    return TaskOutcome::of(
                        ActionResult { status: Status::Skipped, ..ActionResult::ok(returns) },
                        self.register_name(),
                    );
                }
                let warning = Diagnostic::input(
                    "this `meta` action does not support conditions: it runs regardless of `when`",
                );
                self.run.warn(warning.at(&self.task.place));
            }
            // The loop records which items it skipped.
            Ok((Condition::False, condition)) if self.task.looped.is_some() => {
                return TaskOutcome::skipped(condition);
            }
            Ok((Condition::False, condition)) => return self.skipped_by_condition(condition),
            Ok((Condition::Unknown(cause), _)) => {
                if let Some(outcome) = Box::pin(self.run_as_expected(scope)).await {
                    return outcome;
                }
                return self
                    .plan_possible_run(
                        scope,
                        self.wait_for_unknown("may run: its condition depends on", &cause),
                        true,
                    )
                    .await;
            }
            Err(error) => {
                return TaskOutcome::task_error(
                    &error.with_ansible_context("A 'when' expression failed"),
                );
            }
        }
        self.run_with_retries(scope).await.unwrap_or_else(|error| TaskOutcome::task_error(&error))
    }
}

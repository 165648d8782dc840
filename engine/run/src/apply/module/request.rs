//! Builds a request to a host, sends it when allowed, and processes the response.

use super::check_mode::{is_only_checked, may_change_host};
use super::environment::render_environment;
use super::target::changed_delegate;
use super::{
    ContentDisplay, abandoned_waves, controller_files, external, http, journal, live_output,
    possible_removals, resumed_checks, revert_after, rules,
};
use crate::apply::context::missing_handlers;
use crate::apply::context::probes::Probe;
use crate::apply::context::review::Attempt;
use crate::apply::context::{TaskContext, calls};
use crate::apply::outcome::disclosure::record_private_content;
use crate::apply::run::connection_options::Target;
use crate::apply::run::package_tasks::can_batch_packages;
use crate::apply::run::records::ledger::stable_task_id;
use crate::apply::run::redaction::Redactor;
use crate::apply::run::review::Reviewer;
use crate::vars::HostScope;
use crate::vars::prediction::{Restriction, mark_depends_on_check_mode, mark_result_as_predicted};
use contract::module::{Effects, Module};
use host::processes::background::ASYNC_WRAPPER_MODULE;
use host::unstable::Precondition;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::yaml::Data;
use plan::event::Event;
use protocol::arguments::FromValue;
use protocol::change::{Action, Change};
use protocol::ledger::TaskMetadata;
use protocol::messages::{JournalStep, Response, Status};
use protocol::value::{Map, Value};
use protocol::wire::{Completion, Encoded, Mode, Permission, Request, Secrets};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use transport::ConnectionKind;

/// Returns the playbook directory as the working directory if the task runs on the controller.
/// Otherwise returns `None`, which means the login directory.
pub(crate) fn working_directory(ctx: &TaskContext<'_>, target: &Target) -> Option<PathBuf> {
    let is_local = matches!(target.connection.kind, ConnectionKind::Local);
    // The directory is empty if the playbook was given as a bare file name.
    is_local
        .then(|| std::path::absolute(Path::new(".").join(&ctx.batch.instance.dir)).ok())
        .flatten()
}

/// Sends a module call to the host and waits for the response.
pub(crate) async fn send_request(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    target: &Target,
    module: &str,
    args: Map,
    display: &ContentDisplay,
) -> Result<Response> {
    let step = journal::build_step(ctx, scope, module, &args)?;
    let executes_in_plan =
        ctx.run.mode.predicts_apply() && target.user.is_some() && may_change_host(ctx, scope)?;
    let args_to_simulate = executes_in_plan.then(|| args.clone());
    match (
        send_with_journal_step(ctx, scope, target, module, args, display, step).await,
        args_to_simulate,
    ) {
        // An earlier task may create the user. Check mode would fail here, so the task is only
        // simulated.
        (Err(error), Some(args)) if error.kind == Kind::NoUser => {
            mark_depends_on_check_mode();
            Box::pin(send_with_journal_step(ctx, scope, target, module, args, display, None)).await
        }
        (response, _) => response,
    }
}

/// Sends a module call with the given journal entry (`None` for none), and returns the response
/// with secrets redacted.
pub(crate) async fn send_with_journal_step(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    target: &Target,
    module: &str,
    args: Map,
    display: &ContentDisplay,
    step: Option<Box<JournalStep>>,
) -> Result<Response> {
    let placeholder_cause = display.placeholder_cause.as_ref();
    let has_secret_placeholders = placeholder_cause.is_some_and(Value::has_secret);
    let placeholder_cause = placeholder_cause.map(|cause| cause.reveal().to_string());
    let mut step = ctx.run.records.journal.reserve(step);
    report_escalation(ctx, target)?;
    let timeout = ctx.timeout(scope)?.map_or(0, |limit| limit.as_secs());
    let traits = playbook::controller_actions::traits(module);
    // An external module's arguments determine whether it may change anything.
    let selected_resources = ctx.targeted_resources_on(target).map(|selected_resources| {
        if traits.runs_external_module { Vec::new() } else { selected_resources }
    });
    // Rendered first, because a plan does not execute a task whose environment depends on
    // `ansible_check_mode`.
    let (mut environment, environment_secrets) = render_environment(ctx, scope)?;
    // Even with `check_mode: false`, a plan gains nothing from running these for real, and they
    // would miss the changes of earlier tasks.
    let is_simulated = ctx.run.mode.predicts_apply()
        && (traits.returns_temporary_path || only_reads_own_host(module));
    let live = may_change_host(ctx, scope)?
        && !(traits.runs_external_module && selected_resources.is_some())
        && !is_simulated;
    if traits.ignores_home_variable {
        environment.retain(|(name, _)| name != "HOME");
    }
    // Even a plan must record declarations, in order to find orphans and conflicts with other
    // projects.
    let conditional_task = calls::conditional_task();
    let should_record = if ctx.run.mode.is_apply() {
        live
    } else {
        conditional_task.is_none()
            && !ctx.run.options.uses_ansible_behaviour
            && ctx.bool_keyword("check_mode").is_ok_and(|check_mode| !check_mode)
    };
    let recording_host = ctx.run.recording_host(ctx.host, target);
    let machine = recording_host.unwrap_or(ctx.host);
    let record = if should_record {
        journal::ledger_record(ctx, module, &args, scope.hidden || !environment_secrets.is_empty())
            .map(|record| TaskMetadata { host: machine.to_owned(), ..record })
    } else {
        None
    };
    let redactor =
        Arc::new(Redactor::for_task(&args, &environment_secrets, ctx.run.templates.vault()));
    if !scope.hidden && args.values().chain(&environment_secrets).any(Value::has_secret) {
        ctx.run.host_secrets.remember_values(
            ctx.host,
            &Redactor::for_secret_parts(
                args.values().chain(&environment_secrets),
                ctx.run.templates.vault(),
            ),
        );
    }
    let may_write_on_host =
        !modules::registry::is_read_only(module) || http::saves_response(module, &args);
    let may_change_server = http::may_change_server(module, &args);
    let may_declare = !ctx.task_info.handler
        && !modules::registry::is_read_only(module)
        && !traits.declares_nothing;
    let is_recorded = record.is_some() && module != ASYNC_WRAPPER_MODULE;
    if may_declare && is_recorded {
        ctx.run.records.ledger_usage.record_task(ctx.host, &ctx.task_info.name, target);
    }
    let secret = scope.hidden || has_secret_placeholders || args.values().any(Value::has_secret);
    let guard = revert_after::rollback_timer(ctx, scope)?;
    let is_only_checked = is_only_checked(ctx, scope);
    let is_declared_read_only = !live
        && ctx
            .task
            .changed_when
            .as_ref()
            .is_some_and(|node| matches!(node.data(), Data::Bool(false)));
    // The apply does not run a task with `check_mode: true`, so there is nothing to observe.
    let is_observable =
        ctx.run.mode.predicts_apply() && ctx.bool_keyword("check_mode").is_ok_and(|is_set| !is_set);
    if is_observable
        && is_declared_read_only
        && traits.only_runs_program
        && traits.starts_process
        && ctx.task.register.is_some()
    {
        ctx.run.progress.record_observable_command();
    }
    // The output of a command that may not run, or runs with other variables, is of no use.
    let is_other_command = conditional_task.is_some() || calls::has_unknown_environment();
    let is_declared_change = (ctx.task.changed_when.as_ref())
        .is_some_and(|node| matches!(node.data(), Data::Bool(true)))
        || !is_declared_read_only && (ctx.task_info.handler || ctx.task.background.is_some());
    let is_observed = ctx.run.options.observes
        && is_observable
        && !(traits.only_runs_program
            && traits.starts_process
            && (is_other_command || is_declared_change));
    let arguments_text = if ctx.run.mode.is_apply() || live || is_declared_read_only {
        None
    } else {
        controller_files::ArgumentsText::of(target, module, &args)
    };
    let reviewer = if live { request_reviewer(ctx, scope, module, &args, &redactor) } else { None };
    let (mode, permission) = match (live, ctx.run.mode.is_apply()) {
        (true, true) => (Mode::Apply, Permission::Any),
        (true, false) => (Mode::ApplyDuringPlan, Permission::Any),
        (false, false) if !ctx.run.options.uses_ansible_behaviour => {
            (Mode::Plan { is_declared_read_only }, Permission::ReadOnly)
        }
        (false, _) => (Mode::Check { is_declared_read_only }, Permission::ReadOnly),
    };
    let source = record
        .as_ref()
        .map(|_| Encoded::new(&ctx.task_source(scope, machine, &args, &environment)));
    let args = args.into_iter().map(|(k, v)| (k, v.reveal_deep())).collect();
    let written_name =
        ctx.task.name.as_ref().and_then(|name| name.as_str()).unwrap_or(&ctx.task.action.module);
    let is_named = playbook::short_name(written_name) != playbook::short_name(module);
    let mut request = Box::new(Request {
        task_id: stable_task_id(ctx.host, &ctx.task_info.name, is_named, &ctx.task_info.place),
        is_before_any_change: !ctx.run.mode.is_apply()
            && ctx.run.progress.has_no_possible_effects(),
        observes: is_observed,
        is_only_checked,
        summarises_trees: matches!(mode, Mode::Plan { .. })
            && selected_resources.is_none()
            && guard.is_none()
            && !ctx.run.options.lists_as_released,
        conditional_task: conditional_task.clone(),
        environment,
        directory: working_directory(ctx, target),
        timeout_seconds: timeout,
        notified_handlers: if live && !ctx.is_repeated_check {
            ctx.handlers_to_record(scope, step.step().is_some())
        } else {
            Vec::new()
        },
        source,
        role: record.as_ref().and(ctx.inherited.role.as_ref()).map(|role| role.name.clone()),
        record,
        has_secrets: secret,
        is_result_unused: ctx.task.register.is_none()
            && !ctx.task.reads_own_results
            && !ctx.run.observer.is_curious(),
        targets: selected_resources,
        // Enables the lockout guard, unless `revert_after` already protects the task.
        access_backup_id: if (live || !ctx.run.mode.is_apply()) && guard.is_none() {
            ctx.lockout_rollback_id(scope, &target.connection)?
        } else {
            None
        },
        rollback_timer: guard,
        step: step.step(),
        placeholder_cause,
        redacted_content: display.redacted.clone(),
        ..Request::for_module(ctx.run.new_request_id(), module, args, mode, permission)
    });
    if request.record.as_ref().is_some_and(|record| record.secret) {
        request.secrets = Secrets::new(redactor.secret_strings(), scope.hidden);
    }
    if traits.gathers_standard_facts || traits.runs_external_module {
        request.python_candidates = super::python_choice::python_candidates(ctx, scope, target);
    }
    if ctx.batch.is_for_former_host() && (traits.manages_service || traits.controls_systemd_units) {
        request.precondition = Some(Encoded::new(&Precondition::ServiceIsRunning));
    }
    request.secrets.hides_diff = ctx.evaluate_diff(scope) == Some(false);
    let is_delegated = target.connection.host != ctx.host;
    if live && recording_host.is_some() && may_write_on_host {
        // A loop over `delegate_to` is the usual way to restart members one by one without `serial`.
        let is_delegated_service =
            target.delegate.is_some() && (traits.manages_service || traits.defines_systemd_unit);
        let throttle = throttle_limit(ctx, scope)?.or(is_delegated_service.then_some(1));
        if throttle.is_some() {
            ctx.batch.is_throttled.store(true, Ordering::Relaxed);
        }
        let wave = ctx.batch.wave(throttle);
        ctx.run.keep_undo_data(machine, wave.into_iter().collect(), &mut request);
    }
    let throttle = throttle_semaphore(ctx, scope)?;
    if let Some(log) = ctx.run.options.call_log.as_ref().filter(|_| throttle.is_some()) {
        language::locks::lock(&log.throttled).insert(ctx.task_info.path.clone());
    }
    let _throttle_permit = match &throttle {
        Some(semaphore) => semaphore.acquire().await.ok(),
        None => None,
    };
    if let Some(step) = request.step.as_deref().filter(|_| ctx.batch.has_serial()) {
        Box::pin(abandoned_waves::enter(ctx, target, step)).await?;
    }
    if live && ctx.run.is_resumed_apply() && !ctx.is_repeated_check {
        Box::pin(resumed_checks::before_request(ctx, target, &request)).await?;
    }
    let _package_prediction = (!ctx.run.mode.is_apply()
        && !live
        && !ctx.run.options.disables_optimizations
        && can_batch_packages(module, ctx.inherited))
    .then(|| {
        let (run, host, module) = (ctx.run.clone(), ctx.host.to_owned(), module.to_owned());
        ctx.run.remotes.later_packages().register(request.id, move || {
            run.package_tasks.predict_packages(&run.fleet, &run.templates, &host, &module)
        })
    });
    if let Some(reviewer) = &reviewer {
        let subject = ctx
            .task
            .looped
            .as_ref()
            .and_then(|_| Attempt::current())
            .map(|attempt| attempt.subject);
        reviewer.restrict(&mut request, subject.as_deref());
    }
    ctx.attach_notifier(&mut request);
    if may_write_on_host {
        rules::attach_protection(ctx, target, &mut request)?;
    }
    // After the change, the corrected task would have nothing to do, and would notify no handler.
    let handler_error =
        missing_handlers::error_after_change(ctx, scope).filter(|_| reviewer.is_none());
    let is_forbidden = handler_error.is_some() && live && request.rollback_timer.is_none();
    if is_forbidden {
        request.permission = Permission::ReadOnly;
    }
    let _live_output = live_output::follow(ctx, scope, &mut request, &redactor);
    let result = match reviewer {
        Some(reviewer) => {
            Box::pin(reviewer.await_with_review(
                request.id,
                send_in_order(ctx, scope, target, request),
                || ctx.start(),
            ))
            .await
        }
        None => send_in_order(ctx, scope, target, request).await,
    };
    if let (Some(error), Ok(Completion { response, .. })) = (handler_error, &result) {
        if is_forbidden && matches!(response.status, Status::Refused) {
            ctx.run.stop_with_error(error);
            let summary =
                "the task did not run, because the handler that it notifies does not exist";
            return Err(Box::new(Diagnostic::input(summary)));
        }
        if response.changes.is_empty() && matches!(response.status, Status::Done) {
            ctx.run.warn(missing_handlers::as_warning(error));
        }
    }
    match &result {
        Ok(Completion { response, .. }) if !matches!(response.status, Status::Refused) => {
            step.take().into_iter().for_each(|step| {
                ctx.run.records.journal.record_response(step, target, module, response)
            });
        }
        Err(error) if error.kind != Kind::Unknown => {
            drop(step.take());
            ctx.run.check_login_if_connection_lost(&target.connection.host, error);
        }
        // The request was sent too early and will be sent again.
        _ => {}
    }
    // The host records nothing for a task that fails, runs in check mode or runs in the background,
    // even if the run continues.
    let has_failed = match &result {
        Ok(Completion { response, .. }) => {
            matches!(response.status, Status::Failed(_) | Status::Unknown(_))
        }
        Err(error) => error.kind != Kind::Unknown,
    };
    let may_be_lost = result.as_ref().is_ok_and(|completion| completion.is_unjournalled);
    // The delegate may be the same machine. Its ledger then contains the task although the host's
    // own agent did not run it.
    if may_declare && (has_failed || !is_recorded || may_be_lost || is_delegated) {
        ctx.record_unevaluated();
    }
    let Completion {
        mut response,
        undo_failure,
        uses_planned_state,
        has_observed_write,
        idle_removals,
        ..
    } = result?;
    if has_observed_write && !ctx.run.options.lists_as_released {
        calls::mark_as_writing();
    }
    if ctx.run.mode.is_plan() && !live && !is_only_checked {
        possible_removals::list(ctx, scope, &redactor, idle_removals);
    }
    if !live && ctx.run.mode.predicts_apply() {
        mark_result_as_predicted(restriction_for_result(module, &response, uses_planned_state));
    }
    if is_observed && traits.only_runs_program && traits.starts_process && !live {
        // A plan lists its warnings apart from the tasks.
        let name = &ctx.task_info.name;
        response.warnings.iter_mut().for_each(|text| *text = format!("{name}: {text}"));
    }
    if live && machine != ctx.host && may_write_on_host {
        let has_changed = response.changes.iter().any(|change| !change.may_be_no_op());
        ctx.run.records.ledger_usage.record_received_task(machine, has_changed);
    }
    rules::record_protection_refusal(ctx, &response);
    if live {
        ctx.run.check_checkout_early(ctx.host).await;
    }
    ctx.run.check_undo_data(ctx.host, &ctx.task_info.name, undo_failure);
    let has_sent_write = may_change_server && !matches!(response.status, Status::Skipped);
    if live
        && (has_sent_write || response.changes.iter().any(|change| change.action == Action::Run))
    {
        ctx.run.record_command(ctx.host, &ctx.task_info.name);
    }
    if live && module == ASYNC_WRAPPER_MODULE {
        ctx.run.record_irreversible(
            ctx.host,
            &ctx.task_info.name,
            "background tasks are not undone",
        );
    } else if live
        && recording_host.is_none()
        && response.changes.iter().any(|change| !change.may_be_no_op())
    {
        ctx.run.record_irreversible(
            ctx.host,
            &ctx.task_info.name,
            "delegated tasks are not undone on hosts outside the inventory",
        );
    }
    if let Some(origin) = &conditional_task {
        controller_files::record_possible_changes(target, origin, &response);
    } else if !ctx.run.mode.is_apply() && !live && !is_only_checked {
        controller_files::record_planned_changes(ctx, target, arguments_text, secret, &response)
            .await;
    }
    if live && ctx.run.mode.predicts_apply() {
        response
            .changes
            .iter_mut()
            .filter(|change| change.action != Action::Run)
            .for_each(mark_as_made_by_plan);
    }
    // The task changed login access, which the lockout guard must verify.
    if response.access {
        ctx.run.access_changes.record(&target.connection, target.user.as_ref());
    }
    record_private_content(&mut response.returns);
    redactor.redact_response(&mut response);
    // The values of a `no_log` task may legitimately appear elsewhere.
    if !scope.hidden && !response.changes.is_empty() {
        ctx.run.host_secrets.remember_arguments(ctx.host, &redactor);
    }
    Ok(response)
}

/// Returns the restriction for the tasks that depend on a simulated module's result, which check mode
/// may not share.
fn restriction_for_result(
    module: &str,
    response: &Response,
    uses_planned_state: bool,
) -> Restriction {
    let traits = modules::registry::traits(module);
    // Check mode skips commands, so they neither have output nor report a change.
    let is_command = traits.only_runs_program && !response.changes.is_empty();
    if is_command || uses_planned_state && only_reads_own_host(module) {
        Restriction::NoExecution
    } else if uses_planned_state || traits.sends_http_request {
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

/// Returns true if a module only reads the state of its host.
fn only_reads_own_host(module: &str) -> bool {
    let is_local = |module: &Module| module.effects == Effects::Local || module.tells_facts;
    modules::registry::is_read_only(module) && modules::registry::find(module).is_some_and(is_local)
}

/// Returns the reviewer that restricts a live request, or `None` if the request needs no approval.
fn request_reviewer<'a>(
    ctx: &'a TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    args: &Map,
    redactor: &Arc<Redactor>,
) -> Option<Reviewer<'a>> {
    if modules::registry::is_read_only(module) || modules::registry::traits(module).not_reviewed {
        return None;
    }
    let mut reviewer = ctx.reviewer(scope)?;
    reviewer.redactors.insert(0, redactor.clone());
    reviewer.delegate = changed_delegate(ctx, scope);
    let (module, args) = match args
        .get("module")
        .and_then(Value::as_str)
        .zip(args.get("args").and_then(Value::as_map))
    {
        Some(job) if module == ASYNC_WRAPPER_MODULE => job,
        _ => (module, args),
    };
    // An external module is approved as a whole. If the plan does not list it, the agent first runs
    // it in check mode.
    let is_listed = |call| {
        reviewer
            .to_plan_row(vec![call])
            .changes
            .iter()
            .any(|call| reviewer.review().lists_external_module(call))
    };
    if modules::registry::traits(module).runs_external_module
        && is_listed(external::call_as_change(args))
        && !reviewer.is_call_unreviewed()
    {
        return None;
    }
    Some(reviewer)
}

/// Returns the error of a task that was prepared speculatively, and must be prepared again.
pub(super) fn too_early_error() -> Box<Diagnostic> {
    Box::new(Diagnostic::new(Kind::Unknown, "earlier tasks have not finished"))
}

/// Sends the request as soon as allowed, and accepts the response once all earlier steps have
/// finished.
async fn send_in_order(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    target: &Target,
    mut request: Box<Request>,
) -> Result<Completion> {
    if let Some(guard) = request.rollback_timer.clone().filter(|_| request.is_live()) {
        if !ctx.start().await {
            return Err(too_early_error());
        }
        let _permit = ctx.slot.acquire_fork_permit(&ctx.run.limits.forks).await;
        ctx.run.guard_revocations(target, &mut request).await?;
        return Box::pin(revert_after::run(ctx, target, *request, &guard)).await;
    }
    // Its refusal is final, unlike that of a request that was only sent too early.
    let is_forbidden = request.is_probe();
    let may_release_next = ctx.may_release_next();
    if !ctx.may_send(scope) {
        return Err(too_early_error());
    }
    let send_guard = ctx.send_lock.lock().await;
    ctx.slot.wait_for_route(&target.connection, target.user.as_ref()).await;
    let permit = ctx.slot.acquire_fork_permit(&ctx.run.limits.forks).await;
    // The guard may start the agent, so it waits for the same conditions as the request.
    if !ctx.may_send(scope) {
        return Err(too_early_error());
    }
    let guarded = ctx.run.guard_revocations(target, &mut request).await;
    // Decide this before calling `may_send`, which accounts for every earlier change once the turn
    // is open.
    let is_probe = request.is_live() && ctx.may_only_probe();
    if !ctx.may_send(scope) {
        return Err(too_early_error());
    }
    let probe = is_probe.then(|| ctx.probes.begin());
    if is_probe {
        request.permission = Permission::ReadOnly;
    }
    let is_live = request.is_live();
    // The interrupted run may have discarded its last probes, so they are always repeated.
    request.are_probes_outdated = is_live && request.step.as_ref().is_some_and(|step| step.resumes);
    // Without a queue position, the agent neither resolves packages ahead of time nor reuses cached
    // query results.
    request.queue_position = (target.delegate.is_none()
        && !ctx.run.options.disables_optimizations
        && !ctx.is_repeated_check)
        .then(|| ctx.queue_position());
    tracing::debug!(host = ctx.host, task = %ctx.task.place, read_only_probe = is_probe, "releasing a task to its host");
    let (remotes, user) = (&ctx.run.remotes, target.user.as_ref());
    let sent_request = match guarded {
        Ok(()) => remote::unstable::send_request(remotes, &target.connection, user, request).await,
        Err(error) => Err(error),
    };
    if let Ok(sent_request) = &sent_request {
        scope.pending.iter().for_each(|pending| pending.set_sent());
        ctx.slot.set_remote(target.delegate.is_none() && !sent_request.is_local);
        ctx.record_item_sent(may_release_next);
    }
    drop(send_guard);
    let await_response = async {
        let response = match sent_request {
            Ok(sent_request) => sent_request.wait().await,
            Err(error) => Err(error),
        };
        // Release the permit before the step commits. Otherwise hosts waiting for their turn would
        // stop the others from reaching it.
        drop(permit);
        probe
            .into_iter()
            .filter(|_| {
                !response.as_ref().is_ok_and(|done| matches!(done.response.status, Status::Refused))
            })
            .for_each(Probe::mark_accepted);
        response
    };
    let (has_started, response) = futures::join!(ctx.start(), await_response);
    if !has_started {
        return Err(too_early_error());
    }
    match response.as_ref().map(|completion| &completion.response.status) {
        Ok(Status::Refused) if !is_forbidden => ctx.set_refused(),
        Ok(Status::Failed(_)) | Err(_) => {
            tracing::debug!(host = ctx.host, task = %ctx.task.place, "the request failed; rolling back later speculative tasks");
            ctx.slot.roll_back_later_steps();
        }
        Ok(_) => {}
    }
    let is_unchanged = matches!(&response, Ok(Completion { response, .. }) if response.changes.is_empty() && !matches!(response.status, Status::Failed(_)));
    if ctx.run.mode.is_apply() && is_live && !is_probe && !is_unchanged {
        ctx.slot.record_change();
    }
    response
}

/// With `-vvv`, prints the privilege escalation command.
fn report_escalation(ctx: &TaskContext<'_>, target: &Target) -> Result<()> {
    if let Some(user) = target.user.as_ref().filter(|_| ctx.run.fleet.options.verbosity > 2) {
        let line = remote::escalation::Escalation::new(ctx.host, user)?.command_line();
        let text = format!("<{}> EXEC {line}", ctx.host);
        ctx.run.observer.observe(&Event::Message { host: ctx.host.to_string(), text });
    }
    Ok(())
}

/// Returns the semaphore for `throttle`, which limits how many hosts run the task at once.
pub(crate) fn throttle_semaphore(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
) -> Result<Option<Arc<tokio::sync::Semaphore>>> {
    let max_hosts = throttle_limit(ctx, scope)?;
    Ok(max_hosts.map(|max_hosts| ctx.run.limits.throttle(ctx.task_info.id, max_hosts)))
}

/// Evaluates `throttle`. Returns `None` if there is no limit.
fn throttle_limit(ctx: &TaskContext<'_>, scope: &HostScope) -> Result<Option<usize>> {
    let Some(node) = ctx.inherited.innermost_keyword("throttle") else { return Ok(None) };
    let value = ctx.unset_if_unknown(ctx.render_keyword(node, "throttle", scope).map(Some));
    let value = value.map_err(|e| {
        let message =
            format!("Failed to convert the throttle value to an integer: {}", e.ansible_message());
        Box::new(e.with_ansible_message(message))
    })?;
    let Some(value) = value else { return Ok(None) };
    let max_hosts = f64::from_value(&value).map_err(|reason| {
        let message = format!("Failed to convert the throttle value to an integer: invalid literal for int() with base 10: '{value}'");
        Box::new(Diagnostic::input(format!("`throttle` {reason}")).at(node.place()).with_ansible_message(message))
    })? as usize;
    Ok((max_hosts > 0).then_some(max_hosts))
}

//! Fills in the `Preflight` of an offline run.

use super::conditions::UnknownConditions;
use super::{render_arguments_leniently, unknown_outcome};
use crate::apply::action::recording::reports_facts;
use crate::apply::context::TaskContext;
use crate::apply::module::arguments::content::{ModuleCall, may_send_content, prepare};
use crate::apply::module::subject::module_may_change_host;
use crate::apply::module::target::{changed_delegate, resolve_target};
use crate::apply::outcome::TaskOutcome;
use crate::declarations::Collector;
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Kind};
use plan::event::Changed;
use playbook::{is_builtin_module, short_name};
use transport::ConnectionKind;

fn add_barrier(ctx: &TaskContext<'_>, collector: &Collector) {
    collector.update_preflight(|found| found.add_barrier(ctx.host, &ctx.task_info.place));
}

/// Records an include whose tasks are unknown.
pub(super) fn note_unknown_include(ctx: &TaskContext<'_>) {
    if let Some(collector) = ctx.run.mode.collector() {
        add_barrier(ctx, collector);
    }
}

/// Records a task that only affects the run, if an apply may continue differently after it.
pub(super) fn note_control_flow(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    collector: &Collector,
    is_certain: bool,
) {
    let is_barrier = match short_name(&ctx.task.action.module) {
        // The playbook may intend the earlier tasks to run.
        "fail" => is_certain,
        "meta" => !is_certain && !ctx.task.own,
        "add_host" | "group_by" => {
            let (args, _) = render_arguments_leniently(ctx, scope);
            !is_certain || args.values().any(|value| value.first_unknown().is_some())
        }
        _ => false,
    };
    if is_barrier {
        add_barrier(ctx, collector);
    }
}

/// Evaluates a task that acts on a host. If the task is certain to run, its arguments and the files
/// that it sends are checked as in an apply.
pub(super) fn evaluate(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    collector: &Collector,
    condition_error: Option<Box<Diagnostic>>,
    is_certain: bool,
) -> TaskOutcome {
    let module = short_name(&ctx.task.action.module);
    let (args, error) = render_arguments_leniently(ctx, scope);
    let content_error = || {
        if !may_send_content(module) || args.values().any(|value| value.first_unknown().is_some()) {
            return None;
        }
        match prepare(ctx, scope, module, args) {
            Ok(ModuleCall::MissingTemplate(error)) | Err(error) => Some(error),
            Ok(ModuleCall::Ready { .. } | ModuleCall::Unknown(_)) => None,
        }
    };
    if is_certain
        && let Some(error) = condition_error.or(error).or_else(content_error)
        && error.kind != Kind::Unknown
    {
        return TaskOutcome::task_error(&error);
    }
    let target = resolve_target(ctx, scope).ok();
    let remote_target =
        target.filter(|target| !matches!(target.connection.kind, ConnectionKind::Local));
    if let Some(target) = remote_target.as_ref().filter(|_| module != "raw") {
        let host = target.delegate.as_deref().unwrap_or(ctx.host);
        collector.update_preflight(|found| found.add_agent_host(host));
    }
    let may_write_controller_files = remote_target.is_none() && module_may_change_host(module)
        || playbook::controller_actions::traits(module).writes_controller_files
        || changed_delegate(ctx, scope).as_deref() == Some("localhost");
    // Another module may return any variable as a fact.
    if may_write_controller_files || !is_builtin_module(module) {
        add_barrier(ctx, collector);
    }
    let changed = if ctx.changes_nothing() { Changed::No } else { Changed::Unknown };
    let outcome = unknown_outcome(ctx, changed, 0);
    if reports_facts(module) {
        super::variables::store_outcome_facts(ctx, scope, &outcome);
    }
    outcome
}

/// Records a task's failure, if an apply is certain to have it too. `message` is redacted.
pub(super) fn note_failure(ctx: &TaskContext<'_>, outcome: &TaskOutcome, message: &str) {
    let collector = ctx.run.mode.collector();
    let Some(collector) = collector.filter(|collector| collector.is_preflight()) else { return };
    // An apply may get other answers to the prompts.
    let is_certain = ctx.batch.instance.prompted.is_empty()
        && !ctx.inherited.handler
        && ctx.task.failed_when.is_none()
        && UnknownConditions::of(ctx, &ctx.scope, false).is_empty();
    if !is_certain {
        return add_barrier(ctx, collector);
    }
    let error = match outcome.problem.as_deref().filter(|_| !outcome.hidden) {
        Some(problem) => problem.clone(),
        None => Diagnostic::input(message).at(&ctx.task.place),
    };
    collector.update_preflight(|found| found.add_failure(ctx.host, error));
}

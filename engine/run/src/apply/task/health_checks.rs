//! Recognises the tasks that check a system's health, and runs them again for a resumed run.

use crate::apply::context::TaskContext;
use crate::apply::outcome::TaskOutcome;
use crate::apply::run::Run;
use crate::apply::run::host_queue::{QueueSlot, QueueSnapshot};
use crate::apply::run::replayed_checks::{
    Assignments, CallEffects, CheckKind, HostChecks, Impact, ReplayedTask,
};
use crate::graph::Step;
use contract::module::Effects;
use futures::future::BoxFuture;
use language::diagnostic::{Diagnostic, Result};
use language::yaml::{Data, Node};
use plan::event::{Changed, Event, Status};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::OnceCell;

pub(super) fn is_retried(ctx: &TaskContext<'_>) -> bool {
    ctx.task.until.is_some() || ctx.task.retries.is_some()
}

fn is_false(keyword: Option<&Node>) -> bool {
    keyword.is_some_and(|node| matches!(node.data(), Data::Bool(false)))
}

/// Classifies a task that has called a module.
pub(super) fn query_kind(
    ctx: &TaskContext<'_>,
    module: &str,
    calls: &CallEffects,
) -> Option<CheckKind> {
    let CallEffects { has_http_write, names_resource, .. } = *calls;
    let (definition, traits) = (modules::registry::find(module), modules::registry::traits(module));
    if ctx.task.background.is_some() || definition.is_some_and(|module| module.tells_facts) {
        return None;
    }
    let failed_when = ctx.task.failed_when.as_ref();
    let has_condition = failed_when.is_some() && !is_false(failed_when);
    let reads_others = definition.is_some_and(|module| module.effects == Effects::World);
    if modules::registry::is_read_only(module) && !has_http_write {
        let is_check = traits.is_health_check || is_retried(ctx) || reads_others || has_condition;
        return is_check.then_some(CheckKind::Query);
    }
    // A task that manages a resource could revert what a later task has done to it.
    let may_be_query = traits.declares_nothing
        || traits.only_runs_program
        || definition.is_none()
        || reads_others && !names_resource;
    if !is_false(ctx.task.changed_when.as_ref()) || !may_be_query {
        return None;
    }
    let runs_in_plans = is_false(ctx.inherited.innermost_keyword("check_mode"));
    if runs_in_plans {
        return Some(CheckKind::Query);
    }
    if calls.has_certain_http_write {
        return None;
    }
    if is_retried(ctx) {
        return Some(CheckKind::RetriedQuery);
    }
    (!has_http_write || has_condition).then_some(CheckKind::PossibleQuery)
}

/// In a resumed apply, records a finished task as part of a check, or as a change that followed the
/// earlier checks. Call it before the task's variables are set.
pub(super) fn record_task(ctx: &TaskContext<'_>, step: &Arc<Step>, outcome: &TaskOutcome) {
    if !ctx.run.is_resumed_apply() {
        return;
    }
    let checks = &ctx.run.replayed_checks;
    let (calls, follows_query) =
        checks.with_host(ctx.host, |host| (std::mem::take(&mut host.current_task), host.is_open));
    let kind = match step.module() {
        _ if outcome.status == Status::Failed => None,
        "assert" | "fail" => follows_query.then_some(CheckKind::Assertion),
        "set_fact" => follows_query.then_some(CheckKind::Assignment),
        module if outcome.is_replayed => query_kind(ctx, module, &calls),
        _ => None,
    };
    let Some(kind) = kind else {
        if outcome.is_replayed
            && (calls.has_http_write || !modules::registry::is_read_only(step.module()))
        {
            let impact = match outcome.changed {
                Changed::No if !calls.has_http_write && ctx.task.changed_when.is_none() => {
                    Impact::None
                }
                _ if calls.causes_downtime => Impact::Downtime,
                _ => Impact::Change,
            };
            checks.with_host(ctx.host, |host| host.record_other_task(impact));
            if ctx.runs_once() && impact != Impact::None {
                update_hosts(ctx, HostChecks::record_shared_change);
            }
        }
        return;
    };
    let traits = modules::registry::traits(step.module());
    let is_hidden_command = kind == CheckKind::PossibleQuery
        && (traits.runs_command || traits.only_runs_program || calls.has_http_write);
    let is_plain_request = traits.is_health_check && !calls.has_http_write;
    let is_fatal = ctx.bool_keyword_or("any_errors_fatal", ctx.run.options.any_errors_fatal);
    let stops_all_hosts = is_fatal.is_ok_and(|is_set| is_set)
        || ctx.batch.max_fail_percentage == Some(0.0)
        || ctx.batch.size() == 1;
    let task = Arc::new(ReplayedTask {
        needs_serial: outcome.is_replayed && !is_plain_request && !is_retried(ctx),
        is_preflight: stops_all_hosts && !ctx.batch.has_serial(),
        kind,
        batch: ctx.batch.clone(),
        step: step.clone(),
        info: ctx.task_info.clone(),
        host: ctx.host.to_owned(),
        scope: ctx.scope.detached(),
        ignores_failure: is_false(ctx.task.failed_when.as_ref())
            || ctx.bool_keyword("ignore_errors").is_ok_and(|is_set| is_set),
        repeat,
        result: OnceCell::new(),
    });
    update_hosts(ctx, |host| {
        if is_hidden_command {
            host.record_hidden_command();
        }
        host.push(task.clone());
    });
}

/// Updates the checks of every host that the task has run for.
fn update_hosts(ctx: &TaskContext<'_>, update: impl Fn(&mut HostChecks)) {
    let checks = &ctx.run.replayed_checks;
    if ctx.runs_once() {
        ctx.batch.instance.batch.iter().for_each(|host| checks.with_host(host, &update));
    } else {
        checks.with_host(ctx.host, update);
    }
}

/// Runs a task again, without reporting or registering its result.
fn repeat<'a>(
    run: &'a Arc<Run>,
    replayed: &'a ReplayedTask,
    position: (&'a QueueSlot, &'a QueueSnapshot),
) -> BoxFuture<'a, Result<Assignments>> {
    Box::pin(async move {
        let ReplayedTask { batch, step, info, host, scope, .. } = replayed;
        let Some(task) = step.task() else { return Ok(Vec::new()) };
        let ctx = TaskContext {
            task_info: info.clone(),
            started: OnceCell::from(true),
            is_repeated_check: true,
            ..TaskContext::new((run, batch), (step, task), host, scope.clone(), position)
        };
        if replayed.kind != CheckKind::Assignment {
            let text = format!("repeating the check `{}`", info.name);
            run.observer.observe(&Event::Message { host: host.clone(), text });
        }
        let mut outcome = ctx.redact_outcome(ctx.run_loop().await);
        let mut assignments = ctx.registered_variables(&mut outcome);
        let is_ignored = match outcome.status {
            Status::Unreachable => ctx.bool_keyword("ignore_unreachable")?,
            _ => replayed.ignores_failure,
        };
        if is_ignored || !outcome.is_failure() {
            assignments.append(&mut outcome.assignments);
            return Ok(assignments);
        }
        let summary = format!("not started, because the check `{}` no longer passes", info.name);
        let cause = outcome.to_task_result(ctx.run.templates.vault(), Duration::ZERO, None).message;
        let error = cause.into_iter().fold(Diagnostic::input(summary), Diagnostic::note);
        Err(Box::new(error.at(&task.place).hint(
            "if a host is down, repair it with `engine apply --limit HOST`, and then apply to all hosts",
        )))
    })
}

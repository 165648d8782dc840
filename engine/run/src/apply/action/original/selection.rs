//! Decides whether a call with rendered arguments runs the built-in module or its original.

use super::inspection::{inspect, wait_for_earlier_tasks};
use crate::apply::context::TaskContext;
use crate::apply::module::target::resolve_target;
use crate::vars::HostScope;
use contract::module::Module;
use language::diagnostic::{Diagnostic, Result};
use language::locks::lock;
use playbook::library::originals::{BuiltinCall, Choice, Original, Reason};
use protocol::value::Map;
use protocol::wire::{Inspection, Status};

#[derive(Default)]
pub(crate) struct Selection {
    /// The built-in module, and the original that runs in its place.
    pub(crate) original: Option<(&'static Module, Original)>,
    pub(crate) warnings: Vec<Diagnostic>,
}

pub(crate) async fn select(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module_name: &str,
    args: &Map,
) -> Result<Selection> {
    let call = BuiltinCall::new(module_name, args, &ctx.task.path);
    let Some(call) = call.filter(|_| !ctx.run.mode.is_offline()) else {
        return Ok(Selection::default());
    };
    // Unknown values and the host's programs may have turned out differently than planned.
    let reviewer = ctx.run.reviewer(&ctx.task_info, ctx.host);
    let is_original_planned = reviewer.and_then(|it| it.review().calls().runs_original());
    let programs = modules::registry::traits(call.module.name).client_programs;
    let choice = match (call.choose(), is_original_planned) {
        (Choice::Original(_), Some(false)) => Choice::BuiltIn(None),
        (Choice::BuiltIn(_), Some(true)) if !call.needs_action_plugin() => {
            call.require_original(Reason::Planned)
        }
        (choice @ Choice::BuiltIn(_), None) if !programs.is_empty() => {
            let original = Box::pin(fallback_for_client(ctx, scope, call, programs)).await?;
            original.map_or(choice, Choice::Original)
        }
        (choice, _) => choice,
    };
    let location = &ctx.task.action.place;
    match choice {
        Choice::Unavailable(error) => Err(Box::new(error.at(location))),
        Choice::Original(original) => Ok(Selection {
            warnings: vec![Diagnostic::input(original.notice())],
            original: Some((call.module, original)),
        }),
        Choice::BuiltIn(warning) => {
            let ignored = call.ignored_argument_warnings().into_iter().map(|it| it.at(location));
            Ok(Selection {
                original: None,
                warnings: ignored.chain(warning.map(Diagnostic::input)).collect(),
            })
        }
    }
}

/// Returns the original if it is installed, and the host has none of the `programs`.
async fn fallback_for_client(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    call: BuiltinCall<'_>,
    programs: &[&'static str],
) -> Result<Option<Original>> {
    let Some(original) = call.fallback(Reason::MissingProgram(programs[0])) else {
        return Ok(None);
    };
    // The task itself reports an invalid or unknown delegate.
    let Ok(target) = resolve_target(ctx, scope) else { return Ok(None) };
    let key = (target.connection.host.to_string(), programs[0]);
    if lock(&ctx.run.originals.found_programs).contains(&key) {
        return Ok(None);
    }
    wait_for_earlier_tasks(ctx, scope).await?;
    if lock(&ctx.run.originals.missing_programs).contains(&key) {
        return Ok(Some(original));
    }
    let question = Inspection::FindProgram(programs.iter().map(ToString::to_string).collect());
    let answer = inspect(ctx, scope, question, call.module.name, &Map::default()).await?;
    if matches!(answer.status, Status::Failed(_)) {
        if !ctx.run.mode.is_apply() {
            lock(&ctx.run.originals.missing_programs).insert(key);
        }
        return Ok(Some(original));
    }
    lock(&ctx.run.originals.found_programs).insert(key);
    Ok(None)
}

/// Reports each warning once per run, unless the task was only prepared speculatively.
pub(crate) fn report(ctx: &TaskContext<'_>, warnings: Vec<Diagnostic>) {
    for warning in warnings.into_iter().filter(|_| ctx.started.get() == Some(&true)) {
        let is_new = lock(&ctx.run.originals.warnings).insert(warning.to_string());
        if is_new {
            ctx.run.warn(warning);
        }
    }
}

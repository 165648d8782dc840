//! What the failure of a task means for its host and for others.

use crate::apply::context::TaskContext;
use crate::apply::outcome::TaskOutcome;
use crate::apply::run::progress::HostExit;
use crate::event::Status;
use crate::graph::Step;
use modules::value::{Map, Value};

/// Passes a failure to the `rescue` of the host, or takes the host out of the play. `all` does the same for all other hosts. Returns true
/// if a `rescue` follows.
pub(crate) fn fail(ctx: &TaskContext<'_>, step: &Step, outcome: &TaskOutcome, all: bool) -> bool {
    // `ansible_failed_task` has the name without the role.
    let role = ctx.inherited.role.as_ref().map(|role| format!("{} : ", role.name)).unwrap_or_default();
    let name = ctx.name.name.strip_prefix(&role).unwrap_or(&ctx.name.name);
    let name = if ctx.task.name.is_some() { name } else { "" };
    let task = Value::map([("name", Value::str(name)), ("action", Value::str(&ctx.name.module))]);
    let result = if outcome.hidden { outcome.value.clone().into_secret() } else { outcome.value.clone() };
    let failure: Map = [("ansible_failed_task", task), ("ansible_failed_result", result)]
        .map(|(name, value)| (Value::str(name), value))
        .into_iter()
        .collect();
    let (run, sections) = (ctx.run, &step.context.sections);
    let takes_up = |host: &str| {
        let rescued = run.progress.fail(host, sections, failure.clone());
        ctx.batch.note_gone(run, host);
        rescued
    };
    let has_deviated = run.has_deviated(ctx.host);
    if all && !has_deviated {
        let others = ctx.batch.instance.batch.iter().filter(|host| **host != ctx.host && run.progress.active(host, sections));
        others.for_each(|host| _ = takes_up(host));
    }
    let rescued = match outcome.status {
        Status::Unreachable => {
            ctx.batch.leave(run, ctx.host, HostExit::Unreachable);
            false
        }
        // A `rescue` is meant for failures of the task, and may well be destructive.
        _ if has_deviated => {
            ctx.batch.leave(run, ctx.host, HostExit::Stale);
            false
        }
        _ => takes_up(ctx.host),
    };
    if ctx.flag_or("any_errors_fatal", ctx.run.settings.any_errors_fatal).unwrap_or(false) {
        ctx.batch.fail_all(ctx.run, step);
    }
    rescued
}

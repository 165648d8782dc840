//! Applies a task's failure to its host and to the other hosts.

use super::failed_task::failed_task;
use crate::apply::context::TaskContext;
use crate::apply::outcome::TaskOutcome;
use crate::apply::run::progress::HostExit;
use crate::graph::Step;
use plan::event::Status;
use protocol::value::{Map, Value};
use std::sync::atomic::Ordering;

/// Passes a failure to the host's `rescue`, or removes the host from the play. If `fails_all_hosts`
/// is true, does the same for all other hosts. Returns true if a `rescue` follows.
pub(crate) fn apply_failure(
    ctx: &TaskContext<'_>,
    step: &Step,
    outcome: &TaskOutcome,
    fails_all_hosts: bool,
) -> bool {
    let may_be_rescued = step.context.sections.iter().any(|section| section.rescues);
    let task = if may_be_rescued { failed_task(ctx) } else { Value::Null };
    let result =
        if outcome.hidden { outcome.value.clone().into_secret() } else { outcome.value.clone() };
    let failure: Map = [("ansible_failed_task", task), ("ansible_failed_result", result)]
        .map(|(name, value)| (Value::str(name), value))
        .into_iter()
        .collect();
    let (run, sections) = (ctx.run, &step.context.sections);
    let has_deviated = run.has_deviated(ctx.host);
    // `ignore_errors` cannot save a host that is unreachable or whose include is missing. As in
    // Ansible, it still keeps that failure from stopping the other hosts.
    let affects_only_this_host = (outcome.status == Status::Unreachable
        || outcome.cannot_be_ignored)
        && ctx.bool_keyword("ignore_errors").unwrap_or(false);
    let fails_others = fails_all_hosts && !affects_only_this_host;
    if fails_others {
        let other_hosts = ctx
            .batch
            .instance
            .batch
            .iter()
            .filter(|host| **host != ctx.host && !run.progress.has_failed_in(host, sections));
        for host in other_hosts {
            if has_deviated {
                run.progress.forbid_rescues(host, sections);
            }
            ctx.batch.fail_host(run, host, sections, step.context.handler, failure.clone());
        }
    }
    let rescued = match outcome.status {
        Status::Unreachable => {
            ctx.batch.remove_host(run, ctx.host, HostExit::Unreachable);
            false
        }
        // A `rescue` is meant for task failures, and may be destructive.
        _ if has_deviated => {
            let has_failed_check =
                run.replayed_checks.has_failed(ctx.host) || run.is_halted(ctx.host);
            let exit = if has_failed_check || run.rules.has_refused(ctx.host) {
                HostExit::Failed
            } else {
                HostExit::Stale
            };
            ctx.batch.remove_host(run, ctx.host, exit);
            false
        }
        _ => ctx.batch.fail_host(run, ctx.host, sections, step.context.handler, failure),
    };
    let is_fatal = !affects_only_this_host
        && ctx.bool_keyword_or("any_errors_fatal", run.options.any_errors_fatal).unwrap_or(false);
    if is_fatal {
        ctx.batch.fail_all(ctx.run, step);
    }
    if (is_fatal || fails_others) && !rescued {
        ctx.batch.has_fatal_failure.store(true, Ordering::Relaxed);
    }
    rescued
}

//! Sends a request in the order of its host's tasks, and waits for the response.

use super::ModuleCall;
use super::gate::Gate;
use crate::apply::context::TaskContext;
use crate::apply::context::probes::Probe;
use crate::apply::module::{abandoned_waves, resumed_checks, revert_after};
use crate::apply::run::connection_options::Target;
use crate::apply::run::package_tasks::can_batch_packages;
use crate::apply::run::review::Reviewer;
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Kind, Result};
use protocol::wire::{Permission, Request, Response, Status};
use tokio::sync::{Semaphore, SemaphorePermit};

impl ModuleCall<'_> {
    /// Waits for the task's `throttle`, and for the checks that precede a change.
    /// Hold the permit until the response has arrived.
    pub(super) async fn wait_until_ready<'t>(
        &self,
        throttle: Option<&'t Semaphore>,
        request: &Request,
        reviewer: Option<&Reviewer<'_>>,
    ) -> Result<Option<SemaphorePermit<'t>>> {
        let ModuleCall { ctx, target, .. } = *self;
        let mut permit = None;
        if let Some(semaphore) = throttle {
            if let Some(log) = &ctx.run.options.call_log {
                language::locks::lock(&log.throttled).insert(ctx.task_info.path.clone());
            }
            // The semaphore is never closed.
            permit = semaphore.acquire().await.ok();
        }
        if request.is_live() && !modules::registry::is_read_only(self.module) {
            if reviewer.is_none_or(Reviewer::may_permit_changes) {
                ctx.run.recheck_before_change(ctx.host, target).await?;
            } else {
                ctx.run.recheck_before_request(ctx.host, target).await?;
            }
        }
        if let Some(step) = request.step.as_deref().filter(|_| ctx.batch.has_serial()) {
            Box::pin(abandoned_waves::enter(ctx, target, step)).await?;
        }
        if request.is_live() && ctx.run.is_resumed_apply() && !ctx.is_repeated_check {
            Box::pin(resumed_checks::before_request(ctx, target, request)).await?;
        }
        Ok(permit)
    }

    /// In a plan, lets the agent ask which packages later tasks install, so that it queries the package
    /// manager once for all of them. The offer ends when the result is dropped.
    pub(super) fn offer_later_packages(&self, request: &Request) -> Option<impl Sized + use<>> {
        let ctx = self.ctx;
        if ctx.run.mode.is_apply()
            || request.is_live()
            || ctx.run.options.disables_optimizations
            || !can_batch_packages(self.module, ctx.inherited)
        {
            return None;
        }
        let (run, host, module) = (ctx.run.clone(), ctx.host.to_owned(), self.module.to_owned());
        Some(ctx.run.remotes.later_packages().register(request.id, move || {
            run.package_tasks.predict_packages(&run.fleet, &run.templates, &host, &module)
        }))
    }

    /// Sends the request, and meanwhile answers the agent's questions about unlisted changes.
    pub(super) async fn send(&self, gate: &Gate<'_>, request: Box<Request>) -> Result<Response> {
        let ModuleCall { ctx, scope, target, .. } = *self;
        let Gate::Review(reviewer) = gate else {
            return send_in_order(ctx, scope, target, request).await;
        };
        let id = request.id;
        let wait_for_start = || ctx.start();
        Box::pin(reviewer.await_with_review(
            id,
            send_in_order(ctx, scope, target, request),
            wait_for_start,
        ))
        .await
    }
}

/// Returns the error of a task that was prepared speculatively, and must be prepared again.
pub(crate) fn too_early_error() -> Box<Diagnostic> {
    Box::new(Diagnostic::new(Kind::Unknown, "earlier tasks have not finished"))
}

/// Applies what the host's records say about a request. It may start the agent.
async fn guard_request(
    ctx: &TaskContext<'_>,
    target: &Target,
    request: &mut Request,
) -> Result<()> {
    if !modules::registry::is_read_only(&request.module) {
        ctx.run.require_finished_commands(ctx.host, target).await?;
    }
    ctx.run.guard_revocations(target, request).await
}

/// Sends the request as soon as allowed, and accepts the response once all earlier steps have
/// finished.
async fn send_in_order(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    target: &Target,
    mut request: Box<Request>,
) -> Result<Response> {
    if let Some(guard) = request.lockout.rollback_timer.clone().filter(|_| request.is_live()) {
        if !ctx.start().await {
            return Err(too_early_error());
        }
        let _permit = ctx.slot.acquire_fork_permit(&ctx.run.limits.forks).await;
        guard_request(ctx, target, &mut request).await?;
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
    let guarded = guard_request(ctx, target, &mut request).await;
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
        Ok(()) => remotes.send_request(&target.connection, user, request).await,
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
            .filter(|_| !response.as_ref().is_ok_and(|done| matches!(done.status, Status::Refused)))
            .for_each(Probe::mark_accepted);
        response
    };
    let (has_started, response) = futures::join!(ctx.start(), await_response);
    if !has_started {
        return Err(too_early_error());
    }
    match response.as_ref().map(|response| &response.status) {
        Ok(Status::Refused) if !is_forbidden => ctx.set_refused(),
        Ok(Status::Failed(_)) | Err(_) => {
            tracing::debug!(host = ctx.host, task = %ctx.task.place, "the request failed; rolling back later speculative tasks");
            ctx.slot.roll_back_later_steps();
        }
        Ok(_) => {}
    }
    let is_unchanged = matches!(&response, Ok(response) if response.changes.is_empty() && !matches!(response.status, Status::Failed(_)));
    if ctx.run.mode.is_apply() && is_live && !is_probe && !is_unchanged {
        ctx.slot.record_change();
    }
    response
}

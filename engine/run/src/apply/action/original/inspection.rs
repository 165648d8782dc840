//! Asks a task's host questions that leave it, its records and its plan unchanged.

use crate::apply::context::TaskContext;
use crate::apply::module::environment::render_environment;
use crate::apply::module::python_choice::python_candidates;
use crate::apply::module::request::working_directory;
use crate::apply::module::target::resolve_target;
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Kind, Result};
use protocol::value::Map;
use protocol::wire::{
    Inspection, Mode, Operation, Permission, ProcessSettings, Request, Response, Secrecy, Status,
};

/// Fails if the task was prepared speculatively, and must be prepared again.
pub(super) async fn wait_for_earlier_tasks(ctx: &TaskContext<'_>, scope: &HostScope) -> Result<()> {
    if ctx.start_in_order(scope).await && ctx.may_send(scope) {
        Ok(())
    } else {
        Err(Box::new(Diagnostic::new(Kind::Unknown, "earlier tasks have not finished")))
    }
}

/// Returns the host's answer, in which secrets are not redacted.
pub(super) async fn inspect(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    inspection: Inspection,
    module: &str,
    args: &Map,
) -> Result<Response> {
    let target = resolve_target(ctx, scope)?;
    let is_plan = ctx.run.mode.predicts_apply();
    let mode = if is_plan { Mode::PLAN } else { Mode::Check { is_declared_read_only: false } };
    let args = args.iter().map(|(name, value)| (name.clone(), value.reveal_deep())).collect();
    let request = Request {
        operation: Operation::Inspect(inspection),
        process: ProcessSettings {
            environment: render_environment(ctx, scope)?.0,
            directory: working_directory(ctx, &target),
            timeout_seconds: ctx.timeout(scope)?.map_or(0, |limit| limit.as_secs()),
            python_candidates: python_candidates(ctx, scope, &target),
            ..ProcessSettings::default()
        },
        protection: ctx.run.protection(ctx.host, target.delegate.as_deref())?,
        // Only the original knows which of its arguments are secret.
        secrecy: Secrecy { has_secrets: true, ..Secrecy::default() },
        ..Request::for_module(ctx.run.new_request_id(), module, args, mode, Permission::ReadOnly)
    };
    let _permit = ctx.slot.acquire_fork_permit(&ctx.run.limits.forks).await;
    match ctx.run.remotes.run_request(&target.connection, target.user.as_ref(), request).await {
        // An earlier task may create the user.
        Err(error) if is_plan && error.kind == Kind::NoUser => {
            Ok(Response { status: Status::Unknown(error.summary), ..Response::default() })
        }
        response => response,
    }
}

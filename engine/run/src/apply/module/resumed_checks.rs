//! Makes a resumed run repeat its replayed health checks before it changes a host.

use super::http;
use crate::apply::context::TaskContext;
use crate::apply::run::connection_options::Target;
use language::diagnostic::Result;
use protocol::model::resource::naming::TaskArguments;
use protocol::value::Value;
use protocol::wire::{JournalStep, Mode, Permission, ProcessSettings, Request, Secrecy};

/// Repeats the host's pending checks before an action that is not replayed.
pub(crate) async fn before_change(ctx: &TaskContext<'_>) -> Result<()> {
    if !ctx.run.replayed_checks.has_pending(ctx.host) || ctx.is_repeated_check {
        return Ok(());
    }
    Box::pin(ctx.run.repeat_checks(ctx.host, ctx.batch, (ctx.slot, ctx.snapshot))).await
}

/// Repeats the host's pending checks, unless a live request only reads or will be replayed.
pub(super) async fn before_request(
    ctx: &TaskContext<'_>,
    target: &Target,
    request: &Request,
) -> Result<()> {
    let (checks, module) = (&ctx.run.replayed_checks, request.module.as_str());
    let is_http_write = http::is_write(module, &request.args);
    let traits = modules::registry::traits(module);
    let state = request.args.get("state").and_then(Value::as_str);
    let names_resource = modules::registry::find(module).is_some_and(|module| {
        let arguments = TaskArguments::from_example((module.arguments)(), &request.args);
        !traits.resources.resources_of(&arguments).is_empty()
    });
    checks.with_host(ctx.host, |host| {
        host.current_task.names_resource |= names_resource;
        host.current_task.has_http_write |= is_http_write;
        host.current_task.has_certain_http_write |= http::is_certain_write(module, &request.args);
        host.current_task.causes_downtime |= (traits.manages_service
            || traits.controls_systemd_units)
            && matches!(state, Some("stopped" | "restarted"));
    });
    let only_reads = modules::registry::is_read_only(module) && !is_http_write;
    if only_reads || !checks.has_pending(ctx.host) || will_be_replayed(ctx, target, request).await?
    {
        return Ok(());
    }
    before_change(ctx).await
}

/// Asks the host whether its journal has a result for the request that is still valid.
async fn will_be_replayed(
    ctx: &TaskContext<'_>,
    target: &Target,
    request: &Request,
) -> Result<bool> {
    let Some(step) = request.step.as_deref().filter(|step| step.resumes) else { return Ok(false) };
    let (id, args) = (ctx.run.new_request_id(), request.args.clone());
    let query = Request {
        step: Some(Box::new(JournalStep { is_lookup_only: true, ..step.clone() })),
        process: ProcessSettings {
            environment: request.process.environment.clone(),
            directory: request.process.directory.clone(),
            ..ProcessSettings::default()
        },
        secrecy: Secrecy { has_secrets: request.secrecy.has_secrets, ..Secrecy::default() },
        is_result_unused: request.is_result_unused,
        are_probes_outdated: true,
        ..Request::for_module(id, &request.module, args, Mode::PLAN, Permission::ReadOnly)
    };
    let answer = ctx.run.remotes.run_request(&target.connection, target.user.as_ref(), query);
    Ok(answer.await?.interrupted_state.is_some())
}

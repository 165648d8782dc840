//! `async`: runs tasks in the background on the host. They are either polled until they finish or
//! left for `async_status`.

use super::arguments::argument_diagnostic;
use super::environment::render_environment;
use super::request::{send_with_journal_step, start_job};
use super::target::resolve_target;
use super::{ContentDisplay, journal};
use crate::apply::context::TaskContext;
use crate::apply::outcome::action_result::{ActionResult, result_from_response};
use crate::apply::run::connection_options::{Target, connection_variable};
use crate::apply::run::redaction::Redactor;
use crate::vars::HostScope;
use host::processes::background::DEFAULT_ASYNC_DIR;
use language::diagnostic::{Kind, Result};
use plan::event::{Changed, Notice, Status};
use protocol::change::{Action, Change};
use protocol::value::{Map, Value};
use protocol::wire::{JobSettings, JournalStep, Response};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The polling interval in seconds if `poll` is not set.
const DEFAULT_POLL_SECONDS: f64 = 15.0;

/// Returns the task's `async` timeout and `poll` interval, both in seconds, or `None` if it does
/// not run in the background.
pub(crate) fn async_settings(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
) -> Result<Option<(u64, f64)>> {
    let seconds = ctx.numeric_keyword(ctx.task.background.as_ref(), "async", scope)?.unwrap_or(0.0);
    if seconds <= 0.0 {
        return Ok(None);
    }
    let poll = ctx
        .numeric_keyword(ctx.task.poll.as_ref(), "poll", scope)?
        .unwrap_or(ctx.run.options.poll_seconds.unwrap_or(DEFAULT_POLL_SECONDS));
    Ok(Some((seconds.ceil() as u64, poll.max(0.0))))
}

/// Starts a module in the background, and waits for it unless `poll` is 0.
pub(crate) async fn run(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    target: &Target,
    (module, args): (&str, Map),
    display: &ContentDisplay,
    (seconds, poll): (u64, f64),
) -> Result<ActionResult> {
    let result_step =
        if poll > 0.0 { journal::build_step(ctx, scope, "async result", &args)? } else { None };
    let environment_secrets = render_environment(ctx, scope)?.1;
    let redactor = Redactor::for_task(&args, &environment_secrets, ctx.run.templates.vault());
    let redactor = Arc::new(redactor.with_known(ctx.run.host_secrets.sent_to(ctx.host)));
    if let Some(mut response) =
        journal::resumed_result(ctx, target, result_step.as_deref()).await.filter(is_finished)
    {
        redactor.redact_response(&mut response);
        // The job's record belongs to the interrupted run.
        ctx.record_unevaluated();
        return Ok(result_from_response(response, target.delegate.clone()));
    }
    // A job that nobody waits for is the usual way to reboot, or to restart the network, by command.
    if poll == 0.0
        && let Some(message) = ctx.run.verify_login_before_disconnecting(target).await
    {
        return Ok(ActionResult::failed(message));
    }
    if poll == 0.0 {
        ctx.run.keep_in_use(target);
    }
    let id = ctx.run.new_job_id();
    let job = JobSettings {
        id: id.clone(),
        directory: async_dir(ctx, scope)?,
        timeout_seconds: seconds,
        is_awaited: poll > 0.0,
    };
    let response = start_job(ctx, scope, target, (module, args), display, &job).await?;
    let started = result_from_response(response, target.delegate.clone());
    // A resumed run continues with the job that the interrupted run started.
    let id =
        started.returns.get("ansible_job_id").and_then(Value::as_str).map_or(id, str::to_owned);
    ctx.run.host_secrets.remember_job_secrets(id.clone(), redactor);
    if poll == 0.0 || started.status != Status::Ok {
        let change = Change::new(Action::Run, module, format!("in the background, as {id}"));
        let changes = if started.resumed_step.is_none() { vec![change] } else { Vec::new() };
        return Ok(ActionResult { changed: Changed::Yes, changes, ..started });
    }
    let result = wait_for_job(ctx, scope, target, (&id, result_step), (seconds, poll)).await;
    if started.resumed_step.is_some()
        || !result.as_ref().is_ok_and(|result| result.status == Status::Ok)
    {
        // This run has no record of the job's resources, which a prune must therefore keep.
        ctx.record_unevaluated();
    }
    let mut result = result?;
    if result.returns.get("finished").is_some_and(Value::truthy) {
        // A failed cleanup is harmless: it only leaves one file behind.
        let _ = query_job(ctx, scope, target, (&id, None), "cleanup").await;
    }
    report_job(ctx, &id, Some(result.status));
    result.delegate.clone_from(&target.delegate);
    Ok(result)
}

/// Extends a module's planned result with the values that a background task returns during apply.
pub(crate) fn predict_result(planned: &mut ActionResult, poll: f64) {
    if poll == 0.0 {
        planned.returns.clear();
        planned.changed = Changed::Yes;
    }
    planned
        .returns
        .extend(["ansible_job_id", "results_file"].map(|name| (name.into(), Value::unknown(name))));
    planned
        .returns
        .extend([("started".into(), true.into()), ("finished".into(), (poll > 0.0).into())]);
}

/// Polls a job until it finishes or times out, reconnecting if the connection drops.
async fn wait_for_job(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    target: &Target,
    (id, result_step): (&str, Option<Box<JournalStep>>),
    (seconds, poll): (u64, f64),
) -> Result<ActionResult> {
    let (started_at, timeout) = (Instant::now(), Duration::from_secs(seconds));
    loop {
        tokio::time::sleep(Duration::try_from_secs_f64(poll).unwrap_or(timeout).min(timeout)).await;
        match query_job(ctx, scope, target, (id, result_step.clone()), "status").await {
            Ok(response) => {
                let result = result_from_response(response, target.delegate.clone());
                if result.status != Status::Ok
                    || result.returns.get("finished").is_some_and(Value::truthy)
                {
                    return Ok(result);
                }
                report_job(ctx, id, None);
            }
            Err(error) if error.kind == Kind::Unreachable && started_at.elapsed() < timeout => {
                ctx.run.remotes.reset(&target.connection).await;
            }
            Err(error) => return Err(error),
        }
        if started_at.elapsed() >= timeout {
            let message =
                format!("async task did not complete within the requested time - {seconds}s");
            let returns = Map::from_iter([
                (Value::from("ansible_job_id"), Value::from(id)),
                ("finished".into(), false.into()),
            ]);
            return Ok(ActionResult { returns, ..ActionResult::failed(message) });
        }
    }
}

fn is_finished(response: &Response) -> bool {
    response.returns.get("finished").is_some_and(Value::truthy)
}

/// Calls `async_status` for a job in `mode` (`status` or `cleanup`), and redacts the job's secrets
/// in the response. `result_step` is the journal entry for the job's result.
async fn query_job(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    target: &Target,
    (id, result_step): (&str, Option<Box<JournalStep>>),
    mode: &str,
) -> Result<Response> {
    let args = [
        ("jid", id.to_string()),
        ("mode", mode.to_string()),
        ("_async_dir", async_dir(ctx, scope)?),
    ];
    let args =
        args.into_iter().map(|(name, value)| (Value::from(name), Value::from(value))).collect();
    let result_step = result_step.map(|step| Box::new(JournalStep { resumes: false, ..*step }));
    let mut response = send_with_journal_step(
        ctx,
        scope,
        target,
        "async_status",
        args,
        &ContentDisplay::default(),
        result_step,
    )
    .await?;
    let redactor = ctx.run.host_secrets.job_redactor(id);
    redactor.iter().for_each(|redactor| redactor.redact_response(&mut response));
    Ok(response)
}

/// `async_status`: returns the state of a background job started by this or another run.
pub(crate) async fn status(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: Map,
) -> Result<ActionResult> {
    if let Some(cause) = args.values().find_map(Value::first_unknown) {
        return Ok(ActionResult::unknown(
            ctx.wait_for_unknown("queries an async job that depends on", cause),
        ));
    }
    let validation =
        modules::registry::find("async_status").map(|module| (module.check)(&args)).transpose();
    validation.map_err(|e| argument_diagnostic(ctx, e))?;
    let text = |name: &str| args.get(name).map(|v| v.reveal().to_string());
    let (id, mode) =
        (text("jid").unwrap_or_default(), text("mode").unwrap_or_else(|| "status".into()));
    let target = resolve_target(ctx, scope)?;
    Ok(result_from_response(
        query_job(ctx, scope, &target, (&id, None), &mode).await?,
        target.delegate,
    ))
}

/// Returns the directory on the host that holds job results.
fn async_dir(ctx: &TaskContext<'_>, scope: &HostScope) -> Result<String> {
    let configured = connection_variable(ctx.run, scope, "ansible_async_dir")?;
    Ok(configured.map_or_else(|| DEFAULT_ASYNC_DIR.to_string(), |v| v.reveal().to_string()))
}

/// Notifies callbacks and the `ansible-playbook` output of a job's final `status`. `None` means
/// that the job is still running.
fn report_job(ctx: &TaskContext<'_>, job: &str, status: Option<Status>) {
    ctx.run.observer.notice(&Notice::Background {
        task: ctx.task_info.clone(),
        host: ctx.host.to_string(),
        job: job.to_owned(),
        status,
    });
}

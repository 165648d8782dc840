//! `raw` and `wait_for_connection`, which work without an agent on the host.

use crate::apply::context::TaskContext;
use crate::apply::context::duration::checked_duration;
use crate::apply::module::check_mode::{applies_all_changes, runs_in_check_mode};
use crate::apply::module::journal;
use crate::apply::module::request::{send_with_journal_step, working_directory};
use crate::apply::module::target::resolve_target;
use crate::apply::module::{ContentDisplay, resumed_checks};
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::outcome::action_result::result_from_response;
use crate::apply::run::connection_options::Target;
use crate::apply::run::options::Observation;
use crate::apply::run::redaction::Redactor;
use crate::vars::HostScope;
use crate::vars::prediction::{Restriction, mark_result_as_predicted};
use formats::shell::single_quoted;
use language::diagnostic::{Diagnostic, Kind, Result};
use plan::event::{Changed, Status};
use plan::resolutions::Resolved;
use protocol::arguments::FromValue;
use protocol::change::{Action, Change};
use protocol::value::{Map, Value};
use protocol::wire::{Resolution, Subject};
use std::time::Instant;
use transport::ConnectionKind;

/// `raw`: passes a command line unchanged to the host's shell.
pub(crate) async fn raw(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: &Map,
) -> Result<ActionResult> {
    let Some(command_line) = args.get("_raw_params") else {
        return Err(Box::new(
            Diagnostic::input("`raw` needs a command line").at(&ctx.task.action.place),
        ));
    };
    if let Some(cause) = command_line.first_unknown() {
        return Ok(ActionResult::unknown(
            ctx.wait_for_unknown("runs a command that depends on", cause),
        ));
    }
    let redacted_line = command_line.redacted().to_string();
    let redactor = Redactor::for_task(args, &[], ctx.run.templates.vault())
        .with_known(ctx.run.host_secrets.sent_to(ctx.host));
    let change = Change::new(Action::Run, protocol::kind::Kind::Command, redacted_line);
    let mut returns = Map::default();
    if runs_in_check_mode(ctx, scope)? {
        return Ok(ActionResult { status: Status::Skipped, ..ActionResult::ok(returns) });
    }
    let step = journal::build_step(ctx, scope, "raw", args)?;
    if step.as_ref().is_some_and(|step| step.is_in_resumed_run) {
        let target = resolve_target(ctx, scope)?;
        if let Some(response) = journal::resumed_result(ctx, &target, step.as_deref()).await {
            let changed = if response.needs_decision() { Changed::No } else { Changed::Yes };
            let result = result_from_response(response, target.delegate);
            return redactor.redact_result(Ok(ActionResult { changed, ..result }));
        }
    }
    if !ctx.task.is_declared_unchanging()
        && crate::apply::context::calls::conditional_task().is_none()
    {
        ctx.batch.require_room_for(ctx.host)?;
    }
    if !applies_all_changes(ctx, scope)? {
        mark_result_as_predicted(Restriction::NoExecution);
        record_address(ctx, scope);
        if let Some(result) = Box::pin(observe(ctx, scope, &shell_line(args, command_line))).await {
            return Ok(ActionResult { changes: vec![change], ..result });
        }
        for name in ["rc", "stdout", "stderr"] {
            returns.insert(Value::str(name), Value::unknown(name));
        }
        return Ok(ctx.without_untargeted_changes(ActionResult {
            changed: Changed::Yes,
            changes: vec![change],
            ..ActionResult::ok(returns)
        }));
    }
    let target = resolve_target(ctx, scope)?;
    ctx.run.recheck_before_change(ctx.host, &target).await?;
    // No agent is started for `raw`, because the host may be unable to run one.
    if !ctx.run.remotes.agent_targets(&target.connection.host).is_empty() {
        ctx.run.require_finished_commands(ctx.host, &target).await?;
    }
    if let Some(refusal) = ctx.review_controller_change(scope, &change).await {
        return Ok(refusal);
    }
    resumed_checks::before_change(ctx).await?;
    let line = shell_line(args, command_line).reveal().to_string();
    let line = match working_directory(ctx, &target) {
        Some(directory) => {
            format!("cd {} 2>/dev/null; {line}", single_quoted(&directory.display().to_string()))
        }
        None => line,
    };
    let _permit = ctx.run.limits.forks.acquire().await;
    let result = ctx.run.remotes.run_raw(&target.connection, target.user.as_ref(), &line).await;
    let output = result.inspect_err(|error| {
        ctx.run.check_login_if_connection_lost(&target.connection.host, error)
    })?;
    if ctx.lockout_rollback_id(scope, &target.connection)?.is_some() {
        ctx.run.record_raw_command(&target.connection, target.user.as_ref(), &line);
    }
    returns.insert("rc".into(), output.code.into());
    returns.insert("stdout".into(), protocol::byte_text::decode_lossless(&output.stdout).into());
    returns.insert("stderr".into(), output.stderr_text().into());
    if output.success() {
        journal::record_raw_step(ctx, &target, step, returns.clone()).await;
    }
    let result = ActionResult {
        changed: Changed::Yes,
        changes: vec![change],
        delegate: target.delegate,
        ..ActionResult::ok(returns)
    };
    redactor.redact_result(Ok(match output.success() {
        true => result,
        false => {
            let mut result = result;
            result.returns.insert("msg".into(), protocol::outcome::NON_ZERO_EXIT.into());
            ActionResult {
                status: Status::Failed,
                message: Some(format!("the command exited with code {}", output.code)),
                ..result
            }
        }
    }))
}

/// Returns the line that the login shell gets. It is secret if the command line is.
fn shell_line(args: &Map, command_line: &Value) -> Value {
    match args.get("executable").map(|v| v.reveal().to_string()).filter(|e| !e.is_empty()) {
        Some(shell) => passed_to(&shell, command_line),
        None => command_line.clone(),
    }
}

fn passed_to(shell: &str, line: &Value) -> Value {
    let text = Value::from(format!("{shell} -c {}", single_quoted(&line.reveal().to_string())));
    if line.has_secret() { text.into_secret() } else { text }
}

/// In a plan, returns the answer to a query if the host can run the agent, and its sandbox.
async fn observe(ctx: &TaskContext<'_>, scope: &HostScope, line: &Value) -> Option<ActionResult> {
    let is_observed = ctx.run.mode.predicts_apply()
        && ctx.run.options.observation != Observation::Nothing
        && ctx.task.register.is_some()
        && ctx.task.is_declared_unchanging()
        && crate::apply::context::calls::conditional_task().is_none();
    if !is_observed || !ctx.start_in_order(scope).await {
        return None;
    }
    let target = resolve_target(ctx, scope).ok()?;
    // Only sshd uses the account's own shell.
    let is_login = target.user.is_none() && target.connection.kind.ssh().is_some();
    let line = if is_login { passed_to("exec \"${SHELL:-/bin/sh}\"", line) } else { line.clone() };
    let args = Map::from_iter([("cmd".into(), line), ("strip_empty_ends".into(), false.into())]);
    let display = ContentDisplay::default();
    let response = send_with_journal_step(ctx, scope, &target, "shell", args, &display, None).await;
    let mut result = result_from_response(response.ok()?, target.delegate);
    if result.returns.get("rc")?.as_expected().first_unknown().is_some() {
        return None;
    }
    let has_failed = result.status == Status::Failed;
    result.returns.retain(|name, _| {
        matches!(name.as_str(), Some("rc" | "stdout" | "stderr"))
            || has_failed && *name == "msg".into()
    });
    Some(result)
}

/// `wait_for_connection`: waits until the host is reachable.
pub(crate) async fn wait_for_connection(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: &Map,
) -> Result<ActionResult> {
    const OPTIONS: [&str; 4] = ["timeout", "delay", "sleep", "connect_timeout"];
    let unknown_options: Vec<String> = args
        .keys()
        .map(ToString::to_string)
        .filter(|name| !OPTIONS.contains(&name.as_str()))
        .collect();
    if !unknown_options.is_empty() {
        return Ok(ActionResult::failed(format!(
            "Invalid options for wait_for_connection: {}",
            unknown_options.join(",")
        )));
    }
    let number = |name: &str, default: f64| {
        args.get(name).and_then(|v| f64::from_value(v).ok()).unwrap_or(default).max(0.0)
    };
    if !ctx.run.mode.is_apply() {
        return Ok(ActionResult::ok(Map::default()));
    }
    let (started, timeout) =
        (Instant::now(), checked_duration("timeout", number("timeout", 600.0))?);
    tokio::time::sleep(checked_duration("delay", number("delay", 0.0))?).await;
    let target = resolve_target(ctx, scope)?;
    if let Some(message) = ctx.run.verify_login_before_disconnecting(&target).await {
        return Ok(ActionResult::failed(message));
    }
    let mut polling_connection = target.connection.clone();
    if let (Some(ssh), true) =
        (polling_connection.kind.ssh_mut(), args.contains_key("connect_timeout"))
    {
        ssh.timeout = checked_duration("connect_timeout", number("connect_timeout", 5.0).max(1.0))?;
    }
    loop {
        ctx.run.remotes.reset(&target.connection).await;
        match ctx.run.remotes.run_raw(&polling_connection, None, "true").await {
            Ok(_) => {
                let mut returns = Map::default();
                returns.insert("elapsed".into(), Value::Int(started.elapsed().as_secs() as i64));
                return Ok(ActionResult::ok(returns));
            }
            Err(error) if ctx.run.has_lost_machine() => return Err(error),
            Err(error) if error.kind == Kind::Unreachable && started.elapsed() < timeout => {
                tokio::time::sleep(checked_duration("sleep", number("sleep", 1.0).max(0.1))?).await;
            }
            Err(error) => return Err(error),
        }
    }
}

/// Binds the plan to the machine's address, because a plan does not connect for `raw`.
fn record_address(ctx: &TaskContext<'_>, scope: &HostScope) {
    let Some(log) = ctx.call_log() else { return };
    // The apply reports a target that it cannot resolve.
    let Ok(Target { connection, .. }) = resolve_target(ctx, scope) else { return };
    let address = match &connection.kind {
        ConnectionKind::Local => return,
        ConnectionKind::Ssh(ssh) | ConnectionKind::SshClient(_, ssh) => {
            format!("{} {}", ssh.address, ssh.port.unwrap_or_default())
        }
        ConnectionKind::Inside(container) => container.words.join(" "),
        ConnectionKind::Socket(socket) => socket.path.display().to_string(),
        ConnectionKind::Bus(host) => host.name.clone(),
    };
    let resolved = Resolved {
        task: ctx.task_info.clone(),
        resolution: Resolution::new(address),
        is_secret: false,
    };
    log.resolutions.record(ctx.host, &connection.host, Subject::Address, resolved);
}

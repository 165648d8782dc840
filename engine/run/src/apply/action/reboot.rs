//! `reboot`: reboots the host and waits until it is back.

use crate::apply::context::TaskContext;
use crate::apply::module::check_mode::applies_all_changes;
use crate::apply::module::target::resolve_target;
use crate::apply::module::{journal, resumed_checks};
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::run::connection_options::Target;
use crate::vars::HostScope;
use language::diagnostic::Result;
use plan::event::{Changed, Status};
use protocol::arguments::FromValue;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::value::{Map, Value};
use std::time::{Duration, Instant};
use transport::{Connection, ConnectionKind};

const BOOT_ID_COMMAND: &str = "cat /proc/sys/kernel/random/boot_id";
const DEFAULT_SEARCH_PATHS: [&str; 5] =
    ["/sbin", "/bin", "/usr/sbin", "/usr/bin", "/usr/local/sbin"];
/// The delay between connection attempts.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The task's arguments.
struct RebootArgs {
    boot_time_command: String,
    test_command: String,
    reboot_command: Option<String>,
    message: String,
    search_paths: Vec<String>,
    pre_reboot_delay: u64,
    post_reboot_delay: u64,
    /// The timeout for each connection attempt, if set.
    connect_timeout: Option<Duration>,
    reboot_timeout: Duration,
}

impl RebootArgs {
    /// Reads the arguments of `reboot`, with defaults for those that are missing.
    fn of(args: &Map) -> RebootArgs {
        let text = |name: &str| {
            args.get(name).filter(|v| !matches!(v, Value::Null)).map(|v| v.reveal().to_string())
        };
        let seconds = |names: [&str; 2]| {
            let value =
                names.iter().find_map(|name| args.get(*name).and_then(|v| i64::from_value(v).ok()));
            value.map(|n| n.max(0).unsigned_abs())
        };
        let search_paths = args
            .get("search_paths")
            .and_then(|v| Vec::<String>::from_value(v).ok())
            .filter(|paths| !paths.is_empty());
        RebootArgs {
            boot_time_command: text("boot_time_command")
                .unwrap_or_else(|| BOOT_ID_COMMAND.to_string()),
            test_command: text("test_command").unwrap_or_else(|| "whoami".to_string()),
            reboot_command: text("reboot_command"),
            message: text("msg").unwrap_or_else(|| "Reboot initiated by engine".to_string()),
            search_paths: search_paths
                .unwrap_or_else(|| DEFAULT_SEARCH_PATHS.map(String::from).to_vec()),
            pre_reboot_delay: seconds(["pre_reboot_delay", "pre_reboot_delay_sec"]).unwrap_or(0),
            post_reboot_delay: seconds(["post_reboot_delay", "post_reboot_delay_sec"]).unwrap_or(0),
            connect_timeout: seconds(["connect_timeout", "connect_timeout_sec"])
                .map(Duration::from_secs),
            reboot_timeout: Duration::from_secs(
                seconds(["reboot_timeout", "reboot_timeout_sec"]).unwrap_or(600),
            ),
        }
    }

    /// Returns the connection used to poll the rebooting host: `base`, with the task's
    /// `connect_timeout` as its SSH timeout.
    fn polling_connection(&self, base: &Connection) -> Connection {
        let mut poll_connection = base.clone();
        if let (Some(timeout), Some(ssh)) = (self.connect_timeout, poll_connection.kind.ssh_mut()) {
            ssh.timeout = timeout;
        }
        poll_connection
    }

    /// Returns the shell command that reboots the host. It prints nothing, and exits with 127 if
    /// neither `shutdown` nor `reboot` is found. BusyBox has only the latter.
    fn shell_command(&self) -> String {
        let quoted = host::command::quoted;
        if let Some(command) = &self.reboot_command {
            return command.clone();
        }
        let directories: Vec<String> = self.search_paths.iter().map(|p| quoted(p)).collect();
        // The shutdown is slightly delayed, so the response to this command still arrives.
        format!(
            "for d in {0}; do if [ -x \"$d/shutdown\" ]; then exec \"$d/shutdown\" -r +{1} {2}; fi; done; \
             for d in {0}; do if [ -x \"$d/reboot\" ]; then sleep {3}; exec \"$d/reboot\"; fi; done; exit 127",
            directories.join(" "),
            self.pre_reboot_delay / 60,
            quoted(&self.message),
            self.pre_reboot_delay,
        )
    }
}

/// Reboots the task's host.
pub(crate) async fn reboot(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: &Map,
) -> Result<ActionResult> {
    let options = RebootArgs::of(args);
    let change = Change::new(Action::Run, Kind::Host, "reboot");
    let (target, step) =
        (resolve_target(ctx, scope)?, journal::build_step(ctx, scope, "reboot", args)?);
    if let Some(response) = journal::resumed_result(ctx, &target, step.as_deref()).await {
        ctx.run
            .replayed_checks
            .with_host(ctx.host, |host| host.current_task.causes_downtime = true);
        let returns =
            Map::from_iter([("rebooted".into(), true.into()), ("elapsed".into(), 0.into())]);
        return Ok(ActionResult {
            changed: Changed::Yes,
            resumed_step: response.interrupted_state,
            delegate: target.delegate,
            ..ActionResult::ok(returns)
        });
    }
    if crate::apply::context::calls::conditional_task().is_none() {
        ctx.batch.require_room_for(ctx.host)?;
    }
    if !applies_all_changes(ctx, scope)? {
        let mut returns = Map::default();
        returns.insert("rebooted".into(), true.into());
        returns.insert("elapsed".into(), 0.into());
        return Ok(ctx.without_untargeted_changes(ActionResult {
            changed: Changed::Yes,
            changes: vec![change],
            ..ActionResult::ok(returns)
        }));
    }
    if matches!(target.connection.kind, ConnectionKind::Local) {
        return Ok(failed(
            "Running reboot with local connection would reboot the control node.",
            None,
        ));
    }
    ctx.run.recheck_before_change(ctx.host, &target).await?;
    if let Some(refusal) = ctx.review_controller_change(scope, &change).await {
        return Ok(refusal);
    }
    resumed_checks::before_change(ctx).await?;
    ctx.run.require_finished_commands(ctx.host, &target).await?;
    if let Some(message) = ctx.run.verify_login_before_disconnecting(&target).await {
        return Ok(failed(message, None));
    }
    let started = Instant::now();
    let permit = ctx.run.limits.forks.acquire().await;
    let boot_id_output = ctx
        .run
        .remotes
        .run_raw(&target.connection, target.user.as_ref(), &options.boot_time_command)
        .await?;
    if !boot_id_output.success() {
        let combined_output =
            format!("{}{}", boot_id_output.stdout_text(), boot_id_output.stderr_text());
        return Ok(failed(
            &format!(
                "reboot: failed to get host boot time info, rc: {}, {}",
                boot_id_output.code,
                combined_output.trim()
            ),
            Some(started),
        ));
    }
    let guard = ctx.run.arm_boot_guard(&target.connection.host, options.post_reboot_delay).await;
    if let Err(message) = send_reboot_command(ctx, &target, &options).await {
        ctx.run.disarm_boot_guard(ctx.host, guard).await?;
        return Ok(failed(&message, Some(started)));
    }
    tokio::time::sleep(Duration::from_secs(options.post_reboot_delay)).await;
    ctx.run.remotes.reset(&target.connection).await;
    let poll_connection = options.polling_connection(&target.connection);
    let old_boot_id = boot_id_output.stdout_text().trim().to_string();
    let has_rebooted = |new_boot_id: &str| new_boot_id.trim() != old_boot_id;
    if !poll_until_success(
        ctx,
        &target,
        &poll_connection,
        &options,
        &options.boot_time_command,
        has_rebooted,
    )
    .await
    {
        let message = format!(
            "Timed out waiting for last boot time check (timeout={})",
            options.reboot_timeout.as_secs()
        );
        return Ok(ActionResult { hint: guard.timeout_hint(), ..failed(&message, Some(started)) });
    }
    ctx.run.disarm_boot_guard(ctx.host, guard).await?;
    if !poll_until_success(ctx, &target, &poll_connection, &options, &options.test_command, |_| {
        true
    })
    .await
    {
        let message = format!(
            "Timed out waiting for post-reboot test command (timeout={})",
            options.reboot_timeout.as_secs()
        );
        return Ok(failed(&message, Some(started)));
    }
    if poll_connection != target.connection {
        ctx.run.remotes.reset(&poll_connection).await;
    }
    drop(permit);
    journal::record_controller_step(ctx, &target, step).await;
    let mut returns = Map::default();
    returns.insert("rebooted".into(), true.into());
    returns.insert("elapsed".into(), Value::Int(started.elapsed().as_secs() as i64));
    Ok(ActionResult {
        changed: Changed::Yes,
        changes: vec![change],
        delegate: target.delegate,
        ..ActionResult::ok(returns)
    })
}

/// Starts the reboot. Returns Ansible's message if the command has failed.
async fn send_reboot_command(
    ctx: &TaskContext<'_>,
    target: &Target,
    options: &RebootArgs,
) -> std::result::Result<(), String> {
    let (connection, user) = (&target.connection, target.user.as_ref());
    // The connection may drop before the response arrives. The boot ID shows whether the host has
    // rebooted.
    let Ok(output) = ctx.run.remotes.run_raw(connection, user, &options.shell_command()).await
    else {
        return Ok(());
    };
    if output.code == 127 && options.reboot_command.is_none() {
        let paths = &options.search_paths;
        return Err(format!("Unable to find command \"shutdown\" in search paths: {paths:?}"));
    }
    // The shutdown may end the command. `ssh` then exits with 255, but a message bus reports the
    // signal: SIGHUP, SIGKILL or SIGTERM.
    let was_cut_off = matches!(output.code, 129 | 137 | 143 | 255);
    let (stdout, stderr) = (output.stdout_text(), output.stderr_text());
    if !output.success() && !stderr.is_empty() && !was_cut_off {
        return Err(format!(
            "Reboot command failed. Error was: '{}, {}'",
            stdout.trim(),
            stderr.trim()
        ));
    }
    Ok(())
}

/// Reconnects and runs `command` until it succeeds with stdout that `is_expected` accepts. Returns
/// false once `reboot_timeout` has passed.
async fn poll_until_success(
    ctx: &TaskContext<'_>,
    target: &Target,
    poll_connection: &Connection,
    options: &RebootArgs,
    command: &str,
    is_expected: impl Fn(&str) -> bool,
) -> bool {
    let started = Instant::now();
    while started.elapsed() < options.reboot_timeout && !ctx.run.has_lost_machine() {
        ctx.run.remotes.reset(poll_connection).await;
        let attempt = ctx.run.remotes.run_raw(poll_connection, target.user.as_ref(), command);
        if let Ok(Ok(output)) =
            tokio::time::timeout(options.reboot_timeout.saturating_sub(started.elapsed()), attempt)
                .await
            && output.success()
            && is_expected(&output.stdout_text())
        {
            return true;
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
    false
}

/// Returns a failed result with `rebooted: false`, and with `elapsed` if `started` is given.
fn failed(message: &str, started: Option<Instant>) -> ActionResult {
    let mut returns = Map::default();
    returns.insert("rebooted".into(), false.into());
    if let Some(started) = started {
        returns.insert("elapsed".into(), Value::Int(started.elapsed().as_secs() as i64));
    }
    returns.insert("msg".into(), message.into());
    ActionResult {
        status: Status::Failed,
        message: Some(message.to_string()),
        ..ActionResult::ok(returns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_args(json: serde_json::Value) -> RebootArgs {
        RebootArgs::of(Value::from_json(&json).as_map().expect("a dictionary"))
    }

    #[test]
    fn reboot_command_lines() {
        let base = parse_args(
            serde_json::json!({"msg": "it's time", "pre_reboot_delay": 150, "search_paths": ["/lib/molly-guard", "/sbin"]}),
        );
        assert_eq!(
            base.shell_command(),
            r#"for d in /lib/molly-guard /sbin; do if [ -x "$d/shutdown" ]; then exec "$d/shutdown" -r +2 'it'\''s time'; fi; done; for d in /lib/molly-guard /sbin; do if [ -x "$d/reboot" ]; then sleep 150; exec "$d/reboot"; fi; done; exit 127"#
        );
        assert_eq!(
            parse_args(serde_json::json!({"reboot_command": "launchctl reboot userspace"}))
                .shell_command(),
            "launchctl reboot userspace"
        );
    }

    #[test]
    fn defaults_are_as_documented() {
        let base = parse_args(serde_json::json!({}));
        assert_eq!(
            (base.reboot_timeout, base.test_command.as_str(), base.boot_time_command.as_str()),
            (Duration::from_secs(600), "whoami", BOOT_ID_COMMAND)
        );
    }

    #[test]
    fn each_connection_attempt_uses_the_task_timeout() {
        let ssh = transport::Ssh {
            address: "web".into(),
            port: None,
            user: None,
            key_file: None,
            password: None,
            args: Vec::new(),
            host_key_checking: true,
            timeout: Duration::from_secs(10),
        };
        let base = Connection { host: "web".into(), kind: ConnectionKind::Ssh(ssh) };
        assert_eq!(parse_args(serde_json::json!({})).polling_connection(&base), base);
        let poll_connection =
            parse_args(serde_json::json!({"connect_timeout": 3})).polling_connection(&base);
        assert!(
            matches!(poll_connection.kind, ConnectionKind::Ssh(ssh) if ssh.timeout == Duration::from_secs(3))
        );
    }
}

//! `synchronize`: runs rsync on the controller, or on the delegate, and connects it to the task's
//! host.

use crate::apply::context::{TaskContext, calls};
use crate::apply::module::run_module_on;
use crate::apply::module::synchronized_files::{self, resolve_paths, text};
use crate::apply::module::target::{controller_target, delegate_host, resolve_target};
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::run::connection_options::{ConnectionOptions, Target};
use crate::vars::HostScope;
use language::diagnostic::Result;
use plan::event::Status;
use protocol::arguments::FromValue;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::value::{Map, Value};
use transport::{Become, ConnectionKind, remote_shell_command};

/// Adds the connection details of the task's host to the arguments, and runs the module on the
/// controller or delegate.
pub(crate) async fn synchronize(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    mut args: Map,
) -> Result<ActionResult> {
    args.retain(|name, _| !name.to_string().starts_with('_'));
    let connection_options = ConnectionOptions::new(ctx.run, scope, scope, ctx.inherited);
    let (remote_connection, user) =
        (connection_options.connection()?, connection_options.become_user()?);
    let rsync_target = match delegate_host(ctx, scope)? {
        Some(_) => resolve_target(ctx, scope)?,
        None => controller_target(),
    };
    let is_local = matches!(rsync_target.connection.kind, ConnectionKind::Local);
    let sends_controller_files =
        resolve_paths(scope, &mut args, is_local) && calls::current().is_some();
    if sends_controller_files && ctx.run.mode.is_apply() {
        let digest = synchronized_files::read(ctx, &args)?;
        // If the plan shows only the arguments, its call has no digest, and there is no reviewer.
        if ctx.reviewer(scope).is_some() {
            calls::update(|call| call.set_content(digest));
        }
    }
    let args_to_review =
        (sends_controller_files && ctx.run.mode.will_be_applied()).then(|| args.clone());
    let mut rsync_target = rsync_target;
    let is_push = text(&args, "mode").as_deref() != Some("pull");
    let remote_user = user.clone();
    if let Some(ssh) = remote_connection.kind.ssh()
        && remote_connection != rsync_target.connection
    {
        let mut ssh = ssh.clone();
        if let Some(port) = args.get("dest_port").and_then(|v| u16::from_value(v).ok()) {
            ssh.port = Some(port);
        }
        if let Some(key) = text(&args, "private_key") {
            ssh.key_file = Some(key);
        }
        if args
            .get("set_remote_user")
            .is_some_and(|v| bool::from_value(v).is_ok_and(|enabled| !enabled))
        {
            ssh.user = None;
        }
        if is_local {
            // Open the run's SSH connection so that rsync can share it.
            ctx.run.remotes.run_raw(&remote_connection, None, "true").await?;
        }
        let address = if ssh.address.contains(':') {
            format!("[{}]", ssh.address)
        } else {
            ssh.address.clone()
        };
        rsync_target.user = None;
        args.insert("_remote".into(), Value::from(address));
        args.insert(
            "_shell".into(),
            Value::from(remote_shell_command(
                &remote_connection.host,
                &ssh,
                remote_connection.kind.ssh_program(),
                is_local,
            )?),
        );
        // `_far` is the command that starts rsync on the remote side.
        if let Some(rsync_command) = user.as_ref().and_then(become_rsync_command) {
            args.insert("_far".into(), Value::from(rsync_command));
        }
    } else {
        rsync_target.user = user;
    }
    let dest = text(&args, "dest").filter(|dest| !dest.contains("://"));
    let mut result = run_module_on(ctx, scope, &rsync_target, "synchronize", args).await?;
    if let Some(args) = args_to_review.filter(|_| result.status == Status::Ok) {
        let digest = synchronized_files::read(ctx, &args)?;
        calls::update(|call| call.set_content(digest));
    }
    // A push changes the task's own host.
    result.delegate.take_if(|_| is_push);
    if let Some(dest) = dest.filter(|_| ctx.run.mode.predicts_apply()) {
        let receiver = if is_push {
            Target { connection: remote_connection, user: remote_user, delegate: None }
        } else {
            rsync_target
        };
        adjust_for_planned_destination(ctx, scope, &receiver, &dest, &mut result).await?;
        mark_destination_unknown(ctx, &receiver, &dest, &result).await?;
    }
    Ok(result)
}

/// Turns the planned creation of `dest` into an update if an earlier task of the plan creates that
/// directory, which rsync's dry run cannot see. The apply only sets its attributes.
async fn adjust_for_planned_destination(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    receiver: &Target,
    dest: &str,
    result: &mut ActionResult,
) -> Result<()> {
    let creates_dest = |change: &&mut Change| {
        change.action == Action::Create
            && change.kind.get() == Kind::Directory
            && change.name == dest
    };
    let Some(change) = result.changes.iter_mut().find(creates_dest) else { return Ok(()) };
    let stat_result = run_module_on(
        ctx,
        scope,
        receiver,
        "stat",
        Map::from_iter([("path".into(), Value::str(dest))]),
    )
    .await?;
    let exists =
        stat_result.returns.get("stat").and_then(Value::as_map).and_then(|stat| stat.get("exists"));
    if exists != Some(&Value::Bool(false)) {
        let update = Change::new(Action::Update, Kind::Directory, dest);
        let add_field = |update: Change, name: &&str| {
            update.field(name, Value::unknown("an earlier task"), "(as the source has it)")
        };
        *change = ["time", "mode", "owner", "group"].iter().fold(update, add_field);
    }
    Ok(())
}

/// Marks the paths that rsync writes as unknown in the receiving host's plan, because the module
/// may have run on another host.
async fn mark_destination_unknown(
    ctx: &TaskContext<'_>,
    receiver: &Target,
    dest: &str,
    result: &ActionResult,
) -> Result<()> {
    if result.changes.is_empty() && result.status != Status::Unknown {
        return Ok(());
    }
    let reason = format!("the task `{}`", ctx.task_info.name);
    let existing_files = result
        .changes
        .iter()
        .filter(|change| change.kind.get() == Kind::File && change.action != Action::Create);
    for path in existing_files
        .map(|change| change.name.clone())
        .chain([format!("{}/", dest.trim_end_matches('/'))])
    {
        ctx.run
            .remotes
            .mark_content_unknown(
                &receiver.connection,
                receiver.user.as_ref(),
                Some(path),
                reason.clone(),
            )
            .await?;
    }
    Ok(())
}

/// Returns the command that runs the remote rsync as the `become` user, or `None` for methods other
/// than `sudo`, `doas` and `run0`.
fn become_rsync_command(user: &Become) -> Option<String> {
    let method = user.method.rsplit('.').next().unwrap_or_default();
    let exe = user.exe.as_deref().unwrap_or(method);
    match method {
        "run0" => Some(format!("{exe} --no-ask-password --user={} rsync", user.user)),
        "sudo" => Some(format!("{exe} -n -u {} rsync", user.user)),
        "doas" => Some(format!("{exe} -n -u {} rsync", user.user)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remote_user_differs() {
        let user = |method: &str| Become {
            method: method.into(),
            user: "www".into(),
            exe: None,
            flags: None,
            password: None,
        };
        assert_eq!(become_rsync_command(&user("sudo")).as_deref(), Some("sudo -n -u www rsync"));
        assert_eq!(become_rsync_command(&user("su")), None);
    }
}

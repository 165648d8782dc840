//! `synchronize`: runs rsync on the controller, or on the delegate, and connects it to the task's
//! host.

mod source;

use crate::apply::context::{TaskContext, calls};
use crate::apply::module::run_module_on;
use crate::apply::module::target::{controller_target, delegate_host, resolve_target};
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::run::connection_options::{ConnectionOptions, Target};
use crate::vars::HostScope;
use language::diagnostic::Result;
use language::template::Scope;
use plan::event::Status;
use protocol::arguments::FromValue;
use protocol::change::{Action, Change};
use protocol::model::kind::Kind;
use protocol::unstable::expand_home;
use protocol::value::{Map, Value};
use std::path::Path;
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
        let digest = source::read(ctx, &args)?;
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
        let digest = source::read(ctx, &args)?;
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

/// In a plan that will be applied, reads the source of a task that is not simulated. Returns its digest if
/// it is on the controller.
pub(crate) fn read_source(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    mut args: Map,
) -> Result<Option<Value>> {
    if !ctx.run.mode.will_be_applied() {
        return Ok(None);
    }
    // The destination does not affect which files are read.
    args.insert("dest".into(), "/".into());
    args.retain(|_, value| value.first_unknown().is_none());
    let is_local = delegate_host(ctx, scope)?.is_none()
        || matches!(resolve_target(ctx, scope)?.connection.kind, ConnectionKind::Local);
    resolve_paths(scope, &mut args, is_local).then(|| source::read(ctx, &args)).transpose()
}

fn text(args: &Map, name: &str) -> Option<String> {
    args.get(name).filter(|v| !matches!(v, Value::Null)).map(|v| v.reveal().to_string())
}

/// Strips quotes around the paths, and makes the controller's path absolute if rsync runs there. Returns
/// true if that path is the source.
fn resolve_paths(scope: &HostScope, args: &mut Map, is_local: bool) -> bool {
    for name in ["src", "dest"] {
        let unquoted = text(args, name)
            .and_then(|path| Some(path.strip_prefix('\'')?.strip_suffix('\'')?.to_string()));
        unquoted.map(|path| args.insert(name.into(), Value::from(path)));
    }
    let pull = text(args, "mode").as_deref() == Some("pull");
    let name = if pull { "dest" } else { "src" };
    let Some(path) = text(args, name).filter(|_| is_local) else { return false };
    let path = controller_path(scope, &path, pull);
    let is_on_daemon = path.contains("::") || path.starts_with("rsync://");
    let is_source = !pull && !is_on_daemon;
    args.insert(name.into(), Value::from(path));
    is_source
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
            && Kind::of(&change.kind) == Kind::Directory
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
        let update = Change::new(Action::Update, "directory", dest);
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
        .filter(|change| Kind::of(&change.kind) == Kind::File && change.action != Action::Create);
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

/// Makes a controller path absolute. As with `copy`, the `files` directories of the role and
/// playbook are searched first, unless the path is a destination (`is_destination`).
fn controller_path(scope: &HostScope, path: &str, is_destination: bool) -> String {
    let expanded = expand_home(path);
    if expanded.is_absolute() || path.contains("::") {
        return expanded.display().to_string();
    }
    let directories = scope.search_path("files");
    let existing = directories
        .iter()
        .map(|directory| directory.join(path))
        .find(|full| !is_destination && full.exists());
    let absolute_path = existing.or_else(|| std::path::absolute(path).ok());
    absolute_path.map_or_else(|| path.to_string(), |full| keep_trailing_slash(path, &full))
}

/// Returns `full` with a trailing slash if `original` has one. To rsync, a trailing slash means the
/// directory's contents.
fn keep_trailing_slash(original: &str, full: &Path) -> String {
    let full = full.display().to_string();
    if original.ends_with('/') && !full.ends_with('/') { full + "/" } else { full }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trailing_slashes_are_kept() {
        assert_eq!(keep_trailing_slash("a/", Path::new("/x/a")), "/x/a/");
        assert_eq!(keep_trailing_slash("a", Path::new("/x/a")), "/x/a");
    }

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

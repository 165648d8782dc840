//! Asks a module a question that changes nothing, and is no step of the run.

use super::target::resolve_target;
use crate::apply::context::TaskContext;
use crate::apply::run::connection_options::Target;
use crate::vars::HostScope;
use language::diagnostic::Result;
use protocol::change::Change;
use protocol::value::{Map, Value};
use protocol::wire::{Mode, Permission, Request, Response};

/// The arguments of `systemd_unit` that decide whether an unchanged unit file is restarted.
const RESTART_ARGUMENTS: [&str; 6] =
    ["name", "scope", "path", "state", "restart_on_change", "watch"];

/// In a plan, the answer includes the effects of earlier tasks. It is not redacted.
pub(crate) async fn ask(
    ctx: &TaskContext<'_>,
    target: &Target,
    module: &str,
    args: Map,
) -> Result<Response> {
    let args = args.into_iter().map(|(name, value)| (name, value.reveal_deep())).collect();
    let mode = if ctx.run.mode.is_apply() {
        Mode::Check { is_declared_read_only: true }
    } else {
        Mode::PLAN
    };
    let request =
        Request::for_module(ctx.run.new_request_id(), module, args, mode, Permission::ReadOnly);
    ctx.run.remotes.run_request(&target.connection, target.user.as_ref(), request).await
}

/// Returns the restart that a `systemd_unit` task makes whatever its unknown arguments are.
pub(super) async fn certain_restart(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: &Map,
) -> Vec<Change> {
    let mut args = args.clone();
    args.retain(|name, _| RESTART_ARGUMENTS.contains(&name.to_string().as_str()));
    let is_shown = |value: &Value| value.first_unknown().is_none() && !value.has_secret();
    if scope.hidden || !args.values().all(is_shown) || !ctx.start_in_order(scope).await {
        return Vec::new();
    }
    args.insert("_only_restart".into(), true.into());
    // The task itself reports errors.
    let Ok(target) = resolve_target(ctx, scope) else { return Vec::new() };
    ask(ctx, &target, "systemd_unit", args).await.map(|it| it.changes).unwrap_or_default()
}

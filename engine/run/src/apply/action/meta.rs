//! `meta`: controls the run itself.

use crate::apply::context::TaskContext;
use crate::apply::module::target::resolve_target;
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::run::progress::Progress;
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Result};
use playbook::controller_actions::META_ACTIONS;
use protocol::value::Map;

/// Runs `meta` for one host.
pub(crate) async fn meta(ctx: &TaskContext<'_>, scope: &HostScope) -> Result<ActionResult> {
    let node = ctx.task.action.free_form.as_ref();
    let meta_action = node
        .map(|n| ctx.run.templates.render_value(n, &scope.template_scope()).map(|v| v.to_string()))
        .transpose()?
        .unwrap_or_default();
    let progress: &Progress = &ctx.run.progress;
    let result_message = match meta_action.as_str() {
        "noop" | "role_complete" => "noop".to_string(),
        // Handlers run in a separate step, so this only builds the message.
        "flush_handlers" => format!("triggered running handlers for {}", ctx.host),
        "refresh_inventory" => {
            ctx.run.inventory.refresh(&ctx.run.fleet)?;
            "inventory successfully refreshed".to_string()
        }
        "clear_facts" => {
            ctx.batch.instance.batch.iter().for_each(|h| ctx.run.fleet.clear_facts(h));
            "facts cleared".to_string()
        }
        "clear_host_errors" => {
            let hosts = ctx.batch.instance.batch.iter().chain(&ctx.batch.failed_earlier);
            hosts.for_each(|host| progress.clear_errors_of(host));
            "cleared host errors".to_string()
        }
        "end_role" => match &ctx.inherited.role {
            Some(role) => {
                progress.end_role(ctx.host, role);
                format!("ending role {} for {}", role.name, ctx.host)
            }
            None => {
                let error = Diagnostic::input("`meta: end_role` is used outside a role")
                    .at(&ctx.task.place);
                return Err(Box::new(error.hint("use `end_play` or `end_host` outside of roles")));
            }
        },
        "end_host" => {
            ctx.batch.remove_host(ctx.run, ctx.host, progress.exit_if_ended(ctx.host));
            format!("ending play for {}", ctx.host)
        }
        "end_play" | "end_batch" => {
            for host in &ctx.batch.instance.batch {
                if progress.exit_reason(host).is_none() {
                    ctx.batch.remove_host(ctx.run, host, progress.exit_if_ended(host));
                }
            }
            if meta_action == "end_play" {
                ctx.batch.end_play();
            }
            format!("ending {}", meta_action.trim_start_matches("end_"))
        }
        "reset_connection" => {
            let target = resolve_target(ctx, scope)?;
            // A plan needs no new login, and reconnecting would discard the agent's overlay.
            if let Some(message) = ctx.run.verify_login_before_disconnecting(&target).await {
                return Ok(ActionResult::failed(message));
            }
            if ctx.run.mode.is_apply() {
                ctx.run.remotes.reset(&target.connection).await;
            }
            "reset connection".to_string()
        }
        other => {
            let location = node.map_or(&ctx.task.place, |n| n.place());
            let error = Diagnostic::input(format!("unknown `meta` action `{other}`"))
                .at(location)
                .suggest_similar(other, META_ACTIONS);
            return Err(Box::new(error.hint(format!("it takes: {}", META_ACTIONS.join(", ")))));
        }
    };
    Ok(ActionResult { message: Some(result_message), ..ActionResult::ok(Map::default()) })
}

/// Returns the result of a `meta` task whose condition is false, or `None` if the action ignores
/// conditions.
pub(crate) fn skipped_result(ctx: &TaskContext<'_>) -> Option<Map> {
    let meta_action = ctx
        .task
        .action
        .free_form
        .as_ref()
        .and_then(language::yaml::Node::as_str)
        .unwrap_or_default();
    let host = ctx.host;
    let consequence = match meta_action {
        "flush_handlers" => format!("not running handlers for {host}"),
        "clear_facts" => format!("not clearing facts and fact cache for {host}"),
        "clear_host_errors" => "not clearing host error state".to_string(),
        "end_host" => format!("continuing execution for {host}"),
        "end_play" => "continuing play".to_string(),
        "end_batch" => "continuing current batch".to_string(),
        "end_role" => format!(
            "continuing role {} for {host}",
            ctx.inherited.role.as_ref().map_or("", |role| &role.name)
        ),
        _ => return None,
    };
    let mut returns = Map::default();
    returns.insert("msg".into(), meta_action.into());
    returns.insert(
        "skip_reason".into(),
        format!("{meta_action} conditional evaluated to False, {consequence}").into(),
    );
    Some(returns)
}

//! Records the results of read-only tasks for a snapshot.

use crate::apply::context::TaskContext;
use crate::apply::module::target::delegate_host;
use crate::apply::outcome::action_result::ActionResult;
use crate::vars::HostScope;
use language::confinement::IdentityBuilder;
use plan::event::Status;
use playbook::controller_actions::{self, Trait};
use protocol::value::{Map, Value};

/// Returns true if the module reports facts.
pub(crate) fn reports_facts(module: &str) -> bool {
    controller_actions::has_trait(module, Trait::GathersFacts)
        || modules::registry::find(module).is_some_and(|module| module.tells_facts)
}

/// Returns the key (the module and a digest of the call) under which a snapshot stores the task's
/// result, or `None` if snapshots do not store it.
pub(crate) fn snapshot_key<'m>(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &'m str,
    args: &Map,
) -> Option<(&'m str, String)> {
    let module =
        if controller_actions::has_trait(module, Trait::GathersFacts) { "setup" } else { module };
    let is_result_used = ctx.task.registered_names().next().is_some() || reports_facts(module);
    // A plan runs a command only with `check_mode: false`.
    let runs_in_plan = || {
        module == "setup"
            || modules::registry::is_read_only(module)
            || modules::registry::traits(module).runs_command
                && ctx.inherited.innermost_keyword("check_mode").is_some()
    };
    let is_recordable = |value: &Value| !value.has_secret() && value.first_unknown().is_none();
    if !is_result_used || !runs_in_plan() || scope.hidden || !args.values().all(is_recordable) {
        return None;
    }
    let mut builder = IdentityBuilder::default();
    builder.add_text(module);
    builder.add_text(&delegate_host(ctx, scope).ok()?.unwrap_or_default());
    let mut args: Vec<(String, &Value)> =
        args.iter().map(|(name, value)| (name.to_string(), value)).collect();
    args.sort_by(|a, b| a.0.cmp(&b.0));
    for (name, value) in args {
        builder.add_text(&name);
        builder.add_value(value);
    }
    Some((module, builder.finish().digest().to_owned()))
}

/// Records a result under its snapshot key, unless the plan has only predicted it.
/// `asks_for_version` is true if the task is a command that queries a program's version.
pub(super) fn record_result(
    ctx: &TaskContext<'_>,
    key: (&str, String),
    asks_for_version: bool,
    result: &ActionResult,
) {
    let is_observed = matches!(result.status, Status::Ok | Status::Failed)
        && !result.is_task_error
        && result.returns.get("rc").is_none_or(|code| code.first_unknown().is_none());
    if let Some(recorder) = ctx.run.options.snapshot_recorder.as_ref().filter(|_| is_observed) {
        let failed = result.status == Status::Failed;
        recorder.record(ctx.host, key, &ctx.task_info, failed, asks_for_version, &result.returns);
    }
}

/// Records which systemd unit the name in a service task resolved to.
pub(super) fn record_unit_alias(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    result: &ActionResult,
) {
    let Some(recorder) = ctx.run.options.snapshot_recorder.as_ref() else { return };
    if scope.hidden || !modules::registry::traits(module).manages_service {
        return;
    }
    let unit = result.returns.get("status").and_then(|status| status.get("Id"));
    if let (Some(Value::Str(name)), Some(Value::Str(unit))) = (result.returns.get("name"), unit)
        && matches!(delegate_host(ctx, scope), Ok(None))
    {
        recorder.record_unit_alias(ctx.host, name, unit);
    }
}

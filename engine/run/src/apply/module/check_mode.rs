//! The results of tasks that run in check mode. Later tasks depend on these values.

use crate::apply::context::TaskContext;
use crate::apply::outcome::action_result::ActionResult;
use crate::vars::HostScope;
use crate::vars::prediction::{Restriction, current_restriction};
use language::diagnostic::{Diagnostic, Result};
use plan::event::{Changed, Status};
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};

/// The reason shown when a plan does not execute a task, leaving its result unknown.
pub(crate) const NOT_IN_CHECK_MODE: &str = "not run in a plan, because check mode might not run it";

/// Returns true if the task runs in Ansible's check mode, where results must contain no unknown
/// values: it does not change its host, and the run is an apply, or a plan that does not simulate
/// the effects of earlier tasks or that predicts such a task of the apply.
pub(crate) fn runs_in_check_mode(ctx: &TaskContext<'_>, scope: &HostScope) -> Result<bool> {
    Ok(is_only_checked(ctx, scope)
        || (ctx.run.mode.is_apply() || ctx.run.options.uses_ansible_behaviour)
            && !applies_all_changes(ctx, scope)?)
}

/// Returns true in a plan if the apply will run the task in check mode.
pub(crate) fn is_only_checked(ctx: &TaskContext<'_>, scope: &HostScope) -> bool {
    ctx.run.mode.is_plan() && ctx.bool_keyword_in(scope, "check_mode").is_ok_and(|is_set| is_set)
}

/// Fills the unknown return values of a command that was not run, as if it had exited with 0 and
/// printed nothing.
pub(crate) fn with_empty_output(returns: Map) -> Map {
    let empty_value = |name: &Value| match name.as_str().unwrap_or_default() {
        "rc" => Value::Int(0),
        "stdout" | "stderr" => Value::str(""),
        "stdout_lines" | "stderr_lines" => Value::list([]),
        _ => Value::Null,
    };
    let fill_unknown = |(name, value): (Value, Value)| match value.first_unknown() {
        Some(_) => (name.clone(), empty_value(&name)),
        None => (name, value),
    };
    returns.into_iter().map(fill_unknown).collect()
}

/// Adjusts the result of a `check_mode: true` task during apply. Removes unknown values, because
/// they would prevent later tasks from running.
pub(crate) fn without_unknown_values(mut result: ActionResult) -> ActionResult {
    result.returns.retain(|_, value| value.first_unknown().is_none());
    if result.changed == Changed::Unknown {
        result.changed = Changed::Yes;
    }
    if result.status == Status::Unknown {
        result.status = Status::Ok;
    }
    result
}

/// Returns true if this task really makes its changes (it is not planned or in check mode), and
/// `--target` does not limit them.
pub(crate) fn applies_all_changes(ctx: &TaskContext<'_>, scope: &HostScope) -> Result<bool> {
    Ok(ctx.targeted_resources().is_none() && may_change_host(ctx, scope)?)
}

/// Returns true if this task may change its host: `check_mode` overrides the mode of the run.
pub(crate) fn may_change_host(ctx: &TaskContext<'_>, scope: &HostScope) -> Result<bool> {
    let Some((value, node)) = ctx.effective_keyword("check_mode", scope)? else {
        return Ok(ctx.run.mode.is_apply());
    };
    let type_error =
        |reason| Box::new(Diagnostic::input(format!("`check_mode` {reason}")).at(node.place()));
    let is_permitted = match current_restriction() {
        Restriction::None => true,
        Restriction::NoChanges => ctx.changes_nothing(),
        Restriction::NoExecution | Restriction::CheckMode => false,
    };
    Ok(!bool::from_value(&value).map_err(type_error)? && is_permitted)
}

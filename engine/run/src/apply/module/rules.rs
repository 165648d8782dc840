//! Applies a run's restrictions to one task.

use super::check_mode::may_change_host;
use super::subject::module_may_have_effects;
use super::target::delegate_host;
use crate::apply::context::TaskContext;
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::run::connection_options::Target;
use crate::apply::run::rules::missing_plan_error;
use crate::vars::HostScope;
use language::diagnostic::Result;
use playbook::controller_actions::{self, Trait};
use protocol::protection::REFUSED_BY_RULE_KEY;
use protocol::wire::{Request, Response, Status};

/// Returns true if a host with `engine_require_plan` runs this module only as part of a plan.
pub(crate) fn needs_plan(module: &str) -> bool {
    module_may_have_effects(module) && !controller_actions::has_trait(module, Trait::GathersFacts)
}

/// Returns the failure of a task that would change a host that requires a plan, in a run without
/// one. This covers the hosts that are not known before the run starts, such as delegates.
pub(crate) async fn refuse_without_plan(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
) -> Result<Option<ActionResult>> {
    if !ctx.run.mode.is_apply() || !needs_plan(module) {
        return Ok(None);
    }
    let delegate = delegate_host(ctx, scope)?;
    for host in [Some(ctx.host), delegate.as_deref()].into_iter().flatten() {
        if ctx.run.lacks_plan_for(host)? && may_change_host(ctx, scope)? {
            let error = missing_plan_error(&[host]);
            // A speculative task may turn out not to run at all.
            if ctx.start().await {
                ctx.run.rules.record_refusal(ctx.host);
            }
            let hint = error.hints.first().cloned();
            return Ok(Some(ActionResult { hint, ..ActionResult::failed(error.summary) }));
        }
    }
    Ok(None)
}

/// Adds the protected resources to a request that may change its host.
pub(super) fn attach_protection(
    ctx: &TaskContext<'_>,
    target: &Target,
    request: &mut Request,
) -> Result<()> {
    // An external module does not announce its changes, so there is nothing to check.
    if !request.is_live() || matches!(request.module.as_str(), "foreign" | "async_status") {
        return Ok(());
    }
    request.protection = ctx.run.protection(ctx.host, target.delegate.as_deref())?;
    Ok(())
}

/// Records a rule violation if the host has refused to destroy a protected resource.
pub(super) fn record_protection_refusal(ctx: &TaskContext<'_>, response: &Response) {
    if matches!(&response.status, Status::Failed(failure) if failure.returns.contains_key(REFUSED_BY_RULE_KEY))
    {
        ctx.run.rules.record_refusal(ctx.host);
    }
}

//! The `throttle` keyword.

use crate::apply::context::TaskContext;
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Result};
use protocol::arguments::FromValue;
use std::sync::Arc;

/// Returns the semaphore for `throttle`, which limits how many hosts run the task at once.
pub(crate) fn throttle_semaphore(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
) -> Result<Option<Arc<tokio::sync::Semaphore>>> {
    let max_hosts = throttle_limit(ctx, scope)?;
    Ok(max_hosts.map(|max_hosts| ctx.run.limits.throttle(ctx.task_info.id, max_hosts)))
}

/// Evaluates `throttle`. Returns `None` if there is no limit.
pub(super) fn throttle_limit(ctx: &TaskContext<'_>, scope: &HostScope) -> Result<Option<usize>> {
    let Some(node) = ctx.inherited.innermost_keyword("throttle") else { return Ok(None) };
    let value = ctx.unset_if_unknown(ctx.render_keyword(node, "throttle", scope).map(Some));
    let value = value.map_err(|e| {
        let message =
            format!("Failed to convert the throttle value to an integer: {}", e.ansible_message());
        Box::new(e.with_ansible_message(message))
    })?;
    let Some(value) = value else { return Ok(None) };
    let max_hosts = f64::from_value(&value).map_err(|reason| {
        let message = format!("Failed to convert the throttle value to an integer: invalid literal for int() with base 10: '{value}'");
        Box::new(Diagnostic::input(format!("`throttle` {reason}")).at(node.place()).with_ansible_message(message))
    })? as usize;
    Ok((max_hosts > 0).then_some(max_hosts))
}

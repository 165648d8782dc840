//! Reads the variables that choose a host's Python interpreter.

use crate::apply::context::TaskContext;
use crate::apply::run::connection_options::{Target, connection_variable};
use crate::vars::HostScope;
use protocol::arguments::FromValue;

/// Returns the interpreters for the agent to try in order; none if it should discover one.
pub(crate) fn python_candidates(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    target: &Target,
) -> Vec<String> {
    let delegate_scope = target.delegate.as_ref().map(|name| scope.for_other_host(name));
    let scope = delegate_scope.as_ref().unwrap_or(scope);
    // Facts need no Python, and the variable may depend on the facts that are being gathered.
    let variable = |name| connection_variable(ctx.run, scope, name).ok().flatten();
    let configured = variable("ansible_python_interpreter").map(|path| path.reveal().to_string());
    match configured.or_else(|| ctx.run.options.python.clone()) {
        Some(python) if !python.starts_with("auto") => vec![python],
        _ => variable("ansible_interpreter_python_fallback")
            .and_then(|names| Vec::from_value(&names).ok())
            .unwrap_or_default(),
    }
}

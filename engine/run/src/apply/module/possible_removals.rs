//! Lists the removals whose targets are missing now, but which an earlier step may create. They are no
//! pending changes, but an apply removes nothing that its plan does not list.

use super::target::changed_delegate;
use crate::apply::context::TaskContext;
use crate::apply::outcome::{TaskOutcome, UnreportedChange};
use crate::apply::run::redaction::Redactor;
use crate::vars::HostScope;
use plan::event::Notice;
use protocol::change::Change;

/// Adds a task's `removals` to the plan, if the apply may bring it to its declared state.
pub(super) fn list(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    redactor: &Redactor,
    removals: Vec<Change>,
) {
    let Some(log) = ctx.call_log().filter(|_| !removals.is_empty()) else { return };
    let delegate = changed_delegate(ctx, scope);
    let mut machines = delegate.as_deref().into_iter().chain([ctx.host]);
    if !machines.any(|machine| log.grants_declared_state(machine)) {
        return;
    }
    let redact = |mut change: Change| {
        redactor.redact_change(&mut change);
        UnreportedChange { change, unknown: false, delegate: delegate.clone() }
    };
    let outcome = TaskOutcome {
        hidden: scope.hidden,
        unreported: removals.into_iter().map(redact).collect(),
        ..TaskOutcome::skipped(None)
    };
    for UnreportedChange { change, delegate, .. } in outcome.redacted_unreported() {
        let (task, host) = (ctx.task_info.clone(), ctx.host.to_owned());
        ctx.run.observer.notice(&Notice::PossibleRemoval { task, host, delegate, change });
    }
}

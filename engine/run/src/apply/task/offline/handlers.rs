//! The handlers that the tasks of an offline run notify.
//!
//! Once a revision is applied, most tasks change nothing and so trigger no handler. A handler is
//! *recurring* if a task notifies it that may report a change in every apply, such as a command.

use crate::apply::context::TaskContext;
use crate::declarations::{Attribute, Category, Collector, Declaration};
use crate::vars::HostScope;
use protocol::change::Action;

/// The values of `state` that ask for an action, not for a state.
const RECURRING_STATES: [&str; 3] = ["reloaded", "restarted", "touch"];

/// Returns the numbers of the handlers that the task notifies if it changes something.
pub(super) fn notified_numbers(ctx: &TaskContext<'_>, scope: &HostScope) -> Vec<usize> {
    if !ctx.may_notify() || ctx.changes_nothing() {
        return Vec::new();
    }
    // A name that cannot be rendered fails the task, which `finish_task` reports.
    let names = ctx.notified_handlers(scope).unwrap_or_default();
    names.iter().flat_map(|(name, _)| ctx.batch.handlers_notified_by(ctx.run, name)).collect()
}

/// Returns the number of the handler that the task is, or is included by.
pub(super) fn running_handler(ctx: &TaskContext<'_>, collector: &Collector) -> Option<usize> {
    if ctx.inherited.handler || ctx.handler_index.is_some() {
        collector.running_handler(ctx.host, ctx.handler_index)
    } else {
        None
    }
}

/// Marks the handlers that a task notifies as recurring, unless what it has `declared` converges.
pub(super) fn record_recurring(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    collector: &Collector,
    declared: &[Declaration],
) {
    if !ctx.may_notify() {
        return;
    }
    let is_recurring = match running_handler(ctx, collector) {
        Some(number) => collector.is_recurring_handler(ctx.host, number),
        None => {
            ctx.task.changed_when.is_some()
                || declared.is_empty()
                || !declared.iter().all(converges)
        }
    };
    if is_recurring {
        collector.add_recurring_handlers(ctx.host, notified_numbers(ctx, scope));
    }
}

/// Returns true if a second apply of the declaration changes nothing.
fn converges(declaration: &Declaration) -> bool {
    // An unknown value may be the current time.
    let may_recur = |attribute: &Attribute| {
        attribute.is_unknown
            || attribute.name == "state" && RECURRING_STATES.contains(&&*attribute.display_value)
    };
    matches!(declaration.category, Category::State | Category::Rule)
        && declaration.action != Action::Run
        && !declaration.attributes.iter().any(may_recur)
}

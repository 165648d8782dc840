//! The handlers that the tasks of an offline run notify.
//!
//! Once a revision is applied, most tasks change nothing and so trigger no handler. A handler is
//! *recurring* if a task notifies it that may report a change in every apply, such as a command.

use crate::apply::context::TaskContext;
use crate::declarations::{Attribute, Category, Collector, Declaration};
use crate::graph::check::has_template;
use crate::vars::HostScope;
use language::diagnostic::Diagnostic;
use language::locks::lock;
use language::offline;
use language::yaml::Node;
use protocol::change::Action;

/// The values of `state` that ask for an action, not for a state.
const RECURRING_STATES: [&str; 3] = ["reloaded", "restarted", "touch"];

/// Returns the numbers of the handlers that the task notifies if it changes something, and the
/// notified names that only a missing role can have.
pub(super) fn notified(ctx: &TaskContext<'_>, scope: &HostScope) -> (Vec<usize>, Vec<String>) {
    if !ctx.may_notify() || ctx.changes_nothing() {
        return Default::default();
    }
    // A name that cannot be rendered fails the task, which `finish_task` reports.
    let names = ctx.notified_handlers(scope).unwrap_or_default();
    let (mut numbers, mut missing) = (Vec::new(), Vec::new());
    for (name, node) in &names {
        let handlers = ctx.batch.handlers_notified_by(ctx.run, name);
        if handlers.is_empty() {
            missing.extend(report_missing(ctx, scope, name, node));
        } else if let Some(role) = ctx.inherited.role.as_ref().filter(|_| !has_template(node)) {
            offline::record_handler(&role.name, name, None);
        }
        numbers.extend(handlers);
    }
    (numbers, missing)
}

/// Records a mistake for a name that no handler has, unless some handlers are unknown. Returns the
/// name as it may be shown if a missing role may have the handler.
fn report_missing(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    name: &str,
    node: &Node,
) -> Option<String> {
    let handlers: Vec<_> =
        lock(&ctx.batch.handlers).steps().filter_map(|step| step.task().cloned()).collect();
    let names = || handlers.iter().filter_map(|task| task.name.as_ref()?.as_str());
    let is_unknown = |task: &playbook::Task| {
        let template =
            task.name.as_ref().and_then(Node::as_str).and_then(|text| text.split_once("{{"));
        playbook::substitute::content_of(task).is_some()
            || template.is_some_and(|(start, _)| name.starts_with(start))
    };
    if !ctx.run.options.error_on_missing_handler || handlers.iter().any(|task| is_unknown(task)) {
        return None;
    }
    let shown = if has_template(node) {
        super::redacted_message(ctx, scope, name)
    } else {
        name.to_owned()
    };
    let error = Diagnostic::input(format!("no handler is called `{shown}` or listens to it"))
        .at(node.place());
    let error = error.suggest_similar(name, names());
    // A role that is missing may have any handler, but hardly one that resembles a visible one.
    let is_typo = names().any(|other| {
        other.eq_ignore_ascii_case(name) || protocol::arguments::is_single_typo(name, other)
    });
    if !super::unloaded::has_missing_role(ctx) || is_typo {
        offline::record_mistake(error);
        return None;
    }
    if let Some(role) = &ctx.inherited.role
        && handlers.iter().any(|task| task.path.starts_with(&role.role.path))
    {
        offline::record_handler(&role.name, &shown, Some(&error));
    }
    Some(shown)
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
        collector.add_recurring_handlers(ctx.host, notified(ctx, scope).0);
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

//! Notifies handlers.

use crate::apply::context::TaskContext;
use crate::apply::module::revert_after;
use crate::graph::check::has_template;
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Result};
use language::yaml::Node;
use plan::event::Notice;

/// Notifies the handlers that match these names by name, by `role : name`, or by a `listen` topic.
/// `is_certain` is false if it is unknown at plan time whether the task changes anything.
pub(crate) fn notify(
    ctx: &TaskContext<'_>,
    names: Vec<(String, Node)>,
    is_certain: bool,
) -> Result<()> {
    let timer =
        if ctx.run.mode.is_apply() { revert_after::rollback_timer(ctx, &ctx.scope)? } else { None };
    for (name, node) in names {
        let handler_numbers = ctx.batch.handlers_notified_by(ctx.run, &name);
        // In an offline run, every task may notify its handlers, although an apply fails only after a
        // change.
        if handler_numbers.is_empty() && !ctx.run.mode.is_offline() {
            let error = missing_handler_error(ctx, &name, &node);
            if ctx.run.options.error_on_missing_handler {
                return Err(Box::new(error));
            }
            ctx.run.warn(error);
        }
        ctx.run.progress.notify(ctx.host, &name, &handler_numbers, is_certain);
        ctx.run.progress.set_notifier_key(ctx.host, &handler_numbers, ctx.notifier_key());
        handler_numbers.iter().for_each(|_| {
            ctx.run
                .observer
                .notice(&Notice::Notified { handler: name.clone(), host: ctx.host.to_string() })
        });
        timer.iter().for_each(|timer| {
            ctx.run.progress.attach_rollback_timer(ctx.host, &handler_numbers, timer)
        });
    }
    Ok(())
}

/// Returns the error that ends the run if the task changes something, because it notifies a name that
/// no handler has.
pub(crate) fn error_after_change(ctx: &TaskContext<'_>, scope: &HostScope) -> Option<Diagnostic> {
    // `changed_when` may hide the change, and `ansible-playbook` fails only after it.
    let options = &ctx.run.options;
    if !ctx.may_notify()
        || ctx.task.changed_when.is_some()
        || !options.error_on_missing_handler
        || options.uses_ansible_behaviour
    {
        return None;
    }
    let mut names = ctx.notified_handlers(scope).ok()?.into_iter();
    let (name, node) = names.find(|(name, node)| {
        // A template may use the task's own result.
        !has_template(node) && ctx.batch.handlers_notified_by(ctx.run, name).is_empty()
    })?;
    Some(missing_handler_error(ctx, &name, &node))
}

fn missing_handler_error(ctx: &TaskContext<'_>, name: &str, node: &Node) -> Diagnostic {
    let handlers = language::locks::lock(&ctx.batch.handlers);
    let names = handlers.steps().filter_map(|step| step.task()?.name.as_ref()?.as_str());
    let lists = "either the main handlers list nor in the listening handlers list";
    Diagnostic::input(format!("no handler is called `{name}` or listens to it"))
        .at(node.place())
        .with_ansible_message(format!("The requested handler '{name}' was not found in {lists}"))
        .suggest_similar(name, names)
}

//! Notifies handlers.

use crate::apply::context::TaskContext;
use crate::apply::module::revert_after;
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
            let handlers = language::locks::lock(&ctx.batch.handlers);
            let handler_names: Vec<String> = handlers
                .steps()
                .filter_map(|step| step.task()?.name.as_ref()?.as_str().map(str::to_string))
                .collect();
            let error =
                Diagnostic::input(format!("no handler is called `{name}` or listens to it"))
                    .at(node.place());
            let lists = "either the main handlers list nor in the listening handlers list";
            let error = error.with_ansible_message(format!(
                "The requested handler '{name}' was not found in {lists}"
            ));
            let error = error.suggest_similar(&name, handler_names.iter().map(String::as_str));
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

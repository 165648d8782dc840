//! Notifies handlers.

use crate::apply::context::TaskContext;
use crate::apply::context::missing_handlers::missing_handler_error;
use crate::apply::module::revert_after;
use language::diagnostic::Result;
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
            let error = missing_handler_error(ctx.batch, &name, &node);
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

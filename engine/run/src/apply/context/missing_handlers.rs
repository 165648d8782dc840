//! Reports a `notify` that matches no handler.

use super::TaskContext;
use crate::graph::check::has_template;
use crate::vars::HostScope;
use language::diagnostic::Diagnostic;
use language::yaml::Node;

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

pub(crate) fn missing_handler_error(ctx: &TaskContext<'_>, name: &str, node: &Node) -> Diagnostic {
    let handlers = language::locks::lock(&ctx.batch.handlers);
    let names = handlers.steps().filter_map(|step| step.task()?.name.as_ref()?.as_str());
    let lists = "either the main handlers list nor in the listening handlers list";
    Diagnostic::input(format!("no handler is called `{name}` or listens to it"))
        .at(node.place())
        .with_ansible_message(format!("The requested handler '{name}' was not found in {lists}"))
        .suggest_similar(name, names)
}

//! Reports a `notify` that matches no handler.

use super::TaskContext;
use crate::apply::run::Run;
use crate::apply::run::batch::Batch;
use crate::graph::Step;
use crate::graph::check::has_template;
use crate::graph::compile::include_search::IncludeSearch;
use crate::vars::HostScope;
use language::diagnostic::{Cause, Diagnostic};
use language::locks::lock;
use language::yaml::Node;
use playbook::Loader;
use std::sync::Arc;

/// Before a run starts, warns about the names in a play that cannot match. As in Ansible, such a name
/// is no error while its task has nothing to change.
pub(crate) fn warn_before_run(run: &Run, batch: &Batch, steps: &[Arc<Step>]) {
    if !run.options.error_on_missing_handler
        || run.options.uses_ansible_behaviour
        || run.mode.is_offline()
        || batch.instance.batch.is_empty()
        // A plan changes nothing, and reports the name when it reaches the task.
        || run.mode.is_plan()
    {
        return;
    }
    for (index, step) in steps.iter().enumerate() {
        let notify =
            step.task().and_then(|task| task.notify.as_ref().or(step.context.notify.last()));
        let Some(node) = notify.filter(|node| !has_template(node)) else { continue };
        let names = node.as_list().unwrap_or(std::slice::from_ref(node));
        for name in names.iter().filter_map(Node::as_str) {
            if !may_match_template(batch, name)
                && batch.handlers_notified_by(run, name).is_empty()
                && !may_add_handlers(batch, &steps[..=index])
            {
                run.warn(as_warning(missing_handler_error(batch, name, node)));
            }
        }
    }
}

/// Returns true if a handler's name may be rendered as `name` later in the run.
fn may_match_template(batch: &Batch, name: &str) -> bool {
    let handlers = lock(&batch.handlers);
    let mut templates =
        handlers.steps().filter_map(|step| step.task()?.name.as_ref()?.as_str()?.split_once('{'));
    templates.any(|(start, _)| name.starts_with(start))
}

fn may_add_handlers(batch: &Batch, steps: &[Arc<Step>]) -> bool {
    // The run's loader would cache a file that a task has yet to write.
    let loader = Loader::new(Vec::new());
    let mut search = IncludeSearch::new(&loader);
    for step in steps {
        if let Some(task) = step.task() {
            search.search_task(task, &step.context, &batch.instance);
        }
    }
    search.has_roles || !search.is_complete
}

pub(crate) fn as_warning(error: Diagnostic) -> Diagnostic {
    error.note("the run fails once this task has something to change")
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
    Some(missing_handler_error(ctx.batch, &name, &node))
}

pub(crate) fn missing_handler_error(batch: &Batch, name: &str, node: &Node) -> Diagnostic {
    let handlers = lock(&batch.handlers);
    let names = handlers.steps().filter_map(|step| step.task()?.name.as_ref()?.as_str());
    let lists = "either the main handlers list nor in the listening handlers list";
    Diagnostic::input(format!("no handler is called `{name}` or listens to it"))
        .at(node.place())
        .caused_by(Cause::MissingFile)
        .with_ansible_message(format!("The requested handler '{name}' was not found in {lists}"))
        .suggest_similar(name, names)
}

//! Propagates a task's dependence on `ansible_check_mode` to everything that the task influences.

use crate::apply::context::TaskContext;
use crate::graph::Step;
use crate::vars::UncertainNames;
use crate::vars::prediction::{must_not_execute, without_executing};

/// Actions that decide which hosts run later tasks.
const CONTROL_FLOW_ACTIONS: [&str; 5] = ["add_host", "assert", "fail", "group_by", "meta"];

/// If the task that has just run depends on `ansible_check_mode`, marks its variables, handlers and
/// included tasks as dependent too.
pub(super) fn propagate(ctx: &TaskContext<'_>, step: &Step) {
    let Some(prediction) = ctx.run.fleet.prediction.as_ref().filter(|_| must_not_execute()) else {
        return;
    };
    ctx.task.registered_names().for_each(|name| prediction.mark_variable_dependent(name));
    for names in without_executing(|| ctx.assigned_variables(&ctx.scope, step.module())) {
        match names {
            UncertainNames::Set(name)
            | UncertainNames::Included(name)
            | UncertainNames::Default(name) => prediction.mark_variable_dependent(&name),
            UncertainNames::Any => prediction.mark_later_tasks_dependent(),
            UncertainNames::Facts => {}
        }
    }
    if step.is_include() {
        prediction.mark_include_dependent(&step.path);
    }
    if ctx.may_notify() {
        prediction.mark_handlers_dependent();
    }
    if CONTROL_FLOW_ACTIONS.contains(&step.module()) {
        prediction.mark_later_tasks_dependent();
    }
}

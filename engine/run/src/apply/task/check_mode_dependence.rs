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
    ctx.task.registered_names().for_each(|name| prediction.add_variable(name));
    for names in without_executing(|| ctx.variables_set(&ctx.scope, step.module())) {
        match names {
            UncertainNames::Set(name)
            | UncertainNames::Included(name)
            | UncertainNames::Default(name) => prediction.add_variable(&name),
            UncertainNames::Any => prediction.add_all_later_tasks(),
            UncertainNames::Facts => {}
        }
    }
    if step.is_include() {
        prediction.add_include(&step.path);
    }
    if ctx.may_notify() {
        prediction.add_handlers();
    }
    if CONTROL_FLOW_ACTIONS.contains(&step.module()) {
        prediction.add_all_later_tasks();
    }
}

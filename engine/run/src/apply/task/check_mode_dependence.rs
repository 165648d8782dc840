//! Propagates a task's dependence on values that check mode lacks to everything that the task
//! influences.

use crate::apply::context::TaskContext;
use crate::apply::outcome::TaskOutcome;
use crate::graph::Step;
use crate::vars::UncertainNames;
use crate::vars::prediction::{
    Dependants, Restriction, restriction_of_dependants, without_executing,
};
use plan::event::Changed;

/// Actions that decide which hosts run later tasks.
pub(super) const CONTROL_FLOW_ACTIONS: [&str; 5] =
    ["add_host", "assert", "fail", "group_by", "meta"];

/// Restricts the tasks that the task which has just run influences: through its variables, its
/// included tasks, its handlers, its failure or its decision to continue.
pub(super) fn propagate(ctx: &TaskContext<'_>, step: &Step, outcome: &TaskOutcome) {
    let restriction = restriction_of_dependants();
    let Some(prediction) = &ctx.run.fleet.prediction else { return };
    if restriction == Restriction::None {
        return;
    }
    // All hosts get the result of a `run_once` task.
    let host = (!ctx.runs_once()).then_some(ctx.host);
    let restrict = |dependants: Dependants<'_>| prediction.restrict(host, dependants, restriction);
    // Nearly all later tasks could depend on these, and a plan without lookups and queries would be
    // of little use. Playbooks that test `ansible_check_mode` ask for exactly that, however.
    let is_explicit = restriction == Restriction::CheckMode;
    let wide_restriction = if is_explicit { restriction } else { Restriction::NoChanges };
    ctx.task.registered_names().for_each(|name| restrict(Dependants::ReadersOf(name)));
    for names in without_executing(|| ctx.assigned_variables(&ctx.scope, step.module())) {
        match names {
            UncertainNames::Set(name)
            | UncertainNames::Unexpected(name)
            | UncertainNames::Included(name)
            | UncertainNames::Default(name) => restrict(Dependants::ReadersOf(&name)),
            UncertainNames::Any => {
                prediction.restrict(host, Dependants::LaterTasks, wide_restriction)
            }
            UncertainNames::Facts => {
                prediction.restrict(host, Dependants::LaterTasks, Restriction::NoChanges)
            }
        }
    }
    if step.is_include() {
        restrict(Dependants::Included(&step.path));
    }
    if ctx.may_notify() && (is_explicit || outcome.changed != Changed::No) {
        restrict(Dependants::Handlers);
    }
    if outcome.is_failure() {
        step.context
            .sections
            .iter()
            .for_each(|section| restrict(Dependants::Rescue(section.block)));
    }
    if CONTROL_FLOW_ACTIONS.contains(&step.module()) {
        let meta_action = ctx.task.action.free_form.as_ref().and_then(|action| action.as_str());
        let decides_for_others =
            step.module() == "add_host" || matches!(meta_action, Some("end_play" | "end_batch"));
        prediction.restrict(
            host.filter(|_| !decides_for_others),
            Dependants::LaterTasks,
            wide_restriction,
        );
    }
}

/// Makes the variables that a task registers independent of the tasks that registered them before.
/// This must happen in the order of the tasks, whereas [`propagate`] cannot wait for that.
pub(super) fn commit_registered(ctx: &TaskContext<'_>) {
    let Some(prediction) = &ctx.run.fleet.prediction else { return };
    for name in ctx.task.registered_names() {
        prediction.replace_variable(ctx.host, name, restriction_of_dependants());
    }
}

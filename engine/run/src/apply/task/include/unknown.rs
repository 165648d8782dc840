//! Includes whose condition or target is unknown at plan time. Anything that their tasks may set,
//! notify or change is unknown from then on.

use super::{candidates, resolve_include};
use crate::apply::context::{TaskContext, UncertainInclude};
use crate::apply::loop_items::LoopItems;
use crate::apply::module::arguments::render_arguments;
use crate::apply::module::mark_changes_unknown;
use crate::apply::offline;
use crate::apply::run::batch::includes::{IncludeRequest, IncludeTarget, expand_include};
use crate::apply::task::unknown;
use crate::graph::Step;
use crate::vars::prediction::without_executing;
use crate::vars::{HostScope, RoleInstance, UncertainNames};
use language::locks::{read, write};
use language::template::Condition;
use plan::calls::{Call, Caller, Grant};
use protocol::value::{Map, Value};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// What a plan has found out about an uncertain include.
#[derive(Default)]
pub(crate) struct PlannedInclude {
    /// The variables that its tasks may set, each with its origin.
    pub(crate) may_set: Vec<(UncertainNames, String)>,
    /// True if the plan lists every task that the apply may include, as the apply will identify it.
    pub(crate) is_complete: bool,
}

/// In a plan, marks everything that the tasks of an uncertain include could set, notify or change
/// as unknown.
pub(crate) async fn plan_uncertain_include(ctx: &TaskContext<'_>, step: &Step) -> PlannedInclude {
    let Some(possible) = without_executing(|| possible_requests(ctx, step)) else {
        return mark_all_unknown(ctx).await;
    };
    let is_complete =
        !possible.has_unknown_items && !possible.has_unknown_name && ctx.run.mode.predicts_apply();
    let mut planned = PlannedInclude { may_set: Vec::new(), is_complete };
    if let Some(log) = ctx.call_log().filter(|_| possible.has_unknown_items) {
        // One item may affect the next.
        log.mark_disturbed(ctx.host);
    }
    for request in &possible.requests {
        let is_unexpected = planned.is_complete && is_unexpected(ctx, request);
        let PlannedInclude { may_set, is_complete } =
            expand_possible_include(ctx, step, request, possible.has_unknown_items, is_unexpected)
                .await;
        planned.may_set.extend(may_set);
        planned.is_complete &= is_complete;
    }
    if possible.may_be_others {
        planned.may_set.extend(mark_all_unknown(ctx).await.may_set);
    }
    planned
}

/// Returns true if the expected answers rule out one request of an include.
fn is_unexpected(ctx: &TaskContext<'_>, request: &IncludeRequest) -> bool {
    let scope = ctx.scope.with_locals(request.context.locals.clone());
    !ctx.is_approved_with_block()
        && (ctx.uncertain_include.as_ref().is_some_and(|outer| outer.is_unexpected)
            || ctx.expected_condition(&scope) == Some(false))
}

/// Extends the allowance to the tasks of an include that the plan cannot list.
fn allow_unlisted_tasks(ctx: &TaskContext<'_>) {
    let Some(log) = ctx.call_log() else { return };
    log.mark_disturbed(ctx.host);
    if log.grants_declared_state(ctx.host) {
        let call = Call::new(&ctx.task.action.module, Value::Null, Value::Null);
        log.record(Caller::of(&ctx.task_info), ctx.host, &call, Grant::UnlistedTasks, false);
    }
}

/// Marks all the host's variables and resources as unknown, for an include whose content is unknown
/// at plan time.
async fn mark_all_unknown(ctx: &TaskContext<'_>) -> PlannedInclude {
    allow_unlisted_tasks(ctx);
    let origin = if ctx.run.mode.is_offline() {
        offline::declare_unknown_include(ctx);
        offline::commit_declarations(ctx);
        "which an include may set".to_owned()
    } else {
        let task_label = format!("the task `{}`", ctx.task_info.name);
        mark_changes_unknown(ctx, &ctx.scope, &Map::default(), &task_label).await;
        format!("which {task_label} may set")
    };
    let may_set = ctx.mark_variables_unknown(vec![(UncertainNames::Any, origin)]);
    PlannedInclude { may_set, is_complete: false }
}

/// The requests that an uncertain include may make.
#[derive(Default)]
struct PossibleRequests {
    requests: Vec<IncludeRequest>,
    /// True if one unknown item stands for any number of them.
    has_unknown_items: bool,
    has_unknown_name: bool,
    /// True if the name may also be one that has no request.
    may_be_others: bool,
}

/// Returns `None` if nothing is known about the file or role.
fn possible_requests(ctx: &TaskContext<'_>, step: &Step) -> Option<PossibleRequests> {
    let mut possible = PossibleRequests::default();
    let item_scopes: Vec<(HostScope, Map)> = match &ctx.task.looped {
        None => vec![(ctx.scope.clone(), Map::default())],
        Some(task_loop) => {
            let control = ctx.read_loop_control().ok()?;
            let items = match ctx.loop_items(task_loop) {
                Ok(items) => items,
                // The items may be defined if the apply gets here.
                Err(_) if ctx.run.mode.is_plan() => LoopItems::Unknown("the loop's items".into()),
                Err(_) => return None,
            };
            let locals: Vec<Map> = match items {
                LoopItems::Known(items) => {
                    (0..items.len()).map(|number| control.loop_variables(&items, number)).collect()
                }
                LoopItems::Unknown(cause) => {
                    possible.has_unknown_items = true;
                    vec![control.unknown_loop_variables(&cause)]
                }
            };
            locals
                .into_iter()
                .map(|locals| (ctx.scope.with_locals(locals.clone()), locals))
                .collect()
        }
    };
    for (item_index, (scope, locals)) in item_scopes.into_iter().enumerate() {
        if matches!(ctx.evaluate_conditions(&ctx.inherited.when, &scope), Ok((Condition::False, _)))
        {
            continue;
        }
        let args = render_arguments(ctx, &scope).ok()?;
        possible.has_unknown_name |= args.values().any(|value| value.first_unknown().is_some());
        let candidates = candidates::find(ctx, &scope, args)?;
        let count_before = possible.requests.len();
        for args in &candidates.arguments {
            match resolve_include(ctx, step, &scope, locals.clone(), args) {
                Ok(request) => possible.requests.push(IncludeRequest { item_index, ..request }),
                // The apply cannot include it either.
                Err(_) if ctx.run.mode.is_plan() => {}
                Err(_) => return None,
            }
        }
        possible.may_be_others |= !candidates.are_all || possible.requests.len() == count_before;
        possible.has_unknown_name |= possible.may_be_others;
    }
    Some(possible)
}

/// Makes the variables that these steps assign unknown, because an earlier pass may have set them.
fn forget_assigned_variables(ctx: &TaskContext<'_>, steps: &[Arc<Step>], include_name: &str) {
    for step in steps {
        let Some(task) = step.task() else { continue };
        let facts =
            task.action.args.iter().map(|(name, _)| name).filter(|_| step.module() == "set_fact");
        for name in task.registered_names().chain(facts) {
            let origin = format!("which {include_name} may set");
            ctx.run.fleet.add_uncertain_variables(
                ctx.host,
                UncertainNames::Set(name.clone()),
                origin,
            );
        }
    }
}

/// Expands one file or role that may be included, and marks what its tasks could set or change as
/// unknown.
async fn expand_possible_include(
    ctx: &TaskContext<'_>,
    step: &Step,
    request: &IncludeRequest,
    may_repeat: bool,
    is_unexpected: bool,
) -> PlannedInclude {
    if std::iter::successors(ctx.uncertain_include.as_ref(), |uncertain_include| {
        uncertain_include.parent.as_ref()
    })
    .any(|uncertain_include| uncertain_include.key == request.key)
    {
        // The file includes itself and has already been processed.
        allow_unlisted_tasks(ctx);
        return PlannedInclude::default();
    }
    let name = match &request.include_target {
        IncludeTarget::Tasks(path) => {
            format!("the included {}", path.file_name().unwrap_or_default().to_string_lossy())
        }
        IncludeTarget::Role(call) => format!("the included role {}", call.name),
    };
    let roles = &ctx.batch.instance.roles;
    let roles_before: Vec<Arc<RoleInstance>> = read(roles).clone();
    let Ok(expansion) = expand_include(ctx.run, ctx.batch, step, request) else {
        return mark_all_unknown(ctx).await;
    };
    if may_repeat && ctx.run.mode.is_plan() {
        forget_assigned_variables(ctx, &expansion.steps, &name);
    }
    let is_included_role = |role: &Arc<RoleInstance>| {
        let is_target =
            matches!(&request.include_target, IncludeTarget::Role(call) if call.name == role.name);
        let has_expanded_step = || {
            expansion.steps.iter().any(|step| {
                step.context.role.as_ref().is_some_and(|step_role| Arc::ptr_eq(step_role, role))
            })
        };
        !roles_before.iter().any(|earlier| Arc::ptr_eq(earlier, role))
            && (is_target || has_expanded_step())
    };
    let mut may_set = Vec::new();
    // A role's variables are visible to the play. This role's are uncertain, so remove them again.
    // `engine diff` keeps them, because it must notice changes to their values.
    let keeps_roles = ctx.run.mode.is_offline() && ctx.run.mode.inspector().is_none();
    write(roles).retain(|role| {
        let is_included_role = is_included_role(role) && !keeps_roles;
        if is_included_role {
            let names = |vars: &playbook::Vars| {
                vars.iter().map(|(name, _)| name.clone()).collect::<Vec<_>>()
            };
            may_set.extend(
                names(&role.vars)
                    .into_iter()
                    .map(UncertainNames::Included)
                    .chain(names(&role.defaults).into_iter().map(UncertainNames::Default)),
            );
        }
        !is_included_role
    });
    let may_set =
        may_set.into_iter().map(|names| (names, format!("which {name} may set"))).collect();
    let mut may_set = ctx.mark_variables_unknown(may_set);
    let uncertain_include = Arc::new(UncertainInclude {
        name,
        is_in_unneeded_rescue: ctx.is_in_unneeded_rescue(),
        is_approved_with_block: ctx.is_approved_with_block(),
        is_unexpected,
        key: request.key.clone(),
        parent: ctx.uncertain_include.clone(),
        conditions: offline::possible_include_conditions(ctx, request),
        is_fully_planned: AtomicBool::new(true),
    });
    for step in &expansion.steps {
        may_set.extend(unknown::plan_possibly_included_task(ctx, step, &uncertain_include).await);
    }
    let is_complete = uncertain_include.is_fully_planned.load(Ordering::Relaxed);
    PlannedInclude { may_set, is_complete }
}

//! Includes whose condition or target is unknown at plan time. Anything that their tasks may set,
//! notify or change is unknown from then on.

use super::resolve_include;
use crate::apply::context::{TaskContext, UncertainInclude};
use crate::apply::module::arguments::render_arguments;
use crate::apply::module::mark_changes_unknown;
use crate::apply::run::batch::includes::{IncludeRequest, IncludeTarget, expand_include};
use crate::apply::task::loops::LoopItems;
use crate::apply::task::{offline, unknown};
use crate::graph::Step;
use crate::vars::prediction::without_executing;
use crate::vars::{HostScope, RoleInstance, UncertainNames};
use language::locks::{read, write};
use language::template::Condition;
use language::yaml::{Data, Node};
use playbook::{search, short_name};
use protocol::value::{Map, Value};
use std::path::PathBuf;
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
    let Some((requests, are_exact)) = without_executing(|| possible_requests(ctx, step)) else {
        return mark_all_unknown(ctx).await;
    };
    let is_complete = are_exact && ctx.run.mode.predicts_apply();
    let mut planned = PlannedInclude { may_set: Vec::new(), is_complete };
    for request in requests {
        let PlannedInclude { may_set, is_complete } =
            expand_possible_include(ctx, step, &request).await;
        planned.may_set.extend(may_set);
        planned.is_complete &= is_complete;
    }
    planned
}

/// Marks all the host's variables and resources as unknown, for an include whose content is unknown
/// at plan time.
async fn mark_all_unknown(ctx: &TaskContext<'_>) -> PlannedInclude {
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

/// Returns every request that the include may make, and whether its items and files are known.
/// Returns `None` if it could include any file or role.
fn possible_requests(ctx: &TaskContext<'_>, step: &Step) -> Option<(Vec<IncludeRequest>, bool)> {
    let mut are_exact = true;
    let item_scopes: Vec<(HostScope, Map)> = match &ctx.task.looped {
        None => vec![(ctx.scope.clone(), Map::default())],
        Some(task_loop) => {
            let control = ctx.read_loop_control().ok()?;
            let items = match ctx.loop_items(task_loop).ok()? {
                LoopItems::Known(items) => items,
                LoopItems::Unknown(cause) => {
                    are_exact = false;
                    vec![Value::unknown(cause)]
                }
            };
            let locals = (0..items.len()).map(|number| control.loop_variables(&items, number));
            locals.map(|locals| (ctx.scope.with_locals(locals.clone()), locals)).collect()
        }
    };
    let mut requests = Vec::new();
    for (item_index, (scope, locals)) in item_scopes.into_iter().enumerate() {
        if matches!(ctx.evaluate_conditions(&ctx.inherited.when, &scope), Ok((Condition::False, _)))
        {
            continue;
        }
        let args = render_arguments(ctx, &scope).ok()?;
        are_exact &= args.values().all(|value| value.first_unknown().is_none());
        for args in arguments_per_candidate(ctx, &scope, args)? {
            let request = resolve_include(ctx, step, &scope, locals.clone(), &args).ok()?;
            requests.push(IncludeRequest { item_index, ..request });
        }
    }
    Some((requests, are_exact))
}

/// Returns the include's arguments once for each file that its name may resolve to.
fn arguments_per_candidate(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: Map,
) -> Option<Vec<Map>> {
    let names = ["file", "_raw_params", "name", "role"];
    let Some(name) = names
        .into_iter()
        .find(|name| args.get(*name).is_some_and(|value| value.first_unknown().is_some()))
    else {
        return Some(vec![args]);
    };
    if short_name(&ctx.task.action.module) == "include_role" {
        return None;
    }
    let name_node =
        ctx.task.action.args.iter().find(|(key, _)| key == name).map(|(_, node)| node).or(ctx
            .task
            .action
            .free_form
            .as_ref())?;
    let pattern = file_name_glob(ctx, scope, name_node)?;
    let role = ctx.inherited.role.as_ref().map(|role| role.role.path.as_path());
    let directories = search::task_search_path(role, &ctx.inherited.dirs, &ctx.batch.instance.dir);
    let files = directories
        .iter()
        .map(|directory| language::template::glob(&directory.join(&pattern)))
        .find(|files| !files.is_empty())?;
    let args_for_file = |file: PathBuf| {
        let mut args = args.clone();
        args.insert(name.into(), file.display().to_string().into());
        args
    };
    Some(files.into_iter().map(args_for_file).collect())
}

/// Returns a glob for a file name, with `*` for its unknown parts, or `None` if no part is known.
fn file_name_glob(ctx: &TaskContext<'_>, scope: &HostScope, name_node: &Node) -> Option<String> {
    let (mut pattern, mut rest) = (String::new(), name_node.as_str()?);
    while let Some((before, (expression, after))) =
        rest.split_once("{{").and_then(|(before, after)| Some((before, after.split_once("}}")?)))
    {
        pattern.push_str(before);
        let part =
            Node::new(name_node.place().clone(), Data::Str(format!("{{{{{expression}}}}}").into()));
        let value = ctx.run.templates.render_value(&part, &scope.template_scope()).ok()?;
        match value.first_unknown() {
            Some(_) => pattern.push('*'),
            None => pattern.push_str(&value.reveal().to_string()),
        }
        rest = after;
    }
    pattern.push_str(rest);
    (pattern != "*" && !pattern.contains("{%")).then_some(pattern)
}

/// Expands one file or role that may be included, and marks what its tasks could set or change as
/// unknown.
async fn expand_possible_include(
    ctx: &TaskContext<'_>,
    step: &Step,
    request: &IncludeRequest,
) -> PlannedInclude {
    if std::iter::successors(ctx.uncertain_include.as_ref(), |uncertain_include| {
        uncertain_include.parent.as_ref()
    })
    .any(|uncertain_include| uncertain_include.key == request.key)
    {
        // The file includes itself and has already been processed.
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

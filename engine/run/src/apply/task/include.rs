//! `include_tasks` and `include_role`: each host evaluates what it wants to include. The play adds
//! the steps once all hosts have done so.

mod candidates;
mod unknown;

use super::loops::combine_items;
use crate::apply::context::TaskContext;
use crate::apply::loop_items::LoopItems;
use crate::apply::module::arguments::render_arguments;
use crate::apply::outcome::TaskOutcome;
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::run::batch::includes::{IncludeRequest, IncludeTarget};
use crate::graph::compile::{RoleCall, find_task_file, missing_file_error, role_name_location};
use crate::graph::{Context, Step};
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::lock;
use language::source::SourceLocation;
use language::template::Condition;
use language::yaml::Node;
use plan::event::Changed;
use playbook::{Item, Vars, short_name};
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};
use std::path::Path;
use std::sync::Arc;
use tokio::sync::OnceCell;

use unknown::PlannedInclude;
pub(crate) use unknown::plan_uncertain_include;

/// Evaluates an include on a host, and stores the request until all hosts have reached the include.
pub(crate) async fn request_include(
    ctx: &TaskContext<'_>,
    step: &Step,
    host: &Arc<str>,
) -> TaskOutcome {
    ctx.batch.withdraw_include(step.id, host);
    let decision = evaluate_include(ctx, step);
    let is_error = matches!(
        decision,
        Err(_) | Ok(IncludeDecision::PartlyRequested(..) | IncludeDecision::Unloadable(_))
    );
    // An error may stop the run, which the earlier steps must not notice.
    if is_error && !ctx.start().await {
        return TaskOutcome::skipped(None);
    }
    let is_decided =
        matches!(decision, Ok(IncludeDecision::Requested(_) | IncludeDecision::Skipped(_)));
    let outcome = match decision {
        // The include was evaluated too early and will be evaluated again.
        Ok(IncludeDecision::Requested(_)) if !ctx.may_send(&ctx.scope) => {
            TaskOutcome::skipped(None)
        }
        // The loop is empty.
        Ok(IncludeDecision::Requested(include_requests)) if include_requests.is_empty() => {
            combine_items(Vec::new(), false)
        }
        Ok(IncludeDecision::Requested(include_requests)) => {
            store_requests(ctx, step, host, include_requests.clone());
            let mut included = Map::default();
            included.insert(
                "include".into(),
                Value::list(include_requests.iter().map(IncludeRequest::to_result_value)),
            );
            let result = ActionResult::ok(included);
            TaskOutcome::of(result, &ctx.task_info.name)
        }
        Ok(IncludeDecision::PartlyRequested(include_requests, error)) => {
            store_requests(ctx, step, host, include_requests);
            TaskOutcome { ignored: true, ..failed_outcome(ctx, &error) }
        }
        Ok(IncludeDecision::Unloadable(LoadError { error, ends_run })) => {
            if ends_run && is_rescuable(ctx) {
                ctx.run.stop_with_error((*error).clone());
            }
            TaskOutcome { cannot_be_ignored: true, ..failed_outcome(ctx, &error) }
        }
        Ok(IncludeDecision::Skipped(condition)) => {
            let skipped = match ctx.task.looped {
                // A loop records which items it skipped.
                Some(_) => TaskOutcome::skipped(condition),
                None => ctx.skipped_by_condition(condition),
            };
            Box::pin(plan_if_skip_is_doubtful(ctx, step)).await.unwrap_or(skipped)
        }
        Ok(IncludeDecision::Unknown(reason)) => unknown_outcome(ctx, step, reason).await,
        Err(error) => failed_outcome(ctx, &error),
    };
    if is_decided {
        record_if_settled(ctx, step, host);
    }
    outcome
}

/// Returns true if an apply evaluates the include while other hosts are still at earlier steps.
fn is_before_turn(ctx: &TaskContext<'_>) -> bool {
    ctx.run.mode.is_apply() && ctx.slot.is_before_turn()
}

/// Records that an include was evaluated before its turn, from variables that no unfinished step
/// sets.
fn record_if_settled(ctx: &TaskContext<'_>, step: &Step, host: &Arc<str>) {
    // Read first, so that `may_send` confirms it.
    let change_count = ctx.slot.earlier_change_count();
    let is_independent =
        ctx.scope.pending.as_ref().is_some_and(|pending| !pending.has_read_expected_variable());
    if is_independent && is_before_turn(ctx) && ctx.may_send(&ctx.scope) {
        let mut settled = lock(&ctx.batch.settled_includes);
        settled.entry(step.id).or_default().insert(host.clone(), change_count);
    }
}

/// Makes an include that may add a role to the play start again in its turn. Earlier steps must not
/// see the role's variables and handlers.
fn require_turn(ctx: &TaskContext<'_>) -> Result<()> {
    match ctx.scope.pending.as_ref().filter(|_| is_before_turn(ctx)) {
        Some(pending) => {
            pending.invalidate();
            Err(Box::new(Diagnostic::new(Kind::Unknown, "earlier tasks have not finished")))
        }
        None => Ok(()),
    }
}

/// Returns the outcome of an include that is unknown at plan time, after planning its tasks.
async fn unknown_outcome(ctx: &TaskContext<'_>, step: &Step, reason: String) -> TaskOutcome {
    let outcome = TaskOutcome::unknown(&ctx.task_info.name, reason);
    if ctx.run.mode.is_apply() || !ctx.start().await {
        return outcome;
    }
    let PlannedInclude { may_set, is_complete } = plan_uncertain_include(ctx, step).await;
    // Its tasks are listed, so the include itself need not be.
    let changed = if is_complete { Changed::No } else { outcome.changed };
    TaskOutcome { possibly_set_variables: may_set, changed, ..outcome }
}

/// Plans a skipped include as conditional if an earlier program may change what its condition reads.
async fn plan_if_skip_is_doubtful(ctx: &TaskContext<'_>, step: &Step) -> Option<TaskOutcome> {
    if !ctx.run.mode.is_plan() || !ctx.run.options.targets.is_empty() || !ctx.start().await {
        return None;
    }
    let (cause, scope) = ctx.doubt_about_skip()?;
    let ctx = TaskContext {
        started: OnceCell::new_with(Some(true)),
        ..TaskContext::new(
            (ctx.run, ctx.batch),
            (step, ctx.task),
            ctx.host,
            scope,
            (ctx.slot, ctx.snapshot),
        )
    };
    let reason = ctx.wait_for_unknown("may include: its condition depends on", &cause);
    Some(unknown_outcome(&ctx, step, reason).await)
}

fn store_requests(
    ctx: &TaskContext<'_>,
    step: &Step,
    host: &Arc<str>,
    include_requests: Vec<IncludeRequest>,
) {
    lock(&ctx.batch.include_requests)
        .entry(step.id)
        .or_default()
        .insert(host.clone(), include_requests);
}

/// Returns the outcome of a failed include, and ends the run if the include is not rescuable.
fn failed_outcome(ctx: &TaskContext<'_>, error: &Diagnostic) -> TaskOutcome {
    if !is_rescuable(ctx) {
        ctx.run.stop_with_error(error.clone());
    }
    TaskOutcome { hidden: ctx.loop_no_log(), ..TaskOutcome::include_failed(error) }
}

/// Returns true unless `include_role` sets `rescuable: false`, in which case a missing role ends
/// the run.
fn is_rescuable(ctx: &TaskContext<'_>) -> bool {
    let argument =
        ctx.task.action.args.iter().find(|(name, _)| name == "rescuable").map(|(_, node)| node);
    let value = argument
        .and_then(|node| ctx.run.templates.render_value(node, &ctx.scope.template_scope()).ok());
    value.is_none_or(|value| bool::from_value(&value).unwrap_or(true))
}

enum IncludeDecision {
    Requested(Vec<IncludeRequest>),
    /// Under `ignore_errors`, some loop items cannot be evaluated. Holds the requests of the other
    /// items, and the first error.
    PartlyRequested(Vec<IncludeRequest>, Box<Diagnostic>),
    /// The file or role is missing or invalid. As in Ansible, `ignore_errors` does not apply.
    Unloadable(LoadError),
    Skipped(Option<String>),
    Unknown(String),
}

/// The reason why a file or role cannot be included.
pub(crate) struct LoadError {
    error: Box<Diagnostic>,
    /// As in Ansible, a syntax error ends the whole run. Other errors fail only the host.
    ends_run: bool,
}

impl LoadError {
    /// Classifies an error from reading a task file. It has a location only if the file was read.
    fn from_parser(error: Box<Diagnostic>) -> LoadError {
        LoadError { ends_run: error.kind == Kind::Input && error.place.is_some(), error }
    }
}

impl From<Diagnostic> for LoadError {
    fn from(error: Diagnostic) -> LoadError {
        Box::new(error).into()
    }
}

impl From<Box<Diagnostic>> for LoadError {
    fn from(error: Box<Diagnostic>) -> LoadError {
        LoadError { error, ends_run: false }
    }
}

/// Decides what this host includes across all loop items: a list of files or roles, or that the
/// include is skipped or unknown at plan time.
fn evaluate_include(ctx: &TaskContext<'_>, step: &Step) -> Result<IncludeDecision> {
    let Some(task_loop) = &ctx.task.looped else {
        return evaluate_item(ctx, step, &ctx.scope, Map::default());
    };
    let items = match ctx.loop_items(task_loop).or_else(|error| ctx.defer_loop_error(error)) {
        Ok(LoopItems::Known(items)) => items,
        Ok(LoopItems::Unknown(cause)) => {
            return Ok(IncludeDecision::Unknown(
                ctx.wait_for_unknown("includes for items that depend on", &cause),
            ));
        }
        Err(error) => match ctx.evaluate_conditions(&ctx.inherited.when, &ctx.scope) {
            Ok((Condition::False, condition)) => {
                ctx.record_false_condition();
                return Ok(IncludeDecision::Skipped(condition));
            }
            _ => return Err(error),
        },
    };
    let control = ctx.read_loop_control()?;
    let (mut include_requests, mut skipped, mut ignored_error) = (Vec::new(), None, None);
    let mut skipped_items = Vec::new();
    for item_index in 0..items.len() {
        let locals = control.loop_variables(&items, item_index);
        let scope = ctx.scope.with_locals(locals.clone());
        let decision = match evaluate_item(ctx, step, &scope, locals) {
            Err(error)
                if error.kind != Kind::Unknown
                    && ctx.bool_keyword_in(&scope, "ignore_errors").unwrap_or(false) =>
            {
                ignored_error.get_or_insert(error);
                continue;
            }
            decision => decision?,
        };
        match decision {
            IncludeDecision::Requested(item_requests) => {
                let label = if control.is_labelled() {
                    Some(ctx.item_label(&control, &items[item_index], &scope)?)
                } else {
                    None
                };
                include_requests.extend(item_requests.into_iter().map(|request| IncludeRequest {
                    item_index,
                    label: label.clone(),
                    ..request
                }));
            }
            IncludeDecision::Skipped(condition) => {
                skipped = Some(condition);
                skipped_items.push(&items[item_index]);
            }
            unknown_or_unloadable => return Ok(unknown_or_unloadable),
        }
    }
    ctx.record_skipped_items(&skipped_items);
    if let Some(error) = ignored_error {
        ctx.record_unevaluated();
        return Ok(IncludeDecision::PartlyRequested(include_requests, error));
    }
    Ok(match (include_requests.is_empty(), skipped) {
        (true, Some(condition)) => IncludeDecision::Skipped(condition),
        _ => IncludeDecision::Requested(include_requests),
    })
}

/// Evaluates the condition and arguments of an include for one loop item, or once if there is no
/// loop.
fn evaluate_item(
    ctx: &TaskContext<'_>,
    step: &Step,
    scope: &HostScope,
    locals: Map,
) -> Result<IncludeDecision> {
    match ctx.evaluate_when(scope)? {
        (Condition::True, _) => {}
        (Condition::False, condition) => return Ok(IncludeDecision::Skipped(condition)),
        (Condition::Unknown(_), _) if ctx.expected_condition(scope) == Some(true) => {}
        (Condition::Unknown(cause), _) => {
            return Ok(IncludeDecision::Unknown(
                ctx.wait_for_unknown("may include: its condition depends on", &cause),
            ));
        }
    }
    let args = render_arguments(ctx, scope)?;
    if let Some(cause) = args.values().find_map(Value::first_unknown) {
        return Ok(IncludeDecision::Unknown(
            ctx.wait_for_unknown("includes tasks that depend on", cause),
        ));
    }
    match resolve_include(ctx, step, scope, locals, &args) {
        Ok(request) => Ok(IncludeDecision::Requested(vec![request])),
        Err(LoadError { error, .. }) if error.kind == Kind::Unknown => {
            Ok(IncludeDecision::Unknown(format!("includes {}", error.summary)))
        }
        Err(error) => Ok(IncludeDecision::Unloadable(error)),
    }
}

/// Resolves and loads the file or role that these arguments name, and returns the request to
/// include it.
pub(crate) fn resolve_include(
    ctx: &TaskContext<'_>,
    step: &Step,
    scope: &HostScope,
    locals: Map,
    args: &Map,
) -> Result<IncludeRequest, LoadError> {
    let mut context = included_context(ctx.task, ctx.inherited, step, locals)?;
    let text = |name: &str| args.get(name).map(|v| v.reveal().to_string());
    let (target, key) = match short_name(&ctx.task.action.module) {
        "include_role" => {
            require_turn(ctx)?;
            let call = role_call(ctx.run, ctx.task, &text, args)?;
            // Load the role now, so that a missing role fails this task and a `rescue` can handle
            // it.
            let sibling_roles_dir = context.role.as_ref().and_then(|role| role.role.path.parent());
            let (loader, dir) = (&ctx.run.compiler.loader, &ctx.batch.instance.dir);
            let collections = context.collections();
            // A wrong name fails only this task, and a substitute would show a secret name.
            let role =
                match loader.load_role_among(&call.name, dir, sibling_roles_dir, &collections) {
                    Err(_)
                        if !args.values().any(Value::has_secret)
                            && loader.is_dependency(&call.name, dir, &collections) =>
                    {
                        loader.load_role_or_substitute(
                            &call.name,
                            dir,
                            sibling_roles_dir,
                            &collections,
                            &call.place,
                        )?
                    }
                    role => role.map_err(|e| e.at(&call.place))?,
                };
            let tasks = role.tasks(&call.tasks_from).map_err(LoadError::from_parser)?;
            role.handlers(&call.handlers_from).map_err(LoadError::from_parser)?;
            for (subdirectory, file) in
                [("vars", &call.vars_from), ("defaults", &call.defaults_from)]
            {
                file.iter()
                    .try_for_each(|file| role.variables(subdirectory, file).map(drop))
                    .map_err(|e| e.at(&call.place))?;
            }
            let key = call.key();
            if has_imports(&tasks) && !is_requested(ctx, step, &key) {
                ctx.run
                    .compiler
                    .include_role(&ctx.run.fleet, &ctx.batch.instance, &call, &context)
                    .map_err(|e| e.at(&call.place))?;
            }
            (IncludeTarget::Role(Box::new(call)), key)
        }
        module => {
            if module == "include" {
                context.params.push(Arc::new(crate::graph::compile::included_variables(ctx.task)));
            }
            let name = text("file").or_else(|| text("_raw_params")).unwrap_or_default();
            let location =
                ctx.task.action.free_form.as_ref().map_or(&ctx.task.action.place, Node::place);
            let path = find_task_file(&name, &context, &ctx.batch.instance);
            let path = path.ok_or_else(|| {
                missing_file_error(&name, &context, &ctx.batch.instance, location)
            })?;
            let items = load_tasks(ctx, &path, location)?;
            let key =
                std::path::absolute(&path).unwrap_or_else(|_| path.clone()).display().to_string();
            let has_imports = has_imports(&items);
            if has_imports {
                require_turn(ctx)?;
            }
            if has_imports && !is_requested(ctx, step, &key) {
                ctx.run
                    .compiler
                    .include_tasks(&ctx.run.fleet, &ctx.batch.instance, &path, &context)
                    .map_err(|e| e.at(location))?;
            }
            (IncludeTarget::Tasks(path), key)
        }
    };
    let location =
        ctx.task.action.free_form.as_ref().map_or(&ctx.task.action.place, Node::place).clone();
    Ok(IncludeRequest {
        include_target: target,
        context,
        key,
        location,
        item_index: 0,
        label: None,
        hidden: ctx.evaluate_no_log(scope),
    })
}

/// Parses the task file that the include at `location` names.
fn load_tasks(
    ctx: &TaskContext<'_>,
    path: &Path,
    location: &SourceLocation,
) -> Result<Vec<Item>, LoadError> {
    let loader = &ctx.run.compiler.loader;
    loader.load_tasks(path).map_err(|error| {
        let LoadError { error, ends_run } = LoadError::from_parser(error);
        // Ansible does not count valid YAML other than a list as a syntax error.
        let is_not_list =
            matches!(loader.document(path), Ok(Some(document)) if document.as_list().is_none());
        LoadError { error: error.at(location).into(), ends_run: ends_run && !is_not_list }
    })
}

/// Returns true if these tasks contain static imports. A missing import makes the include fail.
fn has_imports(items: &[Item]) -> bool {
    items.iter().any(|item| match item {
        Item::Task(task) => {
            matches!(short_name(&task.action.module), "import_tasks" | "import_role")
        }
        Item::Block(block) => {
            has_imports(&block.body) || has_imports(&block.rescue) || has_imports(&block.always)
        }
    })
}

/// Returns true if another host has already requested the same include.
fn is_requested(ctx: &TaskContext<'_>, step: &Step, key: &str) -> bool {
    let requests = lock(&ctx.batch.include_requests);
    requests
        .get(&step.id)
        .is_some_and(|hosts| hosts.values().flatten().any(|request| request.key == key))
}

/// Parses the arguments of `include_role`. `text` returns an argument as a string.
pub(crate) fn role_call(
    run: &crate::apply::run::Run,
    task: &playbook::Task,
    text: &dyn Fn(&str) -> Option<String>,
    args: &Map,
) -> Result<RoleCall> {
    let supported = playbook::controller_actions::ROLE_ARGUMENTS;
    if let Some(unsupported) =
        args.keys().map(Value::to_string).find(|k| !supported.contains(&k.as_str()))
    {
        let error = Diagnostic::input(format!("`include_role` has no argument `{unsupported}`"))
            .at(&task.action.place);
        return Err(Box::new(error.suggest_similar(&unsupported, supported.iter().copied())));
    }
    let name = text("name").or_else(|| text("role"));
    Ok(RoleCall {
        name: name.ok_or_else(|| {
            Diagnostic::input("`include_role` needs the argument `name`").at(&task.action.place)
        })?,
        tasks_from: text("tasks_from").unwrap_or_else(|| "main".into()),
        handlers_from: text("handlers_from").unwrap_or_else(|| "main".into()),
        vars_from: text("vars_from"),
        defaults_from: text("defaults_from"),
        // An included role's variables are private unless configured otherwise.
        public: args.get("public").map_or(run.compiler.private_roles == Some(false), |v| {
            bool::from_value(v).unwrap_or(false)
        }),
        repeats: args.get("allow_duplicates").is_none_or(|v| bool::from_value(v).unwrap_or(true)),
        validates: args
            .get("rolespec_validate")
            .is_none_or(|v| bool::from_value(v).unwrap_or(true)),
        place: role_name_location(task),
    })
}

/// Returns the context that included tasks inherit: the include's enclosing context, its `vars` and
/// `apply`, and its loop item.
pub(crate) fn included_context(
    task: &playbook::Task,
    inherited: &Context,
    step: &Step,
    locals: Map,
) -> Result<Context> {
    let mut context = (*step.outer).clone();
    let include_vars: Vec<Arc<Vars>> =
        inherited.vars.iter().skip(context.vars.len()).cloned().collect();
    context.params.extend(include_vars);
    context.locals.extend(locals);
    let apply = task.action.args.iter().find(|(k, _)| k == "apply").map(|(_, node)| node);
    for (key, value) in apply.and_then(Node::as_map).unwrap_or_default() {
        let list = || value.as_list().map_or_else(|| vec![value.clone()], <[Node]>::to_vec);
        match key.as_str().unwrap_or_default() {
            "when" => context.when.extend(list()),
            "notify" => context.notify.push(value.clone()),
            "tags" => {
                let texts = list();
                let tags = texts
                    .iter()
                    .filter_map(Node::as_str)
                    .flat_map(|t| t.split(','))
                    .map(|t| t.trim().to_string());
                context.tags.extend(tags);
            }
            "vars" => {
                let pairs = value.as_map().unwrap_or_default();
                context.vars.push(Arc::new(
                    pairs
                        .iter()
                        .filter_map(|(k, v)| Some((k.as_str()?.to_string(), v.clone())))
                        .collect(),
                ));
            }
            other => context.others.entry(other.to_string()).or_default().push(value.clone()),
        }
    }
    Ok(context)
}

//! Shows the plays and tasks of an offline run to the inspector of `engine explain`. Every function
//! here returns at once if the run has no inspector.

use super::{render_arguments_leniently, resources};
use crate::apply::action::argument_spec;
use crate::apply::context::{TaskContext, step_scope};
use crate::apply::module::arguments::template::template_input;
use crate::apply::module::subject::module_may_change_host;
use crate::apply::outcome::TaskOutcome;
use crate::apply::run::Run;
use crate::apply::run::batch::Batch;
use crate::apply::run::secret_arguments::with_secrets_marked;
use crate::declarations::{Category, Declaration};
use crate::explain::history::{Assignment, AssignmentKind};
use crate::explain::{Input, Inspector, RenderedTask, Runs, Subject, TaskVisit};
use crate::graph::{Step, StepKind};
use crate::vars::{HostScope, PlayInstance, UncertainNames};
use language::locks::{lock, read};
use language::offline::Cause;
use language::template::{Binding, Condition};
use language::yaml::Node;
use playbook::{SECRET_NAME_PARTS, short_name};
use protocol::value::{Map, Value};
use std::sync::Arc;

/// Whether a host reaches a task, with the reason if it does not or may not.
#[derive(Clone, Copy)]
pub(crate) enum Reachability<'a> {
    Certain,
    Possible(&'a str),
    Never(&'a str),
}

/// Shows a task to the inspector before it is evaluated.
pub(crate) fn begin_task(ctx: &TaskContext<'_>, step: &Step, reach: Reachability<'_>) {
    let Some(inspector) = ctx.run.mode.inspector() else { return };
    record_secret_arguments(inspector, step);
    if !inspector.includes_host(ctx.host) {
        return;
    }
    inspector.mark_reached(ctx.host, &step.path);
    // The start of a play is after its implicit tasks, so that it has the facts.
    if !ctx.task.own {
        start_play(ctx.run, inspector, &ctx.batch.instance, ctx.host);
        let role = step.context.role.as_ref().map(|role| role.name.as_str());
        if inspector.selects_task(ctx.task, &ctx.task_info.name, role) {
            inspect_task(ctx, inspector, step, reach);
        }
    }
    record_unknown_variables(ctx, reach);
}

/// Passes each loop item of a selected task to the inspector, which explains either the requested
/// variable or the task itself.
fn inspect_task(
    ctx: &TaskContext<'_>,
    inspector: &Inspector,
    step: &Step,
    reach: Reachability<'_>,
) {
    let question = inspector.question();
    let task_scope = ctx.scope.with_no_log(ctx.evaluate_no_log(&ctx.scope));
    let (templates, task, name) = (&*ctx.run.templates, &**ctx.task, ctx.task_info.name.as_str());
    if let (Subject::Variable(reference), None) = (&question.subject, &question.task) {
        if matches!(reach, Reachability::Never(_)) {
            return;
        }
        // The variable may refer to the loop variable, which only the items' scopes define.
        let scopes =
            if task.looped.is_some() { ctx.possible_item_scopes() } else { vec![task_scope] };
        for (index, scope) in scopes.iter().enumerate() {
            let item = task.looped.is_some().then(|| item_label(ctx, scope, index));
            inspector
                .compare_with_play(&TaskVisit { templates, scope, task, name, item }, reference);
        }
        return;
    }
    let mut scopes = ctx.possible_item_scopes();
    let has_items = !scopes.is_empty();
    let reach = if has_items { reach } else { Reachability::Never("its loop has no items") };
    if !has_items {
        scopes.push(task_scope);
    }
    for (index, scope) in scopes.iter().enumerate() {
        let item = (has_items && task.looped.is_some()).then(|| item_label(ctx, scope, index));
        let visit = TaskVisit { templates, scope, task, name, item };
        if let Subject::Variable(reference) = &question.subject {
            if let Reachability::Never(reason) = reach {
                inspector.notes.add(format!("`{name}` does not run, because {reason}"));
            }
            inspector.explain_in_task(&visit, reference);
        } else if let Some(rendered) = render_task(ctx, step, scope, reach, &question.subject) {
            inspector.explain_task(&visit, rendered);
        }
    }
}

/// Returns true if an argument of this name holds a password, whatever its value.
fn is_password(module: &str, argument: &str) -> bool {
    let is_declared = modules::registry::traits(module).secret_arguments.contains(&argument);
    // Options such as `update_password` only say what to do with it.
    let is_option = || {
        let definition = modules::registry::find(module).map(|definition| (definition.arguments)());
        let mut declared = definition.into_iter().flatten();
        declared.any(|definition| definition.name == argument && !definition.choices.is_empty())
    };
    is_declared || SECRET_NAME_PARTS.iter().any(|part| argument.contains(part)) && !is_option()
}

fn takes_password(ctx: &TaskContext<'_>) -> bool {
    let module = short_name(&ctx.task.action.module);
    ctx.task.action.args.iter().any(|(name, _)| is_password(module, name))
}

/// Returns the label of a loop item, or its number if the item may hold a secret.
fn item_label(ctx: &TaskContext<'_>, scope: &HostScope, index: usize) -> String {
    let label = || {
        let control = ctx.read_loop_control().ok()?;
        ctx.item_label(&control, scope.locals.get(control.variable.as_str())?, scope).ok()
    };
    let label = if scope.hidden || takes_password(ctx) { None } else { label() };
    label.unwrap_or_else(|| format!("#{}", index + 1))
}

/// Renders a task for one loop item. Returns `None` if it does not manage the resource in question.
fn render_task(
    ctx: &TaskContext<'_>,
    step: &Step,
    scope: &HostScope,
    reach: Reachability<'_>,
    subject: &Subject,
) -> Option<RenderedTask> {
    let module = step.module();
    let (args, error) = render_arguments_leniently(ctx, scope);
    let mut args = with_secrets_marked(module, args, scope.hidden);
    for (_, value) in args.iter_mut().filter(|(name, _)| is_password(module, &name.to_string())) {
        *value = value.clone().into_secret();
    }
    let mut declarations = if module_may_change_host(module) && !step.is_include() {
        resources::declare(ctx, scope, args.clone(), error.clone(), false)
    } else {
        Vec::new()
    };
    if let Subject::Resource(resource) = subject {
        declarations.retain(|candidate| {
            candidate.category != Category::Probe
                && resource
                    .matches_resource(candidate.resource.kind_name(), &candidate.resource.name)
        });
        if declarations.is_empty() {
            return None;
        }
    }
    let condition_result = ctx.evaluate_conditions(&ctx.inherited.when, scope);
    let (runs, reason) = match (&condition_result, reach) {
        (_, Reachability::Never(reason)) => (Runs::No, Some(reason.to_owned())),
        (Ok((Condition::False, condition)), _) => {
            (Runs::No, Some(format!("`{}` is false", condition.as_deref().unwrap_or_default())))
        }
        (_, Reachability::Possible(reason)) => (Runs::Maybe, Some(reason.to_owned())),
        (Ok((Condition::Unknown(cause), _)), _) => {
            (Runs::Maybe, Some(format!("its condition depends on {cause}")))
        }
        _ if ctx.may_not_be_notified => {
            (Runs::Maybe, Some("it runs only if a task that notifies it changes something".into()))
        }
        _ => (Runs::Yes, None),
    };
    let loop_error = ctx.task.looped.as_ref().and_then(|task_loop| ctx.loop_items(task_loop).err());
    let error = loop_error.or(condition_result.err()).or(error).map(|error| error.summary);
    let error = error.or_else(|| declarations.iter().find_map(|candidate| candidate.error.clone()));
    let content = match declarations.as_slice() {
        [Declaration { attributes, .. }] => {
            attributes.iter().find(|candidate| candidate.name == "content")
        }
        _ => None,
    };
    let (inputs, scope) = inputs(ctx, scope, &args);
    if content.is_some() {
        args.shift_remove("content");
    }
    Some(RenderedTask {
        runs,
        reason,
        arguments: args.into(),
        content: content.map(|content| content.display_value.to_string()),
        is_partial: content.is_some_and(|content| content.is_unknown),
        error: error.filter(|_| runs != Runs::No),
        inputs,
        scope,
    })
}

/// Returns the parts of a task that read variables, and the scope in which they are rendered.
fn inputs(ctx: &TaskContext<'_>, scope: &HostScope, args: &Map) -> (Vec<Input>, HostScope) {
    let action = &ctx.task.action;
    let module = short_name(&action.module);
    let value = |node: &Node, is_secret: bool| {
        if is_secret { Input::Secret(node.clone()) } else { Input::Value(node.clone()) }
    };
    let mut inputs: Vec<Input> = Vec::new();
    inputs.extend(
        ctx.task.looped.iter().map(|task_loop| value(&task_loop.items, takes_password(ctx))),
    );
    inputs.extend(action.args.iter().map(|(name, node)| value(node, is_password(module, name))));
    inputs.extend(action.free_form.iter().map(|node| value(node, false)));
    let has_password = args.keys().any(|name| is_password(module, &name.to_string()));
    inputs.extend(action.templates.iter().map(|node| value(node, has_password)));
    // `render_task` has already reported a template that cannot be read.
    let template = (module == "template").then(|| template_input(ctx, scope, args.clone()).ok());
    let scope = match template.flatten() {
        Some((file, scope)) => {
            inputs.push(file);
            scope
        }
        None => scope.clone(),
    };
    inputs.extend(ctx.inherited.when.iter().cloned().map(Input::Condition));
    let mut keywords: Vec<(&String, &Vec<Node>)> = ctx.inherited.others.iter().collect();
    keywords.sort_by_key(|(name, _)| *name);
    for node in keywords.into_iter().flat_map(|(_, nodes)| nodes) {
        // `environment` and `module_defaults` may pass credentials.
        let text = node.raw_value().to_string().to_lowercase();
        inputs.push(value(node, SECRET_NAME_PARTS.iter().any(|part| text.contains(part))));
    }
    (inputs, scope)
}

/// Records that a task may set variables whose names are unknown.
fn record_unknown_variables(ctx: &TaskContext<'_>, reach: Reachability<'_>) {
    let module = short_name(&ctx.task.action.module);
    if !matches!(module, "include_vars" | "group_by") || matches!(reach, Reachability::Never(_)) {
        return;
    }
    for scope in ctx.possible_item_scopes() {
        let is_conditional = match ctx.evaluate_conditions(&ctx.inherited.when, &scope) {
            Ok((Condition::True, _)) => matches!(reach, Reachability::Possible(_)),
            Ok((Condition::Unknown(_), _)) => true,
            Ok((Condition::False, _)) | Err(_) => continue,
        };
        let (args, _) = render_arguments_leniently(ctx, &scope);
        let is_unknown = args.values().any(|value| value.first_unknown().is_some());
        if is_unknown || is_conditional && module == "group_by" {
            let origin = format!(
                "which the task `{}` ({}) may set",
                ctx.task_info.name, ctx.task_info.place
            );
            ctx.run.fleet.add_uncertain_variables(ctx.host, UncertainNames::Any, origin);
        }
    }
}

/// Passes the `no_log` options of an argument spec to the inspector, if the step validates one.
pub(crate) fn record_secret_arguments(inspector: &Inspector, step: &Step) {
    let Some(task) = step.task().filter(|_| step.module() == "validate_argument_spec") else {
        return;
    };
    for (_, options) in task.action.args.iter().filter(|(name, _)| name == "argument_spec") {
        inspector.add_secret_names(argument_spec::secret_names(&options.raw_value()));
    }
}

fn play_scope(run: &Run, play: &Arc<PlayInstance>, host: &str) -> HostScope {
    HostScope::of_host(&run.fleet, host).in_play(play.clone())
}

/// Shows the variables that a host has at the start of a play, unless that is already done.
fn start_play(run: &Run, inspector: &Inspector, play: &Arc<PlayInstance>, host: &str) {
    if inspector.is_in_play(host) {
        return;
    }
    let scope = play_scope(run, play, host);
    let files = play.play.vars_files.iter();
    let mut names =
        files.filter_map(|name| run.templates.render_value(name, &scope.template_scope()).ok());
    if names.any(|name| name.first_unknown().is_some()) {
        let origin = format!("which the `vars_files` of the play `{}` may set", play.name);
        run.fleet.add_uncertain_variables(host, UncertainNames::Any, origin);
    }
    inspector.start_play(&run.templates, &scope);
}

/// Completes a play for a host.
pub(crate) fn end_play(run: &Run, inspector: &Inspector, play: &Arc<PlayInstance>, host: &str) {
    start_play(run, inspector, play, host);
    inspector.end_play(&play_scope(run, play, host));
}

/// Shows the tasks and handlers that the hosts of a batch have not reached, and completes the play.
pub(crate) async fn end_batch(run: &Arc<Run>, batch: &Arc<Batch>, steps: &[Arc<Step>]) {
    let Some(inspector) = run.mode.inspector() else { return };
    let handlers: Vec<Arc<Step>> = lock(&batch.handlers).steps().cloned().collect();
    for host in &batch.instance.batch {
        inspector.add_secret_names(read(&run.fleet.host_variables(host).no_log_variables).clone());
        if !inspector.includes_host(host) {
            continue;
        }
        let slot = run.queues.push(&Arc::from(host.as_str()), None, None, 1);
        let snapshot = slot.snapshot(false, false).await;
        for step in steps.iter().chain(&handlers) {
            let (task, reason) = match &step.kind {
                StepKind::Task(task) => (task, "the host does not reach it"),
                StepKind::Handler(task, _) => (task, "no task notifies it"),
                StepKind::Flush(_) | StepKind::BlockEnd(_) | StepKind::HandlerEnd(_) => continue,
            };
            if inspector.mark_reached(host, &step.path) {
                let scope = step_scope(run, batch, step, host, &snapshot);
                let ctx = TaskContext::new(
                    (run, batch),
                    (&**step, task),
                    host,
                    scope,
                    (&slot, &snapshot),
                );
                begin_task(&ctx, step, Reachability::Never(reason));
            }
        }
        end_play(run, inspector, &batch.instance, host);
    }
}

/// Records the variables that a task registers on `host`, and those that it sets on `owner`.
pub(crate) fn record_assignments(
    ctx: &TaskContext<'_>,
    (host, registered): (&str, &[(String, Value)]),
    (owner, outcome): (&str, &TaskOutcome),
) {
    let Some(inspector) = ctx.run.mode.inspector() else { return };
    let record = |host: &str, name: &str, kind: AssignmentKind, value: Value| {
        let (location, binding) = (ctx.task.place.clone(), Binding::Value(value));
        inspector.history.record(host, name, Assignment { kind, location, binding });
    };
    for (name, value) in registered {
        record(host, name, AssignmentKind::Register, value.clone());
    }
    for (name, value) in &outcome.assignments {
        record(owner, name, AssignmentKind::SetFact, value.clone());
    }
    for (names, _) in &outcome.possibly_set_variables {
        if let UncertainNames::Set(name) = names {
            record(owner, name, AssignmentKind::SetFact, Value::unknown(name));
        }
    }
    if outcome.hidden {
        inspector.add_secret_names(outcome.assignments.iter().map(|(name, _)| name.clone()));
    }
}

/// Notes a failure that would stop the host in an apply. `message` holds no secret.
pub(super) fn note_failure(ctx: &TaskContext<'_>, message: &str) {
    if let Some(inspector) =
        ctx.run.mode.inspector().filter(|inspector| inspector.includes_host(ctx.host))
    {
        let (name, location) = (&ctx.task_info.name, &ctx.task_info.place);
        inspector.notes.add(format!("an apply would stop at `{name}` ({location}): {message}"));
    }
}

/// Notes that a host reaches tasks that could not be loaded.
pub(super) fn note_unloaded(ctx: &TaskContext<'_>, cause: &Cause) {
    if let Some(inspector) =
        ctx.run.mode.inspector().filter(|inspector| inspector.includes_host(ctx.host))
    {
        inspector.notes.add_cause(cause);
    }
}

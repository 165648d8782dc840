//! Runs modules on hosts: completes the arguments, sends the request, and converts the response to
//! the task's result.

pub(crate) mod abandoned_waves;
pub(crate) mod arguments;
pub(crate) mod background;
pub(crate) mod check_mode;
pub(crate) mod controller_files;
pub(crate) mod environment;
pub(crate) mod external;
pub(crate) mod http;
pub(crate) mod inspection;
pub(crate) mod journal;
mod known_arguments;
mod live_output;
pub(crate) mod placeholder;
mod possible_removals;
pub(crate) mod python_choice;
pub(crate) mod request;
pub(crate) mod resumed_checks;
pub(crate) mod revert_after;
pub(crate) mod rules;
mod shown_arguments;
mod sources;
pub(crate) mod subject;
pub(crate) mod synchronized_files;
pub(crate) mod target;
pub(crate) mod throttle;
pub(crate) mod wave_checks;

use crate::apply::context::{TaskContext, calls};
use crate::apply::outcome::action_result::{ActionResult, result_from_response};
use crate::apply::run::argument_roles::CONTENT_ARGUMENTS;
use crate::apply::run::connection_options::Target;
use crate::vars::HostScope;
use crate::vars::prediction::{must_not_execute, without_executing};
use arguments::{argument_diagnostic, invocation, packages};
use check_mode::{
    NOT_IN_CHECK_MODE, applies_all_changes, runs_in_check_mode, with_empty_output,
    without_unknown_values,
};
use contract::module::Effects;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::template::{Binding, Scope};
use modules::registry::unambiguous_name;
use plan::event::Status;
use playbook::short_name;
use protocol::arguments::{ArgumentError, FromValue};
use protocol::change::{Action as ChangeAction, Change};
use protocol::model::text::{Gap, Text};
use protocol::value::{Map, UNKNOWN_PLACEHOLDER, Value};
use protocol::wire::{Mode, Permission, Planning, Request, Status as WireStatus};
use request::send_request;
use target::{controller_target, resolve_target};

/// How a plan shows the content that a module call writes.
#[derive(Default)]
pub(crate) struct ContentDisplay {
    /// Set if the arguments have placeholders for values unknown at plan time. Names what they
    /// depend on, and is marked as secret if those arguments contain a secret.
    pub(crate) placeholder_cause: Option<Value>,
    /// The redacted form of content with secrets.
    pub(crate) redacted: Option<Text>,
}

/// Arguments that name accounts. A plan can show what a task creates without knowing its owner.
const ACCOUNT_ARGUMENTS: [&str; 2] = ["owner", "group"];

/// Password arguments of the modules that can plan a new account or database without them.
const PASSWORD_ARGUMENTS: [&str; 2] = ["password", "login_password"];

/// Returns true if a module can plan what it creates without knowing the password.
fn plans_without_password(module: &str) -> bool {
    ["mysql_", "postgresql_", "mongodb_user", "rabbitmq_user", "user"]
        .iter()
        .any(|name| module.starts_with(name))
}

/// Arguments with placeholders for unknown values.
struct PartialArguments {
    args: Map,
    /// True if an argument with an unknown value also contains a secret.
    has_secret: bool,
    /// The `content` argument, if it has a secret as well as unknown parts.
    redacted_content: Option<Text>,
}

/// In a plan, substitutes placeholders for the unknown parts of content, owner and password
/// arguments. Returns `None` if other arguments are also unknown, during apply, or under `no_log`.
fn with_placeholders(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: &Map,
) -> Option<PartialArguments> {
    let passwords = if plans_without_password(short_name(&ctx.task.action.module)) {
        &PASSWORD_ARGUMENTS[..]
    } else {
        &[]
    };
    let substitute = || {
        with_placeholders_for(
            ctx,
            scope,
            args,
            &[&CONTENT_ARGUMENTS[..], &ACCOUNT_ARGUMENTS, passwords].concat(),
        )
    };
    if ctx.run.mode.is_apply() || scope.hidden { None } else { substitute() }
}

/// Substitutes placeholders for the unknown parts of the arguments in `names`. Returns `None` if
/// another argument is unknown, or if one of them cannot be partially rendered.
fn with_placeholders_for(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: &Map,
    names: &[&str],
) -> Option<PartialArguments> {
    let is_public = |text: &Text| placeholder::is_public_content(ctx, scope, args, text);
    let (mut args, mut has_secret, mut redacted_content) = (args.clone(), false, None);
    for (name, value) in args.iter_mut().filter(|(_, value)| value.first_unknown().is_some()) {
        let name = name.as_str().filter(|name| names.contains(name))?;
        if PASSWORD_ARGUMENTS.contains(&name) {
            *value = UNKNOWN_PLACEHOLDER.into();
            continue;
        }
        let text = ctx
            .run
            .templates
            .render_with_gaps(subject::unrendered_argument(ctx, name)?, &scope.template_scope())?;
        has_secret |= value.has_secret() || text.has(Gap::Secret);
        *value = text.to_string().into();
        if name == "content" && text.has(Gap::Secret) {
            redacted_content = Some(text.clone());
        }
        if CONTENT_ARGUMENTS.contains(&name) {
            let is_public = is_public(&text);
            calls::update(|call| call.set_partial_argument(name, text, is_public));
        }
    }
    Some(PartialArguments { args, has_secret, redacted_content })
}

/// Runs a module on the task's host with rendered arguments.
pub(crate) async fn run_module(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    args: Map,
) -> Result<ActionResult> {
    run_with_content(ctx, scope, module, args, ContentDisplay::default()).await
}

/// Like `run_module`, for arguments whose content the controller has prepared.
pub(crate) async fn run_with_content(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    args: Map,
    display: ContentDisplay,
) -> Result<ActionResult> {
    let checked_args = ctx.run.mode.is_plan().then(|| args.clone());
    let result = run_unless_unknown(ctx, scope, module, args, display).await?;
    // No earlier step repairs the task's own arguments, so such an error is never deferred.
    let error = checked_args
        .filter(|_| result.status == Status::Unknown)
        .and_then(|args| known_arguments::error(modules::registry::find(module)?, &args));
    Ok(error.map_or(result, |error| invalid_arguments_result(ctx, error)))
}

async fn run_unless_unknown(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    mut args: Map,
    mut display: ContentDisplay,
) -> Result<ActionResult> {
    let Some(definition) = modules::registry::find(module) else {
        return Err(Box::new(playbook::unknown_module_error(
            &ctx.task.action.module,
            &ctx.task.action.place,
        )));
    };
    if let Some(cause) = environment::unknown_cause(ctx, scope) {
        return Ok(unknown_arguments_result(ctx, scope, module, &args, &cause).await);
    }
    let original_args = ACCOUNT_ARGUMENTS
        .iter()
        .any(|name| args.get(*name).is_some_and(|value| value.first_unknown().is_some()))
        .then(|| args.clone());
    if let Some(cause) = args.values().find_map(Value::first_unknown) {
        let Some(partial_args) = with_placeholders(ctx, scope, &args) else {
            return Ok(unknown_arguments_result(ctx, scope, module, &args, cause).await);
        };
        let cause = Value::from(cause);
        display.placeholder_cause =
            Some(if partial_args.has_secret { cause.into_secret() } else { cause });
        display.redacted = partial_args.redacted_content.or(display.redacted);
        args = partial_args.args;
    }
    if let Err(error) = (definition.check)(&args) {
        return Ok(invalid_arguments_result(ctx, error));
    }
    let target = if definition.effects == Effects::Controller {
        controller_target()
    } else {
        resolve_target(ctx, scope)?
    };
    let (name, traits) = (unambiguous_name(definition), modules::registry::traits(definition.name));
    if traits.plan_has_side_effects && must_not_execute() {
        return Ok(ActionResult::unknown(NOT_IN_CHECK_MODE));
    }
    if traits.sends_http_request
        && Box::pin(http::may_answer_change(ctx, scope, definition.name, &args)).await?
    {
        return Ok(ActionResult::unknown("an earlier change may alter the answer"));
    }
    if traits.sends_http_request
        && let Some(refusal) =
            Box::pin(http::refuse_unreviewed(ctx, scope, definition.name, &args)).await?
    {
        return Ok(refusal);
    }
    let job = background::async_settings(ctx, scope)?;
    if let Some(async_options) =
        job.filter(|_| ctx.run.mode.is_apply() && ctx.targeted_resources().is_none())
    {
        return Box::pin(background::run(
            ctx,
            scope,
            &target,
            (&name, args),
            &display,
            async_options,
        ))
        .await;
    }
    // `creates` and `removes` depend only on files, so even a plan can determine whether the
    // command would run.
    let has_file_condition = (traits.runs_command || traits.takes_command_line)
        && ["creates", "removes"].iter().any(|name| args.contains_key(*name));
    // External modules report their own secret arguments.
    let invocation = (includes_invocation(ctx, scope) && !traits.runs_external_module)
        .then(|| invocation::invocation(definition, &args));
    let requested_packages = packages::requested_names(&args);
    let mut response = send_request(ctx, scope, &target, &name, args, &display)
        .await
        .map_err(|error| explain_unknown_delegate(ctx, &target, error))?;
    packages::mark_dependencies(&mut response.changes, &requested_packages);
    // If the owner is unknown, there is no way to tell whether an existing file has a different
    // one.
    let changes_ownership = |change: &Change| {
        change.action == ChangeAction::Update
            && change.fields.iter().any(|field| ACCOUNT_ARGUMENTS.contains(&field.name.as_str()))
    };
    if let Some(args) = original_args.filter(|_| response.changes.iter().any(changes_ownership))
        && let Some(cause) = args.values().find_map(Value::first_unknown)
    {
        return Ok(unknown_arguments_result(ctx, scope, module, &args, cause).await);
    }
    if ctx.targeted_resources().is_some() {
        return Ok(ctx.targeted_result(response, &target));
    }
    let is_skipped = traits.reports_skipped && matches!(response.status, WireStatus::Skipped);
    let mut result = result_from_response(response, target.delegate);
    // An unknown result with one known value would pass for a whole one.
    let invocation =
        invocation.filter(|_| !(result.status == Status::Unknown && result.returns.is_empty()));
    result.returns.extend(invocation.map(|value| ("invocation".into(), value)));
    if result.returns.contains_key("invocation") && !includes_invocation(ctx, scope) {
        // Ansible's module library adds it.
        result.returns.shift_remove("invocation");
    }
    if let Some((_, poll)) =
        job.filter(|_| ctx.run.mode.predicts_apply() && result.status == Status::Ok)
    {
        background::predict_result(&mut result, poll);
    }
    if is_skipped {
        result.status = Status::Skipped;
    }
    let is_run = |change: &Change| change.action == ChangeAction::Run;
    if runs_in_check_mode(ctx, scope)?
        && !result.changes.is_empty()
        && result.changes.iter().all(is_run)
    {
        let is_command = traits.runs_command;
        let mut returns =
            if is_command { with_empty_output(result.returns) } else { Map::default() };
        let msg = if is_command {
            "Command would have run if not in check mode"
        } else {
            "Check mode is not supported for this task."
        };
        returns.insert("msg".into(), msg.into());
        return Ok(match has_file_condition {
            true => ActionResult { returns, ..result },
            // Commands do not support check mode, so the task is skipped.
            false => ActionResult { status: Status::Skipped, ..ActionResult::ok(returns) },
        });
    }
    if ctx.run.mode.is_apply() && !applies_all_changes(ctx, scope)? {
        return Ok(without_unknown_values(result));
    }
    Ok(result)
}

fn invalid_arguments_result(ctx: &TaskContext<'_>, error: ArgumentError) -> ActionResult {
    let ansible_message = error.ansible_message.clone();
    let mut result = ActionResult::task_error(&argument_diagnostic(ctx, error));
    result.returns.extend(ansible_message.map(|message| ("msg".into(), message.into())));
    result
}

/// Runs a module on a host other than the task's own.
pub(crate) async fn run_module_on(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    target: &Target,
    module: &str,
    args: Map,
) -> Result<ActionResult> {
    let cause = args.values().find_map(Value::first_unknown).map(str::to_owned);
    if let Some(cause) = cause.or_else(|| environment::unknown_cause(ctx, scope)) {
        return Ok(unknown_arguments_result(ctx, scope, module, &args, &cause).await);
    }
    let definition = modules::registry::find(module)
        .ok_or_else(|| Diagnostic::input(format!("this build has no module `{module}`")))?;
    if let Err(error) = (definition.check)(&args) {
        return Ok(ActionResult::task_error(&argument_diagnostic(ctx, error)));
    }
    let (name, display) = (unambiguous_name(definition), ContentDisplay::default());
    let response = send_request(ctx, scope, target, &name, args, &display).await?;
    if ctx.targeted_resources().is_some() {
        return Ok(ctx.targeted_result(response, target));
    }
    let result = result_from_response(response, target.delegate.clone());
    Ok(if ctx.run.mode.is_apply() && !applies_all_changes(ctx, scope)? {
        without_unknown_values(result)
    } else {
        result
    })
}

/// Adds a spelling suggestion to an unreachable error if the `delegate_to` host is not in the
/// inventory. Other errors pass unchanged.
fn explain_unknown_delegate(
    ctx: &TaskContext<'_>,
    target: &Target,
    error: Box<Diagnostic>,
) -> Box<Diagnostic> {
    let inventory = language::locks::read(&ctx.run.fleet.inventory);
    match (&target.delegate, ctx.inherited.innermost_keyword("delegate_to")) {
        (Some(name), Some(node))
            if error.kind == Kind::Unreachable && !inventory.hosts.contains_key(name) =>
        {
            let error = error.at(node.place()).label(format!("the inventory has no host `{name}`"));
            Box::new(error.suggest_similar(name, inventory.hosts.keys().map(String::as_str)))
        }
        _ => error,
    }
}

/// In a plan, marks what a task may change as unknown for later tasks: the path in its arguments,
/// or otherwise whatever the host predicts for the module. With unknown arguments, that can be
/// anything.
pub(crate) async fn mark_changes_unknown(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: &Map,
    reason: &str,
) {
    if !ctx.start_in_order(scope).await {
        return;
    }
    let path = modules::registry::written_path(&ctx.task.action.module, args)
        .or_else(|| known_parent_directory(ctx, scope, args));
    let removes_unknown_path = path.is_none()
        && args.get("state").and_then(Value::as_str) == Some("absent")
        && ["path", "dest"].iter().any(|name| args.contains_key(*name));
    // A removal creates nothing, so it matters only to commands whose output the plan uses.
    if removes_unknown_path {
        return ctx.record_unseen_step(scope).await;
    }
    if let Ok(target) = resolve_target(ctx, scope) {
        controller_files::mark_path_unknown(&target, path.as_deref(), reason);
        let (connection, user, origin) =
            (&target.connection, target.user.as_ref(), reason.to_owned());
        let definition =
            modules::registry::find(&ctx.task.action.module).filter(|_| path.is_none());
        // The known part of a command line usually shows what it writes, and the known part of a
        // service name shows which systemd units may be stopped.
        let stops_unit = definition
            .is_some_and(|definition| modules::registry::stops_unit(definition.name, args));
        let partial_argument_names: &[&str] =
            if stops_unit { &["name"] } else { &["_raw_params", "cmd"] };
        let placeholder_cause = args.values().find_map(Value::first_unknown).map(str::to_owned);
        let args =
            without_executing(|| with_placeholders_for(ctx, scope, args, partial_argument_names))
                .map(|partial_call| partial_call.args);
        let args = args
            .filter(|args| definition.is_some_and(|definition| (definition.check)(args).is_ok()));
        // If the host is unreachable, the task itself reports that.
        let _ = match definition.zip(args) {
            Some((definition, args)) => {
                let args =
                    args.into_iter().map(|(name, value)| (name, value.reveal_deep())).collect();
                let module = unambiguous_name(definition);
                let request = Request {
                    planning: Planning { placeholder_cause, ..Planning::default() },
                    ..Request::for_module(0, &module, args, Mode::PLAN, Permission::ReadOnly)
                };
                ctx.run
                    .remotes
                    .record_uncertain_task(connection, user, Box::new(request), origin)
                    .await
            }
            None => ctx.run.remotes.mark_content_unknown(connection, user, path, origin).await,
        };
    }
}

/// Returns the directory, with a trailing slash, below which a task writes if only the beginning of
/// its path is known.
fn known_parent_directory(ctx: &TaskContext<'_>, scope: &HostScope, args: &Map) -> Option<String> {
    let path = ["path", "dest"]
        .iter()
        .any(|name| args.contains_key(*name))
        .then(|| subject::with_gaps(ctx, scope, args))
        .filter(|path| path.has(Gap::Unknown))?;
    let (directory, _) = path.literal_prefix().rsplit_once('/')?;
    directory.starts_with('/').then(|| format!("{directory}/"))
}

/// Returns the result of a task whose arguments are unknown at plan time, and marks what the task
/// may change as unknown.
pub(crate) async fn unknown_arguments_result(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    args: &Map,
    cause: &str,
) -> ActionResult {
    let mut changes = Vec::new();
    if ctx.run.mode.is_plan() && module == "systemd_unit" {
        changes = Box::pin(inspection::certain_restart(ctx, scope, args)).await;
    }
    if !ctx.run.mode.is_apply() && !modules::registry::is_read_only(module) {
        let reason = format!("the task `{}`", ctx.task_info.name);
        Box::pin(mark_changes_unknown(ctx, scope, args, &reason)).await;
    }
    ActionResult { changes, ..ActionResult::unknown(ctx.wait_for_unknown("depends on", cause)) }
}

/// Returns true if results should include `invocation`, as enabled by `ansible_inject_invocation`,
/// the setting, or `-vvv` and above.
fn includes_invocation(ctx: &TaskContext<'_>, scope: &HostScope) -> bool {
    let variable = match scope.lookup("ansible_inject_invocation") {
        Some(Binding::Value(value)) => Some(value),
        Some(Binding::Source(node)) => {
            ctx.run.templates.render_value(&node, &scope.template_scope()).ok()
        }
        _ => None,
    };
    let is_enabled = variable
        .and_then(|value| bool::from_value(&value).ok())
        .unwrap_or(ctx.run.options.injects_invocation);
    is_enabled || ctx.run.fleet.options.verbosity > 2
}

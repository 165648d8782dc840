//! Dispatches a task to a controller action or to a module on the host. Controller actions are
//! registered in `playbook/src/task_action/controller_actions.rs`.

pub(crate) mod argument_spec;
pub(crate) mod assert;
pub(crate) mod debug_and_fail;
pub(crate) mod fetch;
mod genesis;
pub(crate) mod meta;
mod original;
pub(crate) mod pause;
pub(crate) mod python;
pub(crate) mod raw;
pub(crate) mod reboot;
pub(crate) mod recording;
mod synchronize;
mod unstored_passwords;
mod variables;

pub(crate) use variables::{add_host, facts, include_vars, set_stats};

use crate::apply::context::{TaskContext, calls};
use crate::apply::module::arguments::{content, render_arguments, render_module_name};
use crate::apply::module::rules::refuse_without_plan;
use crate::apply::module::target::with_delegated_vars;
use crate::apply::module::throttle::throttle_semaphore;
use crate::apply::module::{
    background, external, http, placeholder, run_module, run_with_content, subject,
    unknown_arguments_result,
};
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::outcome::output_limit::limit_output_lines;
use crate::apply::run::redaction::Redactor;
use crate::apply::run::secret_arguments::with_secrets_marked;
use crate::vars::HostScope;
use language::diagnostic::{Kind, Result};
use plan::event::Status;
use playbook::{library, short_name};
use protocol::value::Map;
use std::sync::Arc;

/// Renders a task's arguments, runs its action once (for the task or for one loop item), and
/// redacts secrets in the result.
pub(crate) async fn run_action(ctx: &TaskContext<'_>, scope: &HostScope) -> Result<ActionResult> {
    let module_name = render_module_name(ctx, scope)?;
    let name = short_name(&module_name);
    throttle_semaphore(ctx, scope)?;
    let scope = &with_delegated_vars(ctx, scope)?;
    match name {
        "assert" => return assert::assert(ctx, scope),
        "meta" => return Box::pin(meta::meta(ctx, scope)).await,
        _ => {}
    }
    // `stray`: the task has free-form text that its module does not accept.
    if ctx.task.action.stray {
        return Err(Box::new(crate::graph::check::stray_text_error(ctx.task)));
    }
    if let Some(refusal) = refuse_without_plan(ctx, scope, name).await? {
        return Ok(refusal);
    }
    let mut args = with_secrets_marked(name, render_arguments(ctx, scope)?, scope.hidden);
    ctx.run.host_secrets.mark_registered(ctx.host, &mut args);
    if ctx.inherited.sections.iter().any(|section| section.rescues) {
        *language::locks::lock(&ctx.rendered_arguments) = Some(args.clone());
    }
    // Each module call redacts what its host returns. This one covers what the controller adds.
    let redactor = Redactor::for_task(&args, &[], ctx.run.templates.vault());
    let redactor = Arc::new(redactor.with_known(ctx.run.host_secrets.registered_for(ctx.host)));
    // A result can be unknown only in a plan, or if `--target` skips some tasks.
    let may_be_unknown = !ctx.run.mode.is_apply() || !ctx.run.options.targets.is_empty();
    let original::Selection { original, warnings } =
        original::select(ctx, scope, &module_name, &args).await?;
    let is_http_write = original.is_none() && http::is_write(name, &args);
    let may_change_host =
        subject::module_may_change_host(name) || original.is_some() || is_http_write;
    let args_to_show = (may_be_unknown && may_change_host).then(|| args.clone());
    if may_change_host {
        ctx.begin_call(scope, name, &args);
        if original.is_some() {
            calls::update(plan::calls::Call::mark_original);
        }
        content::mark_unknown_in_call(name);
    }
    let snapshot_key = ctx
        .run
        .options
        .snapshot_recorder
        .as_ref()
        .and_then(|_| recording::snapshot_key(ctx, scope, name, &args));
    let asks_for_version = snapshot_key.is_some() && crate::declarations::asks_for_version(&args);
    let mut result = if let Some((module, original)) = &original {
        let subject = subject::of(ctx, scope, &args);
        let run = Box::pin(original::run(ctx, scope, module, original, args));
        Box::pin(ctx.run_reviewed(subject, redactor.clone(), run)).await
    } else if ctx.run.rules.reviewed_plan.get().is_some() {
        let subject = subject::of(ctx, scope, &args);
        Box::pin(ctx.run_reviewed(
            subject,
            redactor.clone(),
            dispatch(ctx, scope, &module_name, args),
        ))
        .await
    } else {
        dispatch(ctx, scope, &module_name, args).await
    };
    original::report(ctx, warnings);
    if let Some(args) = args_to_show {
        // A plan sends a request with `check_mode: false`, and one that only saves the response.
        if is_http_write
            && ctx.run.mode.predicts_apply()
            && result.as_ref().is_ok_and(|result| result.status != Status::Unknown)
        {
            calls::list_repeated_request(placeholder::change(ctx, scope, name, &args));
        }
        result = result.map(|result| placeholder::add_if_unknown(ctx, scope, name, &args, result));
    }
    // Needed here too, because `async_status` forwards a module's result, which may hold secrets.
    result.iter_mut().for_each(|result| external::register_secrets(ctx, result));
    let is_result_read = ctx.task.register.is_some() || ctx.task.reads_own_results;
    let result =
        redactor.redact_result(result.map(|result| limit_output_lines(result, is_result_read)));
    *language::locks::lock(&ctx.latest_redactor) = Some(redactor);
    if let Ok(result) = &result {
        recording::record_unit_alias(ctx, scope, name, result);
        if let Some(snapshot_key) = snapshot_key {
            recording::record_result(ctx, snapshot_key, asks_for_version, result);
        }
    }
    result
}

/// Dispatches rendered arguments to the controller action, action plugin or module named
/// `module_name`, and returns its result.
pub(crate) async fn dispatch(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module_name: &str,
    args: Map,
) -> Result<ActionResult> {
    let name = short_name(module_name);
    if playbook::controller_actions::traits(name).no_async
        && ctx
            .numeric_keyword(ctx.task.background.as_ref(), "async", scope)?
            .is_some_and(|s| s > 0.0)
    {
        return Ok(ActionResult::failed(format!("This action ({name}) does not support async.")));
    }
    match name {
        "debug" => {
            let result = debug_and_fail::debug(ctx, scope, &args)?;
            Box::pin(unstored_passwords::show(ctx, scope, &result)).await;
            Ok(result)
        }
        "fail" => debug_and_fail::fail(ctx, &args),
        "set_fact" => {
            ctx.classify_set_variables(scope);
            facts::set_fact(ctx, scope, args)
        }
        "include_vars" => include_vars::include_vars(ctx, scope, &args),
        "validate_argument_spec" => argument_spec::validate(ctx, scope, &args),
        "add_host" => add_host::add_host(ctx, scope, args),
        "group_by" => add_host::group_by(ctx, scope, &args),
        "set_stats" => set_stats::set_stats(ctx, &args),
        "pause" => Box::pin(pause::pause(ctx, &args)).await,
        "raw" => Box::pin(raw::raw(ctx, scope, &args)).await,
        "reboot" => Box::pin(reboot::reboot(ctx, scope, &args)).await,
        "setup" | "gather_facts" => Box::pin(facts::gather(ctx, scope, args)).await,
        "genesis" if !args.contains_key("src") => {
            Box::pin(genesis::genesis(ctx, scope, args)).await
        }
        _ if content::may_send_content(name) => {
            match content::prepare(ctx, scope, name, args.clone()) {
                Ok(content::ModuleCall::Unknown(cause)) => {
                    Ok(unknown_arguments_result(ctx, scope, name, &args, &cause).await)
                }
                Ok(content::ModuleCall::Ready { module, args, display }) => {
                    content::add_to_call(&args, &display);
                    run_with_content(ctx, scope, &module, args, display).await
                }
                Ok(content::ModuleCall::MissingTemplate(error)) => {
                    Ok(ActionResult { is_task_error: false, ..ActionResult::task_error(&error) })
                }
                Err(error) if error.kind == Kind::Unknown => {
                    Ok(unknown_arguments_result(ctx, scope, name, &args, &error.summary).await)
                }
                Err(error) => Err(error),
            }
        }
        "async_status" => Box::pin(background::status(ctx, scope, args)).await,
        "fetch" => Box::pin(fetch::fetch(ctx, scope, &args)).await,
        "synchronize" => Box::pin(synchronize::synchronize(ctx, scope, args)).await,
        "wait_for_connection" => Box::pin(raw::wait_for_connection(ctx, scope, &args)).await,
        _ if modules::registry::find(name).is_some() => run_module(ctx, scope, name, args).await,
        _ => match (
            library::find_action_plugin_among(module_name, &ctx.inherited.collections()),
            external::find(ctx, scope, module_name),
        ) {
            (Some(plugin), _) => Box::pin(python::run(ctx, scope, plugin, args)).await,
            (None, Some(path)) => Box::pin(external::run(ctx, scope, name, &path, args)).await,
            (None, None) => run_module(ctx, scope, name, args).await,
        },
    }
}

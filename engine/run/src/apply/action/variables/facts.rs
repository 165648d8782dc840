//! `set_fact` and `setup`.

use crate::apply::context::TaskContext;
use crate::apply::module::ContentDisplay;
use crate::apply::module::arguments::{argument_diagnostic, render_arguments};
use crate::apply::module::request::send_request;
use crate::apply::module::target::{facts_delegate, resolve_target};
use crate::apply::outcome::action_result::{ActionResult, FactOwner, result_from_response};
use crate::apply::run::batch::instance::load_vars_files;
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Result};
use language::template::fact_value;
use language::yaml::{Data, Node};
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};

/// `set_fact`: sets a host variable for every argument except `cacheable`.
pub(crate) fn set_fact(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    mut args: Map,
) -> Result<ActionResult> {
    let cacheable =
        args.shift_remove("cacheable").is_some_and(|v| bool::from_value(&v).unwrap_or(false));
    let (owner, fact_owner) = match facts_delegate(ctx, scope)? {
        Some(delegate) => (delegate.clone(), FactOwner::Delegate(delegate)),
        None => (ctx.host.to_string(), FactOwner::Nobody),
    };
    if args.is_empty() {
        return Ok(ActionResult::failed(
            "No key/value pairs provided, at least one is required for this action to succeed",
        ));
    }
    if args.values().any(|value| value.first_unknown().is_some())
        && let Some(Ok(expected)) = ctx.expect(|| render_arguments(ctx, scope))
    {
        for (name, value) in &mut args {
            if let Some(expected) = expected.get(name) {
                *value = value.expecting(&fact_value(expected.clone()));
            }
        }
    }
    let args = match render_variable_names(ctx, scope, args)? {
        Ok(args) => args,
        Err(failed) => return Ok(*failed),
    };
    let args: Map = args.into_iter().map(|(name, value)| (name, fact_value(value))).collect();
    let mut assignments = Vec::new();
    for (name, value) in &args {
        let name = name.to_string();
        // Set immediately so that the next loop item can use it. Steps prepared with the old value
        // are rolled back.
        if ctx.task.looped.is_some() {
            ctx.run.fleet.set_variable(&owner, &name, value.clone());
        }
        assignments.push((name, value.clone()));
    }
    if cacheable {
        ctx.run.fleet.add_facts(&owner, &args);
    }
    let mut returns = Map::default();
    returns.insert("ansible_facts".into(), args.into());
    // The registered result lists these under `ansible_facts`, but they are host variables, not
    // gathered facts.
    let mut result = ActionResult::ok(returns);
    result.assignments = assignments;
    result.fact_owner = fact_owner;
    Ok(result)
}

/// Renders the names of the variables, which may be templates. The inner `Err` is the task's failed
/// result for an invalid name.
fn render_variable_names(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: Map,
) -> Result<std::result::Result<Map, Box<ActionResult>>> {
    let mut rendered_args = Map::default();
    for (name, value) in args {
        let raw_name = name.to_string();
        let source_argument = ctx.task.action.args.iter().find(|(k, _)| *k == raw_name);
        let location = source_argument.map_or(&ctx.task.action.place, |(_, n)| n.place());
        let name = match raw_name.contains("{{") {
            true => ctx.run.templates.render_value(
                &Node::new(location.clone(), Data::Str(raw_name.as_str().into())),
                &scope.template_scope(),
            )?,
            false => name,
        };
        let name_error = match name.reveal() {
            Value::Str(text) if is_valid_variable_name(text) => None,
            Value::Str(text) => Some(format!("Invalid variable name '{text}'.")),
            other => {
                Some(format!("Invalid variable name '{other}' of type '{}'.", other.python_type()))
            }
        };
        if let Some(message) = name_error {
            let error = Diagnostic::input(format!("`{name}` cannot be the name of a variable"))
                .at(location);
            let error = error.hint(
                "a name has letters, digits and underscores, and does not start with a digit",
            );
            let mut returns = Map::default();
            returns.insert("msg".into(), message.into());
            return Ok(Err(Box::new(ActionResult {
                returns,
                is_task_error: false,
                ..ActionResult::task_error(&error)
            })));
        }
        ctx.run.compiler.loader.warn_if_reserved(&name.to_string(), location);
        ctx.run.forbid_rule(ctx.host, &name.to_string(), location)?;
        if name.as_str().is_some_and(|name| name.starts_with("_ansible_")) {
            let warning = format!(
                "`{name}` begins with `_ansible_`, which is reserved for internal use only. Ansible refuses it"
            );
            ctx.run.compiler.loader.warn(Diagnostic::input(warning).at(location));
        }
        rendered_args.insert(name, value);
    }
    Ok(Ok(rendered_args))
}

/// Returns true if `text` is a valid variable name.
pub(crate) fn is_valid_variable_name(text: &str) -> bool {
    let mut chars = text.chars();
    let has_valid_start = chars.next().is_some_and(|c| c.is_ascii_alphabetic() || c == '_');
    let is_literal = matches!(text, "true" | "false" | "none" | "True" | "False" | "None");
    has_valid_start && !is_literal && chars.all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// `setup`: gathers the host's facts, then loads the `vars_files` that depend on them.
pub(crate) async fn gather(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    mut args: Map,
) -> Result<ActionResult> {
    if playbook::short_name(&ctx.task.action.module) == "gather_facts" {
        // A single process gathers all facts, so order does not matter.
        args.shift_remove("parallel");
    }
    let target = resolve_target(ctx, scope)?;
    let module = modules::registry::find("setup")
        .ok_or_else(|| Diagnostic::input("this build has no module `setup`"))?;
    (module.check)(&args).map_err(|e| argument_diagnostic(ctx, e))?;
    let response =
        send_request(ctx, scope, &target, "setup", args, &ContentDisplay::default()).await?;
    let mut result = result_from_response(response, target.delegate.clone());
    if let Some(gathered) =
        result.returns.get_mut("ansible_facts").filter(|_| ctx.run.mode.predicts_apply())
        && let Some(mut facts) = gathered.as_map().cloned()
    {
        super::volatile_facts::mark_unknown(&mut facts);
        *gathered = facts.into();
    }
    let delegate = facts_delegate(ctx, scope)?;
    if let Some(facts) = result.returns.get("ansible_facts").and_then(Value::as_map) {
        // Store the facts now, because the `vars_files` paths below may depend on them.
        ctx.run.fleet.store_reported_facts(delegate.as_deref().unwrap_or(ctx.host), facts);
    }
    result.fact_owner = delegate.map_or(FactOwner::TaskHost, FactOwner::Delegate);
    load_vars_files(ctx.run, &ctx.batch.instance, Some(ctx.host))?;
    Ok(result)
}

//! `fail` and `debug`.

use crate::apply::context::TaskContext;
use crate::apply::module::arguments::before_2_19;
use crate::apply::outcome::action_result::{ActionResult, FactOwner};
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::template::{Binding, OMIT, Scope, reads_variables};
use language::yaml::{Data, Node};
use playbook::Vars;
use protocol::value::{Map, Value};

/// Returns a task argument in its unrendered form.
fn unrendered_argument<'a>(args: &'a Vars, name: &str) -> Option<&'a Node> {
    args.iter().rev().find(|(k, _)| k == name).map(|(_, v)| v)
}

/// `fail`: fails with a message.
pub(crate) fn fail(ctx: &TaskContext<'_>, args: &Map) -> Result<ActionResult> {
    before_2_19::warn_about_version_check(ctx, &ctx.inherited.when);
    let message =
        args.get("msg").cloned().unwrap_or_else(|| "Failed as requested from task".into());
    let redacted_message = message.redacted().to_string();
    Ok(ActionResult {
        returns: Map::from_iter([("msg".into(), message)]),
        ..ActionResult::failed(redacted_message)
    })
}

/// `debug`: prints a message or a variable.
pub(crate) fn debug(ctx: &TaskContext<'_>, scope: &HostScope, args: &Map) -> Result<ActionResult> {
    let verbosity = args.get("verbosity").and_then(Value::as_int).unwrap_or(0);
    if verbosity > i64::from(ctx.run.fleet.options.verbosity) {
        let mut returns = Map::default();
        for name in ["skipped_reason", "msg"] {
            returns.insert(name.into(), "Verbosity threshold not met.".into());
        }
        return Ok(ActionResult {
            status: plan::event::Status::Skipped,
            ..ActionResult::ok(returns)
        });
    }
    if args.contains_key("var") && args.contains_key("msg") {
        return Ok(ActionResult::failed("parameters are mutually exclusive: msg|var"));
    }
    let mut returns = Map::default();
    match args.get("var") {
        Some(var) => {
            if matches!(var.reveal(), Value::Map(_) | Value::List(_)) {
                let kind = var.reveal().python_type();
                return Ok(ActionResult::failed(format!(
                    "argument 'var' is of type {kind} and is not a string and conversion is not allowed"
                )));
            }
            let name = var.reveal().to_string();
            let node = unrendered_argument(&ctx.task.action.args, "var");
            if let Some(reason) = untrusted_reason(scope, node, &name) {
                let error = Diagnostic::new(Kind::Template, reason)
                    .at(node.map_or(&ctx.task.action.place, Node::place));
                let error = error
                    .with_ansible_message("Encountered untrusted template or expression.")
                    .with_ansible_context("Error while resolving `var` expression");
                return Err(Box::new(error.hint("use `msg` to show a computed value")));
            }
            let mut errors = Vec::new();
            let value = evaluate_var_expression(ctx, scope, &name, &mut errors)?;
            if value.as_str() == Some(OMIT) {
                returns.insert(Value::str(&name), "<<Omit>>".into());
                let warning = format!("`{name}` is `omit`, which could not be omitted here");
                returns.insert("warnings".into(), Value::list([Value::str(&warning)]));
                return Ok(ActionResult { warnings: vec![warning], ..ActionResult::ok(returns) });
            }
            returns.insert(Value::str(&name), value);
            if !errors.is_empty() {
                let plural_suffix = if errors.len() == 1 { "" } else { "s" };
                let warning = format!(
                    "Encountered {} template error{plural_suffix}.\n{}",
                    errors.len(),
                    errors.join("\n")
                );
                returns.insert("warnings".into(), Value::list([Value::str(&warning)]));
                return Ok(ActionResult { warnings: vec![warning], ..ActionResult::ok(returns) });
            }
        }
        None => {
            let message = args.get("msg").cloned().unwrap_or_else(|| "Hello world!".into());
            returns.insert("msg".into(), message);
        }
    }
    // The printed variable may be named `ansible_facts`, which must not set facts.
    Ok(ActionResult { fact_owner: FactOwner::Nobody, ..ActionResult::ok(returns) })
}

/// Returns the reason why `var` must not be evaluated as an expression, or `None` if it is trusted.
/// The string may come from a host, and data must never be evaluated as code. `source_node` is
/// `None` if the string comes from `module_defaults` or from a dictionary.
fn untrusted_reason(
    scope: &HostScope,
    source_node: Option<&Node>,
    text: &str,
) -> Option<&'static str> {
    const COMPUTED: &str = "a computed string cannot be used as an expression";
    let Some(source_node) = source_node else {
        return (!scope.is_written(text) && text != OMIT).then_some(COMPUTED);
    };
    match source_node.data() {
        Data::Unsafe(_) => Some("a value marked `!unsafe` cannot be used as an expression"),
        Data::Str(template) if template.contains("{{") || template.contains("{%") => {
            let is_trusted =
                reads_variables(template, source_node.place()) && scope.is_written(text);
            (!is_trusted && text != OMIT).then_some(COMPUTED)
        }
        _ => None,
    }
}

/// Evaluates the expression of `debug: var=…`. An undefined part is replaced by its error text,
/// which is also added to `errors`.
fn evaluate_var_expression(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    expression: &str,
    errors: &mut Vec<String>,
) -> Result<Value> {
    let node = match scope.lookup(expression) {
        Some(Binding::Value(value)) => return Ok(value),
        Some(Binding::Source(node)) => node,
        _ => {
            let location = unrendered_argument(&ctx.task.action.args, "var")
                .map_or(&ctx.task.action.place, Node::place)
                .clone();
            Node::new(location, Data::Str(format!("{{{{ {expression} }}}}").into()))
        }
    };
    render_leniently(ctx, &node, scope, errors).map_err(|error| {
        Box::new(error.with_ansible_context("Error while resolving `var` expression"))
    })
}

/// Renders a value part by part, so that one undefined part does not hide the others: its error
/// text replaces it and is added to `errors`.
fn render_leniently(
    ctx: &TaskContext<'_>,
    node: &Node,
    scope: &HostScope,
    errors: &mut Vec<String>,
) -> Result<Value> {
    match node.data() {
        Data::List(items) => {
            let items = items.iter().map(|item| render_leniently(ctx, item, scope, errors));
            Ok(Value::list(items.collect::<Result<Vec<Value>>>()?))
        }
        Data::Map(pairs) => {
            let pair = |(key, value): &(Node, Node)| {
                Ok((
                    render_leniently(ctx, key, scope, errors)?,
                    render_leniently(ctx, value, scope, errors)?,
                ))
            };
            Ok(pairs.iter().map(pair).collect::<Result<Map>>()?.into())
        }
        _ => match ctx.run.templates.render_value(node, &scope.template_scope()) {
            Err(error) if error.kind == Kind::Undefined => {
                let error_text =
                    format!("error {} - {}", errors.len() + 1, error.ansible_message());
                let placeholder = Value::str(format!("<< {error_text} >>"));
                errors.push(error_text);
                Ok(placeholder)
            }
            other => other,
        },
    }
}

//! `assert`: fails unless all conditions are true.

use crate::apply::context::TaskContext;
use crate::apply::module::arguments::defaults::module_defaults;
use crate::apply::module::arguments::{before_2_19, not_a_dictionary};
use crate::apply::module::wave_checks;
use crate::apply::outcome::QUIET_KEY;
use crate::apply::outcome::action_result::ActionResult;
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::source::SourceLocation;
use language::template::{Binding, Condition, Scope, sole_expression};
use language::yaml::{Data, Node};
use playbook::Vars;
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};

const ARGUMENTS: [&str; 5] = ["that", "fail_msg", "msg", "success_msg", "quiet"];

/// Evaluates the conditions in `that`, stopping at the first false one.
pub(crate) fn assert(ctx: &TaskContext<'_>, scope: &HostScope) -> Result<ActionResult> {
    let default_args = module_defaults(ctx, scope, &ctx.task.action.module)?;
    let mut args = arguments_as_nodes(scope, &default_args, &ctx.task.action.place)?;
    for template in &ctx.task.action.templates {
        args.extend(arguments_from_template(ctx, template, scope)?);
    }
    args.extend(ctx.task.action.args.iter().cloned());
    let argument =
        |name: &str| args.iter().rev().find(|(key, _)| key == name).map(|(_, node)| node);
    if let Some((name, node)) = args.iter().find(|(name, _)| !ARGUMENTS.contains(&name.as_str())) {
        let error =
            Diagnostic::input(format!("`assert` has no argument `{name}`")).at(node.place());
        return Err(Box::new(
            error.suggest_similar(name, ["that", "fail_msg", "success_msg", "quiet"]),
        ));
    }
    let Some(that) = argument("that") else {
        return Ok(ActionResult::failed("missing required arguments: that"));
    };
    let template_scope = scope.template_scope();
    let render_message = |names: &[&str]| -> Result<Option<String>> {
        let node = names.iter().find_map(|name| argument(name));
        node.map(|n| {
            ctx.run.templates.render_value(n, &template_scope).map(|v| v.redacted().to_string())
        })
        .transpose()
    };
    let mut base_returns = Map::default();
    if let Some(node) = argument("quiet") {
        let value = ctx.run.templates.render_value(node, &template_scope)?;
        if bool::from_value(&value).unwrap_or(false) {
            base_returns.insert(QUIET_KEY.into(), true.into());
        }
    }
    let conditions = conditions(ctx, that, scope)?;
    wave_checks::note_assertion(ctx, scope, &conditions);
    for condition in &conditions {
        match ctx.run.templates.evaluate_condition(condition, &template_scope)? {
            Condition::True => {}
            Condition::Unknown(cause) => {
                return Ok(ActionResult::unknown(format!(
                    "asserts a condition that depends on {cause}"
                )));
            }
            Condition::False => {
                before_2_19::warn_about_version_check(ctx, std::slice::from_ref(condition));
                let message = render_message(&["fail_msg", "msg"])?
                    .unwrap_or_else(|| "Assertion failed".into());
                let mut returns = base_returns;
                returns.insert("assertion".into(), condition.raw_value());
                returns.insert("evaluated_to".into(), Value::Bool(false));
                returns.insert("msg".into(), message.as_str().into());
                let failure_message =
                    format!("{message}: `{}` does not hold", condition.raw_value());
                return Ok(ActionResult { returns, ..ActionResult::failed(failure_message) });
            }
        }
    }
    let mut returns = base_returns;
    let is_template =
        |node: &Node| node.as_str().is_some_and(|text| sole_expression(text).is_some());
    if conditions.iter().any(is_template) {
        // Playbooks match on Ansible's exact wording.
        let msg = "Conditionals should not be surrounded by templating delimiters such as {{ }} or {% %}.";
        returns.insert(
            "deprecations".into(),
            Value::list([Value::map([("msg", Value::str(msg)), ("version", Value::Null)])]),
        );
    }
    returns.insert(
        "msg".into(),
        render_message(&["success_msg"])?.unwrap_or_else(|| "All assertions passed".into()).into(),
    );
    Ok(ActionResult::ok(returns))
}

/// Returns the conditions in `that`, which may be a list, a list variable, or a template that
/// yields a list. An empty item is an empty condition, which is false.
fn conditions(ctx: &TaskContext<'_>, that: &Node, scope: &HostScope) -> Result<Vec<Node>> {
    let as_condition = |node: &Node| {
        if node.is_null() {
            Node::new(node.place().clone(), Data::Str("".into()))
        } else {
            node.clone()
        }
    };
    if let Some(items) = that.as_list() {
        return Ok(items.iter().map(as_condition).collect());
    }
    let Some(name) = that.as_str().and_then(sole_expression) else {
        return Ok(vec![as_condition(that)]);
    };
    if let Some(Binding::Source(node)) = scope.lookup(name) {
        return Ok(node
            .as_list()
            .map_or_else(|| vec![that.clone()], |items| items.iter().map(as_condition).collect()));
    }
    // Any error is reported later, when `that` is evaluated as a condition.
    match ctx.run.templates.render_value(that, &scope.template_scope()) {
        Ok(value) if value.as_list().is_some() => value
            .as_list()
            .unwrap_or_default()
            .iter()
            .map(|item| trusted_condition(scope, item, that.place()))
            .collect(),
        _ => Ok(vec![that.clone()]),
    }
}

/// Returns the arguments that are given as a single template, e.g. `assert: "{{ checks }}"`.
fn arguments_from_template(
    ctx: &TaskContext<'_>,
    template: &Node,
    scope: &HostScope,
) -> Result<Vars> {
    let to_vars = |node: &Node| -> Vars {
        node.as_map()
            .unwrap_or_default()
            .iter()
            .map(|(key, value)| (key.raw_value().to_string(), value.clone()))
            .collect()
    };
    if let Some(Binding::Source(node)) =
        template.as_str().and_then(sole_expression).and_then(|name| scope.lookup(name))
        && node.as_map().is_some()
    {
        return Ok(to_vars(&node));
    }
    let value = ctx.run.templates.render_value(template, &scope.template_scope())?;
    let Value::Map(pairs) = value.reveal() else {
        return Err(not_a_dictionary(&value, template.place(), &ctx.task.action.module));
    };
    arguments_as_nodes(scope, pairs, template.place())
}

/// Converts already rendered arguments back to YAML nodes. Fails if `that` contains a string that
/// the user did not write.
fn arguments_as_nodes(scope: &HostScope, pairs: &Map, location: &SourceLocation) -> Result<Vars> {
    let argument = |(name, value): (&Value, &Value)| match name.as_str() {
        Some("that") => Ok((name.to_string(), trusted_condition(scope, value, location)?)),
        _ => Ok((name.to_string(), scalar_node(value, location))),
    };
    pairs.iter().map(argument).collect()
}

/// Converts a computed value to a condition. A string is accepted only if the user wrote it, so
/// that data is never evaluated as code.
fn trusted_condition(scope: &HostScope, value: &Value, location: &SourceLocation) -> Result<Node> {
    match value.reveal() {
        Value::List(items) => {
            let items = items
                .iter()
                .map(|item| trusted_condition(scope, item, location))
                .collect::<Result<_>>()?;
            Ok(Node::new(location.clone(), Data::List(items)))
        }
        Value::Str(text) if !text.trim().is_empty() && !scope.is_written(text) => {
            let error =
                Diagnostic::new(Kind::Template, "a computed string cannot be used as a condition")
                    .at(location);
            Err(Box::new(
                error.with_ansible_message("Encountered untrusted template or expression."),
            ))
        }
        _ => Ok(scalar_node(value, location)),
    }
}

/// Wraps a value in a scalar YAML node at `location`. Anything but null, a boolean or an integer
/// becomes a string.
fn scalar_node(value: &Value, location: &SourceLocation) -> Node {
    let data = match value.reveal() {
        Value::Null => Data::Null,
        Value::Bool(flag) => Data::Bool(*flag),
        Value::Int(number) => Data::Int(*number),
        Value::BigInt(_) | Value::Temporal(_) => Data::Exact(value.to_string().into()),
        other => Data::Str(other.to_string().into()),
    };
    Node::new(location.clone(), data)
}

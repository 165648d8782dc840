//! Bare expressions: `when`, `that`, `until`, `changed_when`, `failed_when`.

use super::evaluate::{compute_as_data, evaluate, evaluate_expression};
use super::{partial_condition, variables};
use crate::core_version::{OLDER_VERSION_HINT, is_before_2_19};
use crate::diagnostic::{Diagnostic, Kind, Result};
use crate::source::SourceLocation;
use crate::template::before_2_19;
use crate::template::scope::cache::RenderResult;
use crate::template::scope::settings::allows_broken_conditions;
use crate::template::syntax::free_variables::TemplateReferences;
use crate::template::syntax::{is_template, rewrite};
use crate::template::values::frame::Frame;
use crate::template::values::identify::Template;
use crate::template::values::node_values;
use crate::yaml::{Data, Node};
use protocol::value::Value;
use std::sync::{Arc, LazyLock};

/// Evaluates a condition to true, false or unknown until apply. A null condition is true.
pub(crate) fn evaluate_condition(node: &Node, frame: &Arc<Frame>) -> Result<Condition> {
    match node.data() {
        Data::Bool(b) => Ok(from_bool(*b)),
        Data::Str(text) => evaluate_string(text, node, frame),
        Data::Null => Ok(Condition::True),
        Data::Unsafe(inner) if inner.as_str().is_some() => {
            Err(Box::new(untrusted_error(inner.as_str().unwrap_or_default(), node)))
        }
        Data::Int(_) | Data::Float(_) | Data::List(_) | Data::Map(_)
            if allows_broken_conditions() =>
        {
            Ok(from_bool(node_values::unrendered_value(node).truthy()))
        }
        _ => Err(Box::new(not_a_string_error(node))),
    }
}

/// Returns the error for a condition that is not a string.
pub(crate) fn not_a_string_error(node: &Node) -> Diagnostic {
    let error = not_boolean_error(&node_values::unrendered_value(node)).at(node.place());
    match node.data() {
        Data::Map(_) | Data::List(_) => {
            let error = error.with_ansible_message("Conditional expressions must be strings.");
            Diagnostic {
                hints: vec!["write it as a string, e.g. `when: size > 1`".to_owned()],
                ..error
            }
        }
        _ => error,
    }
}

/// Converts a boolean to a `Condition`.
pub(crate) fn from_bool(truth: bool) -> Condition {
    if truth { Condition::True } else { Condition::False }
}

/// Returns the variables that a condition reads.
pub(crate) fn variables_read(text: &str, location: &SourceLocation) -> Result<TemplateReferences> {
    let Some(template) = expression_to_template(text) else {
        return Ok(TemplateReferences::default());
    };
    match variables::variables_read(&template, location) {
        Err(_) if is_rendered_first(text) => variables::variables_read(text, location),
        names => names,
    }
}

/// Returns true if a condition is a template whose output is the expression.
pub(crate) fn is_rendered_first(text: &str) -> bool {
    is_before_2_19() && is_template(text)
}

/// Converts a bare expression to a `{{ … }}` template; `None` if it is empty. Text with `{% … %}`
/// blocks is returned unchanged.
pub(crate) fn expression_to_template(text: &str) -> Option<String> {
    if text.contains("{%") {
        return Some(text.to_owned());
    }
    if rewrite::is_single_nested_expression(text.trim()) {
        return Some(text.trim().to_owned());
    }
    let expression = if is_template(text) { inline_templates(text) } else { text.to_owned() };
    (!expression.trim().is_empty()).then(|| format!("{{{{ {} }}}}", expression.trim_end()))
}

/// Evaluates a string condition. If parts are unknown until apply, the known parts may still
/// determine the result.
fn evaluate_string(text: &str, node: &Node, frame: &Arc<Frame>) -> Result<Condition> {
    if is_rendered_first(text) {
        return before_2_19::conditions::evaluate_with_templates(text, node, frame);
    }
    if text.contains("{%") {
        return evaluate_blocks(text, node, frame);
    }
    let Some(template) = expression_to_template(text) else {
        return if allows_broken_conditions() {
            Ok(Condition::True)
        } else {
            Err(Box::new(empty_error(node)))
        };
    };
    evaluate_template(&template, text, node, frame)
}

/// Evaluates the condition `text`, given as the `template` of one expression.
pub(crate) fn evaluate_template(
    template: &str,
    text: &str,
    node: &Node,
    frame: &Arc<Frame>,
) -> Result<Condition> {
    let value =
        compute_as_data(node.place(), frame, || evaluate_expression(template, node.place(), frame))
            .map_err(|e| Box::new(with_embedded_template_hint(as_condition_error(*e), text)))?;
    let value = Template::new(template, node.place()).label_if_unknown(value, frame);
    if let Some(label) = value.first_unknown() {
        let truth = sole_expression(template).and_then(|inner| {
            partial_condition::evaluate_three_valued(inner, &mut |part| {
                evaluate_part(part, node, frame)
            })
        });
        return Ok(truth.map_or_else(|| Condition::Unknown(label.to_owned()), from_bool));
    }
    match value.reveal() {
        Value::Bool(b) => Ok(from_bool(*b)),
        // `{{ name }}` may yield a condition that the user wrote elsewhere. Strings from hosts are
        // never evaluated.
        Value::Str(produced) if sole_expression(text).is_some() => {
            match !is_template(produced)
                && reads_variables(text, node.place())
                && frame.is_user_written(produced)
            {
                true => evaluate_condition(
                    &Node::new(node.place().clone(), Data::Str(produced.to_arc())),
                    frame,
                ),
                false => Err(Box::new(untrusted_error(produced, node))),
            }
        }
        other if allows_broken_conditions() => Ok(from_bool(other.truthy())),
        other => Err(Box::new(not_boolean_error(other).at(node.place()))),
    }
}

/// Evaluates a part of a condition to a boolean; `None` if it fails or is unknown until apply.
fn evaluate_part(part: &str, node: &Node, frame: &Arc<Frame>) -> Option<bool> {
    let template = expression_to_template(part)?;
    let value = compute_as_data(node.place(), frame, || {
        evaluate_expression(&template, node.place(), frame)
    })
    .ok()?;
    value.first_unknown().is_none().then(|| value.reveal().truthy())
}

/// Evaluates a condition that has `{% … %}` blocks by rendering it; it must print `True` or
/// `False`.
fn evaluate_blocks(text: &str, node: &Node, frame: &Arc<Frame>) -> Result<Condition> {
    let value = compute_as_data(node.place(), frame, || evaluate(text, node.place(), frame))
        .map_err(|e| Box::new(as_condition_error(*e)))?;
    let value = Template::new(text, node.place()).label_if_unknown(value, frame);
    if let Some(label) = value.first_unknown() {
        return Ok(Condition::Unknown(label.to_owned()));
    }
    match value.reveal().to_string().trim() {
        "True" => Ok(Condition::True),
        "False" => Ok(Condition::False),
        _ => Err(Box::new(not_boolean_error(value.reveal()).at(node.place()))),
    }
}

/// Returns the expression inside a string that is exactly one `{{ … }}`, otherwise `None`.
pub fn sole_expression(text: &str) -> Option<&str> {
    let inner = text.trim().strip_prefix("{{")?.strip_suffix("}}")?;
    (!inner.contains("{{") && !inner.contains("}}")).then(|| inner.trim_matches('-').trim())
}

/// Returns true if a template reads any variable. A string built by a template without variables is
/// not evaluated as an expression.
pub fn reads_variables(text: &str, location: &SourceLocation) -> bool {
    variables_read(text, location).is_ok_and(|names| !names.read.is_empty())
}

/// Returns the error for an empty condition.
fn empty_error(node: &Node) -> Diagnostic {
    let error = Diagnostic::new(Kind::Template, "a condition is empty")
        .with_ansible_message("Empty conditional expressions are not allowed.");
    error.at(node.place()).hint("remove it, or write an expression").hint(OLDER_VERSION_HINT)
}

/// Returns the error for a condition whose text was computed rather than written by the user.
pub(crate) fn untrusted_error(text: &str, node: &Node) -> Diagnostic {
    match text.trim().is_empty() {
        true => empty_error(node),
        false => Diagnostic::new(Kind::Template, "a string produced by a template is not evaluated as a condition")
            .with_ansible_message("Encountered untrusted template or expression.")
            .hint("write the condition without `{{ }}`, or add `| bool` to convert the string to a boolean")
            .at(node.place()),
    }
}

/// Adds a hint to the error of a condition whose templates may be meant to build its expression.
pub(crate) fn with_embedded_template_hint(error: Diagnostic, text: &str) -> Diagnostic {
    let has_embedded_template = text.contains("{{") && sole_expression(text).is_none();
    if has_embedded_template && error.kind == Kind::Template && !is_before_2_19() {
        error.hint(OLDER_VERSION_HINT)
    } else {
        error
    }
}

/// Rewords a template error as Ansible does for a condition that cannot be evaluated.
fn as_condition_error(error: Diagnostic) -> Diagnostic {
    if let Some(rest) = error.ansible_message().strip_prefix("Syntax error in template: ") {
        let ansible_message = format!(
            "Syntax error in expression: {}",
            rest.replace("end of print statement", "end of template")
        );
        return error.with_ansible_message(ansible_message);
    }
    if let Some(rest) = error.ansible_message().strip_prefix("Error rendering template: ") {
        let ansible_message = format!("Error rendering expression: {rest}");
        return error.with_ansible_message(ansible_message);
    }
    // A plugin's error needs no prefix.
    let is_plugin_error = ["The lookup plugin", "The filter plugin", "The test plugin"]
        .iter()
        .any(|start| error.ansible_message().starts_with(start));
    if is_plugin_error {
        error
    } else {
        error.with_ansible_context("Error while evaluating conditional")
    }
}

/// Returns the error for a non-boolean condition, with a hint suited to its type.
fn not_boolean_error(value: &Value) -> Diagnostic {
    let kind = value.type_name();
    let truth = if value.truthy() { "True" } else { "False" };
    let python_type = value.python_type();
    let ansible_message = format!(
        "Conditional result ({truth}) was derived from value of type '{python_type}'. Conditionals must have a boolean result."
    );
    let error = Diagnostic::new(
        Kind::Template,
        format!("a condition must be true or false, this one is of type {kind}"),
    )
    .with_ansible_message(ansible_message);
    let error = match value {
        Value::Str(_) => error.hint("add `| bool` to convert the string to a boolean"),
        Value::List(_) | Value::Map(_) => {
            error.hint("add `| length > 0` to test whether it is non-empty")
        }
        Value::Int(_) | Value::BigInt(_) | Value::Float(_) => {
            error.hint("compare the number, e.g. `!= 0`, or add `| bool`")
        }
        Value::Null => error.hint("add `is not none`, or `| default(false)`"),
        _ => error,
    };
    if is_before_2_19() { error } else { error.hint(OLDER_VERSION_HINT) }
}

/// Rewrites templates inside a condition as parts of its expression: `"{{ x }}" == "y"` becomes
/// `(x) == "y"`, and `"{{ x }}/z"` becomes `((x) ~ "/z")`.
fn inline_templates(text: &str) -> String {
    static PART: LazyLock<Option<fancy_regex::Regex>> = LazyLock::new(|| {
        fancy_regex::Regex::new(r#"(?s)'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|\{\{(.*?)\}\}"#).ok()
    });
    let Some(part) = PART.as_ref() else { return text.to_owned() };
    let rewrite_match = |found: &fancy_regex::Captures<'_, str>| match (found.get(1), found.get(0))
    {
        (Some(inner), _) => format!("({})", inner.as_str().trim_matches('-').trim()),
        (None, whole) => literal_to_concatenation(whole.map_or("", |m| m.as_str())),
    };
    part.replace_all(text, rewrite_match).into_owned()
}

/// Rewrites a quoted string literal that contains templates as a `~` concatenation. One that is a
/// single template becomes its expression, which keeps the value's type.
fn literal_to_concatenation(literal: &str) -> String {
    let (quote, mut rest) = (&literal[..1], &literal[1..literal.len() - 1]);
    let mut parts = Vec::new();
    while let Some((before, after)) = rest.split_once("{{")
        && let Some((inner, after)) = after.split_once("}}")
    {
        if !before.is_empty() {
            parts.push(format!("{quote}{before}{quote}"));
        }
        let inner = inner.trim_matches('-').trim().replace(&format!("\\{quote}"), quote);
        parts.push(format!("({inner})"));
        rest = after;
    }
    if parts.is_empty() {
        return literal.to_owned();
    }
    if !rest.is_empty() {
        parts.push(format!("{quote}{rest}{quote}"));
    }
    if parts.len() == 1 { parts.remove(0) } else { format!("({})", parts.join(" ~ ")) }
}

/// The result of a condition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Condition {
    /// The condition is true.
    True,
    /// The condition is false.
    False,
    /// Unknown until apply. Holds the name of what the condition depends on.
    Unknown(String),
}

impl RenderResult for Condition {
    fn is_known(&self) -> bool {
        !matches!(self, Condition::Unknown(_))
    }
}

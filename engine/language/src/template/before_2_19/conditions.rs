//! Conditions that contain templates. Before 2.19, such a condition was rendered, and its output
//! was then evaluated as an expression.
//!
//! Only text that the user wrote, numbers and booleans become part of that expression here. Any
//! other value is passed to the expression as data, or refused.

use crate::diagnostic::Result;
use crate::template::rendering::condition::{
    Condition, evaluate_template, from_bool, sole_expression, untrusted_error,
};
use crate::template::rendering::evaluate::{compute_as_data, evaluate, evaluate_expression};
use crate::template::syntax::literal::tag_length;
use crate::template::syntax::{is_template, rewrite};
use crate::template::values::frame::Frame;
use crate::template::values::identify::Template;
use crate::yaml::Node;
use protocol::value::Value;
use std::sync::Arc;

/// The result of rendering a condition's templates.
enum Rendered {
    Decided(Condition),
    Expression(String),
}

/// Evaluates a condition that contains templates.
pub(crate) fn evaluate_with_templates(
    text: &str,
    node: &Node,
    frame: &Arc<Frame>,
) -> Result<Condition> {
    let is_one_expression =
        sole_expression(text).is_some() || rewrite::is_single_nested_expression(text.trim());
    let rendered = if is_one_expression || text.contains("{%") || text.contains("{#") {
        render_whole(text, node, frame)?
    } else {
        render_parts(text, node, frame)?
    };
    match rendered {
        Rendered::Decided(condition) => Ok(condition),
        Rendered::Expression(expression) if expression.trim().is_empty() => Ok(Condition::False),
        Rendered::Expression(expression) => {
            evaluate_template(&format!("{{{{ {expression} }}}}"), &expression, node, frame)
        }
    }
}

/// Renders a condition that is one template, or has statements.
fn render_whole(text: &str, node: &Node, frame: &Arc<Frame>) -> Result<Rendered> {
    let value = compute_as_data(node.place(), frame, || evaluate(text, node.place(), frame))?;
    if let Some(unknown) = as_unknown(&value, text, node, frame) {
        return Ok(unknown);
    }
    let Some(output) = value.as_str().map(str::trim) else {
        return Ok(Rendered::Decided(from_bool(value.reveal().truthy())));
    };
    if let Some(truth) = constant_truth(output) {
        return Ok(Rendered::Decided(from_bool(truth)));
    }
    // Without expressions, the output is a branch of the condition's own text.
    if !text.contains("{{") && text.contains(output) && !is_template(output) {
        return Ok(Rendered::Expression(output.to_owned()));
    }
    trusted_text(&value, node, frame).map(Rendered::Expression)
}

/// Replaces each `{{ … }}` in an expression. Inside a string literal, it becomes a concatenation.
fn render_parts(text: &str, node: &Node, frame: &Arc<Frame>) -> Result<Rendered> {
    let (mut out, mut rest) = (String::new(), text);
    // The quote of the open string literal, and its offset in `out`.
    let mut literal: Option<(char, usize)> = None;
    let mut is_concatenation = false;
    while let Some(c) = rest.chars().next() {
        let mut length = c.len_utf8();
        if rest.starts_with("{{") {
            length = tag_length(rest, "}}");
            let tag = &rest[..length];
            let inner = tag[2..].strip_suffix("}}").unwrap_or(&tag[2..]).trim_matches('-');
            if let Some((quote, _)) = literal {
                out.push_str(&format!("{quote} ~ ({inner}) ~ {quote}"));
                is_concatenation = true;
            } else {
                let compute = || evaluate_expression(tag, node.place(), frame);
                let value = compute_as_data(node.place(), frame, compute)?;
                if let Some(unknown) = as_unknown(&value, text, node, frame) {
                    return Ok(unknown);
                }
                out.push_str(&match &value {
                    Value::Int(_) | Value::BigInt(_) | Value::Bool(_) => value.to_string(),
                    _ if value.as_str().is_some() => trusted_text(&value, node, frame)?,
                    _ => format!("({inner})"),
                });
            }
        } else {
            if c == '\\' && literal.is_some() {
                length += rest[1..].chars().next().map_or(0, char::len_utf8);
            }
            out.push_str(&rest[..length]);
            match literal {
                None if matches!(c, '\'' | '"') => literal = Some((c, out.len() - 1)),
                Some((quote, start)) if c == quote => {
                    if std::mem::take(&mut is_concatenation) {
                        out.insert(start, '(');
                        out.push(')');
                    }
                    literal = None;
                }
                _ => {}
            }
        }
        rest = &rest[length..];
    }
    Ok(Rendered::Expression(out))
}

/// Returns the unknown result of the condition `text`, if a value in it is unknown.
fn as_unknown(value: &Value, text: &str, node: &Node, frame: &Arc<Frame>) -> Option<Rendered> {
    let value = Template::new(text, node.place()).label_if_unknown(value.clone(), frame);
    Some(Rendered::Decided(Condition::Unknown(value.first_unknown()?.to_owned())))
}

/// Returns the truth of a text that is empty, a boolean, `none` or a decimal number.
fn constant_truth(text: &str) -> Option<bool> {
    match text {
        "true" | "True" => Some(true),
        "" | "false" | "False" | "none" | "None" => Some(false),
        _ if text.bytes().all(|byte| byte.is_ascii_digit() || b"-.".contains(&byte)) => {
            text.parse::<f64>().ok().map(|number| number != 0.0)
        }
        _ => None,
    }
}

/// Returns a string that may become part of an expression. A secret may not, because errors quote
/// expressions.
fn trusted_text(value: &Value, node: &Node, frame: &Arc<Frame>) -> Result<String> {
    let text = value.as_str().unwrap_or_default();
    let is_trusted = if value.has_secret() {
        matches!(text, "true" | "True" | "false" | "False")
    } else {
        constant_truth(text.trim()).is_some() || !is_template(text) && frame.is_user_written(text)
    };
    if is_trusted { Ok(text.to_owned()) } else { Err(Box::new(untrusted_error(text, node))) }
}

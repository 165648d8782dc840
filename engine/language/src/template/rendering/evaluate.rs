//! Renders strings and values. A result that depends on an unknown value is unknown, and one that
//! depends on a secret is secret.

use super::{allocator, defined, files, printed};
use crate::diagnostic::{Diagnostic, Kind, Result};
use crate::source::SourceLocation;
use crate::template::before_2_19::{self, Conversion};
use crate::template::scope::omit::{self, OMIT, without_omitted};
use crate::template::syntax::delimiters::Syntax;
use crate::template::syntax::{is_template, template_name};
use crate::template::values::convert::to_data;
use crate::template::values::errors::{from_diagnostic, to_diagnostic};
use crate::template::values::frame::{Frame, ScopeDict};
use crate::template::values::identify::Template;
use crate::template::values::node_values::{decrypt_value, unrendered_value, with_secrecy};
use crate::template::values::taint;
use crate::yaml::{Data, Node};
use minijinja::{Error, Value as JinjaValue};
use protocol::value::Value;
use std::sync::Arc;

/// Renders a template nested in a string of another template, such as a lookup argument.
pub(crate) fn render_nested(text: &str) -> std::result::Result<JinjaValue, Error> {
    let Some(frame) = Frame::current() else { return Ok(JinjaValue::from(text)) };
    evaluate(text, &SourceLocation::synthetic("an argument of a lookup"), &frame)
        .map_err(|diagnostic| from_diagnostic(*diagnostic))
}

/// Renders the string at `location`. A lone expression returns its value; anything else returns a
/// string.
pub(crate) fn evaluate(
    text: &str,
    location: &SourceLocation,
    frame: &Arc<Frame>,
) -> Result<JinjaValue> {
    let (syntax, body, _) = Syntax::from_header(text)
        .map_err(|e| Box::new(to_diagnostic(&e, location, None, frame)))?;
    let value = render_by_name(
        &syntax,
        &template_name::for_playbook(strip_trailing_newline(&syntax.normalize_newlines(body))),
        location,
        None,
        Conversion::for_string(),
        frame,
    )?;
    Ok(restore_trailing_newlines(value, body, "\n"))
}

/// Renders a bare expression, whose string literals use Jinja's escapes.
pub(crate) fn evaluate_expression(
    text: &str,
    location: &SourceLocation,
    frame: &Arc<Frame>,
) -> Result<JinjaValue> {
    evaluate_with(&Syntax::default(), text, location, None, Conversion::Nothing, frame)
}

/// Renders text with a custom syntax. For a file, `line_offset` is the number of lines that precede
/// the text.
pub(crate) fn evaluate_with(
    syntax: &Syntax,
    text: &str,
    location: &SourceLocation,
    line_offset: Option<usize>,
    conversion: Conversion,
    frame: &Arc<Frame>,
) -> Result<JinjaValue> {
    let value = render_by_name(
        syntax,
        &template_name::for_text(strip_trailing_newline(text)),
        location,
        line_offset,
        conversion,
        frame,
    )?;
    Ok(restore_trailing_newlines(value, text, &syntax.newline))
}

/// Removes a template's trailing newline, as Jinja does.
pub(super) fn strip_trailing_newline(text: &str) -> &str {
    text.strip_suffix('\n').map_or(text, |t| t.strip_suffix('\r').unwrap_or(t))
}

/// Returns the number of trailing line breaks.
fn count_trailing_newlines(text: &str) -> usize {
    text[text.trim_end_matches(['\r', '\n']).len()..].matches('\n').count()
}

/// Appends line breaks to a string result until it ends with as many as its template, as Ansible
/// does.
pub(super) fn restore_trailing_newlines(
    value: JinjaValue,
    template: &str,
    newline: &str,
) -> JinjaValue {
    let Some(text) = value.as_str().filter(|_| !omit::is_omitted(&value)) else { return value };
    match count_trailing_newlines(template).saturating_sub(count_trailing_newlines(text)) {
        0 => value,
        missing => JinjaValue::from(format!("{text}{}", newline.repeat(missing))),
    }
}

/// Renders a template by its encoded `template_name`, and converts a failure to a diagnostic at
/// `location`. For a file, `line_offset` is how many lines precede the text.
pub(super) fn render_by_name(
    syntax: &Syntax,
    name: &str,
    location: &SourceLocation,
    line_offset: Option<usize>,
    conversion: Conversion,
    frame: &Arc<Frame>,
) -> Result<JinjaValue> {
    let names = JinjaValue::from_object(ScopeDict(frame.clone()));
    let render = || {
        let output = printed::render_to_value(conversion, || {
            defined::without_unfinished_tests(|| frame.engine().render(syntax, name, names))
        })?;
        conversion.apply_to_template(output, name, frame)
    };
    let directory = line_offset.and_then(|_| location.source.path().parent());
    let result = files::with_template_dir(directory, || {
        allocator::with_place(location, || frame.run_as_current(render))
    });
    result.map_err(|e| match taint::is_unknown() {
        // Whatever the error was, report only that the value is unknown until apply.
        true => Box::new(Diagnostic::new(Kind::Unknown, "known only after apply")),
        false => Box::new(to_diagnostic(&e, location, line_offset, frame)),
    })
}

/// Runs `compute` and returns its result as data. It is unknown if something unknown was used, and
/// secret if a secret was.
pub(crate) fn compute_as_data(
    location: &SourceLocation,
    frame: &Arc<Frame>,
    compute: impl FnOnce() -> Result<JinjaValue>,
) -> Result<Value> {
    let (result, dependencies) = taint::run_isolated(|| {
        compute().and_then(|value| {
            to_data(&value).map_err(|e| Box::new(to_diagnostic(&e, location, None, frame)))
        })
    });
    let result = dependencies.redact(result, frame.engine().vault());
    let value = match (dependencies.unknown.is_empty(), result) {
        (false, _) => Value::unknown(dependencies.unknown_names()),
        (true, result) => match result? {
            text @ Value::Str(_) => without_omitted(text),
            other => other,
        },
    };
    Ok(if dependencies.secret { value.into_secret() } else { value })
}

/// Renders every template in a node.
pub(crate) fn render_node(node: &Node, frame: &Arc<Frame>) -> Result<Value> {
    render_entries(node, Omitted::Dropped, frame)
}

/// Renders the value of `loop` or `with_*`.
pub(crate) fn render_loop_node(node: &Node, frame: &Arc<Frame>) -> Result<Value> {
    let omitted = if before_2_19::loops_keep_omit() { Omitted::Kept } else { Omitted::Dropped };
    render_entries(node, omitted, frame)
}

/// What happens to the entries of lists and dictionaries that are `omit`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Omitted {
    Dropped,
    Kept,
}

fn render_entries(node: &Node, omitted: Omitted, frame: &Arc<Frame>) -> Result<Value> {
    let is_dropped = |value: &Value| omitted == Omitted::Dropped && is_omitted(value);
    match node.data() {
        Data::Str(text) if is_template(text) => {
            let value =
                compute_as_data(node.place(), frame, || evaluate(text, node.place(), frame))?;
            let value = if omitted == Omitted::Dropped { without_omitted(value) } else { value };
            let value = Template::new(text, node.place()).label_if_unknown(value, frame);
            Ok(with_secrecy(value, node, frame))
        }
        Data::List(items) => {
            let mut out = Vec::with_capacity(items.len());
            for item in items {
                let value = render_entries(item, omitted, frame)?;
                if !is_dropped(&value) {
                    out.push(value);
                }
            }
            Ok(Value::list(out))
        }
        Data::Map(pairs) => {
            let mut out =
                protocol::value::Map::with_capacity_and_hasher(pairs.len(), Default::default());
            for (key, item) in pairs {
                let value = render_entries(item, omitted, frame)?;
                if !is_dropped(&value) {
                    out.insert(render_node(key, frame)?, value);
                }
            }
            Ok(Value::from(out))
        }
        Data::Vault(text) => decrypt_value(text, node, frame),
        _ => Ok(with_secrecy(unrendered_value(node), node, frame)),
    }
}

fn is_omitted(value: &Value) -> bool {
    value.as_str() == Some(OMIT)
}

//! Partial rendering for plans: secrets and values that are unknown until apply become gaps, and the
//! rest is shown. While a template runs, each gap is a marker in its strings.

use super::evaluate::{render_by_name, restore_trailing_newlines, strip_trailing_newline};
use super::files::split_header;
use crate::source::SourceLocation;
use crate::template::before_2_19::{self, Conversion};
use crate::template::syntax::delimiters::Syntax;
use crate::template::syntax::rewrite::{
    ABORT_PARTIAL_RENDER, BEGIN_EXPRESSION, CHECK_PLACEHOLDERS, END_ASSIGNMENT, END_CONDITION,
    END_ITERABLE, END_MACRO_DEFINITION, END_OUTPUT, EXPRESSION_MARKER, LAST_KNOWN, SECRET_MARKER,
    UNKNOWN, UNKNOWN_MARKER,
};
use crate::template::syntax::{is_template, template_name};
use crate::template::values::convert::output_text;
use crate::template::values::errors::template_error;
use crate::template::values::frame::Frame;
use crate::template::values::taint::{self, Taint, TaintKind};
use crate::template::values::undefined::Placeholder;
use crate::yaml::Node;
use data_encoding::HEXLOWER;
use minijinja::value::ValueKind;
use minijinja::{Environment, Error, Value as JinjaValue};
use protocol::model::text::{Gap, Text};
use std::cell::RefCell;
use std::sync::Arc;

thread_local! {
    /// For each output expression being evaluated, innermost last: the taint before it, and whether
    /// it is nested in another.
    static OPEN_EXPRESSIONS: RefCell<Vec<(Taint, bool)>> = const { RefCell::new(Vec::new()) };
    /// The value of the most recent known condition or loop iterable.
    static LAST_KNOWN_VALUE: RefCell<JinjaValue> = const { RefCell::new(JinjaValue::UNDEFINED) };
}

/// Registers the internal functions that templates rewritten for partial rendering call.
pub(crate) fn register_functions(environment: &mut Environment<'static>) {
    environment.add_function(BEGIN_EXPRESSION, begin_expression);
    environment.add_function(END_OUTPUT, end_output);
    environment.add_function(END_ASSIGNMENT, end_assignment);
    environment.add_function(CHECK_PLACEHOLDERS, check_placeholders);
    environment.add_function(END_MACRO_DEFINITION, end_macro_definition);
    environment.add_function(END_CONDITION, end_condition);
    environment.add_function(END_ITERABLE, end_iterable);
    environment.add_function(LAST_KNOWN, || LAST_KNOWN_VALUE.replace(JinjaValue::UNDEFINED));
    environment.add_global(UNKNOWN, JinjaValue::from_object(Placeholder { secret: false }));
    environment.add_function(ABORT_PARTIAL_RENDER, || -> Result<bool, Error> {
        Err(template_error("cannot preview this template: whether it modifies a list or exits a loop is known only after apply"))
    });
}

/// Starts tracking what an expression depends on; inside it, unknown values become placeholders
/// instead of stopping the template. Always returns true.
fn begin_expression() -> bool {
    let before = (taint::begin(), taint::allow_placeholders(true));
    OPEN_EXPRESSIONS.with_borrow_mut(|stack| stack.push(before));
    true
}

/// Ends the innermost tracked expression and returns what it depended on.
fn end_tracking() -> TaintKind {
    let (before, allowed_placeholders) =
        OPEN_EXPRESSIONS.with_borrow_mut(Vec::pop).unwrap_or_default();
    taint::allow_placeholders(allowed_placeholders);
    taint::take_since(before)
}

/// Ends a printed expression and returns what to print: its value, `unknown_marker` if it
/// depends on an unknown value, or `SECRET_MARKER` if on a secret.
fn end_output(unknown_marker: JinjaValue, value: JinjaValue) -> JinjaValue {
    match end_tracking() {
        TaintKind::Clean => value,
        // A string that already contains placeholders is printed as is. Anything else derived from
        // one becomes a placeholder.
        TaintKind::PartialString if has_placeholders(&value) => value,
        TaintKind::PartialString | TaintKind::Unknown => unknown_marker,
        TaintKind::Secret => JinjaValue::from(SECRET_MARKER),
    }
}

/// Ends an assigned value or macro argument: returns it, or a `Placeholder` if it depends on an
/// unknown value or a secret.
fn end_assignment(_: bool, value: JinjaValue) -> JinjaValue {
    match end_tracking() {
        TaintKind::Clean => value,
        TaintKind::PartialString if has_placeholders(&value) => value,
        dependency => {
            JinjaValue::from_object(Placeholder { secret: matches!(dependency, TaintKind::Secret) })
        }
    }
}

/// Ends a macro definition, discarding the unknown values that it captured, because they are
/// tracked when the macro uses them. Always returns true.
fn end_macro_definition() -> bool {
    let (before, allowed_placeholders) =
        OPEN_EXPRESSIONS.with_borrow_mut(Vec::pop).unwrap_or_default();
    taint::allow_placeholders(allowed_placeholders);
    taint::forget_unknown_since(before);
    true
}

/// Returns a local variable's or macro call's value unchanged, after marking the running expression
/// as unknown or secret if the value holds a placeholder.
fn check_placeholders(value: JinjaValue) -> JinjaValue {
    match value.downcast_object_ref::<Placeholder>() {
        Some(Placeholder { secret: true }) => taint::mark_secret(),
        Some(_) => taint::mark_unknown("a part of the template"),
        None if has_placeholders(&value) => taint::mark_unknown(taint::PARTIAL_STRING_LABEL),
        None => {}
    }
    value
}

/// Ends an `if` condition. Returns true if it depends on an unknown value or a
/// secret; otherwise stores the value for `LAST_KNOWN`.
fn end_condition(_: bool, value: JinjaValue) -> bool {
    let is_unknown_or_secret = !matches!(end_tracking(), TaintKind::Clean);
    LAST_KNOWN_VALUE.set(if is_unknown_or_secret { JinjaValue::UNDEFINED } else { value });
    is_unknown_or_secret
}

/// Ends a loop's iterable, as `end_condition` does.
fn end_iterable(_: bool, value: JinjaValue) -> bool {
    // A list evaluates an item when it is read. Outside this expression, an unknown one would make the
    // whole template unknown.
    if matches!(value.kind(), ValueKind::Seq | ValueKind::Iterable) {
        value.try_iter().into_iter().flatten().for_each(drop);
    }
    end_condition(true, value)
}

/// Returns true for a string that contains the marker of a gap.
fn has_placeholders(value: &JinjaValue) -> bool {
    value.as_str().is_some_and(|text| text.contains(UNKNOWN_MARKER) || text.contains(SECRET_MARKER))
}

/// Runs `render`, then discards any output expressions that an error left unfinished.
fn without_unfinished_expressions<T>(render: impl FnOnce() -> T) -> T {
    let depth = OPEN_EXPRESSIONS.with_borrow(Vec::len);
    let result = render();
    OPEN_EXPRESSIONS.with_borrow_mut(|stack| stack.truncate(depth));
    taint::allow_placeholders(false);
    result
}

/// Renders a template file partially, with gaps for unknown values and secrets. Returns `None` on
/// an error, or if those values cannot be separated from the rest.
pub(crate) fn render_file_partially(
    text: &str,
    options: &[(&str, String)],
    location: &SourceLocation,
    frame: &Arc<Frame>,
) -> Option<Text> {
    let (syntax, body, lines) = split_header(text, options).ok()?;
    render_partially(
        &syntax,
        &template_name::for_text(strip_trailing_newline(&body)),
        &body,
        location,
        Some(lines),
        frame,
    )
}

/// Renders a playbook string partially, as `render_file_partially` does. Also returns `None` if the
/// string is not a template or comes from an encrypted file.
pub(crate) fn render_string_partially(node: &Node, frame: &Arc<Frame>) -> Option<Text> {
    let text =
        node.as_str().filter(|text| is_template(text) && !node.place().source.is_secret())?;
    let (syntax, body, _) = Syntax::from_header(text).ok()?;
    render_partially(
        &syntax,
        &template_name::for_playbook(strip_trailing_newline(&syntax.normalize_newlines(body))),
        body,
        node.place(),
        None,
        frame,
    )
}

/// Renders the template `name` with placeholders; `None` if it fails, or uses an unknown value or a
/// secret that no placeholder covers.
fn render_partially(
    syntax: &Syntax,
    name: &str,
    body: &str,
    location: &SourceLocation,
    line_offset: Option<usize>,
    frame: &Arc<Frame>,
) -> Option<Text> {
    let name = template_name::for_partial_render(name);
    let (result, dependencies) = taint::run_isolated(|| {
        without_unfinished_expressions(|| {
            render_by_name(syntax, &name, location, line_offset, Conversion::for_file(), frame)
        })
    });
    if dependencies.secret || !dependencies.unknown.is_empty() {
        return None;
    }
    let output =
        output_text(&restore_trailing_newlines(result.ok()?, body, &syntax.newline)).ok()?;
    let text = markers_to_gaps(&output);
    let fill_gaps = |sample: &str| text.literals().collect::<Vec<_>>().join(sample);
    // A list or dictionary would be written in another form than this text.
    if line_offset.is_none() && before_2_19::may_convert_when_known(fill_gaps) {
        return None;
    }
    Some(text)
}

fn markers_to_gaps(output: &str) -> Text {
    let mut text = Text::default();
    for (index, mut section) in output.split(UNKNOWN_MARKER).enumerate() {
        if index > 0 {
            match split_expression(section) {
                Some((expression, rest)) => {
                    text.push_expression(expression);
                    section = rest;
                }
                None => text.push_gap(Gap::Unknown),
            }
        }
        for (index, literal) in section.split(SECRET_MARKER).enumerate() {
            if index > 0 {
                text.push_gap(Gap::Secret);
            }
            text.push_str(literal);
        }
    }
    text
}

/// Splits the text after `UNKNOWN_MARKER` into the unknown expression and the rest.
fn split_expression(section: &str) -> Option<(String, &str)> {
    let (encoded, rest) = section.strip_prefix(EXPRESSION_MARKER)?.split_once(')')?;
    Some((String::from_utf8(HEXLOWER.decode(encoded.as_bytes()).ok()?).ok()?, rest))
}

//! What a template prints by its expressions: the value of a template that is one expression keeps its type.

use crate::template::values::call_arguments::is_undefined;
use crate::template::values::convert::printed;
use crate::template::values::limits;
use minijinja::{Error, ErrorKind, Output, State, Value as JinjaValue};
use std::cell::RefCell;

/// What the running template has printed by expressions.
#[derive(Default)]
struct Printed {
    /// The value of a template that is one expression.
    alone: Option<JinjaValue>,
    /// How many values were printed.
    count: usize,
    /// The last of them.
    last: Option<JinjaValue>,
    /// The length of its text, in bytes.
    length: usize,
    /// Its text.
    text: String,
    /// The length of all texts, in bytes.
    total: usize,
}

thread_local! {
    static PRINTED: RefCell<Printed> = RefCell::default();
}

/// Renders a template and returns its value: that of its only expression, else its text.
pub(super) fn value_of(render: impl FnOnce() -> Result<String, Error>) -> Result<JinjaValue, Error> {
    let outer = PRINTED.take();
    let output = render();
    let printed = PRINTED.replace(outer);
    let output = output?;
    Ok(match printed {
        Printed { alone: Some(value), .. } => value,
        Printed { count: 1, last: Some(value), length, .. } if length == output.len() => value,
        Printed { count: 0, .. } if output.is_empty() => JinjaValue::from(()),
        _ => JinjaValue::from(output),
    })
}

/// Records the value of a template that is one expression, so that it keeps its type, and returns an empty string to print. An undefined
/// value is returned as it is.
pub(crate) fn alone(value: JinjaValue) -> JinjaValue {
    if is_undefined(&value) {
        return value;
    }
    PRINTED.with_borrow_mut(|p| p.alone = Some(value));
    JinjaValue::from("")
}

/// Prints a value into the text of a template.
pub(crate) fn print(out: &mut Output<'_>, _: &mut State<'_, '_>, value: &JinjaValue) -> std::result::Result<(), Error> {
    if value.is_undefined() {
        return Err(value.get_attr("_").err().unwrap_or_else(|| Error::from(ErrorKind::UndefinedError)));
    }
    // Nothing takes no part: what else is printed, if it is one value, keeps its type.
    if value.is_none() {
        return Ok(());
    }
    let text = printed(value)?;
    let total = PRINTED.with_borrow_mut(|p| {
        p.total += text.len();
        p.total
    });
    limits::text(total)?;
    PRINTED.with_borrow_mut(|p| {
        // A macro's text is what its only expression printed: that value is what the macro says.
        if p.count == 1 && p.length == text.len() && value.as_str().is_some() && p.text == text {
            return;
        }
        p.count += 1;
        p.text.clone_from(&text);
        p.length = text.len();
        p.last = Some(value.clone());
    });
    std::fmt::Write::write_str(out, &text).map_err(|_| Error::from(ErrorKind::WriteFailure))
}

//! Tracks the values that a template's expressions print. Output that consists of one value keeps
//! that value's type.

use crate::template::before_2_19::{self, Conversion};
use crate::template::values::call_arguments::is_undefined;
use crate::template::values::convert::output_text;
use crate::template::values::limits;
use minijinja::{Error, ErrorKind, Output, State, Value as JinjaValue};
use std::cell::RefCell;

/// The values printed to the output of one template, macro or block.
#[derive(Default)]
struct PrintedValues {
    count: usize,
    last: Option<JinjaValue>,
    /// The length of the last value's text.
    last_bytes: usize,
}

impl PrintedValues {
    /// Returns the value of the output: `None` if nothing was printed, the value if only one was,
    /// and otherwise the text.
    fn into_value(self, output: JinjaValue) -> Option<JinjaValue> {
        let is_whole_output = output.as_str().is_some_and(|text| text.len() == self.last_bytes);
        if self.count <= 1 && is_whole_output { self.last } else { Some(output) }
    }
}

/// The output state of the current template.
#[derive(Default)]
struct OutputState {
    /// The value of a template that is one expression.
    single_expression: Option<JinjaValue>,
    current: PrintedValues,
    /// The outer outputs suspended by running macros and blocks, innermost last.
    suspended: Vec<PrintedValues>,
    total_bytes: usize,
    /// The conversion for the output of macros and blocks.
    conversion: Conversion,
}

thread_local! {
    static PRINTED: RefCell<OutputState> = RefCell::default();
}

/// Renders a template. Returns the value of its only expression, or else its text; `None` if it
/// prints nothing. `conversion` applies to the output of its macros and blocks.
pub(super) fn render_to_value(
    conversion: Conversion,
    render: impl FnOnce() -> Result<String, Error>,
) -> Result<Option<JinjaValue>, Error> {
    let outer = PRINTED.replace(OutputState { conversion, ..OutputState::default() });
    let output = render();
    let printed = PRINTED.replace(outer);
    let output = output?;
    Ok(printed.single_expression.or_else(|| printed.current.into_value(JinjaValue::from(output))))
}

/// Starts the output of a macro or block.
pub(crate) fn begin_capture() {
    PRINTED.with_borrow_mut(|p| p.suspended.push(std::mem::take(&mut p.current)));
}

/// Ends the output of a macro or block, and returns its value.
pub(crate) fn end_capture(output: JinjaValue) -> Result<JinjaValue, Error> {
    let (printed, conversion) = PRINTED.with_borrow_mut(|p| {
        (std::mem::replace(&mut p.current, p.suspended.pop().unwrap_or_default()), p.conversion)
    });
    conversion.apply(printed.into_value(output))
}

/// Records the value of a single-expression template, so that it keeps its type, and returns an
/// empty string to print. An undefined value is returned unchanged.
pub(crate) fn record_single_expression(value: JinjaValue) -> JinjaValue {
    if is_undefined(&value) {
        return value;
    }
    PRINTED.with_borrow_mut(|p| p.single_expression = Some(value));
    JinjaValue::from("")
}

/// Prints a value into the text of a template.
pub(crate) fn print(
    out: &mut Output<'_>,
    _: &mut State<'_, '_>,
    value: &JinjaValue,
) -> std::result::Result<(), Error> {
    if value.is_undefined() {
        return Err(value
            .get_attr("_")
            .err()
            .unwrap_or_else(|| Error::from(ErrorKind::UndefinedError)));
    }
    // `None` is ignored, so a single other printed value still keeps its type.
    if value.is_none() && !before_2_19::prints_none() {
        return Ok(());
    }
    let text = output_text(value)?;
    limits::check_text_length(PRINTED.with_borrow_mut(|p| {
        p.current = PrintedValues {
            count: p.current.count + 1,
            last: Some(value.clone()),
            last_bytes: text.len(),
        };
        p.total_bytes += text.len();
        p.total_bytes
    }))?;
    std::fmt::Write::write_str(out, &text).map_err(|_| Error::from(ErrorKind::WriteFailure))
}

//! Verbatim strings, which are never converted to other values: the results of `string`, `to_json`
//! and similar filters. The mark survives variables, facts and loops, but no change to the text.
//!
//! In a template, the mark is MiniJinja's "safe" flag, which is otherwise unused because nothing is
//! escaped.

use super::may_be_literal;
use crate::core_version::is_before_2_19;
use minijinja::Value as JinjaValue;
use protocol::value::{SharedStr, Value};

/// The filters whose results are verbatim.
pub(crate) const FILTERS: [&str; 5] =
    ["string", "to_json", "to_nice_json", "to_nice_yaml", "to_yaml"];

fn needs_mark(text: &str) -> bool {
    is_before_2_19() && may_be_literal(text)
}

/// Marks a string as verbatim. Other values are unchanged.
pub(crate) fn mark(value: JinjaValue) -> JinjaValue {
    match value.as_str() {
        Some(text) if needs_mark(text) => JinjaValue::from_safe_string(text.to_owned()),
        _ => value,
    }
}

pub(super) fn is_marked(value: &JinjaValue) -> bool {
    value.is_safe()
}

/// Converts a template's string to data, keeping its mark.
pub(crate) fn string_to_data(value: &JinjaValue) -> Value {
    let text = value.as_str().unwrap_or_default();
    Value::Str(if is_marked(value) && needs_mark(text) {
        SharedStr::verbatim(text)
    } else {
        text.into()
    })
}

/// Converts a string of data to a template's string, keeping its mark.
pub(crate) fn string_from_data(text: &SharedStr) -> JinjaValue {
    if text.is_verbatim() {
        JinjaValue::from_safe_string(text.to_string())
    } else {
        JinjaValue::from(text.to_arc())
    }
}

//! Verbatim strings, which are never converted to other values: the results of `string`, `to_json`
//! and similar filters. The mark survives variables, facts and loops, but no change to the text.
//!
//! In a template, the mark is MiniJinja's "safe" flag, which is otherwise unused because nothing is
//! escaped. `Value` is released and has no room for a mark, so data is listed by address, as dates
//! are.

use super::may_be_literal;
use crate::core_version::is_before_2_19;
use crate::locks::{read, write};
use minijinja::Value as JinjaValue;
use protocol::value::Value;
use std::collections::HashMap;
use std::sync::{Arc, LazyLock, RwLock, Weak};

/// The filters whose results are verbatim.
pub(crate) const FILTERS: [&str; 5] =
    ["string", "to_json", "to_nice_json", "to_nice_yaml", "to_yaml"];

/// The weak reference keeps the allocator from reusing an address that is still listed.
static MARKED: LazyLock<RwLock<HashMap<usize, Weak<str>>>> = LazyLock::new(RwLock::default);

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
    let text: Arc<str> = value.as_str().unwrap_or_default().into();
    if is_marked(value) && needs_mark(&text) {
        let mut marked = write(&MARKED);
        if marked.len() == marked.capacity() {
            marked.retain(|_, text| text.strong_count() > 0);
            let live = marked.len();
            marked.reserve(live);
        }
        marked.insert(text.as_ptr().addr(), Arc::downgrade(&text));
    }
    Value::Str(text)
}

/// Converts a string of data to a template's string, keeping its mark.
pub(crate) fn string_from_data(text: Arc<str>) -> JinjaValue {
    if needs_mark(&text) && read(&MARKED).contains_key(&text.as_ptr().addr()) {
        JinjaValue::from_safe_string(text.to_string())
    } else {
        JinjaValue::from(text)
    }
}

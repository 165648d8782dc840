//! What strings, bytes, lists and tuples have in common: iteration, searching and slices.

use super::call_arguments::Call;
use super::containers::{List, list};
use super::convert::{python_type, to_plain_data};
use super::errors::template_error;
use super::keys::Keys;
use super::{comparison, integers};
use minijinja::value::{Tuple, ValueKind};
use minijinja::{Error, ErrorKind, Value as JinjaValue};
use num_traits::{Signed, ToPrimitive};

/// Returns a string's text. `as_str` also returns bytes that happen to be UTF-8.
pub(crate) fn as_string(value: &JinjaValue) -> Option<&str> {
    value.as_str().filter(|_| value.kind() == ValueKind::String)
}

/// Returns the content of bytes. `as_bytes` also returns that of a string.
pub(crate) fn as_bytes(value: &JinjaValue) -> Option<&[u8]> {
    value.as_bytes().filter(|_| value.kind() == ValueKind::Bytes)
}

pub(crate) fn tuple(items: impl IntoIterator<Item = JinjaValue>) -> JinjaValue {
    JinjaValue::from(Tuple::from(items.into_iter().collect::<Vec<_>>()))
}

/// Returns the items of a list, the keys of a dictionary, the characters of a string, or the
/// numbers in bytes. An undefined item is returned as such: it is an error only if it is used.
pub(crate) fn items(value: &JinjaValue) -> Result<Vec<JinjaValue>, Error> {
    if matches!(value.kind(), ValueKind::Invalid | ValueKind::Bool | ValueKind::Number) {
        // Fails with Python's message, or with the error that the value carries. `try_iter` would
        // give its own.
        super::convert::list_of(&to_plain_data(value)?)?;
    }
    if let Some(bytes) = as_bytes(value) {
        return Ok(bytes.iter().map(|byte| JinjaValue::from(*byte)).collect());
    }
    if let Some(list) = value.downcast_object_ref::<List>() {
        let checked = |item: JinjaValue| {
            if item.kind() == ValueKind::Invalid {
                to_plain_data(&item).map(|_| item)
            } else {
                Ok(item)
            }
        };
        return (0..).map_while(|index| list.item_or_undefined(index)).map(checked).collect();
    }
    value.try_iter()?.checked().collect()
}

/// Returns the right operand of `in`, in which an undefined item fails the search that reaches it.
pub(crate) fn searchable(value: JinjaValue) -> JinjaValue {
    match value.downcast_object_ref::<List>() {
        Some(list) if list.has_undefined_item() => {
            let strict = |item: JinjaValue| {
                if item.is_undefined() {
                    Error::from(ErrorKind::UndefinedError).into()
                } else {
                    item
                }
            };
            list.items().into_iter().map(strict).collect()
        }
        _ => Keys::of(&value).map_or(value, JinjaValue::from_object),
    }
}

/// Converts a bound of a slice. A bound beyond 64 bits is clamped.
pub(crate) fn slice_bound(value: Option<&JinjaValue>) -> Result<Option<i64>, Error> {
    let Some(value) = value.filter(|value| !value.is_none()) else { return Ok(None) };
    if let Some(integer) = value.as_i64() {
        return Ok(Some(integer));
    }
    let Some(integer) = integers::from_jinja(value) else {
        to_plain_data(value)?;
        return Err(template_error(format!(
            "an index must be an integer, not '{}'",
            python_type(value)
        )));
    };
    Ok(integer.to_i64().or(Some(if integer.is_negative() { i64::MIN } else { i64::MAX })))
}

/// Converts an index, which counts from the end if it is negative, to a position. The position may
/// be beyond the end.
pub(crate) fn resolve_index(index: i64, length: usize) -> usize {
    let distance = usize::try_from(index.unsigned_abs()).unwrap_or(usize::MAX);
    if index < 0 { length.saturating_sub(distance) } else { distance }
}

/// Returns `items[start:stop:step]` by Python's rules. `step` must not be zero.
fn slice_items<T: Clone>(items: &[T], start: Option<i64>, stop: Option<i64>, step: i64) -> Vec<T> {
    let length = items.len();
    let stride = usize::try_from(step.unsigned_abs()).unwrap_or(usize::MAX);
    if step > 0 {
        let position = |index: i64| resolve_index(index, length).min(length);
        let range = start.map_or(0, position)..stop.map_or(length, position);
        return items.get(range).unwrap_or_default().iter().step_by(stride).cloned().collect();
    }
    let after = |index: i64| {
        if index == -1 {
            length
        } else {
            resolve_index(index.saturating_add(1), length).min(length)
        }
    };
    let range = stop.map_or(0, after)..start.map_or(length, after);
    items.get(range).unwrap_or_default().iter().rev().step_by(stride).cloned().collect()
}

/// Implements `value[start:stop:step]`.
pub(crate) fn slice(value: &JinjaValue, bounds: &[JinjaValue]) -> Result<JinjaValue, Error> {
    let (start, stop, step) = (
        slice_bound(bounds.first())?,
        slice_bound(bounds.get(1))?,
        slice_bound(bounds.get(2))?.unwrap_or(1),
    );
    if step == 0 {
        return Err(template_error("the step of a slice cannot be zero"));
    }
    if let Some(list) = value.downcast_object_ref::<List>() {
        return Ok(JinjaValue::from_object(List::new(slice_items(
            &list.lazy_items(),
            start,
            stop,
            step,
        ))));
    }
    if let Some(text) = as_string(value) {
        return Ok(JinjaValue::from(String::from_iter(slice_items(
            &Vec::from_iter(text.chars()),
            start,
            stop,
            step,
        ))));
    }
    if let Some(bytes) = as_bytes(value) {
        return Ok(JinjaValue::from_bytes(slice_items(bytes, start, stop, step)));
    }
    if !matches!(value.kind(), ValueKind::Seq | ValueKind::Iterable | ValueKind::None) {
        to_plain_data(value)?;
        return Err(template_error(format!(
            "a value of type '{}' cannot be sliced",
            python_type(value)
        )));
    }
    let selected = slice_items(&items(value)?, start, stop, step);
    Ok(if python_type(value) == "tuple" { tuple(selected) } else { list(selected) })
}

/// Implements `index` of lists and tuples.
pub(crate) fn index(items: &[JinjaValue], call: &Call) -> Result<JinjaValue, Error> {
    call.check_arity(3, &[])?;
    let wanted = call.required(0, "value")?;
    let position = |index: i64| resolve_index(index, items.len()).min(items.len());
    let start = slice_bound(call.positional.get(1))?.map_or(0, position);
    let end = slice_bound(call.positional.get(2))?.map_or(items.len(), position);
    let found = comparison::position(items.get(start..end).unwrap_or_default(), wanted)?;
    found
        .map(|found| JinjaValue::from(start + found))
        .ok_or_else(|| template_error(format!("{wanted:?} is not in the list")))
}

/// Implements `count` of lists and tuples.
pub(crate) fn count(items: &[JinjaValue], call: &Call) -> Result<JinjaValue, Error> {
    call.check_arity(1, &[])?;
    let wanted = call.required(0, "value")?;
    items
        .iter()
        .map(|item| comparison::equal(item, wanted).map(usize::from))
        .sum::<Result<usize, _>>()
        .map(JinjaValue::from)
}

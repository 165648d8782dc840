//! Python's equality, ordering and sorting.

use super::call_arguments::{is_missing_else, is_undefined};
use super::convert::{python_type, to_plain_data};
use super::errors::template_error;
use super::undefined::Placeholder;
use super::{integers, sequences};
use minijinja::value::ValueKind;
use minijinja::{Error, Value as JinjaValue};
use num_bigint::BigInt;
use std::cmp::Ordering;

/// Fails for a value that is undefined or carries an error.
fn require_defined(value: &JinjaValue) -> Result<(), Error> {
    if value.kind() == ValueKind::Invalid || is_undefined(value) && !is_missing_else(value) {
        to_plain_data(value)?;
    }
    Ok(())
}

/// Compares exactly, without rounding the integer to a float.
fn order_integer_and_float(integer: &BigInt, float: f64) -> Option<Ordering> {
    match integers::from_float(float) {
        Some(whole) => Some(integer.cmp(&whole).then(0.0.partial_cmp(&float.fract())?)),
        None => 0.0.partial_cmp(&float),
    }
}

fn order_numbers(left: &JinjaValue, right: &JinjaValue) -> Option<Ordering> {
    let float = |value: &JinjaValue| f64::try_from(value.clone()).ok();
    match (integers::from_jinja(left), integers::from_jinja(right)) {
        (Some(left), Some(right)) => Some(left.cmp(&right)),
        (Some(left), None) => order_integer_and_float(&left, float(right)?),
        (None, Some(right)) => order_integer_and_float(&right, float(left)?).map(Ordering::reverse),
        (None, None) => float(left)?.partial_cmp(&float(right)?),
    }
}

/// Implements `==`.
pub(crate) fn equal(left: &JinjaValue, right: &JinjaValue) -> Result<bool, Error> {
    require_defined(left)?;
    require_defined(right)?;
    if integers::is_number(left) && integers::is_number(right) {
        return Ok(order_numbers(left, right) == Some(Ordering::Equal));
    }
    Ok(left == right)
}

/// Orders two sequences by their first items that differ.
pub(crate) fn order_items(
    left: &[JinjaValue],
    right: &[JinjaValue],
) -> Result<Option<Ordering>, Error> {
    for (left, right) in left.iter().zip(right) {
        if !equal(left, right)? {
            return order(left, right);
        }
    }
    Ok(Some(left.len().cmp(&right.len())))
}

/// Orders the operands of `<`, `<=`, `>` and `>=`. Returns `None` if all four are false, as for
/// NaN, and fails for types without an order.
pub(crate) fn order(left: &JinjaValue, right: &JinjaValue) -> Result<Option<Ordering>, Error> {
    require_defined(left)?;
    require_defined(right)?;
    if integers::is_number(left) && integers::is_number(right) {
        return Ok(order_numbers(left, right));
    }
    if [left, right].iter().any(|value| value.downcast_object_ref::<Placeholder>().is_some()) {
        return Ok(None);
    }
    let is_object =
        |value: &JinjaValue| value.kind() == ValueKind::Plain && !integers::is_integer(value);
    match (python_type(left), python_type(right)) {
        ("str", "str") | ("bytes", "bytes") => Ok(Some(left.cmp(right))),
        ("list", "list") | ("tuple", "tuple") => {
            order_items(&sequences::items(left)?, &sequences::items(right)?)
        }
        _ if is_object(left) && is_object(right) => Ok(Some(left.cmp(right))),
        // A date that was stored in a fact has become a string.
        ("str", _) | (_, "str") if is_object(left) || is_object(right) => {
            Ok(Some(left.to_string().cmp(&right.to_string())))
        }
        (left, right) => Err(template_error(format!(
            "'<' not supported between instances of '{left}' and '{right}'"
        ))),
    }
}

/// Returns the position of the first item that equals `wanted`.
pub(crate) fn position(items: &[JinjaValue], wanted: &JinjaValue) -> Result<Option<usize>, Error> {
    for (index, item) in items.iter().enumerate() {
        if equal(item, wanted)? {
            return Ok(Some(index));
        }
    }
    Ok(None)
}

/// Sorts stably, also in reverse. The standard library's sort may panic if the order is not total,
/// and cannot return an error.
pub(crate) fn sort<T>(
    mut items: Vec<T>,
    reverse: bool,
    compare: &impl Fn(&T, &T) -> Result<Option<Ordering>, Error>,
) -> Result<Vec<T>, Error> {
    if items.len() < 2 {
        return Ok(items);
    }
    let mut merged = Vec::with_capacity(items.len());
    let mut right =
        sort(items.split_off(items.len() / 2), reverse, compare)?.into_iter().peekable();
    let precedes = Some(if reverse { Ordering::Greater } else { Ordering::Less });
    for item in sort(items, reverse, compare)? {
        while let Some(next) = right.peek()
            && compare(next, &item)? == precedes
        {
            merged.extend(right.next());
        }
        merged.push(item);
    }
    merged.extend(right);
    Ok(merged)
}

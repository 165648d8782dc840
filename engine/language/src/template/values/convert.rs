//! Converts between data and template values, and formats values as text.

use super::call_arguments::{is_missing_else, is_undefined};
use super::containers::{self, Dict, List};
use super::errors::template_error;
use super::lazy_value::LazyValue;
use super::undefined::ChainableUndefined;
use super::{frame, group, integers, limits, taint, unicode};
use crate::template::before_2_19::{self, verbatim};
use crate::template::datetime;
use crate::template::scope::omit::is_omitted;
use minijinja::value::ValueKind;
use minijinja::{Error, ErrorKind, Value as JinjaValue};
use protocol::byte_text;
use protocol::value::{Map, Value, python_float, python_quoted};
use std::cell::Cell;
use std::sync::Arc;

/// Converts data to a template value. Containers become new objects.
pub(crate) fn to_jinja(value: Value) -> JinjaValue {
    match value {
        Value::Null => JinjaValue::from(()),
        Value::Bool(b) => JinjaValue::from(b),
        Value::Int(i) => JinjaValue::from(i),
        Value::Float(f) => JinjaValue::from(f),
        // An integer beyond the size limit stays usable as its digits.
        Value::BigInt(ref digits) => integers::from_data(&value)
            .and_then(|integer| integers::to_jinja(integer).ok())
            .unwrap_or_else(|| digits.clone().into()),
        Value::Temporal(ref temporal) => {
            datetime::from_data(&value).unwrap_or_else(|| (*temporal.text).into())
        }
        Value::Str(s) => verbatim::string_from_data(&s),
        Value::Unknown(label) => taint::unknown_value(&label),
        v @ (Value::List(_) | Value::Map(_) | Value::Secret(_)) => {
            LazyValue::Data(v).resolve(None).value()
        }
    }
}

/// Returns the name of a value's type in Python.
pub(crate) fn python_type(value: &JinjaValue) -> &'static str {
    match value.kind() {
        ValueKind::None => "NoneType",
        ValueKind::Bool => "bool",
        _ if integers::is_integer(value) => "int",
        ValueKind::Number => "float",
        ValueKind::String => "str",
        ValueKind::Bytes => "bytes",
        ValueKind::Map => frame::python_type(value).unwrap_or("dict"),
        _ if value.is_tuple() || group::is_group(value) => "tuple",
        ValueKind::Seq | ValueKind::Iterable => "list",
        ValueKind::Undefined => "Undefined",
        _ => datetime::python_type(value).unwrap_or("object"),
    }
}

fn undefined_error() -> Error {
    Error::from(ErrorKind::UndefinedError)
}

/// Converts a template's number to data.
fn number_to_data(value: &JinjaValue) -> Result<Value, Error> {
    if let Some(small) = value.as_i64().filter(|_| value.is_integer()) {
        return Ok(Value::Int(small));
    }
    integers::from_jinja(value)
        .map_or_else(|| f64::try_from(value.clone()).map(Value::Float), integers::to_data)
}

/// Converts a template value to data. Unknown and secret entries of containers stay unknown and
/// secret.
pub(crate) fn to_data(value: &JinjaValue) -> Result<Value, Error> {
    Ok(match value.kind() {
        ValueKind::Undefined => return Err(undefined_error()),
        ValueKind::None => Value::Null,
        ValueKind::Bool => Value::Bool(value.is_true()),
        ValueKind::Number => number_to_data(value)?,
        ValueKind::Plain if integers::is_integer(value) => number_to_data(value)?,
        ValueKind::Plain if let Some(temporal) = datetime::as_temporal(value) => temporal.to_data(),
        ValueKind::String => verbatim::string_to_data(value),
        ValueKind::Bytes => {
            Value::str(byte_text::decode_lossless(value.as_bytes().unwrap_or_default()))
        }
        ValueKind::Invalid => return Err(carried_error(value)),
        _ => return container_to_data_limited(value),
    })
}

/// Returns the error that an invalid value carries.
pub(crate) fn carried_error(value: &JinjaValue) -> Error {
    // MiniJinja only returns it while iterating over a list.
    let checked = JinjaValue::from(vec![value.clone()])
        .try_iter()
        .and_then(|items| items.checked().collect::<Result<Vec<_>, _>>());
    checked.err().unwrap_or_else(|| template_error("invalid value"))
}

thread_local! {
    /// The depth of the current conversion, and the number of containers that it has created.
    static CONVERSION_STATE: Cell<(usize, usize)> = const { Cell::new((0, 0)) };
}

/// Runs `convert` for one container, counting it against the per-value limit. A container that
/// occurs several times counts each time.
fn with_container_limit<T>(convert: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
    let (depth, count) = CONVERSION_STATE.get();
    let count = if depth == 0 { 1 } else { count + 1 };
    limits::check_container_count(count)?;
    CONVERSION_STATE.set((depth + 1, count));
    let converted = convert();
    CONVERSION_STATE.set((depth, CONVERSION_STATE.get().1));
    converted
}

/// Converts a container or other object to data, counting it against the limit of containers.
fn container_to_data_limited(value: &JinjaValue) -> Result<Value, Error> {
    with_container_limit(|| container_to_data(value))
}

/// Converts a list or dictionary to data, entry by entry; an undefined chain fails, and any other
/// object becomes its string.
fn container_to_data(value: &JinjaValue) -> Result<Value, Error> {
    if let Some(list) = value.downcast_object_ref::<List>() {
        return list
            .lazy_items()
            .iter()
            .map(LazyValue::data)
            .collect::<Result<Vec<_>, _>>()
            .map(Value::list);
    }
    if let Some(dict) = value.downcast_object_ref::<Dict>() {
        let mut map = Map::default();
        for (key, slot) in dict.lazy_entries() {
            map.insert(to_data(&key)?, slot.data()?);
        }
        return Ok(Value::Map(Arc::new(map)));
    }
    if let Some(chain) = value.downcast_object_ref::<ChainableUndefined>() {
        return Err(chain.undefined_error());
    }
    if is_missing_else(value) {
        return Ok(Value::str(""));
    }
    match value.kind() {
        ValueKind::Map => {
            let mut map = Map::default();
            for key in value.try_iter()? {
                let item = value.get_item(&key)?;
                if !item.is_undefined() {
                    map.insert(to_data(&key)?, to_data(&item)?);
                }
            }
            Ok(Value::Map(Arc::new(map)))
        }
        ValueKind::Seq | ValueKind::Iterable => value
            .try_iter()?
            .checked()
            .map(|x| to_data(&x?))
            .collect::<Result<Vec<_>, _>>()
            .map(Value::list),
        _ => Ok(Value::str(value.to_string())),
    }
}

/// Converts a value to data, dropping undefined entries from containers.
pub(crate) fn to_data_skipping_undefined(value: &JinjaValue) -> Result<Value, Error> {
    let convert_if_defined = |slot: LazyValue| match slot.resolve(None) {
        LazyValue::Undefined(_) => None,
        // An undefined entry in a container that the template builds: `{{ [{'files': missing}] }}`.
        LazyValue::Ready(inner) if is_undefined(&inner) => None,
        LazyValue::Ready(inner) => Some(to_data_skipping_undefined(&inner)),
        other => Some(other.data()),
    };
    if let Some(list) = value.downcast_object_ref::<List>() {
        return list
            .lazy_items()
            .into_iter()
            .filter_map(convert_if_defined)
            .collect::<Result<Vec<_>, _>>()
            .map(Value::list);
    }
    if value.is_tuple() {
        return value
            .try_iter()?
            .filter_map(|item| convert_if_defined(LazyValue::Ready(item)))
            .collect::<Result<Vec<_>, _>>()
            .map(Value::list);
    }
    if let Some(dict) = value.downcast_object_ref::<Dict>() {
        let pairs = dict
            .lazy_entries()
            .into_iter()
            .filter_map(|(k, slot)| convert_if_defined(slot).map(|v| Ok((to_data(&k)?, v?))));
        return pairs.collect::<Result<Map, Error>>().map(Value::from);
    }
    to_data(value)
}

/// Converts a template value to plain data for a filter, with secrets revealed. Fails if it is
/// undefined. An unknown part aborts the filter, and a secret part makes the result secret.
pub(crate) fn to_plain_data(value: &JinjaValue) -> Result<Value, Error> {
    into_plain_data(to_data(value)?)
}

/// Like [`to_plain_data`], for a value that is data already.
pub(crate) fn into_plain_data(value: Value) -> Result<Value, Error> {
    if let Some(label) = value.first_unknown() {
        return Err(taint::unknown_error(label));
    }
    Ok(reveal_secrets(value))
}

/// Like [`to_plain_data`], for a filter that only rearranges a container: unknown values within it
/// stay in place.
pub(crate) fn to_partial_data(value: &JinjaValue) -> Result<Value, Error> {
    let value = to_data(value)?;
    if matches!(value.reveal(), Value::Map(_) | Value::List(_)) {
        Ok(reveal_secrets(value))
    } else {
        into_plain_data(value)
    }
}

fn reveal_secrets(value: Value) -> Value {
    if !value.has_secret() {
        return value;
    }
    taint::record_secret(&LazyValue::Data(value.clone()));
    value.reveal_deep()
}

/// Formats a value as an output expression prints it.
pub(crate) fn output_text(value: &JinjaValue) -> Result<String, Error> {
    match value.kind() {
        _ if is_omitted(value) => Ok(String::new()),
        ValueKind::String => text_of(value),
        ValueKind::Bytes => Ok(byte_text::decode_lossless(value.as_bytes().unwrap_or_default())),
        _ => {
            let mut out = String::new();
            write_repr(value, before_2_19::prints_tuples(), &mut out)?;
            Ok(out)
        }
    }
}

/// Converts a value to a string.
pub(crate) fn text_of(value: &JinjaValue) -> Result<String, Error> {
    match value.kind() {
        // `omit` is empty inside a string.
        _ if is_omitted(value) => Ok(String::new()),
        ValueKind::String => Ok(value.as_str().unwrap_or_default().to_owned()),
        _ => repr(value),
    }
}

/// Implements Python's `repr`.
pub(crate) fn repr(value: &JinjaValue) -> Result<String, Error> {
    let mut out = String::new();
    write_repr(value, true, &mut out)?;
    Ok(out)
}

fn write_bytes(bytes: &[u8], out: &mut String) {
    let latin1: String = bytes.iter().map(|byte| char::from(*byte)).collect();
    out.push('b');
    out.push_str(&unicode::escape_unless(&python_quoted(&latin1), |c| c.is_ascii()));
}

/// Writes a value as Python would. Tuples are written as lists unless `keep_tuples` is true.
fn write_repr(value: &JinjaValue, keep_tuples: bool, out: &mut String) -> Result<(), Error> {
    limits::check_text_length(out.len())?;
    match value.kind() {
        ValueKind::Undefined => return Err(undefined_error()),
        ValueKind::Invalid => return Err(carried_error(value)),
        ValueKind::None => out.push_str("None"),
        ValueKind::Bool => out.push_str(if value.is_true() { "True" } else { "False" }),
        ValueKind::Number if value.is_integer() => out.push_str(&value.to_string()),
        ValueKind::Number => out.push_str(&python_float(f64::try_from(value.clone())?)),
        ValueKind::String => out.push_str(&unicode::escape_unless(
            &python_quoted(value.as_str().unwrap_or_default()),
            unicode::is_printable,
        )),
        ValueKind::Bytes => write_bytes(value.as_bytes().unwrap_or_default(), out),
        // `out` is non-empty only inside a container.
        ValueKind::Plain
            if let Some(temporal) = datetime::as_temporal(value).filter(|_| !out.is_empty()) =>
        {
            out.push_str(&temporal.repr())
        }
        ValueKind::Map => with_container_limit(|| write_map(value, keep_tuples, out))?,
        _ if (value.is_tuple() && keep_tuples) || group::is_group(value) => {
            with_container_limit(|| write_items(value, keep_tuples, out, '('))?;
            out.push_str(if value.len() == Some(1) { ",)" } else { ")" });
        }
        ValueKind::Iterable if is_missing_else(value) => {}
        ValueKind::Seq | ValueKind::Iterable => {
            with_container_limit(|| write_items(value, keep_tuples, out, '['))?;
            out.push(']');
        }
        _ => match value.downcast_object_ref::<ChainableUndefined>() {
            Some(chain) => return Err(chain.undefined_error()),
            None => out.push_str(&value.to_string()),
        },
    }
    Ok(())
}

fn write_items(
    value: &JinjaValue,
    keep_tuples: bool,
    out: &mut String,
    open: char,
) -> Result<(), Error> {
    out.push(open);
    let items = value.try_iter()?.checked().filter(|item| !item.as_ref().is_ok_and(is_omitted));
    for (i, item) in items.enumerate() {
        if i > 0 {
            out.push_str(", ");
        }
        write_repr(&item?, keep_tuples, out)?;
    }
    Ok(())
}

fn write_map(value: &JinjaValue, keep_tuples: bool, out: &mut String) -> Result<(), Error> {
    out.push('{');
    for (i, (key, item)) in
        containers::pairs(value)?.into_iter().filter(|(_, item)| !is_omitted(item)).enumerate()
    {
        if i > 0 {
            out.push_str(", ");
        }
        write_repr(&key, keep_tuples, out)?;
        out.push_str(": ");
        write_repr(&item, keep_tuples, out)?;
    }
    out.push('}');
    Ok(())
}

/// Returns what iterating over a value yields in Python: a list's items, a dictionary's keys or a
/// string's characters.
pub(crate) fn list_of(value: &Value) -> Result<Vec<Value>, Error> {
    match value {
        Value::List(l) => Ok(l.to_vec()),
        Value::Map(m) => Ok(m.keys().cloned().collect()),
        Value::Str(s) => Ok(s.chars().map(|c| Value::from(c.to_string())).collect()),
        v => Err(template_error(format!("'{}' object is not iterable", v.python_type()))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shared_values_are_counted_each_time() {
        let mut value = JinjaValue::from(1);
        for _ in 0..10 {
            value = JinjaValue::from(vec![value.clone(), value]);
        }
        assert!(to_data(&value).is_ok() && output_text(&value).is_ok());
        assert_eq!(CONVERSION_STATE.get(), (0, 1023));
        // Pretend that this many containers of the same value were already converted.
        for (before, fits) in
            [(limits::MAX_CONTAINERS - 1023, true), (limits::MAX_CONTAINERS - 1022, false)]
        {
            for convert in [
                |value: &JinjaValue| to_data(value).map(drop),
                |value: &JinjaValue| output_text(value).map(drop),
            ] {
                CONVERSION_STATE.set((1, before));
                assert_eq!(convert(&value).is_ok(), fits);
                CONVERSION_STATE.set((0, 0));
            }
        }
    }
}

//! JMESPath's built-in functions.

use super::{Query, is_equal, number_as_f64};
use crate::python::order::compare_values;
use crate::template::values::errors::template_error;
use crate::template::values::integers;
use minijinja::Error;
use protocol::value::{Map, Value};

/// Returns JMESPath's name for the type of a value.
fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Bool(_) => "boolean",
        _ if number_as_f64(value).is_some() => "number",
        Value::Str(_) => "string",
        Value::List(_) => "array",
        Value::Map(_) => "object",
        _ => "null",
    }
}

/// Evaluates the function `name`, with its arguments evaluated on `current`.
pub(super) fn call(name: &str, args: &[Query], current: &Value) -> Result<Value, Error> {
    match (name, args) {
        ("map", [Query::Reference(query), items]) => {
            let items = items.evaluate(current)?;
            let mapped = array(name, &items)?.iter().map(|item| query.evaluate(item));
            mapped.collect::<Result<Vec<_>, _>>().map(Value::list)
        }
        ("sort_by" | "max_by" | "min_by", [items, Query::Reference(query)]) => {
            let items = items.evaluate(current)?;
            let items = array(name, &items)?;
            let keys: Result<Vec<_>, _> = items.iter().map(|item| query.evaluate(item)).collect();
            order_by(name, items, &keys?)
        }
        _ if args.iter().any(|arg| matches!(arg, Query::Reference(_))) => Err(template_error(
            format!("json_query: {name}() does not take an expression with & here"),
        )),
        _ => {
            let values: Result<Vec<_>, _> = args.iter().map(|arg| arg.evaluate(current)).collect();
            call_with_values(name, &values?)
        }
    }
}

fn call_with_values(name: &str, args: &[Value]) -> Result<Value, Error> {
    Ok(match (name, args) {
        ("abs", [Value::Int(number)]) => Value::Int(number.saturating_abs()),
        ("abs", [Value::Float(number)]) => Value::Float(number.abs()),
        ("ceil" | "floor", [number @ Value::Int(_)]) => number.clone(),
        ("ceil" | "floor", [Value::Float(number)]) => {
            let rounded = if name == "ceil" { number.ceil() } else { number.floor() };
            integers::from_float(rounded).map_or(Ok(Value::Float(rounded)), integers::to_data)?
        }
        ("sum", [Value::List(items)]) => sum(name, items)?,
        ("avg", [Value::List(items)]) => number_as_f64(&sum(name, items)?)
            .filter(|_| !items.is_empty())
            .map_or(Value::Null, |total| Value::Float(total / items.len() as f64)),
        ("length", [Value::Str(text)]) => Value::from(text.chars().count()),
        ("length", [Value::List(items)]) => Value::from(items.len()),
        ("length", [Value::Map(entries)]) => Value::from(entries.len()),
        ("contains", [Value::Str(text), Value::Str(part)]) => text.contains(&**part).into(),
        ("contains", [Value::List(items), wanted]) => {
            items.iter().any(|item| is_equal(item, wanted)).into()
        }
        ("starts_with", [Value::Str(text), Value::Str(start)]) => text.starts_with(&**start).into(),
        ("ends_with", [Value::Str(text), Value::Str(end)]) => text.ends_with(&**end).into(),
        ("keys", [Value::Map(entries)]) => Value::list(entries.keys().cloned()),
        ("values", [Value::Map(entries)]) => Value::list(entries.values().cloned()),
        ("join", [Value::Str(separator), Value::List(items)]) => {
            let texts: Option<Vec<&str>> = items.iter().map(Value::as_str).collect();
            Value::from(texts.ok_or_else(|| item_error(name, "strings"))?.join(&**separator))
        }
        ("sort" | "max" | "min", [Value::List(items)]) => order_by(name, items, items)?,
        ("reverse", [Value::Str(text)]) => Value::from(text.chars().rev().collect::<String>()),
        ("reverse", [Value::List(items)]) => Value::list(items.iter().rev().cloned()),
        ("to_string", [text @ Value::Str(_)]) => text.clone(),
        ("to_string", [value]) => Value::from(value.to_json().to_string()),
        ("to_number", [number]) if number_as_f64(number).is_some() => number.clone(),
        ("to_number", [Value::Str(text)]) => Value::parse_integer(text.trim())
            .or_else(|| text.trim().parse().ok().map(Value::Float))
            .unwrap_or(Value::Null),
        ("to_number", [_]) => Value::Null,
        ("to_array", [items @ Value::List(_)]) => items.clone(),
        ("to_array", [value]) => Value::list([value.clone()]),
        ("type", [value]) => Value::str(type_name(value)),
        ("not_null", [_, ..]) => {
            args.iter().find(|value| !matches!(value, Value::Null)).cloned().unwrap_or(Value::Null)
        }
        ("merge", [_, ..]) if args.iter().all(|value| value.as_map().is_some()) => {
            Value::from(args.iter().filter_map(Value::as_map).flat_map(Map::clone).collect::<Map>())
        }
        _ => {
            let types: Vec<&str> = args.iter().map(type_name).collect();
            let types = types.join(", ");
            return Err(template_error(format!("json_query has no function `{name}({types})`")));
        }
    })
}

fn item_error(function: &str, expected: &str) -> Error {
    template_error(format!("json_query: {function}() needs a list of {expected}"))
}

fn array<'v>(function: &str, value: &'v Value) -> Result<&'v [Value], Error> {
    value.as_list().ok_or_else(|| {
        template_error(format!("json_query: {function}() needs a list, not {}", value.type_name()))
    })
}

/// Adds numbers. The sum of integers is an integer.
fn sum(function: &str, items: &[Value]) -> Result<Value, Error> {
    let numbers: Option<Vec<f64>> = items.iter().map(number_as_f64).collect();
    let numbers = numbers.ok_or_else(|| item_error(function, "numbers"))?;
    let whole: Option<Vec<_>> = items.iter().map(integers::from_data).collect();
    match whole {
        Some(whole) => integers::to_data(whole.into_iter().sum()),
        None => Ok(Value::Float(numbers.into_iter().sum())),
    }
}

/// Implements `sort`, `max`, `min` and their `_by` forms. Of equal items, the first wins.
fn order_by(function: &str, items: &[Value], keys: &[Value]) -> Result<Value, Error> {
    let all_are = |expected: &str| keys.iter().all(|key| type_name(key) == expected);
    if !all_are("number") && !all_are("string") {
        return Err(item_error(function, "numbers or of strings to compare"));
    }
    let mut keyed: Vec<(&Value, &Value)> = keys.iter().zip(items).collect();
    if function.starts_with("max") {
        keyed.sort_by(|a, b| compare_values(b.0, a.0));
    } else {
        keyed.sort_by(|a, b| compare_values(a.0, b.0));
    }
    let mut sorted = keyed.into_iter().map(|(_, item)| item.clone());
    Ok(if function.starts_with("sort") {
        Value::list(sorted)
    } else {
        sorted.next().unwrap_or(Value::Null)
    })
}

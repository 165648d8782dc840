//! Filters on numbers and truth values.

use crate::template::values::call_arguments::{Call, DataFilter, float};
use crate::template::values::convert::list_of;
use crate::template::values::errors::refuse;
use crate::template::values::integers;
use minijinja::Error;
use modules::value::Value;
use num_bigint::BigInt;
use num_integer::Integer;
use num_traits::Signed;

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[
    ("int", to_int),
    ("float", to_float),
    ("bool", to_bool),
    ("abs", |v, _| match integers::from_data(v) {
        Some(integer) => integers::to_data(integer.abs()),
        None => number(v).map(|f| Value::Float(f.abs())),
    }),
    ("round", round),
    ("sum", sum),
    ("log", |v, c| {
        let x = only_number("log", v)?;
        Ok(Value::Float(match c.data(0, "base")?.as_ref().and_then(float) {
            Some(10.0) => x.log10(),
            Some(base) => x.log(base),
            None => x.ln(),
        }))
    }),
    ("pow", |v, c| Ok(Value::Float(only_number("pow", v)?.powf(only_number("pow", &c.needs(0, "y")?)?)))),
    ("root", |v, c| {
        let base = c.data(0, "base")?.as_ref().and_then(float).unwrap_or(2.0);
        let x = only_number("root", v)?;
        Ok(Value::Float(if base == 2.0 { x.sqrt() } else { x.powf(1.0 / base) }))
    }),
    ("human_readable", human_readable),
    ("human_to_bytes", human_to_bytes),
];

/// Converts a value to `f64`; fails for strings, even numeric ones, and for what is no number.
fn number(value: &Value) -> Result<f64, Error> {
    match value {
        Value::Str(_) if value.as_big_integer().is_none() => Err(refuse(format!("a number is needed here, not the text {value}"))),
        other => float(other).ok_or_else(|| refuse(format!("a number is needed here, not {}", other.type_name()))),
    }
}

/// Converts a value to `f64` as `number` does, with an error that names the filter.
fn only_number(filter: &str, value: &Value) -> Result<f64, Error> {
    number(value).map_err(|_| refuse(format!("{filter}() can only be used on numbers, not {}", value.python_type())))
}

/// Jinja's `int`: a string that is not an integer in `base` is tried as a float before `default` applies.
fn to_int(value: &Value, call: &Call) -> Result<Value, Error> {
    let default = call.data(0, "default")?.unwrap_or(Value::Int(0));
    let base = u32::try_from(call.int(1, "base")?.unwrap_or(10)).unwrap_or(10);
    let integer = match value {
        Value::Int(_) => return Ok(value.clone()),
        Value::Float(float) => integers::from_float(*float),
        Value::Str(text) if value.as_big_integer().is_none() => {
            let as_float = || text.split('_').all(|part| !part.is_empty()).then(|| text.trim().replace('_', "").parse().ok()).flatten();
            integers::try_parse(text, base)?.or_else(|| as_float().and_then(integers::from_float))
        }
        other => integers::from_data(other),
    };
    integer.map_or(Ok(default), integers::to_data)
}

fn to_float(value: &Value, call: &Call) -> Result<Value, Error> {
    let other = call.data(0, "default")?.unwrap_or(Value::Float(0.0));
    Ok(float(value).map_or(other, Value::Float))
}

fn to_bool(value: &Value, _: &Call) -> Result<Value, Error> {
    Ok(match value {
        Value::Bool(b) => Value::Bool(*b),
        Value::Str(s) => Value::Bool(matches!(s.to_lowercase().as_str(), "yes" | "on" | "1" | "true" | "t" | "y")),
        other => Value::Bool(float(other) == Some(1.0)),
    })
}

fn round(value: &Value, call: &Call) -> Result<Value, Error> {
    let digits = i32::try_from(call.int(0, "precision")?.unwrap_or(0)).unwrap_or(0);
    if let (Some(whole), None | Some("common")) = (integers::from_data(value), call.text(1, "method")?.as_deref()) {
        return integers::to_data(if digits >= 0 { whole } else { tens(&whole, digits.unsigned_abs()) });
    }
    let x = number(value)?;
    let scale = 10f64.powi(digits);
    Ok(Value::Float(match call.text(1, "method")?.as_deref() {
        Some("ceil") => (x * scale).ceil() / scale,
        Some("floor") => (x * scale).floor() / scale,
        _ if digits >= 0 => even(x, digits as usize),
        _ => (x * scale).round_ties_even() / scale,
    }))
}

/// Rounds to a power of ten, ties to even.
fn tens(whole: &BigInt, digits: u32) -> BigInt {
    if u64::from(digits) > whole.bits() {
        return BigInt::ZERO;
    }
    let unit = BigInt::from(10).pow(digits);
    let (down, rest) = whole.div_mod_floor(&unit);
    let twice = rest * 2;
    let up = twice > unit || (twice == unit && down.is_odd());
    (down + u8::from(up)) * unit
}

/// Rounds the exact decimal value, ties to even, as Python's `round()`.
fn even(x: f64, digits: usize) -> f64 {
    format!("{x:.digits$}").parse().unwrap_or(x)
}

fn sum(value: &Value, call: &Call) -> Result<Value, Error> {
    let path = call.text(0, "attribute")?;
    let start = call.data(1, "start")?.unwrap_or(Value::Int(0));
    let mut total = start;
    for item in list_of(value)? {
        let part = path.iter().flat_map(|p| p.split('.')).try_fold(&item, |at, part| match part.parse::<usize>() {
            Ok(i) if at.as_list().is_some() => at.as_list().and_then(|l| l.get(i)),
            _ => at.get(part),
        });
        let part = part.ok_or_else(|| refuse("an item to sum lacks the attribute"))?;
        total = match (&total, part) {
            (a, b) if let (Some(a), Some(b)) = (integers::from_data(a), integers::from_data(b)) => integers::to_data(a + b)?,
            (Value::List(a), Value::List(b)) => Value::list(a.iter().chain(b.iter()).cloned()),
            (a, b) => Value::Float(number(a)? + number(b)?),
        };
    }
    Ok(total)
}

const UNITS: [&str; 9] = ["", "K", "M", "G", "T", "P", "E", "Z", "Y"];

fn human_readable(value: &Value, call: &Call) -> Result<Value, Error> {
    let bits = call.flag(0, "isbits")?;
    let wanted = call.text(1, "unit")?.map(|u| u.to_uppercase());
    let size = float(value).ok_or_else(|| refuse(format!("human_readable() failed on bad input: {value}")))?;
    let base = if bits { "b" } else { "B" };
    for (i, unit) in UNITS.iter().enumerate().rev() {
        let limit = 1024f64.powi(i as i32);
        let fits = match &wanted {
            Some(w) => w.trim_end_matches('B') == *unit,
            None => size >= limit || i == 0,
        };
        if fits {
            let name = match i {
                0 if bits => "bits".to_owned(),
                0 => "Bytes".to_owned(),
                _ => format!("{unit}{base}"),
            };
            return Ok(Value::from(format!("{:.2} {name}", size / limit)));
        }
    }
    Err(refuse(format!("{} is no unit of size", wanted.unwrap_or_default())))
}

fn human_to_bytes(value: &Value, call: &Call) -> Result<Value, Error> {
    let text = value.to_string();
    let text = text.trim();
    let cut = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let size: f64 = text[..cut].parse().map_err(|_| refuse(format!("{text} is not a size")))?;
    let unit = match text[cut..].trim() {
        "" => call.text(0, "default_unit")?.unwrap_or_default(),
        unit => unit.to_owned(),
    };
    let letter = unit.to_uppercase().chars().next().filter(|c| *c != 'B').map(String::from).unwrap_or_default();
    let power = UNITS.iter().position(|u| *u == letter).ok_or_else(|| refuse(format!("{unit} is no unit of size")))?;
    integers::to_data(integers::from_float((size * 1024f64.powi(power as i32)).round()).ok_or_else(integers::too_large)?)
}

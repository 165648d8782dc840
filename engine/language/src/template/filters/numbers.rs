//! Filters on numbers and booleans.

use super::containers::select::attribute;
use crate::template::before_2_19;
use crate::template::scope::speculation::is_speculative;
use crate::template::values::call_arguments::{Call, DataFilter, to_float};
use crate::template::values::convert::to_plain_data;
use crate::template::values::errors::template_error;
use crate::template::values::frame::Frame;
use crate::template::values::{integers, sequences, taint};
use minijinja::Error;
use num_bigint::BigInt;
use num_integer::Integer;
use num_traits::Signed;
use protocol::value::Value;

/// Rounding a float to more decimals than this, or to a larger power of ten, has the same result.
const MAX_FLOAT_DECIMALS: u32 = 1100;

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[
    ("int", to_int),
    ("float", float_filter),
    ("bool", to_bool),
    ("abs", |v, _| match integers::from_data(v) {
        Some(integer) => integers::to_data(integer.abs()),
        None => require_number(v).map(|f| Value::Float(f.abs())),
    }),
    ("round", round),
    ("sum", sum),
    ("log", |v, c| {
        let x = require_number_for_filter("log", v)?;
        match c.data(0, "base")?.as_ref().and_then(to_float) {
            Some(10.0) => check_math_result(x.log10(), [x, 10.0]),
            Some(base) if base <= 0.0 => Err(template_error(DOMAIN_ERROR)),
            Some(base) => check_math_result(x.log(base), [x, base]),
            None => check_math_result(x.ln(), [x, 1.0]),
        }
    }),
    ("pow", |v, c| {
        let (x, y) = (
            require_number_for_filter("pow", v)?,
            require_number_for_filter("pow", &c.required_data(0, "y")?)?,
        );
        check_math_result(x.powf(y), [x, y])
    }),
    ("root", |v, c| {
        let base = c.data(0, "base")?.as_ref().and_then(to_float).unwrap_or(2.0);
        let x = require_number_for_filter("root", v)?;
        if base == 0.0 {
            return Err(template_error("float division by zero"));
        }
        check_math_result(if base == 2.0 { x.sqrt() } else { x.powf(1.0 / base) }, [x, base])
    }),
    ("human_readable", human_readable),
    ("human_to_bytes", human_to_bytes),
];

const DOMAIN_ERROR: &str = "math domain error";

/// Fails, as Python's `math` does, if finite operands produced an infinite result or NaN.
fn check_math_result(result: f64, operands: [f64; 2]) -> Result<Value, Error> {
    if result.is_finite() || !operands.iter().all(|x| x.is_finite()) {
        Ok(Value::Float(result))
    } else {
        Err(template_error(DOMAIN_ERROR))
    }
}

/// Converts a value to `f64`. Fails for anything but a number, including numeric strings.
fn require_number(value: &Value) -> Result<f64, Error> {
    match value {
        Value::Str(_) => Err(template_error(format!("expected a number, not the string {value}"))),
        other => to_float(other)
            .ok_or_else(|| template_error(format!("expected a number, not {}", other.type_name()))),
    }
}

/// Converts a value to `f64` as `require_number` does, with an error that names the filter.
fn require_number_for_filter(filter: &str, value: &Value) -> Result<f64, Error> {
    require_number(value).map_err(|_| {
        template_error(format!(
            "{filter}() can only be used on numbers, not {}",
            value.python_type()
        ))
    })
}

/// Jinja's `int`: a string that is not an integer in `base` is tried as a float before `default`
/// applies.
fn to_int(value: &Value, call: &Call) -> Result<Value, Error> {
    let default = call.data(0, "default")?.unwrap_or(Value::Int(0));
    let base = u32::try_from(call.int(1, "base")?.unwrap_or(10)).unwrap_or(u32::MAX);
    let integer = match value {
        Value::Int(_) => return Ok(value.clone()),
        Value::Float(float) => integers::from_float(*float),
        Value::Str(text) => integers::try_parse(text, base)?
            .or_else(|| to_float(value).and_then(integers::from_float)),
        other => integers::from_data(other),
    };
    integer.map_or(Ok(default), integers::to_data)
}

fn float_filter(value: &Value, call: &Call) -> Result<Value, Error> {
    let default = call.data(0, "default")?.unwrap_or(Value::Float(0.0));
    Ok(to_float(value).map_or(default, Value::Float))
}

fn to_bool(value: &Value, _: &Call) -> Result<Value, Error> {
    Ok(match value {
        Value::Bool(b) => Value::Bool(*b),
        Value::Null if before_2_19::bool_keeps_none() => Value::Null,
        Value::Str(word) => Value::Bool(match word.to_lowercase().as_str() {
            "true" | "yes" | "on" | "1" => true,
            "false" | "no" | "off" | "0" | "" => false,
            _ => {
                warn_of_invalid_boolean(word);
                false
            }
        }),
        other => Value::Bool(to_float(other) == Some(1.0)),
    })
}

/// Warns that a word such as `y` is treated as false, which the author may not expect.
fn warn_of_invalid_boolean(word: &str) {
    let Some(frame) = Frame::current().filter(|_| !is_speculative()) else { return };
    // A longer word may be a password that is not marked as secret.
    let may_quote =
        !taint::current().secret && word.len() == 1 && word.chars().all(char::is_alphanumeric);
    let subject =
        if may_quote { format!("`{word}`") } else { "a string that is not a boolean".to_owned() };
    frame.engine().warn(format!(
        "the `bool` filter treats {subject} as false; only `true`, `yes`, `on` and `1` are true"
    ));
}

fn round(value: &Value, call: &Call) -> Result<Value, Error> {
    let digits = call.int(0, "precision")?.unwrap_or(0);
    let places = u32::try_from(digits.unsigned_abs()).unwrap_or(u32::MAX);
    match call.text(1, "method")?.as_deref() {
        Some("ceil") => return round_towards(value, digits, f64::ceil).map(Value::Float),
        Some("floor") => return round_towards(value, digits, f64::floor).map(Value::Float),
        _ => {}
    }
    if let Some(whole) = integers::from_data(value) {
        return integers::to_data(if digits >= 0 {
            whole
        } else {
            round_to_power_of_ten(&whole, places)
        });
    }
    let x = require_number(value)?;
    let places = places.min(MAX_FLOAT_DECIMALS);
    match integers::from_float(x) {
        None => Ok(Value::Float(x)),
        Some(_) if matches!(call.data(0, "precision")?, Some(Value::Null)) => {
            integers::to_data(integers::from_float(x.round_ties_even()).unwrap_or_default())
        }
        Some(_) if digits >= 0 => Ok(Value::Float(round_half_even(x, places as usize))),
        Some(whole) => {
            // One more digit records whether there is a fraction, which breaks a tie.
            let magnitude =
                round_to_power_of_ten(&(whole.abs() * 10 + u8::from(x.fract() != 0.0)), places + 1)
                    / 10;
            Ok(Value::Float(integers::to_float(&magnitude)?.copysign(x)))
        }
    }
}

/// Rounds up or down as Jinja does: it scales the number, rounds to an integer, and scales back.
fn round_towards(value: &Value, digits: i64, direction: fn(f64) -> f64) -> Result<f64, Error> {
    let x = require_number(value)?;
    let digits = i32::try_from(digits)
        .ok()
        .filter(|digits| digits.abs() <= f64::MAX_10_EXP)
        .ok_or_else(integers::too_large_error)?;
    if digits < 0 {
        let scale = 10f64.powf(digits.into());
        // An integer has no negative zero.
        return Ok((direction(x * scale) + 0.0) / scale);
    }
    if integers::from_data(value).is_some() {
        return Ok(x);
    }
    let scale = BigInt::from(10).pow(digits.unsigned_abs());
    integers::from_float(direction(x * integers::to_float(&scale)?))
        .map_or(Ok(x), |scaled| integers::quotient(&scaled, &scale))
}

/// Rounds to a power of ten, ties to even.
fn round_to_power_of_ten(whole: &BigInt, digits: u32) -> BigInt {
    if u64::from(digits) > whole.bits() {
        return BigInt::ZERO;
    }
    let unit = BigInt::from(10).pow(digits);
    let (quotient, rest) = whole.div_mod_floor(&unit);
    let double_remainder = rest * 2;
    let rounds_up = double_remainder > unit || (double_remainder == unit && quotient.is_odd());
    (quotient + u8::from(rounds_up)) * unit
}

/// Rounds the exact decimal value, ties to even, as Python's `round()`.
fn round_half_even(x: f64, digits: usize) -> f64 {
    format!("{x:.digits$}").parse().unwrap_or(x)
}

fn sum(_: &Value, call: &Call) -> Result<Value, Error> {
    let path = call.arg(0, "attribute").filter(|path| !path.is_none());
    let mut total = call.data(1, "start")?.unwrap_or(Value::Int(0));
    // Python compensates for the rounding errors of adding floats (Neumaier's algorithm).
    let mut compensation = 0.0;
    if call.value.is_none() {
        return Err(template_error("'NoneType' object is not iterable"));
    }
    for item in sequences::items(&call.value)? {
        let part =
            to_plain_data(&path.map_or_else(|| Ok(item.clone()), |path| attribute(&item, path))?)?;
        total = match (&total, &part) {
            (a, b) if let (Some(a), Some(b)) = (integers::from_data(a), integers::from_data(b)) => {
                integers::to_data(a + b)?
            }
            (Value::List(a), Value::List(b)) => Value::list(a.iter().chain(b.iter()).cloned()),
            (Value::Float(a), Value::Float(b)) => {
                let (larger, smaller) = if a.abs() >= b.abs() { (a, b) } else { (b, a) };
                compensation += (larger - (a + b)) + smaller;
                Value::Float(a + b)
            }
            (a, b) => Value::Float(require_number(a)? + require_number(b)?),
        };
    }
    Ok(match total {
        Value::Float(total) if compensation != 0.0 && compensation.is_finite() => {
            Value::Float(total + compensation)
        }
        total => total,
    })
}

const UNITS: [&str; 9] = ["", "K", "M", "G", "T", "P", "E", "Z", "Y"];

fn human_readable(value: &Value, call: &Call) -> Result<Value, Error> {
    let bits = call.flag(0, "isbits")?;
    let requested_unit = call.text(1, "unit")?.map(|u| u.to_uppercase());
    let size = to_float(value)
        .ok_or_else(|| template_error(format!("human_readable() failed on bad input: {value}")))?;
    let base = if bits { "b" } else { "B" };
    for (i, unit) in UNITS.iter().enumerate().rev() {
        let limit = 1024f64.powi(i as i32);
        let is_match = match &requested_unit {
            Some(w) => w.trim_end_matches('B') == *unit,
            None => size >= limit || i == 0,
        };
        if is_match {
            let name = match i {
                0 if bits => "bits".to_owned(),
                0 => "Bytes".to_owned(),
                _ => format!("{unit}{base}"),
            };
            return Ok(Value::from(format!(
                "{} {name}",
                format!("{:.2}", size / limit).to_lowercase()
            )));
        }
    }
    Err(template_error(format!("{} is not a unit of size", requested_unit.unwrap_or_default())))
}

fn human_to_bytes(value: &Value, call: &Call) -> Result<Value, Error> {
    let text = value.to_string();
    let text = text.trim();
    let unit_start = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let size: f64 =
        text[..unit_start].parse().map_err(|_| template_error(format!("{text} is not a size")))?;
    let unit = match text[unit_start..].trim() {
        "" => call.text(0, "default_unit")?.unwrap_or_default(),
        unit => unit.to_owned(),
    };
    let letter = unit
        .to_uppercase()
        .chars()
        .next()
        .filter(|c| *c != 'B')
        .map(String::from)
        .unwrap_or_default();
    let power = UNITS
        .iter()
        .position(|u| *u == letter)
        .ok_or_else(|| template_error(format!("{unit} is not a unit of size")))?;
    integers::to_data(
        integers::from_float((size * 1024f64.powi(power as i32)).round_ties_even())
            .ok_or_else(integers::too_large_error)?,
    )
}

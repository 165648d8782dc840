//! Python's operators (`+`, `-`, `*`, `/`, `//`, `%`, `**`, `~` and chained comparisons), with
//! Python's types, results and errors.

use crate::template::datetime;
use crate::template::filters::text::printf::percent_format;
use crate::template::values::containers::{List, list};
use crate::template::values::convert::{python_type, text_of, to_plain_data};
use crate::template::values::errors::template_error;
use crate::template::values::integers::{self, is_number};
use crate::template::values::undefined::Placeholder;
use crate::template::values::{comparison, limits, sequences};
use minijinja::value::{Tuple, ValueKind};
use minijinja::{Error, Value as JinjaValue};
use num_bigint::BigInt;
use num_integer::Integer;
use num_traits::{Signed, ToPrimitive, Zero};
use std::cell::Cell;
use std::cmp::Ordering;

/// Two operands as numbers.
enum Numbers {
    Int(BigInt, BigInt),
    Float(f64, f64),
}

fn float_of(value: &JinjaValue) -> Result<f64, Error> {
    integers::from_jinja(value)
        .map_or_else(|| f64::try_from(value.clone()), |integer| integers::to_float(&integer))
}

/// Returns both operands as integers, or as floats if either is a float. Returns `None` unless both
/// are numbers or booleans.
fn numeric_operands(left: &JinjaValue, right: &JinjaValue) -> Result<Option<Numbers>, Error> {
    if !is_number(left) || !is_number(right) {
        return Ok(None);
    }
    Ok(Some(match (integers::from_jinja(left), integers::from_jinja(right)) {
        (Some(x), Some(y)) => Numbers::Int(x, y),
        _ => Numbers::Float(float_of(left)?, float_of(right)?),
    }))
}

/// Rejects operands that are undefined or unknown.
fn check_operands(left: &JinjaValue, right: &JinjaValue) -> Result<(), Error> {
    for value in [left, right] {
        if matches!(value.kind(), ValueKind::Undefined | ValueKind::Invalid | ValueKind::Plain) {
            to_plain_data(value)?;
        }
    }
    Ok(())
}

fn unsupported_operands_error(operator: &str, left: &JinjaValue, right: &JinjaValue) -> Error {
    let (left, right) = (python_type(left), python_type(right));
    template_error(format!("unsupported operand type(s) for {operator}: '{left}' and '{right}'"))
}

fn is_list(value: &JinjaValue) -> bool {
    matches!(value.kind(), ValueKind::Seq | ValueKind::Iterable) && !value.is_tuple()
}

fn items(value: &JinjaValue) -> Result<Vec<JinjaValue>, Error> {
    value.try_iter()?.checked().collect()
}

/// Concatenates two lists; if both are lazy, their unrendered items stay unrendered.
fn concatenate_lists(left: &JinjaValue, right: &JinjaValue) -> Result<JinjaValue, Error> {
    limits::check_item_count(left.len().unwrap_or(0) + right.len().unwrap_or(0))?;
    let both = (left.downcast_object_ref::<List>(), right.downcast_object_ref::<List>());
    if let (Some(left), Some(right)) = both {
        return Ok(JinjaValue::from_object(List::new(
            left.lazy_items().into_iter().chain(right.lazy_items()).collect(),
        )));
    }
    Ok(list(items(left)?.into_iter().chain(items(right)?)))
}

/// Implements `+` for numbers, strings, lists, tuples, datetimes and timedeltas.
pub(crate) fn add(left: JinjaValue, right: JinjaValue) -> Result<JinjaValue, Error> {
    match numeric_operands(&left, &right)? {
        Some(Numbers::Int(x, y)) => return integers::to_jinja(x + y),
        Some(Numbers::Float(x, y)) => return Ok(JinjaValue::from(x + y)),
        None => {}
    }
    if let (Some(x), Some(y)) = (sequences::as_bytes(&left), sequences::as_bytes(&right)) {
        limits::check_text_length(x.len() + y.len())?;
        return Ok(JinjaValue::from_bytes([x, y].concat()));
    }
    if let (Some(x), Some(y)) = (left.as_str(), right.as_str()) {
        limits::check_text_length(x.len() + y.len())?;
        return Ok(JinjaValue::from(format!("{x}{y}")));
    }
    if left.is_tuple() && right.is_tuple() {
        return Ok(JinjaValue::from(Tuple::from(
            items(&left)?.into_iter().chain(items(&right)?).collect::<Vec<_>>(),
        )));
    }
    if is_list(&left) && is_list(&right) {
        return concatenate_lists(&left, &right);
    }
    if let Some(result) = datetime::arithmetic::apply("+", &left, &right) {
        return result;
    }
    check_operands(&left, &right)?;
    match python_type(&left) {
        sequence @ ("str" | "list" | "tuple") => Err(template_error(format!(
            "can only concatenate {sequence} (not \"{}\") to {sequence}",
            python_type(&right)
        ))),
        _ => Err(unsupported_operands_error("+", &left, &right)),
    }
}

/// Implements `-` for numbers, datetimes and timedeltas.
pub(crate) fn subtract(left: JinjaValue, right: JinjaValue) -> Result<JinjaValue, Error> {
    if let Some(result) = datetime::arithmetic::apply("-", &left, &right) {
        return result;
    }
    match numeric_operands(&left, &right)? {
        Some(Numbers::Int(x, y)) => integers::to_jinja(x - y),
        Some(Numbers::Float(x, y)) => Ok(JinjaValue::from(x - y)),
        None => {
            check_operands(&left, &right)?;
            Err(unsupported_operands_error("-", &left, &right))
        }
    }
}

/// Implements `*`: multiplies numbers, or repeats a string or list.
pub(crate) fn multiply(left: JinjaValue, right: JinjaValue) -> Result<JinjaValue, Error> {
    if let Some(result) = datetime::arithmetic::apply("*", &left, &right) {
        return result;
    }
    match numeric_operands(&left, &right)? {
        Some(Numbers::Int(x, y)) => return integers::to_jinja(x * y),
        Some(Numbers::Float(x, y)) => return Ok(JinjaValue::from(x * y)),
        None => {}
    }
    check_operands(&left, &right)?;
    let is_sequence = |v: &JinjaValue| v.as_bytes().is_some() || v.is_tuple() || is_list(v);
    let (sequence, times) = match (is_sequence(&left), is_sequence(&right)) {
        (true, false) => (&left, &right),
        (false, true) => (&right, &left),
        (true, true) => {
            return Err(template_error(format!(
                "can't multiply sequence by non-int of type '{}'",
                python_type(&right)
            )));
        }
        (false, false) => return Err(unsupported_operands_error("*", &left, &right)),
    };
    let Some(times) = integers::from_jinja(times) else {
        return Err(match is_number(times) {
            true => template_error(format!(
                "can't multiply sequence by non-int of type '{}'",
                python_type(times)
            )),
            false => unsupported_operands_error("*", &left, &right),
        });
    };
    let times = if times.is_negative() { 0 } else { times.to_usize().unwrap_or(usize::MAX) };
    if let Some(bytes) = sequences::as_bytes(sequence) {
        limits::check_text_length(bytes.len().saturating_mul(times))?;
        return Ok(JinjaValue::from_bytes(bytes.repeat(times)));
    }
    if let Some(text) = sequence.as_str() {
        return limits::checked_repeat(text, times).map(JinjaValue::from);
    }
    limits::check_item_count(sequence.len().unwrap_or(0).saturating_mul(times))?;
    let elements = items(sequence)?;
    let repeated = elements.iter().cloned().cycle().take(elements.len() * times);
    Ok(if sequence.is_tuple() {
        JinjaValue::from(Tuple::from(repeated.collect::<Vec<_>>()))
    } else {
        list(repeated)
    })
}

/// Implements `/`, whose result is always a float.
pub(crate) fn divide(left: JinjaValue, right: JinjaValue) -> Result<JinjaValue, Error> {
    if let Some(result) = datetime::arithmetic::apply("/", &left, &right) {
        return result;
    }
    match numeric_operands(&left, &right)? {
        Some(Numbers::Int(_, y)) if y.is_zero() => Err(template_error("division by zero")),
        Some(Numbers::Int(x, y)) => integers::quotient(&x, &y).map(JinjaValue::from),
        Some(Numbers::Float(_, 0.0)) => Err(template_error("float division by zero")),
        Some(Numbers::Float(x, y)) => Ok(JinjaValue::from(x / y)),
        None => {
            check_operands(&left, &right)?;
            Err(unsupported_operands_error("/", &left, &right))
        }
    }
}

/// Returns the quotient, rounded down, and the exact remainder with the divisor's sign.
fn float_div_mod(x: f64, y: f64) -> (f64, f64) {
    let (mut remainder, mut quotient) = (x % y, (x - x % y) / y);
    if remainder != 0.0 && (remainder < 0.0) != (y < 0.0) {
        remainder += y;
        quotient -= 1.0;
    }
    // The quotient is within rounding errors of an integer.
    let nearest =
        if quotient - quotient.floor() > 0.5 { quotient.ceil() } else { quotient.floor() };
    (if quotient == 0.0 { 0f64.copysign(x / y) } else { nearest }, remainder.copysign(y))
}

/// Implements `//` (floor division).
pub(crate) fn divide_floored(left: JinjaValue, right: JinjaValue) -> Result<JinjaValue, Error> {
    if let Some(result) = datetime::arithmetic::apply("//", &left, &right) {
        return result;
    }
    match numeric_operands(&left, &right)? {
        Some(Numbers::Int(_, y)) if y.is_zero() => {
            Err(template_error("integer division or modulo by zero"))
        }
        Some(Numbers::Int(x, y)) => integers::to_jinja(x.div_floor(&y)),
        Some(Numbers::Float(_, 0.0)) => Err(template_error("float floor division by zero")),
        Some(Numbers::Float(x, y)) => Ok(JinjaValue::from(float_div_mod(x, y).0)),
        None => {
            check_operands(&left, &right)?;
            Err(unsupported_operands_error("//", &left, &right))
        }
    }
}

/// Implements `**`.
pub(crate) fn power(left: JinjaValue, right: JinjaValue) -> Result<JinjaValue, Error> {
    match numeric_operands(&left, &right)? {
        Some(Numbers::Int(x, y)) if x.bits() <= 1 && y.is_positive() => {
            integers::to_jinja(if y.is_odd() { x } else { x.abs() })
        }
        Some(Numbers::Int(x, y)) if !y.is_negative() => {
            // The size is checked first, because computing an oversized result may take all memory.
            let is_within_limit = |exponent: &u32| {
                x.bits().saturating_sub(1) * u64::from(*exponent) <= integers::MAX_BITS
            };
            integers::to_jinja(
                x.pow(y.to_u32().filter(is_within_limit).ok_or_else(integers::too_large_error)?),
            )
        }
        Some(Numbers::Int(x, _)) if x.is_zero() => {
            Err(template_error("0.0 cannot be raised to a negative power"))
        }
        Some(Numbers::Int(x, y)) => {
            Ok(JinjaValue::from(integers::to_float(&x)?.powf(integers::to_float(&y)?)))
        }
        Some(Numbers::Float(x, y)) => match x.powf(y) {
            result if result.is_finite() || !x.is_finite() || !y.is_finite() => {
                Ok(JinjaValue::from(result))
            }
            result if result.is_nan() => Err(template_error(
                "a negative number raised to a fractional power is complex, which is not supported",
            )),
            _ if x == 0.0 => Err(template_error("0.0 cannot be raised to a negative power")),
            _ => Err(template_error("the result of `**` is too large for a float")),
        },
        None => {
            check_operands(&left, &right)?;
            Err(unsupported_operands_error("** or pow()", &left, &right))
        }
    }
}

/// Implements `%`: formats a string, or returns the remainder with the divisor's sign.
pub(crate) fn modulo(left: JinjaValue, right: JinjaValue) -> Result<JinjaValue, Error> {
    if let Some(result) = datetime::arithmetic::apply("%", &left, &right) {
        return result;
    }
    if let Some(pattern) = left.as_str() {
        let args: Vec<JinjaValue> =
            if python_type(&right) == "tuple" { right.try_iter()?.collect() } else { vec![right] };
        return percent_format(pattern, &args).map(JinjaValue::from);
    }
    match numeric_operands(&left, &right)? {
        Some(Numbers::Int(_, y)) if y.is_zero() => Err(template_error("integer modulo by zero")),
        Some(Numbers::Int(x, y)) => integers::to_jinja(x.mod_floor(&y)),
        Some(Numbers::Float(_, 0.0)) => Err(template_error("float modulo")),
        Some(Numbers::Float(x, y)) => Ok(JinjaValue::from(float_div_mod(x, y).1)),
        None => {
            check_operands(&left, &right)?;
            Err(unsupported_operands_error("%", &left, &right))
        }
    }
}

/// Implements unary `-`.
pub(crate) fn negate(value: JinjaValue) -> Result<JinjaValue, Error> {
    match integers::from_jinja(&value) {
        Some(integer) => integers::to_jinja(-integer),
        None if is_number(&value) => Ok(JinjaValue::from(-float_of(&value)?)),
        None if value.downcast_object_ref::<Placeholder>().is_some() => Ok(value),
        None => {
            to_plain_data(&value)?;
            Err(template_error(format!("bad operand type for unary -: '{}'", python_type(&value))))
        }
    }
}

thread_local! {
    static PREVIOUS_OPERAND: Cell<JinjaValue> = const { Cell::new(JinjaValue::UNDEFINED) };
}

/// Evaluates one comparison of a chain such as `a < b <= c`, and saves the right operand for the
/// next.
pub(crate) fn compare_in_chain(
    left: JinjaValue,
    operator: &str,
    right: JinjaValue,
) -> Result<bool, Error> {
    let is_true = match operator {
        "==" => comparison::equal(&left, &right)?,
        "!=" => !comparison::equal(&left, &right)?,
        _ => comparison::order(&left, &right)?.is_some_and(|order| {
            operator.contains(match order {
                Ordering::Less => '<',
                Ordering::Equal => '=',
                Ordering::Greater => '>',
            })
        }),
    };
    PREVIOUS_OPERAND.set(right);
    Ok(is_true)
}

/// Returns the operand that `compare_in_chain` saved: `b` in `a < b <= c`.
pub(crate) fn previous_operand() -> JinjaValue {
    PREVIOUS_OPERAND.take()
}

/// Implements `~`: concatenates both operands as strings.
pub(crate) fn concatenate(left: JinjaValue, right: JinjaValue) -> Result<JinjaValue, Error> {
    let (left, right) = (text_of(&left)?, text_of(&right)?);
    limits::check_text_length(left.len() + right.len())?;
    Ok(JinjaValue::from(left + &right))
}

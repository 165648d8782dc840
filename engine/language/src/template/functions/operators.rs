//! Python's operators: `+`, `-`, `*`, `/`, `//`, `%`, `**` and `~`, with Python's types, results and refusals.

use crate::template::datetime;
use crate::template::filters::text::printf::percent;
use crate::template::values::containers::{List, list};
use crate::template::values::convert::{argument, python_type, text_of};
use crate::template::values::errors::refuse;
use crate::template::values::limits;
use minijinja::value::{Tuple, ValueKind};
use minijinja::{Error, Value as JinjaValue};

/// Two operands as numbers.
enum Numbers {
    Whole(i128, i128),
    Float(f64, f64),
}

fn is_number(value: &JinjaValue) -> bool {
    matches!(value.kind(), ValueKind::Number | ValueKind::Bool)
}

fn float_of(value: &JinjaValue) -> Result<f64, Error> {
    match value.kind() {
        ValueKind::Bool => Ok(f64::from(u8::from(value.is_true()))),
        _ => f64::try_from(value.clone()),
    }
}

/// Returns an integer or boolean as `i128`; `None` for all else.
fn whole_of(value: &JinjaValue) -> Option<i128> {
    match value.kind() {
        ValueKind::Bool => Some(value.is_true().into()),
        ValueKind::Number if value.is_integer() => i128::try_from(value.clone()).ok(),
        _ => None,
    }
}

/// Returns both operands as integers, or as floats if either is one; `None` unless both are numbers or booleans.
fn numbers(left: &JinjaValue, right: &JinjaValue) -> Result<Option<Numbers>, Error> {
    if !is_number(left) || !is_number(right) {
        return Ok(None);
    }
    Ok(Some(match (whole_of(left), whole_of(right)) {
        (Some(x), Some(y)) => Numbers::Whole(x, y),
        _ => Numbers::Float(float_of(left)?, float_of(right)?),
    }))
}

/// Refuses operands that are undefined or unknown.
fn needed(left: &JinjaValue, right: &JinjaValue) -> Result<(), Error> {
    for value in [left, right] {
        if matches!(value.kind(), ValueKind::Undefined | ValueKind::Invalid | ValueKind::Plain) {
            argument(value)?;
        }
    }
    Ok(())
}

fn unsupported(operator: &str, left: &JinjaValue, right: &JinjaValue) -> Error {
    let (left, right) = (python_type(left), python_type(right));
    refuse(format!("unsupported operand type(s) for {operator}: '{left}' and '{right}'"))
}

/// Converts the result of checked integer arithmetic to a value; `None` becomes the error that the number is too large.
fn integer_result(result: Option<i128>) -> Result<JinjaValue, Error> {
    let result = result.ok_or_else(|| refuse("the number is too large"))?;
    Ok(i64::try_from(result).map_or_else(|_| JinjaValue::from(result), JinjaValue::from))
}

fn is_list(value: &JinjaValue) -> bool {
    matches!(value.kind(), ValueKind::Seq | ValueKind::Iterable) && !value.is_tuple()
}

fn items(value: &JinjaValue) -> Result<Vec<JinjaValue>, Error> {
    value.try_iter()?.checked().collect()
}

/// Concatenates two lists; if both are lazy, their unrendered items stay unrendered.
fn lists_joined(left: &JinjaValue, right: &JinjaValue) -> Result<JinjaValue, Error> {
    limits::items(left.len().unwrap_or(0) + right.len().unwrap_or(0))?;
    let both = (left.downcast_object_ref::<List>(), right.downcast_object_ref::<List>());
    if let (Some(left), Some(right)) = both {
        return Ok(JinjaValue::from_object(List::new(left.slots().into_iter().chain(right.slots()).collect())));
    }
    Ok(list(items(left)?.into_iter().chain(items(right)?)))
}

/// Does `+` for numbers, texts, lists, tuples, and for moments and the time between them.
pub(crate) fn add(left: JinjaValue, right: JinjaValue) -> Result<JinjaValue, Error> {
    match numbers(&left, &right)? {
        Some(Numbers::Whole(x, y)) => return integer_result(x.checked_add(y)),
        Some(Numbers::Float(x, y)) => return Ok(JinjaValue::from(x + y)),
        None => {}
    }
    if let (Some(x), Some(y)) = (left.as_str(), right.as_str()) {
        limits::text(x.len() + y.len())?;
        return Ok(JinjaValue::from(format!("{x}{y}")));
    }
    if left.is_tuple() && right.is_tuple() {
        return Ok(JinjaValue::from(Tuple::from(items(&left)?.into_iter().chain(items(&right)?).collect::<Vec<_>>())));
    }
    if is_list(&left) && is_list(&right) {
        return lists_joined(&left, &right);
    }
    if let Some(moment) = datetime::later(&left, &right) {
        return Ok(moment);
    }
    needed(&left, &right)?;
    match python_type(&left) {
        sequence @ ("str" | "list" | "tuple") => {
            Err(refuse(format!("can only concatenate {sequence} (not \"{}\") to {sequence}", python_type(&right))))
        }
        _ => Err(unsupported("+", &left, &right)),
    }
}

/// Does `-` for numbers, and for moments and the time between them.
pub(crate) fn subtract(left: JinjaValue, right: JinjaValue) -> Result<JinjaValue, Error> {
    if let Some(result) = datetime::difference(&left, &right) {
        return Ok(result);
    }
    match numbers(&left, &right)? {
        Some(Numbers::Whole(x, y)) => integer_result(x.checked_sub(y)),
        Some(Numbers::Float(x, y)) => Ok(JinjaValue::from(x - y)),
        None => {
            needed(&left, &right)?;
            Err(unsupported("-", &left, &right))
        }
    }
}

/// Does `*` for numbers, and repeats a text or list.
pub(crate) fn multiply(left: JinjaValue, right: JinjaValue) -> Result<JinjaValue, Error> {
    match numbers(&left, &right)? {
        Some(Numbers::Whole(x, y)) => return integer_result(x.checked_mul(y)),
        Some(Numbers::Float(x, y)) => return Ok(JinjaValue::from(x * y)),
        None => {}
    }
    needed(&left, &right)?;
    let is_sequence = |v: &JinjaValue| v.as_str().is_some() || v.is_tuple() || is_list(v);
    let (sequence, times) = match (is_sequence(&left), is_sequence(&right)) {
        (true, false) => (&left, &right),
        (false, true) => (&right, &left),
        (true, true) => return Err(refuse(format!("can't multiply sequence by non-int of type '{}'", python_type(&right)))),
        (false, false) => return Err(unsupported("*", &left, &right)),
    };
    let Some(times) = whole_of(times) else {
        return Err(match is_number(times) {
            true => refuse(format!("can't multiply sequence by non-int of type '{}'", python_type(times))),
            false => unsupported("*", &left, &right),
        });
    };
    let times = usize::try_from(times.max(0)).unwrap_or(usize::MAX);
    if let Some(text) = sequence.as_str() {
        return limits::repeated(text, times).map(JinjaValue::from);
    }
    limits::items(sequence.len().unwrap_or(0).saturating_mul(times))?;
    let once = items(sequence)?;
    let all = once.iter().cloned().cycle().take(once.len() * times);
    Ok(if sequence.is_tuple() { JinjaValue::from(Tuple::from(all.collect::<Vec<_>>())) } else { list(all) })
}

/// Does `/`, whose result is always a float.
pub(crate) fn divide(left: JinjaValue, right: JinjaValue) -> Result<JinjaValue, Error> {
    match numbers(&left, &right)? {
        Some(Numbers::Whole(_, 0)) => Err(refuse("division by zero")),
        Some(Numbers::Whole(x, y)) => Ok(JinjaValue::from(x as f64 / y as f64)),
        Some(Numbers::Float(_, 0.0)) => Err(refuse("float division by zero")),
        Some(Numbers::Float(x, y)) => Ok(JinjaValue::from(x / y)),
        None => {
            needed(&left, &right)?;
            Err(unsupported("/", &left, &right))
        }
    }
}

/// Does `//`: rounds the quotient down.
pub(crate) fn divide_floored(left: JinjaValue, right: JinjaValue) -> Result<JinjaValue, Error> {
    match numbers(&left, &right)? {
        Some(Numbers::Whole(_, 0)) => Err(refuse("integer division or modulo by zero")),
        Some(Numbers::Whole(x, y)) => {
            let rest = x.checked_rem(y).unwrap_or(0);
            let quotient = x.checked_div(y);
            integer_result(if rest != 0 && (rest < 0) != (y < 0) { quotient.map(|q| q - 1) } else { quotient })
        }
        Some(Numbers::Float(_, 0.0)) => Err(refuse("float floor division by zero")),
        Some(Numbers::Float(x, y)) => Ok(JinjaValue::from((x / y).floor())),
        None => {
            needed(&left, &right)?;
            Err(unsupported("//", &left, &right))
        }
    }
}

/// Does `**`.
pub(crate) fn power(left: JinjaValue, right: JinjaValue) -> Result<JinjaValue, Error> {
    match numbers(&left, &right)? {
        Some(Numbers::Whole(x, y)) if y >= 0 => integer_result(u32::try_from(y).ok().and_then(|y| x.checked_pow(y))),
        Some(Numbers::Whole(0, _)) => Err(refuse("0.0 cannot be raised to a negative power")),
        Some(Numbers::Whole(x, y)) => Ok(JinjaValue::from((x as f64).powf(y as f64))),
        Some(Numbers::Float(x, y)) => Ok(JinjaValue::from(x.powf(y))),
        None => {
            needed(&left, &right)?;
            Err(unsupported("** or pow()", &left, &right))
        }
    }
}

/// Does `%`: formats a text, or returns the remainder of numbers with the divisor's sign.
pub(crate) fn modulo(left: JinjaValue, right: JinjaValue) -> Result<JinjaValue, Error> {
    if let Some(pattern) = left.as_str() {
        let args: Vec<JinjaValue> = if right.is_tuple() { right.try_iter()?.collect() } else { vec![right] };
        return percent(pattern, &args).map(JinjaValue::from);
    }
    match numbers(&left, &right)? {
        Some(Numbers::Whole(_, 0)) => Err(refuse("integer modulo by zero")),
        Some(Numbers::Whole(x, y)) => integer_result(Some(x.checked_rem(y).map_or(0, |rest| (rest + y) % y))),
        Some(Numbers::Float(_, 0.0)) => Err(refuse("float modulo")),
        Some(Numbers::Float(x, y)) => Ok(JinjaValue::from(x - y * (x / y).floor())),
        None => {
            needed(&left, &right)?;
            Err(unsupported("%", &left, &right))
        }
    }
}

/// Does `~`: joins the texts of both.
pub(crate) fn concatenate(left: JinjaValue, right: JinjaValue) -> Result<JinjaValue, Error> {
    let (left, right) = (text_of(&left)?, text_of(&right)?);
    limits::text(left.len() + right.len())?;
    Ok(JinjaValue::from(left + &right))
}

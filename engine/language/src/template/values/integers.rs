//! Integers of any size, as in Python. MiniJinja's own integers hold 128 bits; larger ones are
//! objects.

use super::errors::template_error;
use super::unicode;
use minijinja::value::{DynObject, Object, ObjectRepr, ValueKind};
use minijinja::{Error, Value as JinjaValue};
use num_bigint::BigInt;
use num_integer::Integer;
use num_traits::{FromPrimitive, Signed, ToPrimitive, Zero};
use protocol::value::Value;
use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

/// Python refuses to convert an integer with more decimal digits to or from a string.
const MAX_DIGITS: usize = 4300;
/// The size of an integer with `MAX_DIGITS` digits.
pub(crate) const MAX_BITS: u64 = 14_285;

#[derive(Debug)]
struct BigInteger(BigInt);

impl Object for BigInteger {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }

    fn is_true(self: &Arc<Self>) -> bool {
        true
    }

    fn custom_cmp(self: &Arc<Self>, other: &DynObject) -> Option<Ordering> {
        Some(self.0.cmp(&other.downcast_ref::<Self>()?.0))
    }

    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

/// Returns the error for an integer above `MAX_BITS`.
pub(crate) fn too_large_error() -> Error {
    template_error(format!("the number is too large: integers may have up to {MAX_DIGITS} digits"))
}

fn within_limit(integer: BigInt) -> Result<BigInt, Error> {
    if integer.bits() <= MAX_BITS { Ok(integer) } else { Err(too_large_error()) }
}

/// Returns the integer if it is too large for MiniJinja's own numbers.
pub(crate) fn as_big(value: &JinjaValue) -> Option<&BigInt> {
    value.downcast_object_ref::<BigInteger>().map(|big| &big.0)
}

/// Returns true for an integer of any size, and false for a boolean.
pub(crate) fn is_integer(value: &JinjaValue) -> bool {
    value.is_integer() || as_big(value).is_some()
}

/// Returns true for an integer, a float or a boolean.
pub(crate) fn is_number(value: &JinjaValue) -> bool {
    matches!(value.kind(), ValueKind::Number | ValueKind::Bool) || as_big(value).is_some()
}

/// Returns a template's integer or boolean as an integer.
pub(crate) fn from_jinja(value: &JinjaValue) -> Option<BigInt> {
    match value.kind() {
        ValueKind::Bool => Some(u8::from(value.is_true()).into()),
        ValueKind::Number if value.is_integer() => i128::try_from(value.clone())
            .map(BigInt::from)
            .or_else(|_| u128::try_from(value.clone()).map(BigInt::from))
            .ok(),
        _ => as_big(value).cloned(),
    }
}

/// Converts an integer to the smallest representation that holds it, so that equal integers have
/// the same one.
pub(crate) fn to_jinja(integer: BigInt) -> Result<JinjaValue, Error> {
    let native = (integer.to_i64().map(JinjaValue::from))
        .or_else(|| integer.to_i128().map(JinjaValue::from))
        .or_else(|| integer.to_u128().map(JinjaValue::from));
    native.map_or_else(
        || within_limit(integer).map(|big| JinjaValue::from_object(BigInteger(big))),
        Ok,
    )
}

/// Returns data that is an integer or a boolean as an integer. A string is not an integer, even if
/// it consists of digits.
pub(crate) fn from_data(value: &Value) -> Option<BigInt> {
    match value {
        Value::Int(small) => Some((*small).into()),
        Value::Bool(flag) => Some(u8::from(*flag).into()),
        other => parse(other.as_big_integer()?, 10),
    }
}

/// Converts a big integer to a [`Value`]. Fails if the integer exceeds the size limit.
pub(crate) fn to_data(integer: BigInt) -> Result<Value, Error> {
    match integer.to_i64() {
        Some(small) => Ok(Value::Int(small)),
        None => {
            Value::parse_integer(&within_limit(integer)?.to_string()).ok_or_else(too_large_error)
        }
    }
}

/// Truncates a float. Returns `None` for infinity and NaN.
pub(crate) fn from_float(float: f64) -> Option<BigInt> {
    BigInt::from_f64(float.trunc())
}

/// Converts an integer to the nearest float.
pub(crate) fn to_float(integer: &BigInt) -> Result<f64, Error> {
    integer
        .to_f64()
        .filter(|float| float.is_finite())
        .ok_or_else(|| template_error("int too large to convert to float"))
}

/// Returns the float nearest to `x / y`. Converting the operands first would round twice, and
/// overflow for large ones.
pub(crate) fn quotient(x: &BigInt, y: &BigInt) -> Result<f64, Error> {
    // Scaled to 64 bits, of which the last is set if the division has a remainder, the quotient
    // rounds as the exact one does.
    let shift = 64 + y.bits().cast_signed() - x.bits().cast_signed();
    let (scaled, remainder) = (x.abs() << shift.max(0)).div_rem(&(y.abs() << (-shift).max(0)));
    let scaled = to_float(&(scaled | BigInt::from(u8::from(!remainder.is_zero()))))?;
    // In two steps, since the whole factor may be outside the range of floats while the result is
    // not.
    let exponent = i32::try_from(-shift).map_err(|_| too_large_error())?;
    let magnitude = scaled * 2f64.powi(exponent / 2) * 2f64.powi(exponent - exponent / 2);
    if magnitude.is_infinite() {
        return Err(template_error("integer division result too large for a float"));
    }
    Ok(if x.is_negative() == y.is_negative() { magnitude } else { -magnitude })
}

/// Splits text as Python's `int(text, base)` does into its sign, its digits without underscores,
/// and their base. Base 0 is chosen by the prefix.
fn split_literal(text: &str, base: u32) -> Option<(bool, String, u32)> {
    let text = text.trim();
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let prefix_base = match unsigned.get(..2) {
        Some("0x" | "0X") => Some(16),
        Some("0o" | "0O") => Some(8),
        Some("0b" | "0B") => Some(2),
        _ => None,
    };
    let (digits, base) = match prefix_base.filter(|prefix_base| base == 0 || base == *prefix_base) {
        Some(base) => (unsigned[2..].strip_prefix('_').unwrap_or(&unsigned[2..]), base),
        None => (unsigned, if base == 0 { 10 } else { base }),
    };
    let is_group =
        |group: &str| !group.is_empty() && group.chars().all(|digit| digit.is_digit(base));
    ((2..=36).contains(&base) && digits.split('_').all(is_group))
        .then(|| (text.starts_with('-'), digits.replace('_', ""), base))
}

/// Parses text as Python's `int(text, base)` does. Returns `Ok(None)` if it is not an integer, and
/// an error if it is too large.
pub(crate) fn try_parse(text: &str, base: u32) -> Result<Option<BigInt>, Error> {
    let Some((is_negative, digits, base)) = split_literal(&unicode::ascii_digits(text), base)
    else {
        return Ok(None);
    };
    // Parsing takes quadratic time, and each digit holds at least one bit.
    if digits.trim_start_matches('0').len() as u64 > MAX_BITS {
        return Err(too_large_error());
    }
    let magnitude = BigInt::parse_bytes(digits.as_bytes(), base);
    magnitude
        .map(|magnitude| within_limit(if is_negative { -magnitude } else { magnitude }))
        .transpose()
}

/// Like `try_parse`, for callers that keep an oversized integer as a string.
pub(crate) fn parse(text: &str, base: u32) -> Option<BigInt> {
    try_parse(text, base).ok().flatten()
}

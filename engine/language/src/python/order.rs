//! Python's ordering of values.

use super::datetime::Temporal;
use num_bigint::BigInt;
use num_traits::FromPrimitive;
use protocol::value::Value;
use std::cmp::Ordering;

/// Compares values as Python does. Values that Python cannot compare are ordered by their string
/// form.
pub(crate) fn compare_values(a: &Value, b: &Value) -> Ordering {
    match (a, b) {
        (Value::Int(a), Value::Int(b)) => a.cmp(b),
        _ if let Some(ordering) = order_with_big_integer(a, b) => ordering,
        _ if let (Some(a), Some(b)) = (Temporal::from_data(a), Temporal::from_data(b)) => {
            a.sort_key().cmp(&b.sort_key())
        }
        (Value::Str(a), Value::Str(b)) => a.cmp(b),
        (Value::List(a), Value::List(b)) => {
            let first =
                a.iter().zip(b.iter()).map(|(x, y)| compare_values(x, y)).find(|o| o.is_ne());
            first.unwrap_or_else(|| a.len().cmp(&b.len()))
        }
        (Value::Str(_), _) | (_, Value::Str(_)) => a.to_string().cmp(&b.to_string()),
        _ => match (number(a), number(b)) {
            (Some(x), Some(y)) => x.total_cmp(&y),
            _ => a.to_string().cmp(&b.to_string()),
        },
    }
}

/// Compares two numbers of which at least one is an integer beyond 64 bits. Returns `None` for any
/// other pair.
fn order_with_big_integer(a: &Value, b: &Value) -> Option<Ordering> {
    let as_big_integer = |value: &Value| value.as_big_integer()?.parse::<BigInt>().ok();
    let from_float = |value: &Value| BigInt::from_f64(number(value)?.clamp(f64::MIN, f64::MAX));
    match (as_big_integer(a), as_big_integer(b)) {
        (Some(a), Some(b)) => Some(a.cmp(&b)),
        (Some(a), None) => Some(a.cmp(&b.as_int().map(BigInt::from).or_else(|| from_float(b))?)),
        (None, Some(_)) => order_with_big_integer(b, a).map(Ordering::reverse),
        (None, None) => None,
    }
}

fn number(value: &Value) -> Option<f64> {
    match value {
        Value::Int(i) => Some(*i as f64),
        Value::Bool(b) => Some(f64::from(u8::from(*b))),
        Value::Float(f) => Some(*f),
        _ => None,
    }
}

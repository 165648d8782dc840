//! Arithmetic on dates, datetimes and timedeltas.

use super::{as_temporal, out_of_range_error};
use crate::python::datetime::{MICROS_PER_DAY, Temporal, epoch_micros, from_epoch_micros};
use crate::template::values::errors::template_error;
use minijinja::value::ValueKind;
use minijinja::{Error, Value as JinjaValue};
use num_integer::Integer;

const MAX_DELTA_DAYS: i128 = 999_999_999;

/// Applies `+`, `-`, `*`, `/`, `//` or `%`. Returns `None` unless an operand is a date or time and
/// Python defines the operation.
pub(crate) fn apply(
    operator: &str,
    left: &JinjaValue,
    right: &JinjaValue,
) -> Option<Result<JinjaValue, Error>> {
    use Temporal::{Date, DateTime, Delta};
    Some(match (as_temporal(left), operator, as_temporal(right)) {
        (Some(Delta(left)), "+", Some(Delta(right))) => delta(left + right),
        (Some(Delta(left)), "-", Some(Delta(right))) => delta(left - right),
        // A date ignores the part of a timedelta that is less than a day.
        (Some(start @ Date(_)), "-", Some(Delta(micros))) => {
            add_micros(start, -micros.div_euclid(MICROS_PER_DAY) * MICROS_PER_DAY)?
        }
        (Some(start), "-", Some(Delta(micros))) => add_micros(start, -micros)?,
        (Some(start), "+", Some(Delta(micros))) | (Some(Delta(micros)), "+", Some(start)) => {
            add_micros(start, *micros)?
        }
        (Some(DateTime(_, left)), "-", Some(DateTime(_, right)))
            if left.is_some() != right.is_some() =>
        {
            Err(template_error("can't subtract offset-naive and offset-aware datetimes"))
        }
        (Some(left @ Date(_)), "-", Some(right @ Date(_)))
        | (Some(left @ DateTime(..)), "-", Some(right @ DateTime(..))) => {
            delta(left.micros() - right.micros())
        }
        (Some(Delta(_)), "/" | "//" | "%", _)
            if as_temporal(right).map(Temporal::micros) == Some(0)
                || number(right) == Some(0.0) =>
        {
            Err(template_error("division by zero"))
        }
        (Some(Delta(left)), "/", Some(Delta(right))) => {
            Ok(JinjaValue::from(*left as f64 / *right as f64))
        }
        (Some(Delta(left)), "//", Some(Delta(right))) => {
            Ok(JinjaValue::from(Integer::div_floor(left, right)))
        }
        (Some(Delta(left)), "%", Some(Delta(right))) => delta(left.mod_floor(right)),
        (Some(Delta(micros)), "//", None) if right.is_integer() => {
            delta(Integer::div_floor(micros, &right.as_i64()?.into()))
        }
        (Some(Delta(micros)), "/", None) => rounded_delta(*micros as f64 / number(right)?),
        (Some(Delta(micros)), "*", None) => multiply_delta(*micros, right)?,
        (None, "*", Some(Delta(micros))) => multiply_delta(*micros, left)?,
        _ => return None,
    })
}

fn number(value: &JinjaValue) -> Option<f64> {
    (value.kind() == ValueKind::Number).then(|| f64::try_from(value.clone()).ok()).flatten()
}

/// Creates a `timedelta`, and fails if it is outside Python's range.
fn delta(micros: i128) -> Result<JinjaValue, Error> {
    if micros.div_euclid(MICROS_PER_DAY).abs() > MAX_DELTA_DAYS {
        return Err(out_of_range_error());
    }
    Ok(JinjaValue::from_object(Temporal::Delta(micros)))
}

fn rounded_delta(micros: f64) -> Result<JinjaValue, Error> {
    if micros.is_nan() {
        Err(out_of_range_error())
    } else {
        delta(micros.round_ties_even() as i128)
    }
}

fn multiply_delta(micros: i128, factor: &JinjaValue) -> Option<Result<JinjaValue, Error>> {
    Some(if factor.is_integer() {
        delta(micros.saturating_mul(factor.as_i64()?.into()))
    } else {
        rounded_delta(micros as f64 * number(factor)?)
    })
}

/// Adds microseconds to a date or datetime. Returns `None` for the other types.
fn add_micros(start: &Temporal, micros: i128) -> Option<Result<JinjaValue, Error>> {
    let clock = from_epoch_micros(epoch_micros(start.civil_datetime()?) + micros);
    let result = match start {
        Temporal::Date(_) => clock.map(|clock| Temporal::Date(clock.date())),
        Temporal::DateTime(_, zone) => clock.map(|clock| Temporal::DateTime(clock, zone.clone())),
        _ => return None,
    };
    Some(result.map(JinjaValue::from_object).ok_or_else(out_of_range_error))
}

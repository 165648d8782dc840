//! Python's dates and times as template objects.

pub(crate) mod arithmetic;
mod methods;

use crate::python::datetime::{MICROS_PER_SECOND, Temporal, delta_parts, microsecond, parse};
use crate::template::scope::volatile::are_volatile_values_constant;
use crate::template::values::call_arguments::Call;
use crate::template::values::errors::template_error;
use crate::template::values::{frame, integers};
use minijinja::value::{DynObject, Object, ObjectRepr, from_args};
use minijinja::{Error, ErrorKind, State, Value as JinjaValue};
use protocol::value::Value;
use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

/// Parses a plain YAML scalar that is a date, a timestamp or an integer beyond 64 bits. An invalid
/// date stays a string.
pub(crate) fn parse_exact_scalar(text: &str) -> JinjaValue {
    let digits = text.replace('_', "");
    // YAML 1.1 writes octal with a leading zero.
    let is_octal = digits
        .trim_start_matches(['+', '-'])
        .strip_prefix('0')
        .is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()));
    if let Some(Ok(integer)) =
        integers::parse(&digits, if is_octal { 8 } else { 0 }).map(integers::to_jinja)
    {
        return integer;
    }
    parse::parse_timestamp(text).map_or_else(|| JinjaValue::from(text), JinjaValue::from_object)
}

/// Returns the date or time that a template value holds, if any.
pub(crate) fn as_temporal(value: &JinjaValue) -> Option<&Temporal> {
    value.downcast_object_ref()
}

/// Returns the name of the Python type if the value is a date or time.
pub(crate) fn python_type(value: &JinjaValue) -> Option<&'static str> {
    as_temporal(value).map(Temporal::type_name)
}

/// Converts data to a template value if it is a date or time.
pub(crate) fn from_data(value: &Value) -> Option<JinjaValue> {
    Temporal::from_data(value).map(JinjaValue::from_object)
}

/// Returns the current Unix time in microseconds.
///
/// # Errors
/// Earlier tasks have not finished. The template is then rendered again later.
pub(crate) fn read_clock() -> Result<i128, Error> {
    frame::record_volatile_use("the current time");
    frame::require_task_started(frame::Frame::current().as_deref())?;
    Ok(if are_volatile_values_constant() {
        0
    } else {
        jiff::Timestamp::now().as_microsecond().into()
    })
}

/// Converts seconds to microseconds, rounding half to even as Python does.
pub(crate) fn seconds_to_micros(seconds: f64) -> Result<i128, Error> {
    const MAX_SECONDS: f64 = 1e15;
    if seconds.is_nan() || seconds.abs() > MAX_SECONDS {
        return Err(out_of_range_error());
    }
    Ok(seconds.trunc() as i128 * MICROS_PER_SECOND
        + (seconds.fract() * 1e6).round_ties_even() as i128)
}

pub(crate) fn out_of_range_error() -> Error {
    template_error("date value out of range")
}

impl Object for Temporal {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }

    fn is_true(self: &Arc<Self>) -> bool {
        !matches!(**self, Temporal::Delta(0))
    }

    fn get_value(self: &Arc<Self>, key: &JinjaValue) -> Option<JinjaValue> {
        let name = key.as_str()?;
        if let Temporal::Delta(micros) = **self {
            let index = ["days", "seconds", "microseconds"]
                .iter()
                .position(|attribute| *attribute == name)?;
            return i64::try_from(delta_parts(micros)[index]).ok().map(JinjaValue::from);
        }
        let clock = self.civil_datetime()?;
        let (has_date, has_time) =
            (!matches!(**self, Temporal::Time(_)), !matches!(**self, Temporal::Date(_)));
        Some(match name {
            "year" if has_date => clock.year().into(),
            "month" if has_date => clock.month().into(),
            "day" if has_date => clock.day().into(),
            "hour" if has_time => clock.hour().into(),
            "minute" if has_time => clock.minute().into(),
            "second" if has_time => clock.second().into(),
            "microsecond" if has_time => microsecond(clock.time()).into(),
            "tzinfo" if has_time => {
                self.zone().cloned().map(Temporal::Zone).map(JinjaValue::from_object).into()
            }
            _ => return None,
        })
    }

    fn call_method(
        self: &Arc<Self>,
        state: &mut State<'_, '_>,
        method: &str,
        args: &[JinjaValue],
    ) -> Result<JinjaValue, Error> {
        let (arguments,) = from_args(args)?;
        match methods::call(self, method, &Call::function(arguments)?) {
            // Before ansible-core 2.19, a datetime in a variable was a string, and playbooks call
            // string methods on it.
            Err(error) if error.kind() == ErrorKind::UnknownMethod => {
                JinjaValue::from(self.to_string()).call_method(state, method, args)
            }
            result => result,
        }
    }

    fn custom_cmp(self: &Arc<Self>, other: &DynObject) -> Option<Ordering> {
        Some(self.sort_key().cmp(&other.downcast_ref::<Self>()?.sort_key()))
    }

    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

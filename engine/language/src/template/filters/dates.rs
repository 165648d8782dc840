//! Dates: `now`, `to_datetime`, `strftime`, and the time between two moments.

use crate::template::datetime::DateTime;
use crate::template::datetime::moment::{Moment, Zone};
use crate::template::values::call_arguments::{Call, DataFilter, ValueFilter, float};
use crate::template::values::convert::argument;
use crate::template::values::errors::refuse;
use crate::template::values::frame::use_volatile;
use minijinja::value::{Rest, ValueOrKwargs};
use minijinja::{Error, Value as JinjaValue};
use modules::value::Value;
use std::time::{SystemTime, UNIX_EPOCH};

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[("strftime", strftime)];

pub(crate) const VALUE_FILTERS: &[(&str, ValueFilter)] = &[("to_datetime", |_, c| to_datetime(c))];

/// Returns the current Unix time as seconds and microseconds.
fn unix_time() -> (i64, i64) {
    use_volatile("the current time");
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    (since.as_secs() as i64, i64::from(since.subsec_micros()))
}

/// Does `now(utc=False, fmt=None)`: returns the present by the clock of the controller, in its zone or in UTC.
pub(crate) fn now(args: Rest<ValueOrKwargs>) -> Result<JinjaValue, Error> {
    let call = Call::function(args)?;
    let (seconds, micros) = unix_time();
    let offset = if call.flag(0, "utc")? { 0 } else { Zone::local(seconds).offset };
    let moment = Moment::at(seconds + offset, micros);
    Ok(match call.text(1, "fmt")?.filter(|f| !f.is_empty()) {
        Some(pattern) => JinjaValue::from(moment.format(&pattern, None)),
        None => JinjaValue::from_object(DateTime { moment, offset: None, is_date: false }),
    })
}

/// Formats this machine's current local time by a `strftime` pattern.
pub(crate) fn clock(pattern: &str) -> String {
    let (seconds, micros) = unix_time();
    Moment::at(seconds + Zone::local(seconds).offset, micros).format(pattern, None)
}

/// Does `'%H:%M' | strftime(second=None, utc=False)`.
fn strftime(value: &Value, call: &Call) -> Result<Value, Error> {
    let seconds = match call.data(0, "second")? {
        None | Some(Value::Null) => unix_time().0,
        Some(v) => {
            float(&v).ok_or_else(|| refuse(format!("Invalid value for epoch value ({v}): seconds since 1970 are needed")))?.floor() as i64
        }
    };
    let zone = if call.flag(1, "utc")? { Zone::utc() } else { Zone::local(seconds) };
    Ok(Value::from(Moment::at(seconds + zone.offset, 0).format(&value.to_string(), Some(&zone))))
}

fn to_datetime(call: &Call) -> Result<JinjaValue, Error> {
    let text = argument(&call.value)?.to_string();
    let pattern = call.text(0, "format")?.unwrap_or_else(|| "%Y-%m-%d %H:%M:%S".into());
    let (moment, offset) =
        Moment::parse(&text, &pattern).ok_or_else(|| refuse(format!("time data '{text}' does not match format '{pattern}'")))?;
    Ok(JinjaValue::from_object(DateTime { moment, offset, is_date: false }))
}

//! Dates: `now`, `to_datetime` and `strftime`.

use crate::python::datetime::{Temporal, Zone, from_epoch_micros, local_zone, parse, strftime};
use crate::template::datetime::{out_of_range_error, read_clock, seconds_to_micros};
use crate::template::values::call_arguments::{Call, DataFilter, ValueFilter, to_float};
use crate::template::values::convert::to_plain_data;
use crate::template::values::errors::template_error;
use jiff::civil::DateTime;
use minijinja::value::{Rest, ValueOrKwargs};
use minijinja::{Error, Value as JinjaValue};
use protocol::value::Value;

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[("strftime", strftime)];

pub(crate) const VALUE_FILTERS: &[(&str, ValueFilter)] = &[("to_datetime", |_, c| to_datetime(c))];

/// Returns the wall-clock time at a Unix time, in UTC or in the controller's zone.
fn wall_clock_at(unix_micros: i128, utc: bool) -> Result<DateTime, Error> {
    if utc { from_epoch_micros(unix_micros) } else { local_zone::local_time_at(unix_micros) }
        .ok_or_else(out_of_range_error)
}

/// Implements `now(utc=False, fmt=None)`. The datetime is naive, even in UTC.
pub(crate) fn now(args: Rest<ValueOrKwargs>) -> Result<JinjaValue, Error> {
    let call = Call::function(args)?;
    let clock = wall_clock_at(read_clock()?, call.flag(0, "utc")?)?;
    Ok(match call.text(1, "fmt")?.filter(|format| !format.is_empty()) {
        Some(format) => JinjaValue::from(strftime::strftime(clock, None, &format)),
        None => JinjaValue::from_object(Temporal::DateTime(clock, None)),
    })
}

/// Formats the controller's current local time.
pub(crate) fn format_current_time(format: &str) -> String {
    strftime::format_local_time(jiff::Timestamp::now().as_microsecond().into(), format)
}

/// Implements `'%H:%M' | strftime(second=None, utc=False)`.
fn strftime(value: &Value, call: &Call) -> Result<Value, Error> {
    let unix_micros = match call.data(0, "second")? {
        None | Some(Value::Null) => read_clock()?,
        Some(seconds) => {
            let invalid = || {
                template_error(format!(
                    "Invalid value for epoch value ({seconds}): expected seconds since 1970"
                ))
            };
            seconds_to_micros(to_float(&seconds).ok_or_else(invalid)?)?
        }
    };
    let utc = call.flag(1, "utc")?;
    // Ansible's local time is naive, so `%Z` and `%z` print nothing for it.
    Ok(Value::from(strftime::strftime(
        wall_clock_at(unix_micros, utc)?,
        utc.then_some(&Zone::UTC),
        &value.to_string(),
    )))
}

fn to_datetime(call: &Call) -> Result<JinjaValue, Error> {
    let format = call.text(0, "format")?.unwrap_or_else(|| "%Y-%m-%d %H:%M:%S".into());
    parse::strptime(&to_plain_data(&call.value)?.to_string(), &format)
        .map(JinjaValue::from_object)
        .map_err(template_error)
}

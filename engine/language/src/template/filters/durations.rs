//! Filters for durations such as `1h 30m 20s`, compatible with `community.general`.

use crate::template::values::call_arguments::{self, Call, DataFilter};
use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::value::Value;

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[
    ("to_milliseconds", |v, c| convert_duration(v, c, "milliseconds")),
    ("to_seconds", |v, c| convert_duration(v, c, "seconds")),
    ("to_minutes", |v, c| convert_duration(v, c, "minutes")),
    ("to_hours", |v, c| convert_duration(v, c, "hours")),
    ("to_days", |v, c| convert_duration(v, c, "days")),
    ("to_weeks", |v, c| convert_duration(v, c, "weeks")),
    ("to_months", |v, c| convert_duration(v, c, "months")),
    ("to_years", |v, c| convert_duration(v, c, "years")),
    ("to_time_unit", |v, c| {
        let unit = c.text(0, "unit")?.unwrap_or_else(|| "ms".into());
        convert_duration(v, c, &unit)
    }),
];

/// Returns the milliseconds in a unit, or `None` for an unknown unit. The `month` and `year`
/// arguments set those lengths in days, and default to 30 and 365.
fn unit_millis(unit: &str, call: &Call) -> Result<Option<f64>, Error> {
    const DAY: f64 = 86_400_000.0;
    let days_option = |name: &str, default: f64| {
        Ok::<_, Error>(
            call.data(usize::MAX, name)?
                .as_ref()
                .and_then(call_arguments::to_float)
                .unwrap_or(default),
        )
    };
    let is_long = unit.len() > 1;
    let singular =
        unit.strip_suffix('s').filter(|u| is_long && !u.is_empty() && *u != "m").unwrap_or(unit);
    Ok(Some(match singular {
        "ms" | "msec" | "msecond" | "millisecond" => 1.0,
        "s" | "sec" | "second" => 1000.0,
        "m" | "min" | "minute" => 60_000.0,
        "h" | "hour" => 3_600_000.0,
        "d" | "day" => DAY,
        "w" | "week" => 7.0 * DAY,
        "mo" | "month" => days_option("month", 30.0)? * DAY,
        "y" | "year" => days_option("year", 365.0)? * DAY,
        _ => return Ok(None),
    }))
}

/// Parses a duration such as `1h 30m` and returns it as a float in `unit`.
fn convert_duration(value: &Value, call: &Call, unit: &str) -> Result<Value, Error> {
    let unknown = |unit: &str| {
        template_error(format!("`{unit}` is not a unit of time (ms, s, m, h, d, w, mo, y)"))
    };
    let target_millis = unit_millis(&unit.to_lowercase(), call)?.ok_or_else(|| unknown(unit))?;
    let text = value.to_string();
    let mut total = 0.0;
    let mut words: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match words.last_mut() {
            Some(last) if last.parse::<f64>().is_ok() => last.push_str(word),
            _ => words.push(word.to_owned()),
        }
    }
    for word in &words {
        let unit_start = word.find(|c: char| c.is_alphabetic()).unwrap_or(word.len());
        let parse_error = || template_error(format!("cannot read `{word}` as a duration"));
        let amount: f64 = word[..unit_start].parse().map_err(|_| parse_error())?;
        let name = if unit_start == word.len() { unit } else { &word[unit_start..] };
        total += amount * unit_millis(&name.to_lowercase(), call)?.ok_or_else(|| unknown(name))?;
    }
    let rounding_scale = 1e12;
    Ok(Value::Float((total / target_millis * rounding_scale).round() / rounding_scale))
}

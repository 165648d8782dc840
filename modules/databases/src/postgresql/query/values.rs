//! Converts the text of columns to return values.

use crate::iso_timestamp;
use protocol::value::Value;

/// Converts a column's text to a value according to its PostgreSQL type `kind`. Text that cannot be
/// converted stays a string.
pub(super) fn typed_value(text: &str, kind: &str) -> Value {
    let number = || text.parse().ok().map(Value::Int);
    let float = || text.parse().ok().map(Value::Float);
    let json = || serde_json::from_str(text).ok().map(|json| Value::from_json(&json));
    if let Some(element) = kind.strip_suffix("[]") {
        return parse_array(text, element);
    }
    let kind = kind.split('(').next().unwrap_or(kind);
    let converted = match kind {
        "smallint" | "integer" | "bigint" | "oid" => number(),
        "real" | "double precision" | "numeric" => float(),
        kind if kind.split(' ').next() == Some("interval") => {
            python_interval(text).map(Value::from)
        }
        kind if kind.starts_with("timestamp") => Some(Value::from(iso_timestamp(text))),
        "boolean" => Some(Value::Bool(text == "t")),
        "json" | "jsonb" => json(),
        _ => None,
    };
    converted.unwrap_or_else(|| Value::str(text))
}

/// Parses an array literal such as `{1,"a b",NULL,{2,3}}` into a list of values of the type `kind`.
fn parse_array(text: &str, kind: &str) -> Value {
    let Some(inner) = text.strip_prefix('{').and_then(|text| text.strip_suffix('}')) else {
        return Value::str(text);
    };
    let (mut all, mut word, mut depth, mut quoted, mut was_quoted) =
        (Vec::new(), String::new(), 0, false, false);
    let parse_element = |word: &str, was_quoted: bool| match word {
        "NULL" if !was_quoted => Value::Null,
        nested if !was_quoted && nested.starts_with('{') => parse_array(nested, kind),
        word => typed_value(word, kind),
    };
    let mut chars = inner.chars();
    while let Some(c) = chars.next() {
        match c {
            // Keep escapes inside a nested array for the recursive call.
            '\\' if depth > 0 => word.extend([Some(c), chars.next()].into_iter().flatten()),
            '\\' => word.extend(chars.next()),
            '"' => {
                quoted = !quoted;
                if depth > 0 { word.push(c) } else { was_quoted = true }
            }
            ',' if depth == 0 && !quoted => {
                all.push(parse_element(&std::mem::take(&mut word), std::mem::take(&mut was_quoted)))
            }
            c => {
                depth += if quoted { 0 } else { i32::from(c == '{') - i32::from(c == '}') };
                word.push(c);
            }
        }
    }
    if !inner.is_empty() {
        all.push(parse_element(&word, was_quoted));
    }
    Value::list(all)
}

/// Formats an interval as Python's `timedelta` does: `1 day, 2:03:04`. As in psycopg, a month has
/// 30 days and a year 365. Returns `None` for an `IntervalStyle` other than the default.
fn python_interval(text: &str) -> Option<String> {
    const SECOND: i128 = 1_000_000;
    const DAY: i128 = 86_400 * SECOND;
    let number = |text: &str| text.parse::<i64>().ok().map(i128::from);
    let (mut total, mut words) = (0, text.split(' '));
    while let Some(word) = words.next() {
        total += if let Some((hours, rest)) = word.split_once(':') {
            let (minutes, seconds) = rest.split_once(':')?;
            let (seconds, fraction) = seconds.split_once('.').unwrap_or((seconds, ""));
            let seconds = (number(hours)?.abs() * 60 + number(minutes)?) * 60 + number(seconds)?;
            let sign = if word.starts_with('-') { -1 } else { 1 };
            sign * (seconds * SECOND + number(&format!("{fraction:0<6}"))?)
        } else {
            let days = match words.next()?.trim_end_matches('s') {
                "year" => 365,
                "mon" => 30,
                "day" => 1,
                _ => return None,
            };
            number(word)? * days * DAY
        };
    }
    let days = match total.div_euclid(DAY) {
        0 => String::new(),
        days @ (1 | -1) => format!("{days} day, "),
        days => format!("{days} days, "),
    };
    let (seconds, fraction) = (total.rem_euclid(DAY) / SECOND, total.rem_euclid(SECOND));
    let fraction = if fraction == 0 { String::new() } else { format!(".{fraction:06}") };
    Some(format!("{days}{}:{:02}:{:02}{fraction}", seconds / 3600, seconds / 60 % 60, seconds % 60))
}

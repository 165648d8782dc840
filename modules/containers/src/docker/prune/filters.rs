//! The filters of `docker system prune --filter`: `until`, `label`, `label!`, `dangling` and `all`.

use super::super::parse_duration_nanos;
use jiff::tz::TimeZone;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use std::time::{SystemTime, UNIX_EPOCH};

/// A task's parsed filters.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Filters {
    /// Select only objects created before this time, in seconds since 1970.
    until: Option<f64>,
    labels: Vec<String>,
    /// Keep objects that have any of these labels.
    excluded_labels: Vec<String>,
    pub(super) dangling: Option<bool>,
    pub(super) all: bool,
}

impl Filters {
    /// Parses the filter option named `option`, rejecting filters that are not in `supported`.
    /// `zone` is that of dates which name none.
    pub(super) fn parse(
        option: &str,
        entries: Option<&Map>,
        supported: &[&str],
        zone: &TimeZone,
    ) -> Result<Filters, ModuleError> {
        let mut filters = Filters::default();
        for (name, value) in entries.into_iter().flatten() {
            let name = name.to_string();
            let texts: Vec<String> = value.as_list().map_or_else(
                || vec![super::super::to_docker_string(value)],
                |all| all.iter().map(super::super::to_docker_string).collect(),
            );
            let invalid_value = |text: &str| {
                ModuleError::from(Failure::new(format!(
                    "{option}: `{text}` is not a valid value for the filter {name}"
                )))
            };
            let parse_bool = |text: &str| match text.to_lowercase().as_str() {
                "true" | "1" => Ok(true),
                "false" | "0" => Ok(false),
                _ => Err(invalid_value(text)),
            };
            if !supported.contains(&name.as_str()) {
                return Err(Failure::new(format!("{option}: invalid filter '{name}'"))
                    .hint(format!("Docker supports these filters: {}", supported.join(", ")))
                    .into());
            }
            for text in &texts {
                match name.as_str() {
                    "until" => {
                        filters.until =
                            Some(parse_timestamp(text, zone).ok_or_else(|| invalid_value(text))?)
                    }
                    "label" => filters.labels.push(text.clone()),
                    "label!" => filters.excluded_labels.push(text.clone()),
                    "dangling" => filters.dangling = Some(parse_bool(text)?),
                    _ => filters.all = parse_bool(text)?,
                }
            }
        }
        Ok(filters)
    }

    /// Returns true if an object with this creation time and these labels passes the `until` and
    /// label filters.
    pub(super) fn accepts(&self, created: &Json, labels: &Json) -> bool {
        let created = created
            .as_f64()
            .or_else(|| created.as_str().and_then(|text| parse_timestamp(text, &TimeZone::UTC)));
        let old_enough =
            self.until.is_none_or(|until| created.is_some_and(|created| created < until));
        let has_label = |label: &String| match label.split_once('=') {
            Some((name, value)) => labels[name] == value,
            None => labels.get(label).is_some(),
        };
        old_enough
            && self.labels.iter().all(has_label)
            && !self.excluded_labels.iter().any(has_label)
    }
}

/// Parses a time as Docker does, into seconds since 1970: a duration before now, a Unix timestamp,
/// or a date with optional time and zone.
fn parse_timestamp(text: &str, zone: &TimeZone) -> Option<f64> {
    if let Ok(seconds) = text.parse() {
        return Some(seconds);
    }
    if let Ok(before) = parse_duration_nanos("until", text) {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).ok()?.as_secs_f64();
        return Some(now - before as f64 / 1e9);
    }
    let pieces = jiff::fmt::temporal::Pieces::parse(text).ok()?;
    let zone = pieces.to_numeric_offset().map_or(zone.clone(), TimeZone::fixed);
    let time = pieces.date().to_datetime(pieces.time().unwrap_or_default());
    Some(zone.to_timestamp(time).ok()?.as_duration().as_secs_f64())
}

/// Converts a task's filters to the JSON of Docker's `filters` parameter: a list of strings per
/// name.
pub(crate) fn filters_parameter(given: Option<&Map>) -> Json {
    let all = given.into_iter().flatten().map(|(name, value): (&Value, &Value)| {
        let texts: Vec<String> = match value.as_list() {
            Some(items) => items.iter().map(super::super::to_docker_string).collect(),
            None => vec![super::super::to_docker_string(value)],
        };
        (name.to_string(), serde_json::json!(texts))
    });
    Json::Object(all.collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn timestamps() {
        for (text, seconds) in [
            ("1700000000", 1_700_000_000.0),
            ("1970-01-01", -3600.0),
            ("2023-11-14T22:13:20Z", 1_700_000_000.0),
            ("2023-11-15T00:13:20.5+02:00", 1_700_000_000.5),
            ("2023-11-14T23:13:20", 1_700_000_000.0),
        ] {
            assert_eq!(
                parse_timestamp(text, &TimeZone::posix("CET-1").unwrap()),
                Some(seconds),
                "{text}"
            );
        }
        let hour = parse_timestamp("1h", &TimeZone::UTC).unwrap()
            - parse_timestamp("2h", &TimeZone::UTC).unwrap();
        assert!((hour - 3600.0).abs() < 1.0, "{hour}");
        assert_eq!(parse_timestamp("soon", &TimeZone::UTC), None);
    }

    #[test]
    fn filter_matching() {
        let of = |json: Json| {
            Filters::parse(
                "x",
                Value::from_json(&json).as_map(),
                &["until", "label", "label!"],
                &TimeZone::UTC,
            )
            .map_err(|_| ())
        };
        let old = json!(1_600_000_000);
        let filters =
            of(json!({"until": "2023-01-01", "label": ["a", "b=1"], "label!": "keep"})).unwrap();
        assert!(filters.accepts(&old, &json!({"a": "x", "b": "1"})));
        assert!(!filters.accepts(&old, &json!({"a": "x", "b": "2"})));
        assert!(!filters.accepts(&old, &json!({"a": "x", "b": "1", "keep": ""})));
        assert!(!filters.accepts(&json!("2024-01-01T00:00:00.1Z"), &json!({"a": "x", "b": "1"})));
        assert_eq!(of(json!({"dangling": true})), Err(()));
        assert_eq!(of(json!({"until": "soon"})), Err(()));
    }

    #[test]
    fn filters_for_the_engine() {
        let given = Value::from_json(&json!({"dangling": false, "label": ["a", "b=1"]}));
        assert_eq!(
            filters_parameter(given.as_map()),
            json!({"dangling": ["false"], "label": ["a", "b=1"]})
        );
        assert_eq!(filters_parameter(None), json!({}));
    }
}

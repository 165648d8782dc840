//! `omit`, the value that removes an argument or entry.

use minijinja::Value as JinjaValue;
use protocol::value::Value;
use std::sync::Arc;

/// The sentinel string for `omit`. It cannot occur in YAML.
pub const OMIT: &str = "\0omit";

/// Returns true if a template's value is `omit`.
pub(crate) fn is_omitted(value: &JinjaValue) -> bool {
    value.as_str() == Some(OMIT)
}

fn is_omitted_data(value: &Value) -> bool {
    value.as_str() == Some(OMIT)
}

/// Returns true if a value contains `omit`. Returns false if the value is `omit` itself.
pub(crate) fn contains_omitted(value: &Value) -> bool {
    match value {
        Value::List(l) => l.iter().any(|v| is_omitted_data(v) || contains_omitted(v)),
        Value::Map(m) => m.values().any(|v| is_omitted_data(v) || contains_omitted(v)),
        Value::Secret(v) => contains_omitted(v),
        // String concatenation can embed the sentinel.
        Value::Str(text) => text.len() > OMIT.len() && text.contains(OMIT),
        _ => false,
    }
}

/// Removes omitted entries from containers, and the `omit` sentinel from strings.
pub(crate) fn without_omitted(value: Value) -> Value {
    if !contains_omitted(&value) {
        return value;
    }
    match value {
        Value::List(l) => {
            Value::list(l.iter().filter(|v| !is_omitted_data(v)).cloned().map(without_omitted))
        }
        Value::Map(m) => {
            let kept = m
                .iter()
                .filter(|(_, v)| !is_omitted_data(v))
                .map(|(k, v)| (k.clone(), without_omitted(v.clone())));
            Value::Map(Arc::new(kept.collect()))
        }
        Value::Secret(v) => without_omitted(v.reveal().clone()).into_secret(),
        Value::Str(text) => text.replace(OMIT, "").into(),
        v => v,
    }
}

//! Values that are known only after apply, and what a plan expects them to be.

use super::{Map, Value};
use std::fmt;
use std::sync::Arc;

/// A value that is known only after apply. It dereferences to a label that names what it depends on,
/// such as `result.stdout`.
#[derive(Clone)]
pub struct UnknownValue(Arc<Parts>);

struct Parts {
    label: Box<str>,
    expected: Option<Value>,
}

impl UnknownValue {
    pub(super) fn new(label: &str, expected: Option<Value>) -> UnknownValue {
        UnknownValue(Arc::new(Parts { label: label.into(), expected }))
    }

    /// Returns the value that the apply will probably get. It may decide a condition, but must never be
    /// shown or become an argument: it may be wrong, or come from a private file.
    pub fn expected(&self) -> Option<&Value> {
        self.0.expected.as_ref()
    }

    pub(super) fn is_identical(&self, other: &UnknownValue) -> bool {
        **self == **other
            && match (self.expected(), other.expected()) {
                (Some(own), Some(other)) => own.is_identical(other),
                (own, other) => own.is_none() && other.is_none(),
            }
    }
}

impl std::ops::Deref for UnknownValue {
    type Target = str;
    fn deref(&self) -> &str {
        &self.0.label
    }
}

impl fmt::Debug for UnknownValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&**self, f)
    }
}

impl fmt::Display for UnknownValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self)
    }
}

impl Value {
    /// Creates an unknown value for which a plan expects `value`.
    pub fn expected(label: impl AsRef<str>, value: Value) -> Value {
        let expected = Some(value.as_expected()).filter(|it| !matches!(it, Value::Unknown(_)));
        Value::Unknown(UnknownValue::new(label.as_ref(), expected))
    }

    /// Returns true if a part of the value is unknown, but expected.
    pub fn has_expectation(&self) -> bool {
        match self.reveal() {
            Value::Unknown(unknown) => unknown.expected().is_some(),
            Value::List(items) => items.iter().any(Value::has_expectation),
            Value::Map(entries) => entries.values().any(Value::has_expectation),
            _ => false,
        }
    }

    /// Returns a copy in which each unknown part is replaced by its expected value, if it has one.
    #[must_use]
    pub fn as_expected(&self) -> Value {
        match self {
            _ if !self.has_expectation() => self.clone(),
            Value::Unknown(unknown) => unknown.expected().unwrap_or(self).clone(),
            Value::List(items) => Value::list(items.iter().map(Value::as_expected)),
            Value::Map(entries) => {
                let entries = entries.iter().map(|(key, value)| (key.clone(), value.as_expected()));
                entries.collect::<Map>().into()
            }
            Value::Secret(secret) => secret.as_expected().into_secret(),
            _ => self.clone(),
        }
    }

    /// Returns a copy in which each unknown part expects the corresponding part of `other`.
    #[must_use]
    pub fn expecting(&self, other: &Value) -> Value {
        let part = |value: &Value, other: Option<&Value>| {
            other.map_or_else(|| value.clone(), |other| value.expecting(other))
        };
        match (self, other) {
            _ if self.first_unknown().is_none() => self.clone(),
            (Value::Unknown(label), _) => Value::expected(&**label, other.clone()),
            (Value::Secret(secret), _) => secret.expecting(other).into_secret(),
            (Value::List(items), Value::List(others)) if items.len() == others.len() => {
                Value::list(items.iter().zip(others.iter()).map(|(it, other)| it.expecting(other)))
            }
            (Value::Map(entries), Value::Map(others)) => {
                let entries =
                    entries.iter().map(|(key, value)| (key.clone(), part(value, others.get(key))));
                entries.collect::<Map>().into()
            }
            _ => self.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expected_value_reaches_the_controller_but_no_output() {
        let result = Value::map([("stdout", Value::expected("stdout", "hunter2".into()))]);
        let received: Value = rmp_serde::from_slice(&rmp_serde::to_vec(&result).unwrap()).unwrap();
        assert!(received.is_identical(&result) && received.first_unknown() == Some("stdout"));
        assert_eq!(received.as_expected(), Value::map([("stdout", "hunter2".into())]));
        let json = serde_json::to_string(&received).unwrap();
        let outputs = format!("{received} {received:?} {} {json}", received.to_json());
        assert!(!outputs.contains("hunter2"), "{outputs}");
    }

    #[test]
    fn known_parts_stay_known_when_the_others_get_expectations() {
        let partial = Value::list([1.into(), Value::unknown("a"), Value::unknown("b")]);
        let expecting = partial.expecting(&Value::list([9.into(), 2.into(), Value::unknown("c")]));
        assert_eq!(expecting, partial);
        assert_eq!(expecting.as_expected(), Value::list([1.into(), 2.into(), Value::unknown("b")]));
    }
}

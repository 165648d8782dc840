//! The values that playbooks, templates, modules and results exchange: Python's data, plus
//! *unknown* and *secret*.

mod big_integer;
mod json;
pub mod private_keys;
mod python;
mod serialization;
mod string;
mod temporal;
mod unknown;

use crate::hash_map::IndexMap;
use indexmap::Equivalent;
pub use json::parse_json_lossless;
pub use python::{lines as python_lines, python_float, python_quoted};
use std::hash::{Hash, Hasher};
use std::sync::Arc;
pub use string::SharedStr;
pub use temporal::{TemporalKind, TemporalValue};
pub use unknown::UnknownValue;

/// A dictionary in insertion order; `map.get("name")` looks a string key up without allocating.
pub type Map = IndexMap<Value, Value>;

/// The placeholder for a value that is known only after apply.
pub const UNKNOWN_PLACEHOLDER: &str = "(known after apply)";

/// One value. Cloning is cheap: containers and strings are shared.
///
/// A `Value` is always data: nothing in it is ever rendered as a template again.
#[derive(Debug, Clone, Default)]
pub enum Value {
    /// `null`, Python's `None`.
    #[default]
    Null,
    /// A boolean.
    Bool(bool),
    /// An integer.
    Int(i64),
    /// An integer that does not fit in `Int`, as its decimal digits. Create it with `parse_integer`.
    BigInt(Arc<str>),
    /// A floating point number.
    Float(f64),
    /// A string.
    Str(SharedStr),
    /// A date, a time or a duration. Hosts receive it as a string.
    Temporal(Arc<TemporalValue>),
    /// A list.
    List(Arc<Vec<Value>>),
    /// A dictionary.
    Map(Arc<Map>),
    /// A value that exists only after apply.
    Unknown(UnknownValue),
    /// A value that must never be shown: it comes from a vault or a `no_log` task.
    Secret(Arc<SecretValue>),
}

/// The content of a secret. It dereferences to the value.
#[derive(Debug, Clone)]
pub struct SecretValue {
    value: Value,
    /// The ciphertext that it was decrypted from, if any.
    ciphertext: Option<Arc<str>>,
    /// The partly redacted form that may be displayed.
    redacted_form: Option<Arc<str>>,
    /// True if the value is only withheld from reports.
    is_withheld: bool,
}

/// The placeholder for a secret.
pub const SECRET_PLACEHOLDER: &str = "(sensitive)";

impl SecretValue {
    /// Returns the encrypted text that the secret was decrypted from, if any.
    pub fn ciphertext(&self) -> Option<&Arc<str>> {
        self.ciphertext.as_ref()
    }
    /// Returns the partly redacted text that may be displayed for the secret, if it has one.
    pub fn redacted_form(&self) -> Option<&Arc<str>> {
        self.redacted_form.as_ref()
    }
}

impl std::ops::Deref for SecretValue {
    type Target = Value;
    fn deref(&self) -> &Value {
        &self.value
    }
}

impl Value {
    /// Creates a string value.
    pub fn str(text: impl AsRef<str>) -> Value {
        Value::Str(text.as_ref().into())
    }

    /// Creates a value that is known only after apply, named after what it depends on.
    pub fn unknown(what: impl AsRef<str>) -> Value {
        Value::Unknown(UnknownValue::new(what.as_ref(), None))
    }

    /// Creates a list value.
    pub fn list(items: impl IntoIterator<Item = Value>) -> Value {
        Value::List(Arc::new(items.into_iter().collect()))
    }

    /// Creates a dictionary from pairs with string keys.
    pub fn map<K: AsRef<str>>(pairs: impl IntoIterator<Item = (K, Value)>) -> Value {
        Value::Map(Arc::new(pairs.into_iter().map(|(k, v)| (Value::str(k), v)).collect()))
    }

    /// Returns the string, if this is a string or a secret string. A date stands for its text.
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Value::Str(s) => Some(s),
            Value::Temporal(temporal) => Some(&temporal.text),
            Value::Secret(v) => v.as_str(),
            _ => None,
        }
    }

    /// Returns the text of a string, a date or a big integer that is not secret. Any of them may reveal a secret.
    pub fn scalar_text(&self) -> Option<&str> {
        match self {
            Value::Secret(_) => None,
            other => other.as_str().or(other.as_big_integer()),
        }
    }

    /// Returns the boolean, if this is one. For coercion, see [`Value::truthy`] and
    /// `arguments::FromValue`.
    pub fn as_bool(&self) -> Option<bool> {
        match self.reveal() {
            Value::Bool(b) => Some(*b),
            _ => None,
        }
    }

    /// Returns the integer, if this is one.
    pub fn as_int(&self) -> Option<i64> {
        match self.reveal() {
            Value::Int(i) => Some(*i),
            _ => None,
        }
    }

    /// Returns the items, if this is a list.
    pub fn as_list(&self) -> Option<&[Value]> {
        match self.reveal() {
            Value::List(l) => Some(l),
            _ => None,
        }
    }

    /// Returns the dictionary, if this is one.
    pub fn as_map(&self) -> Option<&Map> {
        match self.reveal() {
            Value::Map(m) => Some(m),
            _ => None,
        }
    }

    /// Returns the item with a string key, if this is a dictionary that has it.
    pub fn get(&self, key: &str) -> Option<&Value> {
        self.as_map().and_then(|m| m.get(key))
    }

    /// Returns the value inside a `Secret`, or the value itself.
    pub fn reveal(&self) -> &Value {
        match self {
            Value::Secret(v) => v.reveal(),
            v => v,
        }
    }

    /// Marks the value as secret, unless it already is.
    pub fn into_secret(self) -> Value {
        match self {
            Value::Secret(secret) if secret.is_withheld => secret.value.clone().into_secret(),
            Value::Secret(_) => self,
            value => Value::Secret(Arc::new(SecretValue {
                value,
                ciphertext: None,
                redacted_form: None,
                is_withheld: false,
            })),
        }
    }

    /// Marks the value as secret, with `text` as the partly redacted form that may be displayed.
    pub fn into_secret_shown_as(self, text: impl AsRef<str>) -> Value {
        Value::Secret(Arc::new(SecretValue {
            value: self.reveal().clone(),
            ciphertext: None,
            redacted_form: Some(text.as_ref().into()),
            is_withheld: false,
        }))
    }

    /// Marks the value as secret, and keeps the encrypted `text` that it was decrypted from.
    pub fn into_secret_with_ciphertext(self, text: Arc<str>) -> Value {
        Value::Secret(Arc::new(SecretValue {
            value: self.reveal().clone(),
            ciphertext: Some(text),
            redacted_form: None,
            is_withheld: false,
        }))
    }

    /// Returns the value withheld from reports, which display `shown` instead.
    /// `shown` must have as many lines as the value. A secret stays a secret.
    pub fn withheld(&self, shown: Option<String>) -> Value {
        Value::Secret(Arc::new(SecretValue {
            value: self.reveal().clone(),
            ciphertext: None,
            redacted_form: shown.map(Into::into),
            is_withheld: !self.disclosed().has_secret(),
        }))
    }

    /// Returns true if the value is withheld from reports, but is not a secret.
    pub fn is_withheld(&self) -> bool {
        matches!(self, Value::Secret(secret) if secret.is_withheld)
    }

    /// Returns the plain form of a withheld value. A secret stays a secret.
    pub fn disclosed(&self) -> &Value {
        if self.is_withheld() { self.reveal() } else { self }
    }

    /// Returns a plain string, or the partly redacted form of a secret or withheld string.
    pub fn displayable_text(&self) -> Option<&str> {
        match self {
            Value::Str(text) => Some(text),
            Value::Secret(secret) => secret.redacted_form.as_deref(),
            _ => None,
        }
    }

    /// Returns what the first unknown part of this value depends on; `None` if all of it is known.
    pub fn first_unknown(&self) -> Option<&str> {
        match self {
            Value::Unknown(what) => Some(what),
            Value::List(l) => l.iter().find_map(Value::first_unknown),
            Value::Map(m) => m.values().find_map(Value::first_unknown),
            Value::Secret(v) => v.first_unknown(),
            _ => None,
        }
    }

    /// Returns true if any part is secret.
    pub fn has_secret(&self) -> bool {
        match self {
            Value::Secret(_) => true,
            Value::List(l) => l.iter().any(Value::has_secret),
            Value::Map(m) => m.iter().any(|(k, v)| k.has_secret() || v.has_secret()),
            _ => false,
        }
    }

    /// Returns a copy that is safe to show, with every secret part replaced by `(sensitive)`, and
    /// without private keys.
    pub fn redacted(&self) -> Value {
        let value = if self.has_secret() { self.redacted_copy() } else { self.clone() };
        private_keys::redact_value(&value).unwrap_or(value)
    }

    /// Returns a deep copy with every secret replaced by `(sensitive)`.
    fn redacted_copy(&self) -> Value {
        match self {
            Value::Secret(_) => Value::str(SECRET_PLACEHOLDER),
            Value::List(l) => Value::list(l.iter().map(Value::redacted_copy)),
            Value::Map(m) => Value::Map(Arc::new(
                m.iter().map(|(k, v)| (k.redacted_copy(), v.redacted_copy())).collect(),
            )),
            v => v.clone(),
        }
    }

    /// Returns a copy without secret marks, to send to the host that needs the value.
    pub fn reveal_deep(&self) -> Value {
        match self {
            Value::Secret(v) => v.reveal_deep(),
            Value::List(l) => Value::list(l.iter().map(Value::reveal_deep)),
            Value::Map(m) => Value::Map(Arc::new(
                m.iter().map(|(k, v)| (k.reveal_deep(), v.reveal_deep())).collect(),
            )),
            v => v.clone(),
        }
    }

    /// Returns the value's truthiness as in Python: empty values, zero and null are false.
    pub fn truthy(&self) -> bool {
        match self.reveal() {
            Value::Null | Value::Unknown(_) => false,
            Value::Bool(b) => *b,
            Value::Int(i) => *i != 0,
            Value::Float(f) => *f != 0.0,
            Value::Str(s) => !s.is_empty(),
            Value::List(l) => !l.is_empty(),
            Value::Map(m) => !m.is_empty(),
            Value::BigInt(_) | Value::Temporal(_) | Value::Secret(_) => true,
        }
    }

    /// Returns the type name for messages: `string`, `list`, …
    pub fn type_name(&self) -> &'static str {
        match self.reveal() {
            Value::Null => "null",
            Value::Bool(_) => "boolean",
            Value::Int(_) | Value::BigInt(_) => "integer",
            Value::Float(_) => "number",
            Value::Str(_) | Value::Temporal(_) => "string",
            Value::List(_) => "list",
            Value::Map(_) => "dictionary",
            Value::Unknown(_) => "unknown",
            Value::Secret(_) => "secret",
        }
    }

    /// Parses JSON text. Integers of any size stay exact.
    ///
    /// # Errors
    /// The text is not valid JSON.
    pub fn parse_json(text: &str) -> Result<Value, serde_json::Error> {
        json::parse(text)
    }

    /// Converts from JSON. Numbers beyond 64 bits become floats.
    pub fn from_json(json: &serde_json::Value) -> Value {
        use serde_json::Value as J;
        match json {
            J::Null => Value::Null,
            J::Bool(b) => Value::Bool(*b),
            J::Number(n) => {
                let integer = n.as_i64().map(Value::Int).or_else(|| n.as_u64().map(Value::from));
                integer.unwrap_or_else(|| Value::Float(n.as_f64().unwrap_or(f64::NAN)))
            }
            J::String(s) => Value::str(s),
            J::Array(a) => Value::list(a.iter().map(Value::from_json)),
            J::Object(o) => Value::map(o.iter().map(|(k, v)| (k, Value::from_json(v)))),
        }
    }

    /// Converts to JSON for output. Unknown and secret parts become their placeholders, and keys
    /// become strings. So do integers beyond 64 bits, which [`Value::exact_json`] keeps.
    pub fn to_json(&self) -> serde_json::Value {
        use serde_json::Value as J;
        match self {
            Value::Null => J::Null,
            Value::Bool(b) => J::Bool(*b),
            Value::Int(i) => J::from(*i),
            Value::Float(f) => serde_json::Number::from_f64(*f).map_or(J::Null, J::Number),
            Value::BigInt(digits) => {
                digits.parse::<u64>().map_or_else(|_| J::from(&**digits), J::from)
            }
            Value::Str(s) => J::from(&**s),
            Value::Temporal(temporal) => J::from(&*temporal.text),
            Value::List(l) => J::Array(l.iter().map(Value::to_json).collect()),
            Value::Map(m) => {
                J::Object(m.iter().map(|(k, v)| (k.to_string(), v.to_json())).collect())
            }
            Value::Unknown(_) => J::String(UNKNOWN_PLACEHOLDER.into()),
            Value::Secret(_) => J::String(SECRET_PLACEHOLDER.into()),
        }
    }
}

/// Equality as in Python: `1 == 1.0 == True`. Secrets compare by their content, and unknowns by
/// name.
impl PartialEq for Value {
    fn eq(&self, other: &Value) -> bool {
        match (self.reveal(), other.reveal()) {
            (Value::Null, Value::Null) => true,
            (Value::Int(a), Value::Int(b)) => a == b,
            (Value::BigInt(a), Value::BigInt(b)) => a == b,
            (Value::Str(a), Value::Str(b)) => a == b,
            (a @ (Value::Str(_) | Value::Temporal(_)), b) => a.as_str() == b.as_str(),
            (Value::List(a), Value::List(b)) => a == b,
            (Value::Map(a), Value::Map(b)) => a == b,
            (Value::Unknown(a), Value::Unknown(b)) => **a == **b,
            (Value::Float(a), Value::Float(b)) => a.to_bits() == b.to_bits() || a == b,
            (a, b) => match (a.as_number(), b.as_number()) {
                (Some(x), Some(y)) => x == y,
                _ => false,
            },
        }
    }
}

impl Eq for Value {}

impl Value {
    /// Returns true if the values are indistinguishable. In contrast, `==` treats `1`, `1.0` and
    /// `true` as equal, and a secret as equal to its content.
    pub fn is_identical(&self, other: &Value) -> bool {
        match (self, other) {
            (Value::Null, Value::Null) => true,
            (Value::Bool(a), Value::Bool(b)) => a == b,
            (Value::Int(a), Value::Int(b)) => a == b,
            (Value::Float(a), Value::Float(b)) => a.to_bits() == b.to_bits(),
            (Value::BigInt(a), Value::BigInt(b)) => a == b,
            (Value::Str(a), Value::Str(b)) => a == b && a.is_verbatim() == b.is_verbatim(),
            (Value::Temporal(a), Value::Temporal(b)) => a == b,
            (Value::Unknown(a), Value::Unknown(b)) => a.is_identical(b),
            (Value::List(a), Value::List(b)) => {
                Arc::ptr_eq(a, b)
                    || a.len() == b.len() && a.iter().zip(b.iter()).all(|(a, b)| a.is_identical(b))
            }
            (Value::Map(a), Value::Map(b)) => {
                let same = |((key, a), (other, b)): ((&Value, &Value), (&Value, &Value))| {
                    key.is_identical(other) && a.is_identical(b)
                };
                Arc::ptr_eq(a, b) || a.len() == b.len() && a.iter().zip(b.iter()).all(same)
            }
            (Value::Secret(a), Value::Secret(b)) => {
                a.ciphertext == b.ciphertext && a.value.is_identical(&b.value)
            }
            _ => false,
        }
    }
}

impl Value {
    fn as_number(&self) -> Option<f64> {
        match self {
            Value::Bool(b) => Some(f64::from(u8::from(*b))),
            Value::Int(i) => Some(*i as f64),
            Value::Float(f) => Some(*f),
            _ => None,
        }
    }
}

impl Hash for Value {
    fn hash<H: Hasher>(&self, state: &mut H) {
        match self.reveal() {
            // Hash like `str`, so that `map.get("name")` finds it.
            Value::Str(s) => s.hash(state),
            Value::Temporal(temporal) => temporal.text.hash(state),
            Value::BigInt(digits) => digits.hash(state),
            Value::List(l) => l.hash(state),
            Value::Map(m) => m.len().hash(state),
            Value::Unknown(what) => (**what).hash(state),
            Value::Null | Value::Secret(_) => 0u8.hash(state),
            v => v.as_number().map(|x| if x == 0.0 { 0 } else { x.to_bits() }).hash(state),
        }
    }
}

impl Equivalent<Value> for str {
    fn equivalent(&self, key: &Value) -> bool {
        key.as_str() == Some(self)
    }
}

impl From<bool> for Value {
    fn from(b: bool) -> Value {
        Value::Bool(b)
    }
}
impl From<i64> for Value {
    fn from(i: i64) -> Value {
        Value::Int(i)
    }
}
impl From<i32> for Value {
    fn from(i: i32) -> Value {
        Value::Int(i.into())
    }
}
impl From<u32> for Value {
    fn from(i: u32) -> Value {
        Value::Int(i.into())
    }
}
impl From<u64> for Value {
    fn from(i: u64) -> Value {
        i64::try_from(i)
            .map_or_else(|_| Value::parse_integer(&i.to_string()).unwrap_or_default(), Value::Int)
    }
}
impl From<usize> for Value {
    fn from(i: usize) -> Value {
        Value::from(i as u64)
    }
}
impl From<f64> for Value {
    fn from(f: f64) -> Value {
        Value::Float(f)
    }
}
impl From<&str> for Value {
    fn from(s: &str) -> Value {
        Value::str(s)
    }
}
impl From<String> for Value {
    fn from(s: String) -> Value {
        Value::Str(s.into())
    }
}
impl From<Map> for Value {
    fn from(m: Map) -> Value {
        Value::Map(Arc::new(m))
    }
}
impl<T: Into<Value>> From<Option<T>> for Value {
    fn from(o: Option<T>) -> Value {
        o.map_or(Value::Null, Into::into)
    }
}
impl<T: Into<Value>> From<Vec<T>> for Value {
    fn from(v: Vec<T>) -> Value {
        Value::list(v.into_iter().map(Into::into))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_keys_are_found_without_allocating() {
        let v = Value::map([("a", Value::Int(1))]);
        assert_eq!(v.get("a"), Some(&Value::Int(1)));
    }

    #[test]
    fn numbers_compare_as_in_python() {
        assert_eq!(Value::Int(1), Value::Bool(true));
        assert_eq!(Value::Float(1.0), Value::Int(1));
        assert_ne!(Value::str("1"), Value::Int(1));
    }

    #[test]
    fn displays_as_in_python() {
        let v =
            Value::list([Value::str("it's"), Value::Null, Value::Bool(true), Value::Float(1e20)]);
        assert_eq!(v.to_string(), r#"["it's", None, True, 1e+20]"#);
    }

    #[test]
    fn unknown_and_secret_values_round_trip() {
        let v = Value::list([Value::unknown("r.stdout"), Value::str("x").into_secret()]);
        let bytes = rmp_serde::to_vec_named(&v).expect("encodes");
        let back: Value = rmp_serde::from_slice(&bytes).expect("decodes");
        assert_eq!(back.first_unknown(), Some("r.stdout"));
        assert!(back.has_secret());
        assert_eq!(v.redacted().to_string(), "[(known after apply), '(sensitive)']");
    }
}

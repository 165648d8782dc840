//! Reads and writes JSON with integers beyond 64 bits, such as those in keys and certificates.

use super::Value;
use serde::{Serialize, Serializer};
use serde_json::value::RawValue;
use std::borrow::Cow;

/// Parses JSON text. Integers beyond 64 bits become strings of their digits.
///
/// # Errors
/// The text is not valid JSON.
pub fn parse_json_lossless(text: &str) -> Result<serde_json::Value, serde_json::Error> {
    serde_json::from_str(&quote_big_integers(text, ""))
}

/// Serialises a value like [`Value::to_json`], but with integers of any size. Only for `serde_json`'s writers.
struct ExactJson<'a>(&'a Value);

impl Serialize for ExactJson<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::BigInt(digits) => RawValue::from_string(digits.to_string())
                .map_err(serde::ser::Error::custom)?
                .serialize(serializer),
            Value::List(items) => serializer.collect_seq(items.iter().map(ExactJson)),
            Value::Map(map) => serializer
                .collect_map(map.iter().map(|(key, item)| (key.to_string(), ExactJson(item)))),
            other => other.to_json().serialize(serializer),
        }
    }
}

impl Value {
    /// Returns the value for a JSON writer. Unlike with [`Value::to_json`], integers of any size stay numbers.
    pub fn exact_json(&self) -> impl Serialize {
        ExactJson(self)
    }

    /// Returns [`Value::exact_json`] as compact text.
    pub fn to_json_text(&self) -> String {
        // Every key is a string, and writing to memory cannot fail.
        serde_json::to_string(&ExactJson(self)).unwrap_or_default()
    }
}

/// Prefixes the digits of a big integer while it passes through the JSON parser as a string.
const INTEGER_TAG: &str = "\0integer";
const INTEGER_TAG_AS_JSON: &str = "\\u0000integer";

/// Parses JSON text into a value in which integers of any size are integers.
pub(super) fn parse(text: &str) -> Result<Value, serde_json::Error> {
    let tagged = quote_big_integers(text, INTEGER_TAG_AS_JSON);
    let value = Value::from_json(&serde_json::from_str(&tagged)?);
    Ok(if tagged.len() == text.len() { value } else { restore_integers(&value) })
}

fn restore_integers(value: &Value) -> Value {
    match value {
        Value::Str(text) => text.strip_prefix(INTEGER_TAG).map_or_else(
            || value.clone(),
            |digits| Value::parse_integer(digits).unwrap_or(digits.into()),
        ),
        Value::List(items) => Value::list(items.iter().map(restore_integers)),
        Value::Map(map) => map
            .iter()
            .map(|(key, item)| (key.clone(), restore_integers(item)))
            .collect::<super::Map>()
            .into(),
        other => other.clone(),
    }
}

/// An integer with up to this many digits always fits in 64 bits.
const MAX_SAFE_DIGITS: usize = 18;

/// Rewrites each integer beyond 64 bits as a string of `prefix` and its digits. The JSON parser
/// would round it to a float.
fn quote_big_integers<'t>(text: &'t str, prefix: &str) -> Cow<'t, str> {
    let bytes = text.as_bytes();
    let (mut out, mut copied, mut at) = (String::new(), 0, 0);
    while at < bytes.len() {
        if bytes[at] == b'"' {
            at += 1;
            while at < bytes.len() && bytes[at] != b'"' {
                at += if bytes[at] == b'\\' { 2 } else { 1 };
            }
        } else if bytes[at] == b'-' || bytes[at].is_ascii_digit() {
            let length = bytes[at..]
                .iter()
                .take_while(|b| b.is_ascii_digit() || b"+-.eE".contains(b))
                .count();
            let number = &text[at..at + length];
            if length > MAX_SAFE_DIGITS
                && number.bytes().all(|b| b == b'-' || b.is_ascii_digit())
                && number.parse::<i64>().is_err()
            {
                out += &text[copied..at];
                out += &format!("\"{prefix}{number}\"");
                copied = at + length;
            }
            at += length - 1;
        }
        at += 1;
    }
    if copied == 0 { Cow::Borrowed(text) } else { Cow::Owned(out + &text[copied..]) }
}

#[cfg(test)]
mod tests {
    use super::quote_big_integers;

    #[test]
    fn only_unrepresentable_numbers_are_quoted() {
        for (text, wanted) in [
            (
                r#"{"a": 12345678901234567890123, "b": [-9223372036854775808]}"#,
                r#"{"a": "12345678901234567890123", "b": [-9223372036854775808]}"#,
            ),
            (
                r#"["\\\"12345678901234567890123", 1.00000000000000000000001, 1e300]"#,
                r#"["\\\"12345678901234567890123", 1.00000000000000000000001, 1e300]"#,
            ),
            ("99999999999999999999", "\"99999999999999999999\""),
        ] {
            assert_eq!(quote_big_integers(text, ""), wanted);
        }
    }
}

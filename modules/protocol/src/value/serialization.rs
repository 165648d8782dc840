//! Serialises values as MessagePack and JSON, with marker keys for unknown and secret values.

use super::{Map, UnknownValue, Value};
use serde::de::{self, MapAccess, SeqAccess, Visitor};
use serde::ser::{SerializeMap, SerializeSeq};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;
use std::sync::Arc;

/// Keys that mark unknown and secret values on the wire. No key in a playbook starts with NUL.
const UNKNOWN_KEY: &str = "\0unknown";
/// The key of the value that is expected for an unknown one. It precedes the unknown value's key.
const EXPECTED_KEY: &str = "\0expected";
const SECRET_KEY: &str = "\0secret";
const WITHHELD_KEY: &str = "\0withheld";
/// The key of a secret's displayable form. It precedes the secret's key.
const REDACTED_FORM_KEY: &str = "\0shown";
/// The key that marks the digits of an integer beyond 64 bits.
const INTEGER_KEY: &str = "\0integer";

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        match self {
            Value::Null => s.serialize_unit(),
            Value::Bool(b) => s.serialize_bool(*b),
            Value::Int(i) => s.serialize_i64(*i),
            Value::Float(f) => s.serialize_f64(*f),
            Value::BigInt(digits) if s.is_human_readable() => s.serialize_str(digits),
            Value::BigInt(digits) => {
                let mut map = s.serialize_map(Some(1))?;
                map.serialize_entry(INTEGER_KEY, digits.as_ref())?;
                map.end()
            }
            Value::Str(t) => s.serialize_str(t),
            Value::Temporal(temporal) => s.serialize_str(&temporal.text),
            Value::List(l) => {
                let mut seq = s.serialize_seq(Some(l.len()))?;
                for v in l.iter() {
                    seq.serialize_element(v)?;
                }
                seq.end()
            }
            Value::Map(m) => {
                let mut map = s.serialize_map(Some(m.len()))?;
                for (k, v) in m.iter() {
                    map.serialize_entry(k, v)?;
                }
                map.end()
            }
            Value::Unknown(what) => {
                let expected = what.expected().filter(|_| !s.is_human_readable());
                let mut map = s.serialize_map(Some(1 + usize::from(expected.is_some())))?;
                if let Some(expected) = expected {
                    map.serialize_entry(EXPECTED_KEY, expected)?;
                }
                map.serialize_entry(UNKNOWN_KEY, &**what)?;
                map.end()
            }
            // Human-readable formats are output, not the wire, so secrets are redacted.
            Value::Secret(_) if s.is_human_readable() => s.serialize_str("(sensitive)"),
            Value::Secret(v) => {
                let mut map =
                    s.serialize_map(Some(1 + usize::from(v.redacted_form().is_some())))?;
                if let Some(redacted_form) = v.redacted_form() {
                    map.serialize_entry(REDACTED_FORM_KEY, redacted_form.as_ref())?;
                }
                let key = if self.is_withheld() { WITHHELD_KEY } else { SECRET_KEY };
                map.serialize_entry(key, v.reveal())?;
                map.end()
            }
        }
    }
}

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Value, D::Error> {
        struct ValueVisitor;
        impl<'de> Visitor<'de> for ValueVisitor {
            type Value = Value;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a value")
            }
            fn visit_unit<E>(self) -> Result<Value, E> {
                Ok(Value::Null)
            }
            fn visit_none<E>(self) -> Result<Value, E> {
                Ok(Value::Null)
            }
            fn visit_some<D: Deserializer<'de>>(self, d: D) -> Result<Value, D::Error> {
                Value::deserialize(d)
            }
            fn visit_bool<E>(self, b: bool) -> Result<Value, E> {
                Ok(Value::Bool(b))
            }
            fn visit_i64<E>(self, i: i64) -> Result<Value, E> {
                Ok(Value::Int(i))
            }
            fn visit_u64<E>(self, i: u64) -> Result<Value, E> {
                Ok(Value::from(i))
            }
            fn visit_f64<E>(self, x: f64) -> Result<Value, E> {
                Ok(Value::Float(x))
            }
            fn visit_str<E>(self, s: &str) -> Result<Value, E> {
                Ok(Value::str(s))
            }
            fn visit_bytes<E: de::Error>(self, b: &[u8]) -> Result<Value, E> {
                Ok(Value::str(crate::byte_text::decode_lossless(b)))
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Value, A::Error> {
                let mut items = Vec::new();
                while let Some(v) = seq.next_element()? {
                    items.push(v);
                }
                Ok(Value::list(items))
            }
            fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
                let (mut map, mut redacted_form, mut expected) = (Map::default(), None, None);
                while let Some((k, v)) = access.next_entry::<Value, Value>()? {
                    match k.as_str() {
                        Some(EXPECTED_KEY) => expected = Some(v),
                        Some(UNKNOWN_KEY) => {
                            let label = v.as_str().unwrap_or_default();
                            return Ok(Value::Unknown(UnknownValue::new(label, expected)));
                        }
                        Some(INTEGER_KEY) => {
                            return Ok(v.as_str().and_then(Value::parse_integer).unwrap_or(v));
                        }
                        Some(REDACTED_FORM_KEY) => redacted_form = Some(v),
                        Some(WITHHELD_KEY) => {
                            return Ok(v.withheld(redacted_form.as_ref().map(Value::to_string)));
                        }
                        Some(SECRET_KEY) => {
                            return Ok(match redacted_form.as_ref().and_then(Value::as_str) {
                                Some(redacted_form) => v.into_secret_shown_as(redacted_form),
                                None => v.into_secret(),
                            });
                        }
                        _ => drop(map.insert(k, v)),
                    }
                }
                Ok(Value::Map(Arc::new(map)))
            }
        }
        d.deserialize_any(ValueVisitor)
    }
}

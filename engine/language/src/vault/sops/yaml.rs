//! Reads YAML as SOPS does. To SOPS, `<<` is an ordinary key, which is part of the authenticated
//! path of the values below it, and scalars have the types of YAML 1.2.

use crate::source::Source;
use libyaml_safer::{EventData, Parser, ScalarStyle};
use protocol::byte_text;
use protocol::value::{Map, Value};

/// Parses all documents in a source, or returns the reason why that is impossible.
pub(super) fn documents(source: &Source) -> Result<Vec<Value>, String> {
    // The main parser has better messages, and limits the depth.
    crate::yaml::parse(source).map_err(|error| error.summary.clone())?;
    let text = format!("{}\n", source.text().strip_suffix('\n').unwrap_or(source.text()));
    let mut bytes = text.as_bytes();
    let mut parser = Parser::new();
    parser.set_input_string(&mut bytes);
    // The items of the collections that are open, outermost first. Keys and values alternate.
    let mut outer: Vec<Vec<Value>> = Vec::new();
    let mut items: Vec<Value> = Vec::new();
    loop {
        let event = parser.parse().map_err(|error| error.to_string())?.data;
        let finished = match event {
            EventData::StreamEnd => return Ok(items),
            EventData::Alias { .. } => {
                return Err("it has a YAML alias, which SOPS never writes".into());
            }
            EventData::Scalar { value, style: ScalarStyle::Plain, .. } => plain_scalar(value),
            EventData::Scalar { value, .. } => Value::from(byte_text::escape_private_use(value)),
            EventData::SequenceStart { .. } | EventData::MappingStart { .. } => {
                outer.push(std::mem::take(&mut items));
                continue;
            }
            EventData::SequenceEnd => {
                Value::list(std::mem::replace(&mut items, outer.pop().unwrap_or_default()))
            }
            EventData::MappingEnd => {
                let mut flat =
                    std::mem::replace(&mut items, outer.pop().unwrap_or_default()).into_iter();
                let pairs: Map = std::iter::from_fn(|| flat.next().zip(flat.next())).collect();
                Value::from(pairs)
            }
            _ => continue,
        };
        items.push(finished);
    }
}

/// Returns the value of an unquoted scalar, in the canonical forms that SOPS writes.
fn plain_scalar(text: String) -> Value {
    let is_numeric = text.trim_start_matches('-').starts_with(|c: char| c.is_ascii_digit());
    let number = || Value::parse_integer(&text).or_else(|| text.parse().ok().map(Value::Float));
    let typed = match text.as_str() {
        "" | "~" | "null" => Some(Value::Null),
        "true" | "True" => Some(Value::Bool(true)),
        "false" | "False" => Some(Value::Bool(false)),
        _ if is_numeric => number(),
        _ => None,
    };
    typed.unwrap_or_else(|| Value::from(byte_text::escape_private_use(text)))
}

/// Applies the merge keys in a decrypted document, as a YAML parser would.
pub(super) fn apply_merge_keys(value: &Value) -> Value {
    match value {
        Value::List(items) => Value::list(items.iter().map(apply_merge_keys)),
        Value::Map(pairs) => {
            let mut merged = Map::default();
            let bases = match value.get("<<").map(apply_merge_keys) {
                Some(Value::List(bases)) => bases.to_vec(),
                other => other.into_iter().collect(),
            };
            // Earlier bases override later ones.
            for base in bases.iter().rev().filter_map(Value::as_map) {
                merged.extend(base.clone());
            }
            for (key, item) in pairs.iter().filter(|(key, _)| key.as_str() != Some("<<")) {
                merged.insert(key.clone(), apply_merge_keys(item));
            }
            Value::from(merged)
        }
        other => other.clone(),
    }
}

//! The protocol between the engine and Python: one JSON array per line. Dictionaries are encoded as
//! lists of pairs so that keys keep their types.

use super::unknowns::blocking_unknown;
use super::{ActionOperation, Argument, Kind, Plugin, PluginRequest};
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};
use std::path::Path;

/// Builds the request for the plugin names that a file defines.
pub(super) fn names_request(kind: Kind, path: &Path) -> Json {
    json!(["names", kind.as_str(), path.to_string_lossy()])
}

/// Builds the request that loads an action plugin and forks the process.
pub(super) fn fork_request(path: &Path) -> Json {
    json!(["fork", Kind::Action.as_str(), path.to_string_lossy()])
}

/// Builds the request that runs a vars plugin.
pub(super) fn vars_request(path: &Path, query: &Value) -> Json {
    json!(["call", "vars", path.to_string_lossy(), "", [], encode_value(query)])
}

/// Builds the request that runs a plugin with these arguments.
pub(super) fn call_request(
    plugin: &Plugin,
    args: &[Argument],
    kwargs: &[(String, Argument)],
) -> Json {
    let args = args.iter().map(encode_argument).collect();
    let kwargs =
        kwargs.iter().map(|(name, value)| pair(name.as_str().into(), encode_argument(value)));
    Json::Array(vec![
        "call".into(),
        plugin.kind.as_str().into(),
        plugin.path.to_string_lossy().into(),
        plugin.name.as_str().into(),
        args,
        tagged("map", kwargs.collect()),
    ])
}

/// Encodes the reply to a plugin's request: a value, "missing" or an error.
pub(super) fn encode_reply(reply: &Result<Option<Value>, String>) -> Json {
    match reply {
        Ok(Some(value)) => pair("answer".into(), encode_value(value)),
        Ok(None) => json!(["missing"]),
        Err(error_text) => json!(["error", error_text]),
    }
}

/// A message from the Python process.
pub(super) enum HelperMessage {
    Value(Value),
    Error {
        summary: String,
        line: Option<i64>,
    },
    Request(PluginRequest),
    /// A request for the file of the module with this name.
    FindModule(String),
    /// A request for the file of the user's lookup with this name.
    FindLookup(String),
}

/// Parses a line from the Python process; `None` if it is not a valid message.
pub(super) fn parse_message(line: &str) -> Option<HelperMessage> {
    let message: Json = protocol::value::parse_json_lossless(line).ok()?;
    let parts: Vec<Value> = message.as_array()?.iter().map(decode_value).collect();
    let text = |index: usize| parts.get(index).and_then(Value::as_str).map(str::to_owned);
    let list =
        |index: usize| parts.get(index).and_then(Value::as_list).unwrap_or_default().to_vec();
    Some(match (text(0)?.as_str(), text(1).as_deref()) {
        ("value", _) => HelperMessage::Value(parts.into_iter().nth(1)?),
        ("error", error_text) => HelperMessage::Error {
            summary: error_text?.to_owned(),
            line: parts.get(2).and_then(Value::as_int),
        },
        ("ask", Some("variable")) => HelperMessage::Request(PluginRequest::Variable(list(2))),
        ("ask", Some("names")) => HelperMessage::Request(PluginRequest::Names(list(2))),
        ("ask", Some("folders")) => HelperMessage::Request(PluginRequest::Folders(text(2)?)),
        ("ask", Some("module_file")) => HelperMessage::FindModule(text(2)?),
        ("ask", Some("lookup_file")) => HelperMessage::FindLookup(text(2)?),
        ("ask", Some("render")) => HelperMessage::Request(PluginRequest::Render(
            text(2)?,
            string_keyed_entries(parts.get(3)?)?,
            string_keyed_entries(parts.get(4)?)?,
        )),
        ("ask", Some("action")) => HelperMessage::Request(PluginRequest::Work(
            ActionOperation::Action(text(2)?),
            parts.get(3)?.as_map()?.clone(),
        )),
        ("ask", Some("module")) => HelperMessage::Request(PluginRequest::Work(
            ActionOperation::Module(text(2)?),
            parts.get(3)?.as_map()?.clone(),
        )),
        ("ask", Some("line")) => HelperMessage::Request(PluginRequest::Work(
            ActionOperation::Line,
            parts.get(2)?.as_map()?.clone(),
        )),
        ("ask", Some(word)) => {
            let kind = Kind::ALL.into_iter().find(|kind| kind.as_str() == word)?;
            HelperMessage::Request(PluginRequest::Call(
                kind,
                text(2)?,
                list(3),
                string_keyed_entries(parts.get(4)?)?,
            ))
        }
        _ => return None,
    })
}

/// Returns a dictionary's entries with their keys as strings; `None` for any other value.
fn string_keyed_entries(value: &Value) -> Option<Vec<(String, Value)>> {
    Some(value.as_map()?.iter().map(|(name, value)| (name.to_string(), value.clone())).collect())
}

// `json!` would copy the nested values, at every level.
fn pair(first: Json, second: Json) -> Json {
    Json::Array(vec![first, second])
}

fn tagged(tag: &str, content: Json) -> Json {
    Json::Object([(tag.to_owned(), content)].into_iter().collect())
}

fn encode_argument(argument: &Argument) -> Json {
    match argument {
        Argument::Data(value) => encode_value(value),
        Argument::View(path) => tagged("view", path.iter().map(encode_value).collect()),
        Argument::List(items) => items.iter().map(encode_argument).collect(),
        Argument::Undefined => tagged("undefined", super::UNDEFINED_ARGUMENT_ERROR.into()),
    }
}

/// Encodes a value as JSON for Python, with secrets revealed, and dictionaries and non-finite
/// floats as tagged objects.
fn encode_value(value: &Value) -> Json {
    match value.reveal() {
        Value::List(items) => items.iter().map(encode_value).collect(),
        Value::Map(map) => encode_map(map),
        Value::Float(number) if !number.is_finite() => json!({"float": number.to_string()}),
        plain => plain.to_json(),
    }
}

/// Encodes a dictionary. If it has unknown entries, it is tagged `partial` instead of `map`.
fn encode_map(map: &Map) -> Json {
    let mut tag = "map";
    let mut pairs = Vec::with_capacity(map.len());
    for (key, value) in map {
        let encoded = match blocking_unknown(value) {
            Some(label) => {
                tag = "partial";
                tagged("unknown", label.into())
            }
            None => encode_value(value),
        };
        pairs.push(pair(encode_value(key), encoded));
    }
    tagged(tag, Json::Array(pairs))
}

/// Decodes JSON from Python to a value: the inverse of `encode_value`.
fn decode_value(json: &Json) -> Value {
    match json {
        Json::Array(items) => Value::list(items.iter().map(decode_value)),
        Json::Object(tagged) if tagged.contains_key("secret") => {
            decode_value(&tagged["secret"]).into_secret()
        }
        Json::Object(tagged) if tagged.contains_key("unknown") => {
            Value::unknown(tagged["unknown"].as_str().unwrap_or_default())
        }
        Json::Object(tagged) => match (
            tagged.get("map").and_then(Json::as_array),
            tagged.get("float").and_then(Json::as_str),
        ) {
            (Some(pairs), _) => {
                let pair =
                    |pair: &Json| Some((decode_value(pair.get(0)?), decode_value(pair.get(1)?)));
                Value::from(pairs.iter().filter_map(pair).collect::<Map>())
            }
            (None, number) => {
                Value::Float(number.and_then(|text| text.parse().ok()).unwrap_or(f64::NAN))
            }
        },
        plain => Value::from_json(plain),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_keep_their_types() {
        let map = Map::from_iter([
            (Value::Int(1), Value::list([Value::Null, Value::Float(f64::INFINITY)])),
            ("a".into(), Value::Bool(true)),
        ]);
        let value = Value::from(map);
        assert_eq!(decode_value(&encode_value(&value)), value);
        assert_eq!(
            encode_value(&Value::str("x").into_secret()),
            json!("x"),
            "plugins see what secrets say"
        );
    }
}

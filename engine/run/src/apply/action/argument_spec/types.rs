//! Type conversion for argument specs, following the rules of Ansible's modules.

use protocol::arguments::FromValue;
use protocol::value::{Map, Value};

/// Returns a value's type name as it appears in Ansible's messages.
pub(crate) fn python_type_name(value: &Value) -> String {
    let tagged = match value.reveal() {
        Value::Null => return "<class 'NoneType'>".into(),
        Value::Bool(_) => return "<class 'bool'>".into(),
        Value::Int(_) | Value::BigInt(_) => "Int",
        Value::Float(_) => "Float",
        Value::List(_) => "List",
        Value::Map(_) => "Dict",
        Value::Str(_) | Value::Temporal(_) | Value::Unknown(_) | Value::Secret(_) => "Str",
    };
    format!("<class 'ansible.module_utils._internal._datatag._AnsibleTagged{tagged}'>")
}

/// Converts a value to the given type, or returns an error message.
pub(crate) fn convert(expected_type: &str, value: &Value) -> Result<Value, String> {
    let conversion_error =
        |type_name: &str| format!("{} cannot be converted to {type_name}", python_type_name(value));
    match expected_type {
        "str" | "path" | "raw" => Ok(match (expected_type, value.reveal()) {
            ("raw", _) | (_, Value::Null | Value::Str(_) | Value::Temporal(_)) => value.clone(),
            _ => Value::from(value.to_string()),
        }),
        "int" => to_int(value),
        "float" => to_float(value).ok_or_else(|| conversion_error("a float")),
        "bool" => match value.reveal() {
            Value::Bool(_) => Ok(value.clone()),
            Value::Null | Value::List(_) | Value::Map(_) => Err(conversion_error("a bool")),
            _ => {
                bool::from_value(value).map(Value::Bool).map_err(|_| invalid_boolean_message(value))
            }
        },
        "list" => to_list(value).ok_or_else(|| conversion_error("a list")),
        "dict" => to_dict(value, &conversion_error("a dict")),
        "bytes" => check_size(value).ok_or_else(|| conversion_error("a Byte value")),
        "bits" => check_size(value).ok_or_else(|| conversion_error("a Bit value")),
        "json" | "jsonarg" => match value.reveal() {
            Value::Str(_) => Ok(value.clone()),
            Value::List(_) | Value::Map(_) => Ok(value.to_json_text().into()),
            _ if expected_type == "jsonarg" => Ok(value.clone()),
            _ => Err(conversion_error("a json string")),
        },
        _ => Err("'NoneType' object is not callable".into()),
    }
}

/// Returns Ansible's error message for a value that is not a valid boolean.
fn invalid_boolean_message(value: &Value) -> String {
    let valid_booleans =
        "'y', 1, '0', 'on', 'false', 0, 'off', 'f', 'no', 'true', 't', 'n', 'yes', '1'";
    format!("The value '{value}' is not a valid boolean. Valid booleans include: {valid_booleans}")
}

/// Converts a boolean, a whole float or a numeric string to an integer, or returns Ansible's error
/// message.
fn to_int(value: &Value) -> Result<Value, String> {
    let converted = match value.reveal() {
        Value::Int(_) | Value::BigInt(_) => return Ok(value.clone()),
        Value::Bool(b) => Some(i64::from(*b)),
        Value::Float(f) if f.fract() == 0.0 => Some(*f as i64),
        Value::Str(text) => {
            let text = text.trim();
            text.parse()
                .ok()
                .or_else(|| text.parse::<f64>().ok().filter(|f| f.fract() == 0.0).map(|f| f as i64))
        }
        _ => None,
    };
    let quoted = match value.reveal() {
        Value::Str(text) => protocol::value::python_quoted(text),
        other => other.to_string(),
    };
    let value_repr = if matches!(value.reveal(), Value::Null) { "None".to_owned() } else { quoted };
    converted
        .map(Value::Int)
        .ok_or_else(|| format!("\"{value_repr}\" cannot be converted to an int"))
}

/// Converts a number, boolean or numeric string to a float.
fn to_float(value: &Value) -> Option<Value> {
    match value.reveal() {
        Value::Float(_) => Some(value.clone()),
        Value::Int(i) => Some(Value::Float(*i as f64)),
        Value::BigInt(digits) => digits.parse().ok().map(Value::Float),
        Value::Bool(b) => Some(Value::Float(f64::from(u8::from(*b)))),
        Value::Str(text) => text.trim().parse().ok().map(Value::Float),
        _ => None,
    }
}

/// Converts a value to a list: a string is split at commas, and a number becomes a list of one
/// string.
fn to_list(value: &Value) -> Option<Value> {
    match value.reveal() {
        Value::List(_) => Some(value.clone()),
        Value::Str(text) => Some(Value::list(text.split(',').map(|part| Value::str(part.trim())))),
        Value::Int(_) | Value::BigInt(_) | Value::Float(_) => {
            Some(Value::list([Value::from(value.to_string())]))
        }
        _ => None,
    }
}

/// Converts a dictionary, a JSON string or `key=value` pairs to a dictionary.
fn to_dict(value: &Value, conversion_error: &str) -> Result<Value, String> {
    let parse_error = || "dictionary requested, could not parse JSON or key=value".to_owned();
    match value.reveal() {
        Value::Map(_) => Ok(value.reveal().clone()),
        Value::Str(text) if text.trim_start().starts_with('{') => {
            match serde_json::from_str::<serde_json::Value>(text) {
                Ok(json @ serde_json::Value::Object(_)) => Ok(Value::from_json(&json)),
                _ => Err("unable to evaluate string as dictionary".into()),
            }
        }
        Value::Str(text) if text.contains('=') => {
            let words = text.split([',', ' ']).map(str::trim).filter(|w| !w.is_empty());
            let pairs =
                words.map(|w| w.split_once('=').map(|(k, v)| (Value::str(k), Value::str(v))));
            pairs.collect::<Option<Map>>().map(Value::from).ok_or_else(parse_error)
        }
        Value::Str(_) => Err(parse_error()),
        _ => Err(conversion_error.to_owned()),
    }
}

/// Checks that a value is a size with a unit, and returns it unchanged.
fn check_size(value: &Value) -> Option<Value> {
    let text = value.to_string();
    let number = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let unit = text[number.len()..].trim();
    let is_valid_unit = unit.is_empty()
        || matches!(
            unit.chars().next().map(|c| c.to_ascii_uppercase()),
            Some('B' | 'K' | 'M' | 'G' | 'T' | 'P' | 'E' | 'Z' | 'Y')
        );
    (is_valid_unit && number.trim().parse::<f64>().is_ok()).then(|| value.clone())
}

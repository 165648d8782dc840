//! Reads and writes JSON without rounding any number.
//!
//! `serde_json` holds a number in 64 bits. A number that this would change is therefore held as a
//! string, made of `TAG` and the number's text, until the document is written.

use protocol::value::Value;
use serde_json::Value as Json;

const TAG: &str = "\0number ";
/// The start of a tagged string in JSON text.
const TAG_AS_JSON: &str = "\"\\u0000number ";

/// Parses JSON text.
///
/// # Errors
/// The text is not JSON.
pub fn parse(text: &[u8]) -> Result<Json, serde_json::Error> {
    // Check the syntax first, so that errors name positions in the original text.
    serde_json::from_slice::<serde::de::IgnoredAny>(text)?;
    let mut tagged = Vec::with_capacity(text.len());
    let mut rest = text;
    while let Some(&first) = rest.first() {
        let is_number = first == b'-' || first.is_ascii_digit();
        let length = if first == b'"' {
            string_length(rest)
        } else if is_number {
            rest.iter().take_while(|b| b.is_ascii_digit() || b"+-.eE".contains(b)).count()
        } else {
            1
        };
        let (token, after) = rest.split_at(length);
        if is_number && !survives_parsing(&String::from_utf8_lossy(token)) {
            tagged.extend([TAG_AS_JSON.as_bytes(), token, b"\""].concat());
        } else {
            tagged.extend(token);
        }
        rest = after;
    }
    serde_json::from_slice(&tagged)
}

/// Returns the length, with both quotes, of the string at the start of `text`.
fn string_length(text: &[u8]) -> usize {
    let mut at = 1;
    while text.get(at).is_some_and(|byte| *byte != b'"') {
        at += if text[at] == b'\\' { 2 } else { 1 };
    }
    (at + 1).min(text.len())
}

/// Returns true if `serde_json` writes a number back with the same value, and an integer as an
/// integer.
fn survives_parsing(number: &str) -> bool {
    let Ok(parsed) = serde_json::from_str::<serde_json::Number>(number) else { return false };
    let written = parsed.to_string();
    // Rounding cannot change the magnitude and keep the significant digits.
    let significant_digits = |number: &str| {
        let mantissa = number.split(['e', 'E']).next().unwrap_or(number);
        mantissa.replace(['-', '.'], "").trim_matches('0').to_string()
    };
    written == number
        || number.contains(['.', 'e', 'E'])
            && significant_digits(&written) == significant_digits(number)
}

/// Restores the tagged numbers in serialised JSON.
pub fn restore(text: &str) -> String {
    let mut pieces = text.split(TAG_AS_JSON);
    let start = pieces.next().unwrap_or_default().to_string();
    pieces.fold(start, |text, piece| text + &piece.replacen('"', "", 1))
}

/// Converts a task's value to JSON.
pub fn from_value(value: &Value) -> Json {
    match value.reveal() {
        Value::List(items) => items.iter().map(from_value).collect(),
        Value::Map(map) => {
            map.iter().map(|(key, item)| (key.reveal().to_string(), from_value(item))).collect()
        }
        scalar => match scalar.as_big_integer() {
            Some(digits) if !survives_parsing(digits) => Json::String(format!("{TAG}{digits}")),
            _ => scalar.to_json(),
        },
    }
}

/// Converts JSON to a task's value. Integers stay exact, but a fraction becomes a float.
pub fn to_value(json: &Json) -> Value {
    match json {
        Json::Array(items) => Value::list(items.iter().map(to_value)),
        Json::Object(map) => Value::map(map.iter().map(|(key, item)| (key, to_value(item)))),
        scalar => scalar
            .as_str()
            .and_then(|text| text.strip_prefix(TAG))
            .and_then(|number| {
                Value::parse_integer(number).or_else(|| number.parse().ok().map(Value::Float))
            })
            .unwrap_or_else(|| Value::from_json(scalar)),
    }
}

/// Serialises a document with this indentation per level.
pub fn to_indented_text(json: &Json, indentation: &str) -> String {
    let mut text = Vec::new();
    let formatter = serde_json::ser::PrettyFormatter::with_indent(indentation.as_bytes());
    let mut serializer = serde_json::Serializer::with_formatter(&mut text, formatter);
    // Writing JSON values to memory cannot fail.
    let _ = serde::Serialize::serialize(json, &mut serializer);
    restore(&String::from_utf8_lossy(&text))
}

/// Returns the text of a number, or `None` for another value.
pub fn number_text(json: &Json) -> Option<String> {
    match json {
        Json::Number(number) => Some(number.to_string()),
        json => json.as_str()?.strip_prefix(TAG).map(str::to_owned),
    }
}

/// Converts `new` to the type of the value that it replaces, if that loses nothing. Variables from the
/// command line are strings, and programs often expect numbers as strings.
///
/// # Errors
/// Returns a phrase such as "is a list, not a string".
pub fn with_type_of(old: &Json, new: Json) -> Result<Json, String> {
    let type_name = |json: &Json| match json {
        Json::Null => "null",
        Json::Bool(_) => "a boolean",
        json if number_text(json).is_some() => "a number",
        Json::Array(_) => "a list",
        Json::Object(_) => "a dictionary",
        _ => "a string",
    };
    if old.is_null() || type_name(old) == type_name(&new) {
        return Ok(new);
    }
    let converted = match (number_text(&new), new.as_str()) {
        // YAML has already dropped the zero of `1.10`, so a fraction must be quoted.
        (Some(digits), _) => (!digits.contains(['.', 'e', 'E'])).then_some(Json::String(digits)),
        (None, Some(text)) => parse(text.to_ascii_lowercase().as_bytes())
            .ok()
            .filter(|it| !it.is_array() && !it.is_object()),
        (None, None) => None,
    };
    let converted = converted.filter(|converted| type_name(converted) == type_name(old));
    converted.ok_or_else(|| format!("is {}, not {}", type_name(old), type_name(&new)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_digit_is_kept() {
        let integers = "1000000000000000000000001,1000000000000000000000000,-9223372036854775809,18446744073709551615";
        let text = format!(r#"[{integers},0.1234567890123456789012,1e400,1e-400,true,"\"1e400"]"#);
        assert_eq!(restore(&parse(text.as_bytes()).unwrap().to_string()), text);
        let json = parse(format!("[{integers},0.5]").as_bytes()).unwrap();
        assert_eq!(from_value(&to_value(&json)), json);
    }

    #[test]
    fn exact_numbers_keep_their_released_form() {
        assert_eq!(parse(b"[1.50, 1e3, 0.0]").unwrap().to_string(), "[1.5,1000.0,0.0]");
        assert!(parse(b"[0123456789012345678901234567890]").is_err());
    }

    #[test]
    fn a_value_takes_the_type_of_the_one_that_it_replaces() {
        let json = |text: &str| parse(text.as_bytes()).unwrap();
        let big = "1000000000000000000000001";
        for (old, new, expected) in [
            ("\"1\"", big, format!("\"{big}\"")),
            ("1", &format!("\"{big}\""), big.into()),
            ("true", "\"False\"", "false".into()),
            ("null", "[]", "[]".into()),
        ] {
            assert_eq!(with_type_of(&json(old), json(new)), Ok(json(&expected)));
        }
        for (old, new) in [
            ("\"1\"", "1.1"),
            ("\"on\"", "false"),
            ("1", "\"one\""),
            ("[]", "\"[]\""),
            ("1", "null"),
        ] {
            assert!(with_type_of(&json(old), json(new)).is_err(), "{old} {new}");
        }
    }
}

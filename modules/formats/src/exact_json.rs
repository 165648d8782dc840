//! Stores values as JSON without turning an integer beyond 64 bits into a string.

use protocol::value::Value;
use serde_json::Value as Json;

/// The only key of an object that holds the digits of such an integer. No key in a playbook starts
/// with NUL.
const INTEGER_KEY: &str = "\0integer";

/// Converts a value like `Value::to_json`, but marks big integers.
pub fn encode(value: &Value) -> Json {
    match value {
        Value::List(items) => items.iter().map(encode).collect(),
        Value::Map(map) => map.iter().map(|(key, item)| (key.to_string(), encode(item))).collect(),
        other => match other.as_big_integer() {
            Some(digits) => [(INTEGER_KEY, digits)].into_iter().collect(),
            None => other.to_json(),
        },
    }
}

/// Reverses `encode`.
pub fn decode(json: &Json) -> Value {
    match json {
        Json::Array(items) => Value::list(items.iter().map(decode)),
        Json::Object(map) => map
            .get(INTEGER_KEY)
            .and_then(|digits| Value::parse_integer(digits.as_str()?))
            .unwrap_or_else(|| Value::map(map.iter().map(|(key, item)| (key, decode(item))))),
        other => Value::from_json(other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_and_strings_of_digits_stay_apart() {
        let digits = "1000000000000000000000001";
        let integers = [digits, "18446744073709551615", "7"].map(Value::parse_integer);
        let items = integers.into_iter().flatten().chain([Value::str(digits)]);
        let value = Value::map([("items", Value::list(items))]);
        assert_eq!(decode(&encode(&value)).to_string(), value.to_string());
    }
}

//! Integers that do not fit in `Value::Int`.

use super::Value;

fn is_decimal(text: &str) -> bool {
    let digits = text.strip_prefix('-').unwrap_or(text);
    digits.starts_with(|first| first != '0') && digits.bytes().all(|byte| byte.is_ascii_digit())
}

impl Value {
    /// Parses a decimal integer of any size; `None` if `decimal` is not one.
    pub fn parse_integer(decimal: &str) -> Option<Value> {
        if let Ok(small) = decimal.parse() {
            return Some(Value::Int(small));
        }
        is_decimal(decimal).then(|| Value::BigInt(decimal.into()))
    }

    /// Returns the decimal digits of an integer that does not fit in 64 bits, or `None` for any other value.
    pub fn as_big_integer(&self) -> Option<&str> {
        match self {
            Value::BigInt(digits) => Some(digits),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DIGITS: &str = "-123456789012345678901234567890";

    #[test]
    fn a_big_integer_differs_from_a_string_of_the_same_digits() {
        let both = Value::list([Value::parse_integer(DIGITS).unwrap(), Value::str(DIGITS)]);
        let over_the_wire: Value =
            rmp_serde::from_slice(&rmp_serde::to_vec_named(&both).unwrap()).unwrap();
        let from_json = Value::parse_json(&format!("[{DIGITS}, \"{DIGITS}\"]")).unwrap();
        for value in [both, over_the_wire, from_json] {
            assert_eq!(value.to_string(), format!("[{DIGITS}, '{DIGITS}']"));
        }
    }

    #[test]
    fn only_decimal_integers_are_accepted() {
        assert!(matches!(Value::parse_integer("-12"), Some(Value::Int(-12))));
        for text in ["", "-", "1.5", "0123456789012345678901234567890", "12345678901234567890x"] {
            assert_eq!(Value::parse_integer(text), None, "{text}");
        }
    }
}

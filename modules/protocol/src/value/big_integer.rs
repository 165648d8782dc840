//! Integers that do not fit in `Value::Int`.
//!
//! `Value` is a released enum and cannot gain a variant. A big integer is therefore a `Value::Str`
//! of its decimal digits whose allocation is recorded here. Clones share the allocation and stay
//! integers. Code that does not check for big integers sees the exact digits.

use super::Value;
use std::collections::HashMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError, Weak};

/// The number of digits of `i64::MAX`. Shorter strings are never big integers.
const MIN_DIGITS: usize = 19;

/// The strings that are big integers, by address. The weak reference keeps the allocator from
/// reusing an address that is still listed.
static BIG_INTEGERS: LazyLock<Mutex<HashMap<usize, Weak<str>>>> = LazyLock::new(Mutex::default);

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
        if !is_decimal(decimal) {
            return None;
        }
        let digits: Arc<str> = decimal.into();
        let mut registry = BIG_INTEGERS.lock().unwrap_or_else(PoisonError::into_inner);
        if registry.len() == registry.capacity() {
            registry.retain(|_, digits| digits.strong_count() > 0);
            let live = registry.len();
            registry.reserve(live);
        }
        registry.insert(digits.as_ptr().addr(), Arc::downgrade(&digits));
        Some(Value::Str(digits))
    }

    /// Returns the decimal digits of an integer that does not fit in 64 bits, or `None` for any
    /// other value.
    pub fn as_big_integer(&self) -> Option<&str> {
        let Value::Str(digits) = self else { return None };
        let is_listed = || {
            BIG_INTEGERS
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .contains_key(&digits.as_ptr().addr())
        };
        (digits.len() >= MIN_DIGITS && is_decimal(digits) && is_listed()).then_some(digits)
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

    #[test]
    fn dropped_integers_are_forgotten() {
        (0..100_000).for_each(|_| drop(Value::parse_integer(DIGITS)));
        assert!(BIG_INTEGERS.lock().unwrap().len() < 1000);
    }
}

//! Dates and times as data, so that they keep their type through filters, facts and loops.
//!
//! `Value` is a released enum and cannot gain a variant. As with big integers, such a value is a
//! `Value::Str` whose allocation is recorded here. Clones share the allocation and keep the type.
//! Code that does not check sees what Python's `str` returns.

use super::Temporal;
use protocol::value::Value;
use std::collections::HashMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError, Weak};

/// The weak reference keeps the allocator from reusing an address that is still listed.
type Entry = (Weak<str>, Temporal);

/// The strings that are dates or times, by address.
static TAGGED: LazyLock<Mutex<HashMap<usize, Entry>>> = LazyLock::new(Mutex::default);

/// Returns true if a string looks like a date or time, and so may be listed in `TAGGED`. This rules
/// out nearly all ordinary strings without taking the lock.
fn may_be_tagged(text: &str) -> bool {
    const MAX_BYTES: usize = 40;
    text.len() <= MAX_BYTES
        && matches!(text.as_bytes(), [b'0'..=b'9' | b'-', ..])
        && text.contains(['-', ':'])
}

impl Temporal {
    /// Converts the value to a `Value::Str`, and records its type in `TAGGED` under the string's
    /// address. A time zone becomes an ordinary string.
    pub(crate) fn to_data(&self) -> Value {
        let text: Arc<str> = self.to_string().into();
        let mut tagged = TAGGED.lock().unwrap_or_else(PoisonError::into_inner);
        if tagged.len() == tagged.capacity() {
            tagged.retain(|_, (text, _)| text.strong_count() > 0);
            let live = tagged.len();
            tagged.reserve(live);
        }
        if !matches!(self, Temporal::Zone(_)) {
            tagged.insert(text.as_ptr().addr(), (Arc::downgrade(&text), self.clone()));
        }
        Value::Str(text)
    }

    /// Returns the value that [`Temporal::to_data`] converted, or `None` for any other data.
    pub(crate) fn from_data(value: &Value) -> Option<Temporal> {
        match value {
            Value::Str(text) if may_be_tagged(text) => {
                let tagged = TAGGED.lock().unwrap_or_else(PoisonError::into_inner);
                tagged.get(&text.as_ptr().addr()).map(|(_, temporal)| temporal.clone())
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_equal_string_is_not_a_date() {
        let tagged = Temporal::Date(jiff::civil::date(2024, 3, 5)).to_data();
        assert!(Temporal::from_data(&tagged.clone()).is_some());
        assert!(Temporal::from_data(&Value::from(tagged.to_string())).is_none());
    }

    #[test]
    fn dropped_values_are_forgotten() {
        (0..100_000).for_each(|micros| drop(Temporal::Delta(micros).to_data()));
        assert!(TAGGED.lock().unwrap().len() < 10_000);
    }
}

//! Converts a change that is about to be made to the form in which it is compared with the plan.

use super::FINGERPRINT_BYTES;
use hmac::{Hmac, KeyInit, Mac};
use protocol::change::{Change, Field};
use protocol::model::planned::{Attribute, Certainty, Fingerprint, PlannedValue, ResourceChange};
use protocol::model::resource::ResourceId;
use protocol::value::Value;
use sha2::Sha256;
use std::cell::RefCell;
use std::collections::HashMap;

const MAX_CACHED_VALUES: usize = 64;
const MAX_CACHED_VALUE_BYTES: usize = 256;

/// Returns the text that a value's fingerprint covers.
pub(super) fn canonical_text(value: &Value) -> String {
    value.reveal_deep().to_json().to_string()
}

pub(super) fn fingerprint_of_text(key: &str, text: &str) -> String {
    // HMAC accepts keys of any length.
    let Ok(mut mac) = Hmac::<Sha256>::new_from_slice(key.as_bytes()) else { return String::new() };
    mac.update(text.as_bytes());
    let mut truncated = [0; FINGERPRINT_BYTES];
    truncated.copy_from_slice(&mac.finalize().into_bytes()[..FINGERPRINT_BYTES]);
    format!("{:032x}", u128::from_be_bytes(truncated))
}

/// The recent fingerprints for one key. The files of a tree mostly have the same mode and owner.
#[derive(Default)]
pub(super) struct FingerprintCache {
    by_text: RefCell<HashMap<String, String>>,
}

impl FingerprintCache {
    /// Returns a change with the fingerprints of its values. Always pass the same key.
    pub(super) fn with_fingerprints(&self, change: &Change, key: &str) -> ResourceChange {
        let value = |value: &Value| PlannedValue::Known {
            value: value.clone(),
            fingerprint: Some(Fingerprint { exact: self.fingerprint(key, value), portable: None }),
        };
        let attribute = |field: &Field| Attribute {
            name: field.name.clone(),
            before: value(&field.before),
            after: value(&field.after),
            diff: None,
        };
        ResourceChange {
            attributes: change.fields.iter().map(attribute).collect(),
            ..ResourceChange::new(change.action, ResourceId::of_change(change), Certainty::Observed)
        }
    }

    fn fingerprint(&self, key: &str, value: &Value) -> String {
        let text = canonical_text(value);
        if text.len() > MAX_CACHED_VALUE_BYTES {
            return fingerprint_of_text(key, &text);
        }
        let mut by_text = self.by_text.borrow_mut();
        if by_text.len() == MAX_CACHED_VALUES {
            by_text.clear();
        }
        by_text.entry(text).or_insert_with_key(|text| fingerprint_of_text(key, text)).clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::review::fingerprint;

    #[test]
    fn a_cached_fingerprint_equals_a_computed_one() {
        let cache = FingerprintCache::default();
        for number in 0..200 {
            let long = Value::from("x".repeat(number * 2));
            for value in [Value::Null, Value::str("null"), Value::Int(1), Value::str("1"), long] {
                assert_eq!(cache.fingerprint("key", &value), fingerprint("key", &value));
            }
            assert!(cache.by_text.borrow().len() <= MAX_CACHED_VALUES);
        }
    }
}

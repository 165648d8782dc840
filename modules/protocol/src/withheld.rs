//! Values of a change that reports omit, although the playbook has not made them secret.
//!
//! All output treats a withheld value as a secret. Its fingerprint is that of the plain value, so
//! the verification of a plan does not depend on what the plan shows.

use crate::change::{Change, DIRECTORY_CONTENTS_FIELD, Field};
pub use crate::model::text::NOT_SHOWN;
use crate::protection::{FILE_COUNT_FIELD, MIN_FILE_COUNT_FIELD};
use crate::value::Value;
use crate::value::private_keys;

/// Returns true for an attribute that `diff: false` leaves visible, because it describes what
/// happens to a resource and not what the resource contains. Rules depend on some of these.
pub fn is_metadata(attribute: &str) -> bool {
    const NAMES: [&str; 9] =
        ["state", "mode", "owner", "group", "version", "enabled", "home", "type", "recreated"];
    NAMES.contains(&attribute)
        || [DIRECTORY_CONTENTS_FIELD, FILE_COUNT_FIELD, MIN_FILE_COUNT_FIELD].contains(&attribute)
}

/// Withholds everything but metadata, for `diff: false`.
pub fn withhold_content(change: &mut Change) {
    change.fields.iter_mut().filter(|field| !is_metadata(&field.name)).for_each(withhold_field);
}

/// Withholds both values of an attribute.
pub fn withhold_field(field: &mut Field) {
    for value in [&mut field.before, &mut field.after] {
        if !matches!(value, Value::Null | Value::Unknown(_) | Value::Bool(_)) {
            *value = value.withheld(None);
        }
    }
}

/// Withholds the private keys in a change's values, and redacts those in its names.
pub fn withhold_private_keys(change: &mut Change) {
    private_keys::redact_in_place(&mut change.name);
    change.brought_by.iter_mut().for_each(private_keys::redact_in_place);
    for field in &mut change.fields {
        // The rest of a PEM file is not worth reading. In a partly withheld text, a key's data may
        // be visible without the header by which it is recognised.
        let hides_all = |value: &Value| {
            value.as_str().is_some_and(|text| {
                let has_header = text.contains("BEGIN") || text.contains("Private-Lines");
                (text.starts_with("----") || value.is_withheld() && has_header)
                    && private_keys::is_in(text)
            })
        };
        if hides_all(&field.before) || hides_all(&field.after) {
            withhold_field(field);
        }
        for value in [&mut field.before, &mut field.after] {
            match value.displayable_text() {
                Some(text) if private_keys::is_in(text) => {
                    *value = value.withheld(Some(private_keys::mask_lines(text, NOT_SHOWN)));
                }
                Some(_) => {}
                None => {
                    if let Some(redacted) = private_keys::redact_value(value) {
                        *value = redacted;
                    }
                }
            }
        }
    }
}

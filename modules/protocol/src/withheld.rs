//! Values of a change that reports omit, although the playbook has not made them secret.
//!
//! All output treats a withheld value as a secret. Its fingerprint is that of the plain value, so
//! the verification of a plan does not depend on what the plan shows.

use crate::change::{Change, Field};
use crate::kind::DIRECTORY_CONTENTS_FIELD;
pub use crate::model::text::NOT_SHOWN;
use crate::protection::{FILE_COUNT_FIELD, MIN_FILE_COUNT_FIELD};
use crate::value::{Value, private_keys};

/// The return value with which `slurp` marks the content of a private file. The controller removes it.
pub const PRIVATE_CONTENT_MARKER: &str = "_is_private";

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

/// Withholds a text behind the form that `show` gives its lines, unless that hides nothing.
pub fn withhold_lines(text: &str, show: impl Fn(&str) -> String) -> Value {
    let show = |line: &str| if line.trim().is_empty() { line.to_owned() } else { show(line) };
    let shown = text.split('\n').map(show).collect::<Vec<_>>().join("\n");
    if shown == text { text.into() } else { Value::str(text).withheld(Some(shown)) }
}

/// Withholds the lines of a text, or the strings in a list or dictionary, that `declared` does not
/// contain.
pub fn withhold_strings(value: &Value, declared: &str) -> Value {
    fn shown(value: &Value, declared: &str) -> Value {
        match value {
            _ if let Some(text) = value.scalar_text()
                && !declared.contains(text) =>
            {
                NOT_SHOWN.into()
            }
            Value::List(items) => Value::list(items.iter().map(|item| shown(item, declared))),
            Value::Map(entries) => Value::map(entries.iter().map(|(key, item)| {
                let key = key.to_string();
                let item = if is_metadata(&key) { item.clone() } else { shown(item, declared) };
                (key, item)
            })),
            _ => value.clone(),
        }
    }
    match value {
        _ if value.has_secret() || value.first_unknown().is_some() => value.clone(),
        Value::Str(text) => withhold_lines(text, |line| {
            if declared.contains(line) { line } else { NOT_SHOWN }.into()
        }),
        _ => {
            let shown = shown(value, declared).to_string();
            if shown.contains(NOT_SHOWN) { value.withheld(Some(shown)) } else { value.clone() }
        }
    }
}

/// Withholds what the task does not declare again of a change's old `attribute`. Use it for free
/// text that only privileged users can read, such as a container's environment.
pub fn withhold_old_value(change: &mut Change, attribute: &str) {
    for field in change.fields.iter_mut().filter(|field| field.name == attribute) {
        field.before = withhold_strings(&field.before, &field.after.redacted().to_string());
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

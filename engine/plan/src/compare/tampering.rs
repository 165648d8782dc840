//! Detects a plan file that displays something other than what its fingerprints permit.
//!
//! The displayed text is the subject here. Whether a change is permitted does not depend on it.

use crate::PlannedField;
use language::vault::REDACTED;
use protocol::model::format1::read_text;
use protocol::model::planned::{Attribute, PlannedValue};
use protocol::model::text::Gap;
use protocol::value::Value;
use protocol::withheld::NOT_SHOWN;
use std::collections::HashMap;

/// Returns true if a planned attribute, which permits the `current` one, is not displayed as such.
/// `attribute` is `planned` in the model.
pub(super) fn is_edited(
    planned: &PlannedField,
    attribute: &Attribute,
    current: &PlannedField,
) -> bool {
    if planned.partial.is_some() && planned.partial != current.partial {
        return false;
    }
    let (Some(fingerprint), Some(current_fingerprint)) = (&planned.seal, &current.seal) else {
        return planned.seal.is_some() != current.seal.is_some()
            || !is_displayed_correctly(planned, current);
    };
    // The plan permits a value that it could not display, such as a newer version.
    let is_other_value = matches!(attribute.after, PlannedValue::MinimumVersion(_))
        || fingerprint.after.is_some() && !fingerprint.has_same_new_value(current_fingerprint);
    !is_other_value && !is_displayed_correctly(planned, current)
}

/// Returns true if the plan displays an attribute as it is now. Unknown parts must be marked as
/// such.
fn is_displayed_correctly(planned: &PlannedField, current: &PlannedField) -> bool {
    let (is_before_known, is_after_known) =
        planned.seal.as_ref().map_or((true, true), |fingerprint| {
            (fingerprint.before.is_some(), fingerprint.after.is_some())
        });
    let values_match = |is_known: bool, planned: &Value, current: &Value| {
        // A list or dictionary with withheld parts is displayed as a string.
        let is_comparable =
            |text: &&str| planned.as_str().is_some() || read_text(text).has(Gap::Withheld);
        let text = current.as_str().filter(is_comparable);
        if text.is_some_and(|text| matches_shown_part(&planned.to_string(), text)) {
            return true;
        }
        let [planned, current] = [&planned.redacted(), current].map(|it| with_digits(it).to_json());
        planned == current || !is_known && planned == Value::unknown("").to_json()
    };
    match (&planned.diff, &current.diff) {
        // Earlier releases showed what is now withheld. The fingerprints still cover it.
        _ if current.after.as_str() == Some(NOT_SHOWN)
            || current.before.as_str() == Some(NOT_SHOWN)
                && matches!(current.after, Value::Null) =>
        {
            true
        }
        (Some(_), None)
            if current.after.as_str() == Some(REDACTED)
                && planned.diff.as_ref().is_some_and(|diff| diff.contains(REDACTED)) =>
        {
            true
        }
        (None, None) => {
            values_match(is_before_known, &planned.before, &current.before)
                && values_match(is_after_known, &planned.after, &current.after)
        }
        (Some(planned), Some(current)) if is_before_known => matches_shown_part(planned, current),
        // If the old content was unknown, the plan showed the whole text, which must contain every
        // line found now.
        (Some(planned), Some(current)) => {
            let planned = lines_after(planned);
            lines_after(current).iter().all(|(number, line)| {
                planned.get(number).is_some_and(|planned| matches_shown_part(planned, line))
            })
        }
        (None, Some(_)) => !is_after_known || !is_before_known,
        (Some(_), None) => !is_before_known,
    }
}

/// Turns integers into strings, which is how a saved plan gets back those that it has hidden.
fn with_digits(value: &Value) -> Value {
    match value {
        Value::Int(_) | Value::BigInt(_) => value.to_string().into(),
        Value::List(items) => Value::list(items.iter().map(with_digits)),
        Value::Map(entries) => {
            Value::map(entries.iter().map(|(key, item)| (key.to_string(), with_digits(item))))
        }
        _ => value.clone(),
    }
}

/// Returns true if two texts are equal, apart from what `current` withholds.
fn matches_shown_part(planned: &str, current: &str) -> bool {
    let matches = |(planned, current): (&str, &str)| {
        planned == current || {
            let current = read_text(current);
            current.has(Gap::Withheld) && current.matches(planned)
        }
    };
    let (planned, current) = (planned.split('\n'), current.split('\n'));
    planned.clone().count() == current.clone().count() && planned.zip(current).all(matches)
}

/// Returns the lines of the new text that appear in a unified diff, by line number.
fn lines_after(diff: &str) -> HashMap<usize, &str> {
    let mut number = 0;
    let mut lines = HashMap::new();
    for line in diff.split_terminator('\n') {
        if let Some(range) = line.strip_prefix("@@ -").and_then(|rest| rest.split_once(" +")) {
            number =
                range.1.split([',', ' ']).next().and_then(|first| first.parse().ok()).unwrap_or(0);
        } else if let Some(text) = line.strip_prefix(['+', ' ']) {
            lines.insert(number, text);
            number += 1;
        }
    }
    lines
}

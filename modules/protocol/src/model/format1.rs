//! Planned values in their text form, as module arguments, `Change`, JSON output and version 1
//! of the saved plan hold them.
//!
//! That form cannot change, and has only JSON values. A gap, a minimum version or a described edit
//! is therefore written into a string. This file reads those strings, so that no other code has to.

use super::partial::{Hunk, KnownPart, hunks};
use super::planned::{Fingerprint, PlannedValue};
use super::text::{Gap, Text};
use crate::change::{Field, OR_NEWER_SUFFIX, PartialContent};
use crate::kind::Kind;
use crate::value::{UNKNOWN_PLACEHOLDER, Value};

const GAPS: [Gap; 3] = [Gap::Unknown, Gap::Secret, Gap::Withheld];

/// Returns true if the text `after`, with its placeholders filled, may equal `before`.
pub fn may_be_same_text(before: &str, after: &str) -> bool {
    let pattern = read_text(after);
    pattern.has(Gap::Unknown) && (read_text(before).has_gaps() || pattern.matches(before))
}

/// Reads a text in which placeholders mark the gaps.
pub fn read_text(written: &str) -> Text {
    let (mut text, mut start) = (Text::default(), 0);
    // Every placeholder has exactly one opening parenthesis, at its start.
    for (at, _) in written.match_indices('(') {
        if let Some(gap) = GAPS.into_iter().find(|gap| written[at..].starts_with(gap.placeholder()))
        {
            text.push_str(&written[start..at]);
            text.push_gap(gap);
            start = at + gap.placeholder().len();
        }
    }
    text.push_str(&written[start..]);
    text
}

/// Returns the gap that a string consists of, if any.
pub fn read_gap(written: &str) -> Option<Gap> {
    GAPS.into_iter().find(|gap| gap.placeholder() == written)
}

/// Returns true if a part of a string is known only after apply.
pub fn has_unknown_part(written: &str) -> bool {
    written.contains(UNKNOWN_PLACEHOLDER)
}

/// Reads the name of a resource. Returns `None` unless a part of it is unknown or secret.
pub fn read_name_pattern(name: &str) -> Option<Text> {
    Some(read_text(name)).filter(|text| text.has(Gap::Unknown) || text.has(Gap::Secret))
}

/// Returns true if a value as a whole is known only after apply.
pub fn is_unknown(value: &Value) -> bool {
    matches!(value, Value::Unknown(_)) || value.as_str() == Some(UNKNOWN_PLACEHOLDER)
}

/// Returns the oldest version that a package can get, if the exact one is known only after apply.
pub fn minimum_version<'v>(kind: Kind, attribute: &str, after: &'v Value) -> Option<&'v str> {
    let is_version = kind == Kind::Package && attribute == "version";
    after.as_str().filter(|_| is_version)?.strip_suffix(OR_NEWER_SUFFIX)
}

/// Returns true if an attribute describes an edit in words. Lines of content end with a newline.
pub(crate) fn is_described_edit(field: &Field) -> bool {
    field.partial == Some(PartialContent::Lines)
        && matches!(field.after.disclosed(), Value::Str(text) if !text.ends_with('\n'))
}

/// Reads a value that a plan has in full, or not at all. In a plan with fingerprints
/// (`is_fingerprinted`), exactly the unknown values lack one, whatever their text.
pub fn read_value(
    value: &Value,
    fingerprint: Option<Fingerprint>,
    is_fingerprinted: bool,
) -> PlannedValue {
    if fingerprint.is_none() && (is_fingerprinted || is_unknown(value)) {
        return PlannedValue::Unknown { cause: value.first_unknown().map(Into::into) };
    }
    match value.as_str().map(read_text) {
        Some(shown) if shown.has(Gap::Secret) || shown.has(Gap::Withheld) => {
            PlannedValue::Secret { shown, fingerprint }
        }
        _ => PlannedValue::Known { value: value.clone(), fingerprint },
    }
}

/// Reads the known part of a new value that is marked as `partial`.
pub fn read_known_part(partial: PartialContent, after: &Value, diff: Option<&str>) -> KnownPart {
    match (partial, diff, after.as_str()) {
        (PartialContent::Lines, Some(diff), _) => {
            let lines = diff.lines().filter_map(|line| line.strip_prefix(['+', ' ']));
            KnownPart::Lines(lines.map(read_text).collect())
        }
        (PartialContent::Lines, None, _) => KnownPart::Edit(after.to_string()),
        (PartialContent::Gaps, Some(diff), _) => KnownPart::Hunks(
            hunks(diff)
                .into_iter()
                .map(|Hunk { from, old, new }| Hunk {
                    from,
                    old,
                    new: new.into_iter().map(read_text).collect(),
                })
                .collect(),
        ),
        (PartialContent::Gaps, None, Some(line)) => KnownPart::Line(read_text(line)),
        (PartialContent::Gaps, None, None) => KnownPart::Line(read_text(UNKNOWN_PLACEHOLDER)),
    }
}

impl PlannedValue {
    /// Returns the value in its text form, which is also the form that is displayed.
    pub fn to_value(&self) -> Value {
        match self {
            PlannedValue::Known { value, .. } => value.clone(),
            PlannedValue::Secret { shown, .. } => shown.to_string().into(),
            PlannedValue::Unknown { cause } => Value::unknown(cause.as_deref().unwrap_or_default()),
            PlannedValue::MinimumVersion(version) => format!("{version}{OR_NEWER_SUFFIX}").into(),
            PlannedValue::Partial { known, .. } => match known {
                KnownPart::Line(text) => text.to_string().into(),
                KnownPart::Edit(description) => Value::str(description),
                // The attribute's diff shows these.
                KnownPart::Lines(_) | KnownPart::Hunks(_) => Value::Null,
            },
        }
    }
}

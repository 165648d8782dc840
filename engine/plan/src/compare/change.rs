//! Compares one planned change with a found one, attribute by attribute.

use super::{ARGUMENTS_FIELD, Rules};
use crate::fingerprint::{Fingerprint, is_minimum_version};
use crate::staleness::CommonSide;
use crate::{PlannedChange, PlannedField, partial_match, staleness};
use language::printable::truncated_value;
use language::vault::REDACTED;
use protocol::change::{Action, DIRECTORY_CONTENTS_FIELD, OR_NEWER_SUFFIX, PartialContent};
use protocol::protection::{FILE_COUNT_FIELD, MIN_FILE_COUNT_FIELD, is_path_kind as is_path};
use protocol::value::Value;
use protocol::withheld::NOT_SHOWN;
use std::collections::HashMap;
use std::path::Path;

/// Returns true for the number of files in a directory that is removed. Only plans count them, and
/// the number may change before the apply.
pub(crate) fn is_file_count(change: &PlannedChange, field: &PlannedField) -> bool {
    change.action == Action::Delete
        && matches!(field.name.as_str(), FILE_COUNT_FIELD | MIN_FILE_COUNT_FIELD)
}

/// Returns true if `found` creates a parent directory of a planned file, where a package was
/// expected to provide both.
pub(super) fn creates_planned_parent(planned: &PlannedChange, found: &PlannedChange) -> bool {
    let creates_directory =
        found.action == Action::Create && found.kind == "directory" && is_path(&planned.kind);
    creates_directory
        && has_unknown_before_state(planned)
        && planned.name != found.name
        && Path::new(&planned.name).starts_with(&found.name)
}

/// Returns true if `found` only sets the mode, owner or group under a directory whose contents were
/// unknown to `planned`.
pub(super) fn only_sets_attributes_below(planned: &PlannedChange, found: &PlannedChange) -> bool {
    let is_below = planned.fields.iter().any(|field| field.name == DIRECTORY_CONTENTS_FIELD)
        && Path::new(&found.name).starts_with(&planned.name);
    let only_attributes = || {
        found.fields.iter().all(|field| matches!(field.name.as_str(), "mode" | "owner" | "group"))
    };
    is_below && is_path(&found.kind) && found.action == Action::Update && only_attributes()
}

/// Returns a change's resource as `kind name`, shortened for messages.
pub(super) fn resource_label(change: &PlannedChange) -> String {
    format!("{} {}", change.kind, truncated_value(&Value::str(&change.name), 100))
}

/// Describes a change in a few words, such as `to create` or `to change (mode, owner)`.
pub(super) fn describe_change(change: &PlannedChange) -> String {
    let verb = match change.action {
        Action::Create => "to create",
        Action::Update => "to change",
        Action::Delete => "to remove",
        Action::Run => "to run",
    };
    let names: Vec<&str> = change.fields.iter().map(|f| f.name.as_str()).collect();
    if change.action == Action::Update && !names.is_empty() {
        format!("{verb} ({})", names.join(", "))
    } else {
        verb.into()
    }
}

/// Returns true for a package whose version is known only after apply.
pub(super) fn has_unknown_version(change: &PlannedChange) -> bool {
    let is_unresolved = |field: &PlannedField| {
        is_minimum_version(&change.kind, &field.name, &field.after) || is_unknown(&field.after)
    };
    is_package_install_or_update(change)
        && change.fields.iter().any(|field| field.name == "version" && is_unresolved(field))
}

/// Returns true if a value is the "known after apply" placeholder.
fn is_unknown(value: &Value) -> bool {
    value.to_json() == Value::unknown("").to_json()
}

/// Returns true if a package's version is now "the planned version or newer", because the host's
/// package lists have gone stale. The exact version is checked against the plan once they are
/// refreshed.
fn is_planned_version_or_newer(planned: &PlannedField, current: &PlannedField) -> bool {
    let minimum_version =
        current.after.as_str().and_then(|version| version.strip_suffix(OR_NEWER_SUFFIX));
    minimum_version.is_some() && minimum_version == planned.after.as_str()
}

/// Returns true if a service that the plan restarts or reloads, without knowing whether it would be
/// running, is started instead.
fn starts_instead_of_restarting(planned: &PlannedField, current: &PlannedField) -> bool {
    let restarts =
        planned.name == "state" && matches!(planned.after.as_str(), Some("restarted" | "reloaded"));
    restarts && has_unknown_old_value(planned) && current.after.as_str() == Some("started")
}

/// Returns true for any package change other than a removal.
pub(super) fn is_package_install_or_update(change: &PlannedChange) -> bool {
    change.kind == "package" && change.action != Action::Delete
}

/// Returns true if a planned change covers the action of a found one. If the plan did not know
/// whether the resource would exist, creating and updating it are interchangeable. Removing it is
/// not.
pub(super) fn covers_action(planned: &PlannedChange, found: &PlannedChange) -> bool {
    planned.action == found.action
        || has_unknown_before_state(planned)
            && planned.action != Action::Delete
            && found.action != Action::Delete
}

/// Returns true if the plan did not know the state before the change: an old value is unknown, or
/// the change has no attributes and an earlier one may create the resource (`brought_by`).
pub(super) fn has_unknown_before_state(change: &PlannedChange) -> bool {
    change.fields.iter().any(has_unknown_old_value)
        || change.fields.is_empty() && change.brought_by.is_some()
}

/// Returns true if the plan did not know an attribute's value before the change, so that its
/// fingerprint (`seal`) has no old value.
fn has_unknown_old_value(field: &PlannedField) -> bool {
    field.seal.as_ref().is_some_and(|fingerprint| fingerprint.before.is_none())
}

/// Compares the attributes of a planned and a found change. Returns each difference as (attribute,
/// expected, found). Values are compared by their fingerprints (`seal`).
pub(super) fn field_differences(
    planned: &PlannedChange,
    found: &PlannedChange,
    rules: Rules,
) -> Vec<(String, String, String)> {
    let name = |field: &str| format!("{}: {field}", resource_label(planned));
    let mut differences = Vec::new();
    for field in planned.fields.iter().filter(|field| !is_file_count(planned, field)) {
        let Some(found_field) = found.fields.iter().find(|f| f.name == field.name) else {
            if rules.requires_all_changes && !has_unknown_old_value(field) {
                differences.push((
                    name(&field.name),
                    format_value(field, &field.before),
                    "as declared".into(),
                ));
            }
            continue;
        };
        let is_now_unknown = found_field.partial.is_some()
            || found_field.seal.as_ref().is_some_and(|fingerprint| {
                fingerprint.before.is_none() || fingerprint.after.is_none()
            });
        if rules.is_legacy
            && rules.checks_displayed_text
            && is_now_unknown
            && field.seal != found_field.seal
        {
            continue;
        }
        let old_value_differs = |(saved, current): (&Fingerprint, &Fingerprint)| {
            saved.before.is_some() && saved.before != current.before
        };
        if field.seal.as_ref().zip(found_field.seal.as_ref()).is_some_and(old_value_differs) {
            let found = staleness::describe_changed_lines(field, found_field, CommonSide::After)
                .unwrap_or_else(|| format_value(found_field, &found_field.before));
            differences.push((name(&field.name), format_value(field, &field.before), found));
            continue;
        }
        if field.partial.is_some() && found_field.partial != field.partial {
            if !matches_known_part(field, found_field) {
                differences.push((
                    format!("{} (new value)", name(&field.name)),
                    "the content in the plan".into(),
                    "different content".into(),
                ));
            }
            continue;
        }
        if planned.kind == "package" && is_planned_version_or_newer(field, found_field)
            || starts_instead_of_restarting(field, found_field)
        {
            continue;
        }
        let edited_plan_messages = || {
            (
                "as shown".to_owned(),
                "not what would be applied: the plan file was edited".to_owned(),
            )
        };
        let (Some(fingerprint), Some(current)) = (&field.seal, &found_field.seal) else {
            if rules.checks_displayed_text
                && (field.seal.is_some() != found_field.seal.is_some()
                    || !is_displayed_correctly(field, found_field))
            {
                differences.push((
                    name(&field.name),
                    edited_plan_messages().0,
                    edited_plan_messages().1,
                ));
            }
            continue;
        };
        if fingerprint.after.is_some() && !fingerprint.has_same_new_value(current) {
            let found = staleness::describe_changed_lines(field, found_field, CommonSide::Before)
                .unwrap_or_else(|| format_value(found_field, &found_field.after));
            differences.push((
                format!("{} (new value)", name(&field.name)),
                format_value(field, &field.after),
                found,
            ));
        } else if rules.checks_displayed_text
            && !is_minimum_version(&planned.kind, &field.name, &field.after)
            && !is_displayed_correctly(field, found_field)
        {
            differences.push((
                name(&field.name),
                edited_plan_messages().0,
                edited_plan_messages().1,
            ));
        }
    }
    // A new resource has attributes that no task declares.
    let is_created = has_unknown_before_state(planned) && found.action == Action::Create;
    let is_implied_by_creation = |f: &&PlannedField| {
        is_created && matches!(f.name.as_str(), "state" | "mode" | "owner" | "group")
    };
    let was_not_recorded = |f: &&PlannedField| rules.is_legacy && f.name == ARGUMENTS_FIELD;
    let unplanned_fields = found.fields.iter().filter(|f| {
        planned.fields.iter().all(|p| p.name != f.name)
            && !is_implied_by_creation(f)
            && !was_not_recorded(f)
            && !is_file_count(found, f)
    });
    differences.extend(unplanned_fields.map(|field| {
        (name(&field.name), "as declared".into(), format_value(field, &field.before))
    }));
    differences
}

/// Returns true if the plan displays an attribute as it is now. Unknown parts must be marked as
/// such.
fn is_displayed_correctly(planned: &PlannedField, current: &PlannedField) -> bool {
    let (is_before_known, is_after_known) =
        planned.seal.as_ref().map_or((true, true), |fingerprint| {
            (fingerprint.before.is_some(), fingerprint.after.is_some())
        });
    let values_match = |is_known: bool, planned: &Value, current: &Value| {
        if planned.as_str().zip(current.as_str()).is_some_and(|(a, b)| matches_shown_part(a, b)) {
            return true;
        }
        let (planned, current) = (planned.redacted().to_json(), current.to_json());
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

/// Returns true if two texts are equal, apart from what `current` withholds.
fn matches_shown_part(planned: &str, current: &str) -> bool {
    let matches = |(planned, current): (&str, &str)| {
        planned == current
            || current.contains(NOT_SHOWN)
                && partial_match::matches_pattern(&current.replace(NOT_SHOWN, REDACTED), planned)
    };
    let (planned, current) = (planned.split('\n'), current.split('\n'));
    planned.clone().count() == current.clone().count() && planned.zip(current).all(matches)
}

/// Returns true if the current text matches the part that the plan showed. Content that neither
/// side shows is ignored. With `PartialContent::Gaps`, the plan showed the text with placeholders
/// for unknown values.
fn matches_known_part(planned: &PlannedField, current: &PlannedField) -> bool {
    match (&planned.diff, &current.diff, planned.partial) {
        (Some(planned), Some(current), Some(PartialContent::Gaps)) => {
            partial_match::produces_planned_text(planned, current)
        }
        (Some(planned), Some(current), _) => {
            partial_match::adds_only_planned_lines(planned, current)
        }
        (None, None, Some(PartialContent::Gaps)) => {
            match (planned.after.as_str(), current.after.as_str()) {
                (Some(planned), Some(current)) => {
                    current.contains(REDACTED)
                        || current.contains(NOT_SHOWN)
                        || partial_match::matches_pattern(planned, current)
                }
                _ => true,
            }
        }
        _ => true,
    }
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

/// Returns an attribute's value shortened for a message, or "different content" if the attribute is
/// shown as a diff.
fn format_value(field: &PlannedField, value: &Value) -> String {
    match &field.diff {
        Some(_) => "different content".into(),
        None => truncated_value(value, 60),
    }
}

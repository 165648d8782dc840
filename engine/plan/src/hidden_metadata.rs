//! Earlier releases hid every value of a task with `no_log`, including modes, owners and parts of
//! names. Such a plan is converted to the current form, so that it still matches an unchanged host.

use crate::fingerprint::Fingerprinter;
use crate::{Plan, PlannedChange, PlannedField};
use language::vault::REDACTED;
use protocol::model::format1::read_name_pattern;
use protocol::value::Value;

/// Copies to `saved`, whose fingerprints use `key`, what `current` shows of the same changes.
pub(crate) fn reveal(saved: &mut Plan, current: &Plan, key: &str) {
    let fingerprinter = Fingerprinter::new(key);
    for task in saved.plays.iter_mut().flat_map(|play| &mut play.tasks) {
        for (host, row) in &mut task.hosts {
            if !row.changes.iter().any(is_fully_hidden) {
                continue;
            }
            let rows = current.host_results(host).filter(|(other, _)| other.place == task.place);
            let mut candidates: Vec<&PlannedChange> =
                rows.flat_map(|(_, row)| &row.changes).collect();
            for change in row.changes.iter_mut().filter(|change| is_fully_hidden(change)) {
                let found = candidates.iter().position(|other| is_counterpart(change, other));
                if let Some(index) = found {
                    reveal_change(change, candidates.remove(index), &fingerprinter);
                }
            }
        }
    }
}

fn is_fully_hidden(change: &PlannedChange) -> bool {
    let is_hidden = |field: &PlannedField| {
        [&field.before, &field.after].map(|value| value.as_str()) == [Some(REDACTED); 2]
    };
    !change.fields.is_empty() && change.fields.iter().all(is_hidden)
}

fn is_counterpart(saved: &PlannedChange, current: &PlannedChange) -> bool {
    let matches_name =
        || read_name_pattern(&saved.name).is_some_and(|name| name.matches(&current.name));
    saved.kind == current.kind
        && (saved.name == current.name || matches_name())
        && saved
            .fields
            .iter()
            .any(|field| current.fields.iter().any(|other| other.name == field.name))
}

/// The fingerprints are not copied, so they still decide what the plan permits.
fn reveal_change(
    saved: &mut PlannedChange,
    current: &PlannedChange,
    fingerprinter: &Fingerprinter,
) {
    // Only `no_log` gives a visible value the fingerprint of a secret. For any other task, hidden
    // values mean that the plan was edited.
    let is_sealed_as_secret = |value: &Value, fingerprint: &Option<String>| {
        let as_secret =
            || fingerprinter.fingerprint_secret(value.to_json().to_string().into_bytes());
        value.as_str() != Some(REDACTED)
            && fingerprint.as_ref().is_some_and(|own| *own == as_secret())
    };
    let proves_no_log = |field: &PlannedField| {
        field.seal.as_ref().is_some_and(|seal| {
            is_sealed_as_secret(&field.before, &seal.before)
                || is_sealed_as_secret(&field.after, &seal.after)
        })
    };
    if !current.fields.iter().any(proves_no_log) {
        return;
    }
    saved.name.clone_from(&current.name);
    for field in &mut saved.fields {
        let is_same = |other: &&PlannedField| other.name == field.name && other.seal == field.seal;
        if let Some(shown) = current.fields.iter().find(is_same) {
            (field.before, field.after) = (shown.before.clone(), shown.after.clone());
        }
    }
}

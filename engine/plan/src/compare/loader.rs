//! Converts the changes of a plan from their stored form to the model in which they are compared.

use crate::unreported::UnreportedAction;
use crate::{PlannedChange, PlannedField};
use protocol::change::Action;
use protocol::model::format1;
use protocol::model::planned::{Attribute, Certainty, Fingerprint, PlannedValue, ResourceChange};
use protocol::model::resource::ResourceId;

/// Converts a change.
pub(super) fn load_change(change: &PlannedChange) -> ResourceChange {
    let resource = change.resource();
    let attributes: Vec<_> =
        change.fields.iter().map(|field| load_field(&resource, field)).collect();
    let is_unknown_before = attributes.iter().any(|attribute| !attribute.before.is_complete())
        || attributes.is_empty() && change.brought_by.is_some();
    ResourceChange {
        action: change.action,
        resource,
        name_pattern: format1::read_name_pattern(&change.name),
        attributes,

        certainty: if is_unknown_before { Certainty::UnknownBefore } else { Certainty::Observed },
    }
}

/// Converts an action that a task takes without reporting it.
pub(super) fn load_unreported(action: &UnreportedAction) -> ResourceChange {
    let resource = ResourceId::named(&action.kind, &*action.name);
    ResourceChange {
        name_pattern: format1::read_name_pattern(&action.name),
        ..ResourceChange::new(Action::Run, resource, Certainty::Unreported)
    }
}

fn load_field(resource: &ResourceId, field: &PlannedField) -> Attribute {
    let (before, after, portable) = match field.seal.clone() {
        Some(seal) => (seal.before, seal.after, seal.anywhere),
        None => (None, None, None),
    };
    let before = before.map(|exact| Fingerprint { exact, portable: None });
    let fingerprint = after.map(|exact| Fingerprint { exact, portable });
    let minimum_version = format1::minimum_version(resource.kind(), &field.name, &field.after);
    let after = match (field.partial, minimum_version) {
        (Some(partial), _) => PlannedValue::Partial {
            known: format1::read_known_part(partial, &field.after, field.diff.as_deref()),
            fingerprint,
        },
        (None, Some(version)) if fingerprint.is_none() => {
            PlannedValue::MinimumVersion(version.into())
        }
        (None, _) => format1::read_value(&field.after, fingerprint, field.seal.is_some()),
    };
    Attribute {
        name: field.name.clone(),
        before: format1::read_value(&field.before, before, field.seal.is_some()),
        after,
        diff: field.diff.clone(),
    }
}

//! Converts the changes of a plan from their stored form, which is released, to the model in which
//! they are compared. What differs in the plans of earlier releases is settled here.

use super::ARGUMENTS_FIELD;
use crate::event::Status;
use crate::unreported::UnreportedAction;
use crate::{PlannedChange, PlannedField, PlannedResult};
use protocol::change::Action;
use protocol::model::format1;
use protocol::model::planned::{Attribute, Certainty, Fingerprint, PlannedValue, ResourceChange};
use protocol::model::resource::ResourceId;

/// Which releases write a plan.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Vintage {
    /// Releases that record calls.
    #[default]
    Current,
    /// Releases that record only the subject of an unknown task, and let it do anything to that.
    SubjectsOnly,
    /// Releases that did not list unreported actions either. They did not record the arguments of
    /// external modules, and treated some values as known which are now known only after apply.
    Legacy,
}

impl Vintage {
    /// Returns the vintage of a plan from what it records.
    pub(super) fn of(lists_unreported: bool, records_calls: bool) -> Vintage {
        match (lists_unreported, records_calls) {
            (false, _) => Vintage::Legacy,
            (true, false) => Vintage::SubjectsOnly,
            (true, true) => Vintage::Current,
        }
    }

    /// Converts a change. A new plan is always `Current`.
    pub(super) fn load_change(self, change: &PlannedChange) -> ResourceChange {
        let resource = change.resource();
        let mut attributes: Vec<_> =
            change.fields.iter().map(|field| load_field(&resource, field)).collect();
        let is_unknown_before = attributes.iter().any(|attribute| !attribute.before.is_complete())
            || attributes.is_empty() && change.brought_by.is_some();
        if self == Vintage::Legacy && attributes.iter().all(|a| a.name != ARGUMENTS_FIELD) {
            attributes.push(Attribute {
                name: ARGUMENTS_FIELD.to_owned(),
                before: PlannedValue::Unknown { cause: None },
                after: PlannedValue::Unknown { cause: None },
                diff: None,
            });
        }
        ResourceChange {
            action: change.action,
            resource,
            name_pattern: format1::read_name_pattern(&change.name),
            attributes,
            has_unbounded_versions: self != Vintage::Current,
            certainty: if is_unknown_before {
                Certainty::UnknownBefore
            } else {
                Certainty::Observed
            },
        }
    }

    /// Returns true if a result is known only after apply. Earlier releases did not list a task that
    /// may run if it was declared to change nothing.
    pub(super) fn is_unknown(self, row: &PlannedResult) -> bool {
        row.is_unknown() || self == Vintage::Legacy && row.status == Status::Unknown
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

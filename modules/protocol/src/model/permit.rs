//! Decides whether an actual change is permitted by a planned one.
//!
//! [`check`] is the only such decision. The check before an apply, the controller and the agent all
//! call it, and differ only in which planned changes they have.

use super::planned::{Attribute, Certainty, PlannedValue, ResourceChange};
use super::version::is_older;
use crate::change::Action;
use crate::kind::DIRECTORY_CONTENTS_FIELD;
use crate::kind::Kind;
use std::path::Path;

/// How an actual change relates to a planned one.
#[derive(Debug)]
pub enum Verdict<'a> {
    /// It is the planned change, with unknown values filled in.
    Permitted,
    /// It is a side effect of the planned change that the plan could not list.
    Implied,
    /// It is a change to another resource.
    Unrelated,
    /// It does something else to the planned resource.
    OtherAction,
    /// It differs from the planned change in these attributes.
    Differs(Vec<Mismatch<'a>>),
}

impl Verdict<'_> {
    /// Returns true if the change may be made.
    pub fn is_allowed(&self) -> bool {
        matches!(self, Verdict::Permitted | Verdict::Implied)
    }
}

/// An attribute that differs from the plan.
#[derive(Debug, Clone, Copy)]
pub struct Mismatch<'a> {
    /// The attribute in the actual change.
    pub actual: &'a Attribute,
    /// How it differs.
    pub reason: Reason<'a>,
}

/// How an attribute differs from the plan. `OldValue` and `NewValue` hold the planned attribute.
#[derive(Debug, Clone, Copy)]
pub enum Reason<'a> {
    /// The host has another value than when it was planned.
    OldValue(&'a Attribute),
    /// The task sets another value.
    NewValue(&'a Attribute),
    /// The new text does not contain the part that the plan showed.
    KnownPart,
    /// The plan does not change the attribute.
    Unplanned,
}

/// Checks an actual change against a planned one. The actual change may do less than was planned.
pub fn check<'a>(planned: &'a ResourceChange, actual: &'a ResourceChange) -> Verdict<'a> {
    if is_side_effect(planned, actual) {
        return Verdict::Implied;
    }
    if !is_same_resource(planned, actual) {
        return Verdict::Unrelated;
    }
    if planned.certainty == Certainty::Unreported || marks_instead_of_installing(planned, actual) {
        return Verdict::Permitted;
    }
    // If the resource may or may not exist, creating and updating it are interchangeable.
    let is_interchangeable = planned.is_unknown_before()
        && planned.action != Action::Delete
        && actual.action != Action::Delete;
    if planned.action != actual.action && !is_interchangeable {
        return Verdict::OtherAction;
    }
    let mismatch = |attribute: &'a Attribute| {
        let reason = match planned.attribute(&attribute.name) {
            Some(expected) if is_below_minimum(expected, attribute) => Reason::NewValue(expected),
            Some(expected) => compare_attribute(actual.resource.kind(), expected, attribute)?,
            // Plans of earlier releases show no argument, but have the fingerprint of all of them.
            None if actual.resource.kind() == Kind::Module => return None,
            // A new resource has attributes that no task declares.
            None if planned.is_unknown_before()
                && actual.action == Action::Create
                && (attribute.name == "state" || is_permission(attribute)) =>
            {
                return None;
            }
            None => Reason::Unplanned,
        };
        Some(Mismatch { actual: attribute, reason })
    };
    let mismatches: Vec<_> = actual
        .attributes
        .iter()
        .filter(|attribute| !actual.resource.kind().is_informational(&attribute.name))
        .filter_map(mismatch)
        .collect();
    if mismatches.is_empty() { Verdict::Permitted } else { Verdict::Differs(mismatches) }
}

fn is_same_resource(planned: &ResourceChange, actual: &ResourceChange) -> bool {
    // The type of a file to be removed may be unknown to the plan.
    let removes_any_type = planned.action == Action::Delete
        && actual.action == Action::Delete
        && planned.is_unknown_before()
        && planned.resource.kind().is_path()
        && actual.resource.kind().is_path();
    (planned.resource.kind_name() == actual.resource.kind_name() || removes_any_type)
        && match &planned.name_pattern {
            Some(pattern) => pattern.matches(&actual.resource.name),
            None => planned.resource.name == actual.resource.name,
        }
}

fn is_side_effect(planned: &ResourceChange, actual: &ResourceChange) -> bool {
    if planned.certainty == Certainty::Unreported {
        return false;
    }
    let (planned_path, actual_path) =
        (Path::new(&planned.resource.name), Path::new(&actual.resource.name));
    // A package was expected to provide both the file and its directory.
    let creates_parent = || {
        actual.action == Action::Create
            && actual.resource.kind() == Kind::Directory
            && planned.resource.kind().is_path()
            && planned.is_unknown_before()
            && planned.resource.name != actual.resource.name
            && planned_path.starts_with(actual_path)
    };
    // The plan does not list the contents of a directory whose permissions are set recursively.
    let sets_permissions_below = || {
        actual.action == Action::Update
            && actual.resource.kind().is_path()
            && planned.attribute(DIRECTORY_CONTENTS_FIELD).is_some()
            && actual_path.starts_with(planned_path)
            && actual.attributes.iter().all(|attribute| is_set_recursively(&attribute.name))
    };
    // A newer version may depend on other packages.
    let installs_dependency = || {
        planned.has_open_version()
            && actual.installs_package()
            && actual.action == Action::Create
            && planned.resource.name != actual.resource.name
    };
    // The changes of an unpredictable task are still checked when it records them.
    actual.resource.kind() == Kind::Task
        || creates_parent()
        || sets_permissions_below()
        || installs_dependency()
}

/// Returns true if a package to be installed has arrived as a dependency of another, and only has to
/// be marked as manually installed.
fn marks_instead_of_installing(planned: &ResourceChange, actual: &ResourceChange) -> bool {
    planned.installs_package()
        && (planned.action, actual.action) == (Action::Create, Action::Update)
        && matches!(&actual.attributes[..], [mark] if mark.name == "installed" && mark.after.as_str() == Some("manually"))
}

/// Returns true if a package gets an older version than the oldest that was planned.
pub fn is_below_minimum(planned: &Attribute, actual: &Attribute) -> bool {
    matches!((&planned.after, actual.after.as_str()), (PlannedValue::MinimumVersion(minimum), Some(version)) if is_older(version, minimum))
}

/// Returns true if a change to all contents of a directory covers this attribute.
pub fn is_set_recursively(attribute: &str) -> bool {
    matches!(attribute, "mode" | "owner" | "group" | "seuser" | "serole" | "setype" | "selevel")
}

fn is_permission(attribute: &Attribute) -> bool {
    matches!(attribute.name.as_str(), "mode" | "owner" | "group")
}

fn compare_attribute<'a>(
    kind: Kind,
    planned: &'a Attribute,
    actual: &Attribute,
) -> Option<Reason<'a>> {
    let is_passing = planned.has_passing_old_value(kind) || actual.has_passing_old_value(kind);
    if !is_passing && !has_same_fingerprint(&planned.before, &actual.before) {
        return Some(Reason::OldValue(planned));
    }
    let is_permitted = match (&planned.after, &actual.after) {
        (PlannedValue::Partial { known, .. }, PlannedValue::Partial { known: still_known, .. })
            if known.extent() == still_known.extent() =>
        {
            has_same_fingerprint(&planned.after, &actual.after)
        }
        (PlannedValue::Partial { known, .. }, _) => {
            return (!known.is_part_of(actual)).then_some(Reason::KnownPart);
        }
        // The host's package lists have gone stale. The exact version is checked against the plan
        // once they are updated.
        (version, PlannedValue::MinimumVersion(minimum)) if version.as_str() == Some(minimum) => {
            true
        }
        _ => {
            starts_instead_of_restarting(planned, actual)
                || is_passing && starts_service(planned) && starts_service(actual)
                || has_same_fingerprint(&planned.after, &actual.after)
        }
    };
    (!is_permitted).then_some(Reason::NewValue(planned))
}

/// Returns true unless the plan has a fingerprint that the actual value contradicts. A value that was
/// known must not become unknown.
fn has_same_fingerprint(planned: &PlannedValue, actual: &PlannedValue) -> bool {
    match (planned.fingerprint(), actual.fingerprint()) {
        (Some(planned), Some(actual)) => planned.matches(actual),
        (Some(_), None) => actual.is_complete(),
        (None, _) => true,
    }
}

/// Returns true if a service is started or restarted. For one that is crashing, which of the two is
/// needed depends on the moment.
fn starts_service(attribute: &Attribute) -> bool {
    attribute.name == "state" && matches!(attribute.after.as_str(), Some("started" | "restarted"))
}

/// Returns true if a service that the plan restarts or reloads, without knowing whether it would be
/// running, is started instead.
fn starts_instead_of_restarting(planned: &Attribute, actual: &Attribute) -> bool {
    planned.name == "state"
        && matches!(planned.after.as_str(), Some("restarted" | "reloaded"))
        && !planned.before.is_complete()
        && actual.after.as_str() == Some("started")
}

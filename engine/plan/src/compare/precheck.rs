//! Compares the changes of one task in a saved plan with those in a new plan.
//!
//! Besides being permitted, each change must be found as often as it was planned, and be displayed
//! as it would be applied.

use super::difference::{self, Difference};
use super::loader::load_change;
use super::{ARGUMENTS_FIELD, Rules, tampering};
use crate::{PlannedChange, PlannedResult};
use protocol::change::Action;
use protocol::kind::Kind;
use protocol::model::permit::{Verdict, check};
use protocol::model::planned::ResourceChange;
use std::collections::VecDeque;

/// A change in its stored form and in the model.
struct Loaded<'p> {
    stored: &'p PlannedChange,
    change: ResourceChange,
}

/// Returns the differences between a task's planned and found results. The changes in
/// `unapplied_changes`, planned for tasks that failed, may be made by this one.
pub(super) fn differences(
    expected: Option<&PlannedResult>,
    found: &PlannedResult,
    mut rules: Rules,
    unapplied_changes: &[ResourceChange],
) -> Vec<Difference> {
    if expected.is_some_and(PlannedResult::is_unknown) {
        // The task may turn out to do less or more. Each change is checked before it is made.
        rules = Rules { requires_all_changes: false, is_partly_known: true, ..rules };
    } else if found.is_unknown() {
        let is_conditional_change = |change: &PlannedChange| change.action != Action::Run;
        if expected.is_some() || !found.changes.iter().any(is_conditional_change) {
            let reason = found.reason.as_deref().unwrap_or_default();
            let reason = format!("{reason} (known after apply)");
            return vec![("what the task depends on".into(), "known".into(), reason)];
        }
    }
    let planned: Vec<_> = expected.into_iter().flat_map(load).collect();
    // Use a queue, because the changes are usually in the same order.
    let mut unmatched: VecDeque<_> = load(found).collect();
    // A newer version may no longer depend on a planned package.
    let may_change_packages = planned.iter().any(|planned| planned.change.has_open_version())
        && unmatched.iter().any(|found| found.change.installs_package());
    let may_be_unnecessary = |planned: &ResourceChange| {
        planned.is_unknown_before()
            || planned.starts_from_passing_state()
            || may_change_packages && planned.installs_package()
    };
    let mut differences = Vec::new();
    for planned in &planned {
        if let Some(index) = position_of_other_guess(planned, &unmatched) {
            unmatched.remove(index);
            continue;
        }
        let index = unmatched.iter().position(|found| corresponds(planned, &found.change));
        if let Some(found) = index.and_then(|index| unmatched.remove(index)) {
            differences.extend(pair_differences(planned, &found, rules));
        } else if rules.requires_all_changes
            && !may_be_unnecessary(&planned.change)
            && !is_guess(planned.stored)
        {
            differences.push(difference::missing_change(&planned.change));
        }
    }
    let is_allowed = |found: &ResourceChange| {
        rules.is_partly_known
            || found.is_refresh()
            // The package lists are no precondition if the apply updates them.
            || may_change_packages && found.installs_package()
            || planned
                .iter()
                .any(|planned| matches!(check(&planned.change, found), Verdict::Implied))
            || unapplied_changes.iter().any(|planned| check(planned, found).is_allowed())
    };
    let unplanned = unmatched.iter().map(|found| &found.change).filter(|found| !is_allowed(found));
    differences.extend(unplanned.map(difference::unplanned_change));
    differences
}

/// Returns true for a change that an external module reported in check mode, although the plan's
/// earlier changes may affect its answer.
fn is_guess(change: &PlannedChange) -> bool {
    change.brought_by.is_some() && change.resource_kind() == Kind::External
}

/// Finds the call of an external module that was planned with the same arguments, if neither plan
/// has more than a guess of its changes.
fn position_of_other_guess(planned: &Loaded<'_>, found: &VecDeque<Loaded<'_>>) -> Option<usize> {
    let arguments = planned.change.attribute(ARGUMENTS_FIELD)?.after.fingerprint()?;
    // The changes that a module reports have the module's name as their kind.
    let is_guess_for = |guess: &PlannedChange, run: &PlannedChange| {
        run.resource_kind() == Kind::Module && is_guess(guess) && guess.kind == run.name
    };
    // Equal answers are compared as usual, which detects an edited plan file.
    let has_other_answer = |found: &Loaded<'_>| {
        is_guess(planned.stored)
            && is_guess(found.stored)
            && planned.change.resource == found.change.resource
            && matches!(check(&planned.change, &found.change), Verdict::Differs(_))
    };
    found.iter().position(|found| {
        let found_arguments = || found.change.attribute(ARGUMENTS_FIELD)?.after.fingerprint();
        (is_guess_for(planned.stored, found.stored)
            || is_guess_for(found.stored, planned.stored)
            || has_other_answer(found))
            && found_arguments().is_some_and(|found| arguments.matches(found))
    })
}

fn load(row: &PlannedResult) -> impl Iterator<Item = Loaded<'_>> {
    row.changes.iter().map(move |stored| Loaded { stored, change: load_change(stored) })
}

/// Returns true if `found` is the counterpart of a planned change, whether or not it is permitted.
fn corresponds(Loaded { stored, change: planned }: &Loaded<'_>, found: &ResourceChange) -> bool {
    if planned.resource.name != found.resource.name {
        return false;
    }
    if planned.resource != found.resource {
        return matches!(check(planned, found), Verdict::Permitted | Verdict::Differs(_));
    }
    // A unit has one change per attribute, and some of them may not be needed.
    !planned.is_unknown_before()
        || stored.fields.is_empty()
        || planned.action == Action::Delete && found.action == planned.action
        || found.attributes.iter().any(|attribute| planned.attribute(&attribute.name).is_some())
}

fn pair_differences(planned: &Loaded<'_>, found: &Loaded<'_>, rules: Rules) -> Vec<Difference> {
    let verdict = check(&planned.change, &found.change);
    let mut mismatched = Vec::new();
    match &verdict {
        Verdict::Differs(mismatches) => {
            mismatched.extend(mismatches.iter().map(|mismatch| mismatch.actual.name.as_str()));
        }
        Verdict::Permitted | Verdict::Implied => {}
        Verdict::OtherAction | Verdict::Unrelated => {
            return difference::of_verdict(&planned.change, &found.change, &verdict);
        }
    }
    let mut differences = difference::of_verdict(&planned.change, &found.change, &verdict);
    let kind = planned.change.resource.kind();
    let fields = planned.stored.fields.iter().zip(&planned.change.attributes);
    for (field, attribute) in fields.filter(|(field, _)| !kind.is_informational(&field.name)) {
        let mut found_fields = found.stored.fields.iter().zip(&found.change.attributes);
        let found_field = found_fields.find(|(other, _)| other.name == field.name);
        let mut attributes = std::iter::once(attribute).chain(found_field.map(|(_, found)| found));
        if attributes.any(|attribute| attribute.has_passing_old_value(kind)) {
            continue;
        }
        match found_field {
            None if rules.requires_all_changes && attribute.before.is_complete() => {
                differences.push(difference::missing_attribute(&planned.change, attribute));
            }
            Some((found_field, _))
                if rules.checks_displayed_text
                    && !mismatched.contains(&field.name.as_str())
                    && tampering::is_edited(field, attribute, found_field) =>
            {
                differences.push(difference::edited_attribute(&planned.change, &field.name));
            }
            _ => {}
        }
    }
    differences
}

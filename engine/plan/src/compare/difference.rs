//! Describes how a change differs from the plan.

use crate::staleness::{CommonSide, describe_changed_lines};
use language::printable::truncated_value;
use protocol::change::Action;
use protocol::model::permit::{Mismatch, Reason, Verdict};
use protocol::model::planned::{Attribute, PlannedValue, ResourceChange};
use protocol::value::Value;

/// A difference from the plan: the resource or attribute, what was expected, and what was found.
pub(super) type Difference = (String, String, String);

/// Returns the differences that a verdict stands for. There are none if the change is allowed.
pub(super) fn of_verdict(
    planned: &ResourceChange,
    actual: &ResourceChange,
    verdict: &Verdict<'_>,
) -> Vec<Difference> {
    match verdict {
        Verdict::Permitted | Verdict::Implied => Vec::new(),
        Verdict::Unrelated => vec![unplanned_change(actual)],
        Verdict::OtherAction => vec![(label(planned), summary(planned), summary(actual))],
        Verdict::Differs(mismatches) => {
            mismatches.iter().map(|mismatch| of_mismatch(planned, mismatch)).collect()
        }
    }
}

/// Describes a change that the plan does not have.
pub(super) fn unplanned_change(actual: &ResourceChange) -> Difference {
    (label(actual), "no change".into(), summary(actual))
}

/// Describes a file or directory on the controller that has changed during the apply.
pub(super) fn changed_input(path: &std::path::Path) -> Difference {
    (
        format!("the input `{}`", path.display()),
        "what the plan has read".into(),
        "other content".into(),
    )
}

/// Describes a resource that somebody else has changed.
pub(super) fn foreign_change(resource: &ResourceChange) -> Difference {
    (
        label(resource),
        "the state that was planned from".into(),
        "a change from outside this apply".into(),
    )
}

/// Describes a planned change that is no longer needed.
pub(super) fn missing_change(planned: &ResourceChange) -> Difference {
    (label(planned), summary(planned), "no such change is needed".into())
}

/// Describes a planned attribute that already has its new value.
pub(super) fn missing_attribute(planned: &ResourceChange, attribute: &Attribute) -> Difference {
    (
        attribute_label(planned, &attribute.name),
        short(attribute, &attribute.before),
        AS_DECLARED.into(),
    )
}

/// Describes an attribute that the plan displays with another value than its fingerprint has.
pub(super) fn edited_attribute(planned: &ResourceChange, name: &str) -> Difference {
    let found =
        "not what would be applied: the plan file was edited, or is from an earlier release";
    (attribute_label(planned, name), "as shown".into(), found.into())
}

/// Describes a call whose arguments were not reviewed. They may be secret, so none is named.
pub(super) fn other_arguments() -> Difference {
    ("the task's arguments, user or machine".into(), "those of the plan".into(), "others".into())
}

/// Describes a change in one line.
pub(super) fn describe(change: &ResourceChange) -> String {
    format!("{}: {}", label(change), summary(change))
}

const AS_DECLARED: &str = "as declared";

fn of_mismatch(change: &ResourceChange, Mismatch { actual, reason }: &Mismatch<'_>) -> Difference {
    let name = attribute_label(change, &actual.name);
    let found = |planned: &Attribute, common_side, value| {
        (planned.diff.as_deref().zip(actual.diff.as_deref()))
            .and_then(|(planned, actual)| describe_changed_lines(planned, actual, common_side))
            .unwrap_or_else(|| short(actual, value))
    };
    match reason {
        Reason::OldValue(planned) => (
            name,
            short(planned, &planned.before),
            found(planned, CommonSide::After, &actual.before),
        ),
        Reason::NewValue(planned) => (
            format!("{name} (new value)"),
            short(planned, &planned.after),
            found(planned, CommonSide::Before, &actual.after),
        ),
        Reason::KnownPart => (
            format!("{name} (new value)"),
            "the content in the plan".into(),
            "different content".into(),
        ),
        Reason::Unplanned => (name, AS_DECLARED.into(), short(actual, &actual.before)),
    }
}

/// Returns a change's resource as `kind name`, shortened for messages.
fn label(change: &ResourceChange) -> String {
    let name = truncated_value(&Value::str(&change.resource.name), 100);
    format!("{} {name}", change.resource.kind_name())
}

fn attribute_label(change: &ResourceChange, attribute: &str) -> String {
    format!("{}: {attribute}", label(change))
}

/// Describes a change in a few words, such as `to create` or `to change (mode, owner)`.
fn summary(change: &ResourceChange) -> String {
    let verb = match change.action {
        Action::Create => "to create",
        Action::Update => "to change",
        Action::Delete => "to remove",
        Action::Run => "to run",
    };
    // The loader adds unknown arguments to every change of an old plan.
    let is_recorded = |a: &&Attribute| a.name != super::ARGUMENTS_FIELD || a.before.is_complete();
    let names: Vec<&str> = change.attributes.iter().filter(is_recorded).map(|a| &*a.name).collect();
    if change.action == Action::Update && !names.is_empty() {
        format!("{verb} ({})", names.join(", "))
    } else {
        verb.into()
    }
}

/// Shortens a value of an attribute for a message.
fn short(attribute: &Attribute, value: &PlannedValue) -> String {
    match &attribute.diff {
        Some(_) => "different content".into(),
        None => truncated_value(&value.to_value(), 60),
    }
}

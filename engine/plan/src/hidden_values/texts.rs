//! Visits the texts of a plan that templates may have produced. Hosts, kinds and source locations
//! identify the plan's entries, and are left out.

use crate::document::PlanDocument;
use crate::{Plan, PlannedChange, PlannedField, PlannedResult};
use protocol::kind::Kind;
use protocol::value::{Map, Value};
use protocol::withheld::is_metadata;
use std::collections::HashSet;

const EVERYONE_READS: u32 = 0o044;

/// Who can read a text on the host.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    /// Every user: it is a path, its metadata, or the content of an ordinary file.
    Open,
    /// It is the content of a private file.
    Private,
    Other,
}

type Edit<'e> = &'e mut dyn FnMut(&mut String, Place);
type EditText<'e> = &'e mut dyn FnMut(&mut String);

fn rows(plan: &mut Plan) -> impl Iterator<Item = &mut PlannedResult> {
    plan.plays.iter_mut().flat_map(|play| &mut play.tasks).flat_map(|task| task.hosts.values_mut())
}

pub(super) fn changes(plan: &mut Plan) -> impl Iterator<Item = &mut PlannedChange> {
    rows(plan).flat_map(|row| &mut row.changes)
}

/// Returns true for an octal mode that lets every user read a file.
pub fn is_open_mode(mode: &str) -> bool {
    u32::from_str_radix(mode, 8).is_ok_and(|mode| mode & EVERYONE_READS == EVERYONE_READS)
}

/// Returns the files that are private once all changes are made.
fn private_files(plan: &mut Plan) -> HashSet<String> {
    let restricts = |field: &PlannedField| {
        field.name == "mode" && field.after.as_str().is_some_and(|mode| !is_open_mode(mode))
    };
    // A change that has the content says itself whether that is private.
    let is_private = |change: &&mut PlannedChange| {
        change.is_private
            || change.fields.iter().any(restricts)
                && change.fields.iter().all(|it| it.name != "content")
    };
    changes(plan).filter(is_private).map(|change| change.name.clone()).collect()
}

/// Edits the names and values of a plan.
pub(super) fn edit_plan(plan: &mut Plan, edit: Edit<'_>) {
    for play in &mut plan.plays {
        edit(&mut play.name, Place::Other);
        for task in &mut play.tasks {
            edit(&mut task.name, Place::Other);
            task.role.iter_mut().for_each(|role| edit(role, Place::Other));
        }
    }
    let private_files = private_files(plan);
    for change in changes(plan) {
        let own = if Kind::of(&change.kind).is_path() { Place::Open } else { Place::Other };
        let content = if private_files.contains(&change.name) { Place::Private } else { own };
        edit(&mut change.name, own);
        // Reports decide from the state what a change does.
        for field in change.fields.iter_mut().filter(|field| field.name != "state") {
            let place = if is_metadata(&field.name) { Place::Open } else { content };
            edit(&mut field.name, own);
            let edit = &mut |text: &mut String| edit(text, place);
            for value in [&mut field.before, &mut field.after] {
                // A count of files must stay a number, because rules depend on it.
                if !(is_metadata(&field.name) && matches!(value, Value::Int(_))) {
                    *value = edit_value(value, edit);
                }
            }
            if let Some(diff) = &mut field.diff {
                *diff = diff.split_inclusive('\n').map(|line| edit_diff_line(line, edit)).collect();
            }
        }
    }
}

fn edit_diff_line(line: &str, edit: EditText<'_>) -> String {
    let Some(text) = line.strip_prefix(['+', '-', ' ']) else { return line.to_owned() };
    let mut text = text.to_owned();
    edit(&mut text);
    line[..1].to_owned() + &text
}

fn edit_value(value: &Value, edit: EditText<'_>) -> Value {
    match value {
        Value::Str(text) => {
            let mut text = text.to_string();
            edit(&mut text);
            text.into()
        }
        Value::List(items) => Value::list(items.iter().map(|item| edit_value(item, edit))),
        Value::Map(entries) => {
            let entry = |(key, item)| (edit_value(key, edit), edit_value(item, edit));
            entries.iter().map(entry).collect::<Map>().into()
        }
        Value::Int(_) | Value::BigInt(_) | Value::Temporal(_) => {
            let original = value.to_string();
            let mut text = original.clone();
            edit(&mut text);
            if text == original { value.clone() } else { text.into() }
        }
        _ => value.clone(),
    }
}

/// Edits all texts of a saved plan that an apply compares.
pub(super) fn edit_compared(saved: &mut PlanDocument, edit: Edit<'_>) {
    edit_plan(&mut saved.plan, edit);
    let edit = &mut |text: &mut String| edit(text, Place::Other);
    for entry in saved.unreported.iter_mut().flatten() {
        edit(&mut entry.action.task);
        edit(&mut entry.action.name);
    }
    saved.calls.iter_mut().flatten().flat_map(|entry| entry.call.known_texts()).for_each(edit);
}

/// Edits the texts that are only displayed.
pub(super) fn edit_messages(plan: &mut Plan, edit: EditText<'_>) {
    rows(plan).flat_map(|row| &mut row.reason).for_each(&mut *edit);
    changes(plan).flat_map(|change| &mut change.brought_by).for_each(&mut *edit);
    let left = plan.left.iter_mut().flat_map(|left| &mut left.resources);
    plan.warnings.iter_mut().chain(left).for_each(edit);
}

pub(super) fn edit_document_messages(saved: &mut PlanDocument, edit: EditText<'_>) {
    let verdicts = saved.verdicts.iter_mut().flat_map(|verdict| &mut verdict.messages);
    let undo = saved.undo.iter_mut();
    let undo = undo.flat_map(|undo| undo.unrestored.iter_mut().chain(&mut undo.access_warnings));
    let details = saved.unreported.iter_mut().flatten().map(|entry| &mut entry.action.details);
    verdicts.chain(undo).chain(details).for_each(edit);
}

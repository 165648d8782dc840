//! Visits the texts of a plan that templates may have produced. Hosts, kinds and source locations
//! identify the plan's entries, and are left out.

use crate::document::PlanDocument;
use crate::{Plan, PlannedChange, PlannedResult};
use protocol::value::{Map, Value};

type Edit<'e> = &'e mut dyn FnMut(&mut String);

fn rows(plan: &mut Plan) -> impl Iterator<Item = &mut PlannedResult> {
    plan.plays.iter_mut().flat_map(|play| &mut play.tasks).flat_map(|task| task.hosts.values_mut())
}

pub(super) fn changes(plan: &mut Plan) -> impl Iterator<Item = &mut PlannedChange> {
    rows(plan).flat_map(|row| &mut row.changes)
}

/// Edits the names and values of a plan.
pub(super) fn edit_plan(plan: &mut Plan, edit: Edit<'_>) {
    for play in &mut plan.plays {
        edit(&mut play.name);
        for task in &mut play.tasks {
            edit(&mut task.name);
            task.role.iter_mut().for_each(&mut *edit);
        }
    }
    for change in changes(plan) {
        edit(&mut change.name);
        // Reports decide from the state what a change does.
        for field in change.fields.iter_mut().filter(|field| field.name != "state") {
            edit(&mut field.name);
            field.before = edit_value(&field.before, edit);
            field.after = edit_value(&field.after, edit);
            if let Some(diff) = &mut field.diff {
                *diff = diff.split_inclusive('\n').map(|line| edit_diff_line(line, edit)).collect();
            }
        }
    }
}

fn edit_diff_line(line: &str, edit: Edit<'_>) -> String {
    let Some(text) = line.strip_prefix(['+', '-', ' ']) else { return line.to_owned() };
    let mut text = text.to_owned();
    edit(&mut text);
    line[..1].to_owned() + &text
}

fn edit_value(value: &Value, edit: Edit<'_>) -> Value {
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
        Value::BigInt(_) | Value::Temporal(_) => {
            let edited = edit_value(&value.to_string().into(), edit);
            if edited.as_str() == value.scalar_text() { value.clone() } else { edited }
        }
        _ => value.clone(),
    }
}

/// Edits all texts of a saved plan that an apply compares.
pub(super) fn edit_compared(saved: &mut PlanDocument, edit: Edit<'_>) {
    edit_plan(&mut saved.plan, edit);
    for entry in saved.unreported.iter_mut().flatten() {
        edit(&mut entry.action.task);
        edit(&mut entry.action.name);
    }
    saved.calls.iter_mut().flatten().flat_map(|entry| entry.call.known_texts()).for_each(edit);
}

/// Edits the texts that are only displayed.
pub(super) fn edit_messages(plan: &mut Plan, edit: Edit<'_>) {
    rows(plan).flat_map(|row| &mut row.reason).for_each(&mut *edit);
    changes(plan).flat_map(|change| &mut change.brought_by).for_each(&mut *edit);
    let left = plan.left.iter_mut().flat_map(|left| &mut left.resources);
    plan.warnings.iter_mut().chain(left).for_each(edit);
}

pub(super) fn edit_document_messages(saved: &mut PlanDocument, edit: Edit<'_>) {
    let verdicts = saved.verdicts.iter_mut().flat_map(|verdict| &mut verdict.messages);
    let undo = saved.undo.iter_mut();
    let undo = undo.flat_map(|undo| undo.unrestored.iter_mut().chain(&mut undo.access_warnings));
    verdicts.chain(undo).for_each(edit);
}

//! Adapts a saved plan to the clone that applies it.

use super::PlanDocument;
use super::file::fill_in_paths;
use crate::unreported::Unreported;
use crate::{Plan, PlannedChange, PlannedField};
use language::files::checkout;
use protocol::value::Value;
use std::collections::HashSet;

impl PlanDocument {
    /// Returns the saved plan with paths in the original clone rewritten for this clone. `current`
    /// is a new plan from this clone. Strings that also appear in it are left unchanged.
    pub fn relocated_to_clone(&self, current: &Plan) -> Plan {
        let mut plan = self.plan.clone();
        fill_in_paths(&mut plan, current);
        let (Some(from), to) = (&self.command.root, checkout::root().display().to_string()) else {
            return plan;
        };
        if *from == to {
            return plan;
        }
        let current_texts: HashSet<&str> = changes(current).flat_map(displayed_texts).collect();
        // A path that only happens to share the clone's prefix is left unchanged.
        let relocate = |text: &str| {
            if current_texts.contains(text) {
                text.to_owned()
            } else {
                checkout::replace_directory_path(text, from, &to).into_owned()
            }
        };
        // Resources that are no longer declared stay where they were created.
        let tasks =
            plan.plays.iter_mut().filter(|play| !play.undeclared).flat_map(|play| &mut play.tasks);
        for change in
            tasks.flat_map(|task| task.hosts.values_mut()).flat_map(|row| &mut row.changes)
        {
            change.name = relocate(&change.name);
            for field in &mut change.fields {
                if let Value::Str(text) = &field.after {
                    field.after = Value::str(relocate(text));
                }
                // Only added lines contain this clone's directory.
                let line = |line: &str| {
                    if line.starts_with('+') { relocate(line) } else { line.to_owned() }
                };
                field.diff =
                    field.diff.as_ref().map(|diff| diff.split_inclusive('\n').map(line).collect());
            }
        }
        plan
    }

    /// Returns the unreported actions with paths in the original clone rewritten for this clone.
    pub fn relocate_unreported(&self) -> Vec<Unreported> {
        let unreported = self.unreported();
        let mut actions = unreported.to_vec();
        let (Some(from), to) = (&self.command.root, checkout::root().display().to_string()) else {
            return actions;
        };
        for entry in unreported {
            // The path may be a host path that only happens to share the clone's prefix, so keep
            // both forms.
            let name = checkout::replace_directory_path(&entry.action.name, from, &to);
            if name != entry.action.name {
                let mut relocated = entry.clone();
                relocated.action.name = name.into_owned();
                actions.push(relocated);
            }
        }
        actions
    }
}

fn changes(plan: &Plan) -> impl Iterator<Item = &PlannedChange> {
    plan.plays
        .iter()
        .flat_map(|play| &play.tasks)
        .flat_map(|task| task.hosts.values())
        .flat_map(|row| &row.changes)
}

/// Returns the name and the new content that a change shows.
fn displayed_texts(change: &PlannedChange) -> impl Iterator<Item = &str> {
    fn field_texts(field: &PlannedField) -> impl Iterator<Item = &str> {
        field
            .after
            .as_str()
            .into_iter()
            .chain(field.diff.iter().flat_map(|diff| diff.split_inclusive('\n')))
    }
    std::iter::once(change.name.as_str()).chain(change.fields.iter().flat_map(field_texts))
}

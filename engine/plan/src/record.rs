//! Builds a plan from the events of a run.

mod result_log;

use super::conflicts::FileEdits;
use super::loop_rows::{self, Item};
use super::unified_diff::{CONTEXT_LINES, unified_shown_as};
use super::unreported::{Unreported, UnreportedAction, UnreportedLog};
use super::{Plan, PlannedChange, PlannedField, PlannedPlay, PlannedResult, PlannedTask};
use crate::event::{Event, Notice, Observer, TaskInfo, TaskResult};
use indexmap::IndexMap;
use language::diagnostic::Diagnostic;
use language::locks::lock;
use protocol::change::{Change, Field, PartialContent};
use protocol::hash_map::HashMap;
use protocol::value::Value;
use protocol::withheld::NOT_SHOWN;
use result_log::ResultLog;
use std::sync::Mutex;

/// The name of the pseudo-play for resources that are no longer declared.
const UNDECLARED_PLAY_NAME: &str = "no longer declared";

/// An observer that builds a plan from the events of a run.
#[derive(Default)]
pub struct Recorder(Mutex<Recording>);

#[derive(Default)]
struct Recording {
    plan: Plan,
    results: ResultLog,
    /// The positions of the current play's tasks, by step ID.
    tasks: HashMap<u32, usize>,
    /// The number of entries that follow a task's first, because its loop has several rows.
    extra_entry_counts: HashMap<u32, usize>,
    /// The finished items of running loops, by step and host.
    items: HashMap<(u32, String), Vec<Item>>,
    file_edits: FileEdits,
    unreported: UnreportedLog,
}

impl Recording {
    /// Returns the plan with all results so far.
    fn complete_plan(&mut self) -> &mut Plan {
        if let Some(play) = self.plan.plays.last_mut() {
            self.results.drain_into(&mut play.tasks);
        }
        &mut self.plan
    }

    /// Starts a new play.
    fn start_play(&mut self, play: PlannedPlay) {
        self.tasks.clear();
        self.extra_entry_counts.clear();
        self.items.clear();
        self.complete_plan().plays.push(play);
        self.results = ResultLog::default();
    }

    /// Adds an entry for a task unless another host has started it already. Each run of a handler
    /// gets its own entry.
    fn start_task(&mut self, task: &TaskInfo, host: &str) {
        let Some(play) = self.plan.plays.last_mut() else { return };
        let is_earlier_run = |index: usize| {
            play.tasks[index].hosts.contains_key(host)
                || play.tasks[index..].iter().any(|later| !later.handler)
        };
        if self.tasks.get(&task.id).is_none_or(|index| task.handler && is_earlier_run(*index)) {
            self.tasks.insert(task.id, play.tasks.len());
            self.extra_entry_counts.remove(&task.id);
            self.results.insert_task(play.tasks.len());
            play.tasks.push(PlannedTask::of(task));
        }
    }

    /// Records a task's result on a host. Each further row of a loop gets an entry after the task's.
    fn record_result(&mut self, task: &TaskInfo, host: &str, result: &TaskResult) {
        let items =
            if result.looped { self.items.remove(&(task.id, host.to_owned())) } else { None };
        let Some((play, task_index)) =
            self.plan.plays.last_mut().zip(self.tasks.get(&task.id).copied())
        else {
            return;
        };
        let rows = loop_rows::split(PlannedResult::of(result), &items.unwrap_or_default());
        let extra_count = self.extra_entry_counts.entry(task.id).or_default();
        for (offset, row) in rows.into_iter().enumerate() {
            if offset > *extra_count {
                *extra_count = offset;
                self.results.insert_task(task_index + offset);
                play.tasks.insert(task_index + offset, PlannedTask::of(task));
                self.tasks
                    .values_mut()
                    .filter(|other| **other > task_index)
                    .for_each(|other| *other += 1);
            }
            if task.handler {
                // `start_task` needs to know which hosts have run it.
                play.tasks[task_index + offset].hosts.insert(host.to_owned(), row);
            } else {
                self.results.add(task_index + offset, host, row);
            }
        }
    }
}

impl Recorder {
    /// Returns a copy of the plan recorded so far.
    pub fn plan(&self) -> Plan {
        lock(&self.0).complete_plan().clone()
    }

    /// Takes the recorded plan once the run has finished. This avoids a copy, because the plan for
    /// a large directory is itself large.
    pub fn take_plan(&self) -> Plan {
        std::mem::take(lock(&self.0).complete_plan())
    }

    /// Takes the recorded actions that tasks do not report as changes.
    pub fn take_unreported(&self) -> Vec<Unreported> {
        lock(&self.0).unreported.take()
    }

    /// Warnings about tasks that undo each other.
    pub fn conflict_warnings(&self) -> Vec<Diagnostic> {
        lock(&self.0).file_edits.warnings()
    }
}

impl Observer for Recorder {
    /// Returns false, because a plan stores changes and errors but not return values.
    fn needs_return_values(&self) -> bool {
        false
    }

    fn notice(&self, notice: &Notice) {
        match notice {
            Notice::Unreported { task, host, delegate, change, unknown, is_triggered } => {
                let action = UnreportedAction::of(task, delegate.as_deref(), change, *unknown);
                let action = UnreportedAction { is_triggered: *is_triggered, ..action };
                lock(&self.0).unreported.add(host, action);
            }
            Notice::SkippedProgram { task, host, delegate, change } => {
                let action = UnreportedAction::of(task, delegate.as_deref(), change, true);
                let is_possible_removal = change.action == crate::Action::Delete;
                let action = UnreportedAction { is_skipped: true, is_possible_removal, ..action };
                lock(&self.0).unreported.add(host, action);
            }
            Notice::Rescue { task, host, delegate, change, rescue } => {
                let action = UnreportedAction::of(task, delegate.as_deref(), change, true);
                lock(&self.0)
                    .unreported
                    .add(host, UnreportedAction { rescue: Some(*rescue), ..action });
            }
            Notice::PossibleRemoval { task, host, delegate, change } => {
                let action = UnreportedAction::of(task, delegate.as_deref(), change, false);
                let action = UnreportedAction { is_possible_removal: true, ..action };
                lock(&self.0).unreported.add(host, action);
            }
            _ => {}
        }
    }

    fn observe(&self, event: &Event) {
        let recording = &mut *lock(&self.0);
        match event {
            Event::PlayStarted { play, hosts, wave, .. } => {
                recording.start_play(PlannedPlay {
                    name: play.clone(),
                    hosts: hosts.clone(),
                    wave: wave.clone(),
                    ..PlannedPlay::default()
                });
            }
            Event::PruneStarted { hosts } => {
                recording.start_play(PlannedPlay {
                    name: UNDECLARED_PLAY_NAME.into(),
                    undeclared: true,
                    hosts: hosts.clone(),
                    ..PlannedPlay::default()
                });
            }
            Event::TaskStarted { task, host } => recording.start_task(task, host),
            Event::ItemDone { task, host, result } => {
                recording.file_edits.record(task, host, result);

                recording.items.entry((task.id, host.clone())).or_default().push(Item::of(result));
            }
            Event::TaskDone { task, host, result } => {
                if !result.looped {
                    recording.file_edits.record(task, host, result);
                }
                recording.record_result(task, host, result);
            }
            Event::Warning { text, .. } if !recording.plan.warnings.contains(text) => {
                recording.plan.warnings.push(text.clone())
            }
            _ => {}
        }
    }
}

impl PlannedTask {
    /// Creates the plan entry for a task, without any host results.
    pub(crate) fn of(task: &TaskInfo) -> PlannedTask {
        let TaskInfo { name, module, place: location, path, handler, register, .. } = task;
        let (name, module, location, path, register) =
            (name.clone(), module.clone(), location.clone(), path.clone(), register.clone());
        PlannedTask {
            name,
            role: task.role.clone(),
            module,
            place: location,
            path,
            handler: *handler,
            register,
            hosts: IndexMap::new(),
        }
    }
}

impl PlannedResult {
    /// Converts a task's result to the form stored in a plan.
    pub fn of(result: &TaskResult) -> PlannedResult {
        let reason = result.reason();
        let mut row = PlannedResult {
            status: result.status,
            changed: result.changed,
            failed: result.is_failure(),
            reason: None,
            guess: None,
            delegate: result.delegate.clone(),
            changes: result.changes.iter().map(PlannedChange::of).collect(),
        };
        for (change, fingerprints) in row.changes.iter_mut().zip(&result.seals) {
            for (field, fingerprint) in change.fields.iter_mut().zip(fingerprints) {
                field.seal = Some(fingerprint.clone());
            }
        }
        row.reason = Some(reason.to_owned())
            .filter(|reason| !reason.is_empty() && (row.failed || row.is_unknown()));
        if row.is_tolerated_failure() && !reason.is_empty() {
            row.reason =
                Some(format!("{}: {reason}", if result.rescued { "rescued" } else { "ignored" }));
        }
        row
    }
}

impl PlannedChange {
    fn of(change: &Change) -> PlannedChange {
        let fields = change.fields.iter().map(PlannedField::of).collect();
        PlannedChange {
            action: change.action,
            kind: change.kind.to_string(),
            name: change.name.clone(),
            fields,
            needed: change.needed,
            brought_by: change.brought_by.clone(),
            is_private: change.is_private,
        }
    }
}

impl PlannedField {
    /// Converts a changed attribute for a plan, with secrets redacted. A multi-line value is stored
    /// only as a diff.
    fn of(field: &Field) -> PlannedField {
        let diff = field_diff(field);
        let stored_value = |value: &Value| match value {
            _ if diff.is_some() => Value::Null,
            Value::Float(seconds) if matches!(field.name.as_str(), "accessed" | "modified") => {
                std::time::Duration::try_from_secs_f64(*seconds).map_or_else(
                    |_| value.clone(),
                    |since_epoch| super::document::format_timestamp(since_epoch).into(),
                )
            }
            value if value.is_withheld() => value
                .displayable_text()
                .filter(|text| !text.contains('\n'))
                .unwrap_or(NOT_SHOWN)
                .into(),
            value => value.redacted(),
        };
        PlannedField {
            name: field.name.clone(),
            before: stored_value(&field.before),
            after: stored_value(&field.after),
            diff,
            partial: field.partial,
            seal: None,
        }
    }
}

/// Returns the unified diff of an attribute. Returns `None` if the values are not strings, are
/// single lines or are equal, or if the new value is unknown.
pub fn field_diff(field: &Field) -> Option<String> {
    /// Returns the text to compare and the text to show.
    fn texts(value: &Value) -> Option<(&str, &str)> {
        match value {
            Value::Null | Value::Unknown(_) => Some(("", "")),
            _ => value.disclosed().displayable_text().zip(value.displayable_text()),
        }
    }
    if matches!(field.after, Value::Unknown(_)) {
        return None;
    }
    let ((before, shown_before), (after, shown_after)) =
        (texts(&field.before)?, texts(&field.after)?);
    // The redacted forms of two different secrets may be equal.
    if !before.contains('\n') && !after.contains('\n') || before == after {
        return None;
    }
    // The position of the lines in the file is unknown.
    if field.partial == Some(PartialContent::Lines) && before.is_empty() {
        return Some(shown_after.split_inclusive('\n').map(|line| format!("+{line}")).collect());
    }
    Some(unified_shown_as([before, after], [shown_before, shown_after], CONTEXT_LINES))
}

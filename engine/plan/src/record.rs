//! Builds a plan from the events of a run.

use super::conflicts::FileEdits;
use super::unreported::{Unreported, UnreportedLog};
use super::{Plan, PlannedChange, PlannedField, PlannedPlay, PlannedResult, PlannedTask};
use crate::event::{Changed, Event, Notice, Observer, Status, TaskInfo, TaskResult};
use indexmap::IndexMap;
use language::diagnostic::Diagnostic;
use language::locks::lock;
use protocol::change::{Change, Field, PartialContent};
use protocol::hash_map::HashMap;
use protocol::value::Value;
use std::sync::Mutex;

/// The name of the pseudo-play for resources that are no longer declared.
pub(super) const UNDECLARED_PLAY_NAME: &str = "no longer declared";

/// An observer that builds a plan from the events of a run.
#[derive(Default)]
pub struct Recorder(Mutex<Recording>);

#[derive(Default)]
struct Recording {
    plan: Plan,
    /// The positions of the current play's tasks, by step ID.
    tasks: HashMap<u32, usize>,
    /// The positions of the entries that hold the unknown remainder of a partly known loop.
    unknown_loop_entries: HashMap<u32, usize>,
    /// The finished items of running loops, by step and host.
    items: HashMap<(u32, String), Vec<Item>>,
    file_edits: FileEdits,
    unreported: UnreportedLog,
}

/// One item of a loop.
struct Item {
    /// The number of changes.
    changes: usize,
    /// True if the changes are known only after apply.
    is_known_after_apply: bool,
}

impl Recording {
    /// Starts a new play.
    fn start_play(&mut self, play: PlannedPlay) {
        self.tasks.clear();
        self.unknown_loop_entries.clear();
        self.items.clear();
        self.plan.plays.push(play);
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
            self.unknown_loop_entries.remove(&task.id);
            play.tasks.push(PlannedTask::of(task));
        }
    }

    /// Records a task's result on a host. If only some loop items are known, the unknown ones
    /// become a separate task after it.
    fn record_result(&mut self, task: &TaskInfo, host: &str, result: &TaskResult) {
        let items =
            if result.looped { self.items.remove(&(task.id, host.to_owned())) } else { None };
        let Some((play, task_index)) =
            self.plan.plays.last_mut().zip(self.tasks.get(&task.id).copied())
        else {
            return;
        };
        let mut row = PlannedResult::of(result);
        if let Some(known_row) = items.and_then(|items| take_known_changes(&mut row, &items)) {
            let unknown_index =
                self.unknown_loop_entries.get(&task.id).copied().unwrap_or_else(|| {
                    play.tasks.insert(task_index + 1, PlannedTask::of(task));
                    self.tasks
                        .values_mut()
                        .chain(self.unknown_loop_entries.values_mut())
                        .filter(|other| **other > task_index)
                        .for_each(|other| *other += 1);
                    self.unknown_loop_entries.insert(task.id, task_index + 1);
                    task_index + 1
                });
            play.tasks[unknown_index]
                .hosts
                .insert(host.to_owned(), std::mem::replace(&mut row, known_row));
        }
        play.tasks[task_index].hosts.insert(host.to_owned(), row);
    }
}

/// Removes and returns the changes of the known items from the result of a partly unknown loop.
/// Returns `None` if there are none.
fn take_known_changes(row: &mut PlannedResult, items: &[Item]) -> Option<PlannedResult> {
    let change_count: usize = items.iter().map(|item| item.changes).sum();
    if !row.is_unknown()
        || change_count != row.changes.len()
        || !items.iter().any(|item| !item.is_known_after_apply && item.changes > 0)
    {
        return None;
    }
    let mut changes = std::mem::take(&mut row.changes).into_iter();
    let (mut known, mut unknown) = (Vec::new(), Vec::new());
    for item in items {
        let part = if item.is_known_after_apply { &mut unknown } else { &mut known };
        part.extend(changes.by_ref().take(item.changes));
    }
    row.changes = unknown;
    Some(PlannedResult {
        status: Status::Ok,
        changed: Changed::Yes,
        failed: false,
        reason: None,
        delegate: row.delegate.clone(),
        changes: known,
    })
}

impl Recorder {
    /// Returns a copy of the plan recorded so far.
    pub fn plan(&self) -> Plan {
        lock(&self.0).plan.clone()
    }

    /// Takes the recorded plan once the run has finished. This avoids a copy, because the plan for
    /// a large directory is itself large.
    pub fn take_plan(&self) -> Plan {
        std::mem::take(&mut lock(&self.0).plan)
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
    fn is_curious(&self) -> bool {
        false
    }

    fn notice(&self, notice: &Notice) {
        if let Notice::Unreported { task, host, change, unknown } = notice {
            lock(&self.0).unreported.add(task, host, change, *unknown);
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
                let is_known_after_apply =
                    result.status == Status::Unknown && result.changed != Changed::No;
                let item = Item { changes: result.changes.len(), is_known_after_apply };
                recording.items.entry((task.id, host.clone())).or_default().push(item);
            }
            Event::TaskDone { task, host, result } => {
                recording.file_edits.record(task, host, result);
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
            kind: change.kind.clone(),
            name: change.name.clone(),
            fields,
            needed: change.needed,
            brought_by: change.brought_by.clone(),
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
                    |since_epoch| super::saved::format_timestamp(since_epoch).into(),
                )
            }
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
    let text = |v: &Value| match v {
        Value::Null | Value::Unknown(_) => Some(String::new()),
        Value::Str(s) => Some(s.to_string()),
        Value::Secret(hidden) => hidden.redacted_form().map(ToString::to_string),
        _ => None,
    };
    if matches!(field.after, Value::Unknown(_)) {
        return None;
    }
    let (before, after) = (text(&field.before)?, text(&field.after)?);
    // The redacted forms of two different secrets may be equal.
    if !before.contains('\n') && !after.contains('\n') || before == after {
        return None;
    }
    // The position of the lines in the file is unknown.
    if field.partial == Some(PartialContent::Lines) {
        return Some(after.split_inclusive('\n').map(|line| format!("+{line}")).collect());
    }
    Some(super::unified_diff::unified(&before, &after))
}

//! Finds tasks that undo each other: one writes a file and a later one edits it, so both change it
//! on every apply.

use crate::event::{TaskInfo, TaskResult};
use indexmap::{IndexMap, IndexSet};
use language::diagnostic::Diagnostic;
use protocol::change::{Action, Change};
use protocol::model::format1::read_gap;
use protocol::value::Value;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

/// The file changes on a play's hosts.
#[derive(Default)]
pub(super) struct FileEdits(IndexMap<(String, String), Vec<FileEdit>>);

/// One task's change to a file, with hashes of the old and new content.
struct FileEdit {
    task: Arc<TaskInfo>,
    before: u64,
    after: u64,
}

impl FileEdits {
    /// Records a task's changes on a host.
    pub(super) fn record(&mut self, task: &Arc<TaskInfo>, host: &str, result: &TaskResult) {
        // Conditional tasks may exclude each other.
        if result.status == crate::event::Status::Unknown {
            return;
        }
        let host = result.delegate.as_deref().unwrap_or(host);
        for change in result.changes.iter().filter(|change| change.action == Action::Update) {
            if let Some((before, after)) = content_hashes(change) {
                self.0.entry((host.to_owned(), change.name.clone())).or_default().push(FileEdit {
                    task: task.clone(),
                    before,
                    after,
                });
            }
        }
    }

    /// Returns a warning for each file whose edits by different tasks cancel out, so that it
    /// changes on every apply.
    pub(super) fn warnings(&self) -> Vec<Diagnostic> {
        let mut conflicts = IndexSet::new();
        for ((_, path), edits) in &self.0 {
            if let [first, .., last] = edits.as_slice()
                && first.before == last.after
                && first.task.id != last.task.id
            {
                let task_label = |task: &TaskInfo| format!("`{}` ({})", task.name, task.place);
                conflicts.insert((path, task_label(&first.task), task_label(&last.task)));
            }
        }
        let warning = |(path, first, last)| {
            let error = Diagnostic::input(format!(
                "{first} and {last} undo each other: {path} changes at every apply"
            ));
            error.hint(
                "write the whole file in one task, including the content that the other task adds",
            )
        };
        conflicts.into_iter().map(warning).collect()
    }
}

/// Returns hashes of a file's content before and after a change. Returns `None` if the change has
/// no content, or the content is redacted or not text.
fn content_hashes(change: &Change) -> Option<(u64, u64)> {
    let field = change.fields.iter().find(|field| field.name == "content")?;
    let hash_text = |value: &Value| {
        let text = value.as_str().filter(|text| read_gap(text).is_none())?;
        let mut hasher = DefaultHasher::new();
        text.hash(&mut hasher);
        Some(hasher.finish())
    };
    Some((hash_text(&field.before)?, hash_text(&field.after)?))
}

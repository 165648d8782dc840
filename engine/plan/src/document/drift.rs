//! Tells the changes of a commit from those that its base revision would make too.

use super::PlanDocument;
use crate::PlannedResult;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// The position of a change in a plan, or of a task's whole result if `change` is `None`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Position {
    play: usize,
    task: usize,
    host: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    change: Option<usize>,
}

impl PlanDocument {
    /// Returns true if the plan distinguishes drift from the changes of its commit.
    pub fn separates_drift(&self) -> bool {
        self.base.is_some() && !self.is_diff
    }

    /// Marks a change as drift, given the indexes of its play, its task and itself. With `None`,
    /// marks the task's whole result on the host.
    pub fn mark_drift(&mut self, play: usize, task: usize, host: &str, change: Option<usize>) {
        self.drift.insert(Position { play, task, host: host.to_owned(), change });
    }

    /// Returns true if a change, or with `None` a task's whole result, is marked as drift.
    pub fn is_drift(&self, play: usize, task: usize, host: &str, change: Option<usize>) -> bool {
        let is_marked =
            |change| self.drift.contains(&Position { play, task, host: host.to_owned(), change });
        self.separates_drift() && (is_marked(None) || is_marked(change))
    }

    /// Returns the part of a task's result on a host that is drift, or with `wants_drift` false,
    /// the rest. Returns `None` if there is no such part.
    pub fn filter_by_drift<'r>(
        &self,
        (play, task, host): (usize, usize, &str),
        row: &'r PlannedResult,
        wants_drift: bool,
    ) -> Option<Cow<'r, PlannedResult>> {
        let is_selected = |change| self.is_drift(play, task, host, change) == wants_drift;
        // A failure is reported once, whatever its task changed before it failed.
        if row.changes.is_empty() || row.failed {
            return is_selected(None).then_some(Cow::Borrowed(row));
        }
        let selected_indices: Vec<usize> =
            (0..row.changes.len()).filter(|index| is_selected(Some(*index))).collect();
        if selected_indices.len() == row.changes.len() {
            return Some(Cow::Borrowed(row));
        }
        let changes: Vec<_> =
            selected_indices.into_iter().map(|index| row.changes[index].clone()).collect();
        (!changes.is_empty()).then(|| Cow::Owned(PlannedResult { changes, ..row.clone() }))
    }
}

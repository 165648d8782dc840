//! Splits the result of a loop into rows, because a row has one delegate, and is either known or
//! known only after apply.

use crate::PlannedResult;
use crate::event::{Changed, Status, TaskResult};
use indexmap::IndexMap;

/// One item of a loop.
pub(super) struct Item {
    pub(super) delegate: Option<String>,
    change_count: usize,
    status: Status,
    changed: Changed,
}

impl Item {
    pub(super) fn of(result: &TaskResult) -> Item {
        Item {
            delegate: result.delegate.clone(),
            change_count: result.changes.len(),
            status: result.status,
            changed: result.changed,
        }
    }
}

/// Returns at least one row, with the known rows first.
pub(super) fn split(mut whole: PlannedResult, items: &[Item]) -> Vec<PlannedResult> {
    if items.is_empty()
        || items.iter().map(|item| item.change_count).sum::<usize>() != whole.changes.len()
    {
        return vec![whole];
    }
    // The loop's reason is that of its first failure.
    let failure =
        items.iter().find(|item| matches!(item.status, Status::Failed | Status::Unreachable));
    let mut changes = std::mem::take(&mut whole.changes).into_iter();
    let mut rows: IndexMap<(bool, &Option<String>), PlannedResult> = IndexMap::new();
    for item in items {
        let is_unknown =
            whole.is_unknown() && item.status == Status::Unknown && item.changed != Changed::No;
        let has_failed = failure.is_some_and(|failure| failure.delegate == item.delegate);
        if item.change_count == 0 && !is_unknown && !has_failed {
            continue;
        }
        let row = rows.entry((is_unknown, &item.delegate)).or_insert_with(|| {
            let row = PlannedResult { delegate: item.delegate.clone(), ..whole.clone() };
            if is_unknown || has_failed || failure.is_none() && !whole.is_unknown() {
                return row;
            }
            PlannedResult {
                status: Status::Ok,
                changed: Changed::Yes,
                failed: false,
                reason: None,
                ..row
            }
        });
        row.changes.extend(changes.by_ref().take(item.change_count));
    }
    let mut rows: Vec<PlannedResult> = rows.into_values().collect();
    if rows.iter().all(|row| row.status != whole.status) {
        rows.push(whole);
    }
    rows.sort_by_key(PlannedResult::is_unknown);
    rows
}

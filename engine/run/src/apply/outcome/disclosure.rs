//! Decides what results show of content that the playbook has not made secret.

use plan::event::TaskResult;
use protocol::change::Change;
use protocol::unstable::private_keys;
use protocol::unstable::withheld;
use std::sync::Arc;

/// Applies a task's `diff` keyword. If it is unset, the text of private files stays withheld.
pub(crate) fn apply_diff_keyword(changes: &mut [Change], diff: Option<bool>) {
    match diff {
        Some(false) => changes.iter_mut().for_each(withheld::withhold_content),
        Some(true) => {
            for field in changes.iter_mut().flat_map(|change| &mut change.fields) {
                field.before = field.before.disclosed().clone();
                field.after = field.after.disclosed().clone();
            }
        }
        None => {}
    }
}

/// Removes private keys from a result's changes and messages.
pub(crate) fn without_private_keys(mut result: TaskResult) -> TaskResult {
    result.changes.iter_mut().for_each(withheld::withhold_private_keys);
    let messages = result.message.iter_mut().chain(&mut result.hint).chain(&mut result.warnings);
    messages.for_each(private_keys::redact_in_place);
    if let Some(problem) = result.problem.as_mut().map(Arc::make_mut) {
        let details = problem.said.iter_mut().chain(&mut problem.notes);
        details.chain([&mut problem.summary]).for_each(private_keys::redact_in_place);
    }
    result
}

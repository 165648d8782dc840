//! Decides what results show of content that the playbook has not made secret.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use plan::event::TaskResult;
use plan::hidden_values::record_private_file;
use protocol::change::Change;
use protocol::value::{Map, Value, private_keys};
use protocol::withheld;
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

/// Keeps the content out of reports if a module has returned that of a private file.
pub(crate) fn record_private_content(returns: &mut Map) {
    if returns.shift_remove(withheld::PRIVATE_CONTENT_MARKER).is_none() {
        return;
    }
    let text = |name: &str| returns.get(name).and_then(Value::as_str).unwrap_or_default();
    let decoded = STANDARD.decode(text("content")).ok().filter(|_| text("encoding") == "base64");
    record_private_file(
        text("source").into(),
        decoded.as_deref().unwrap_or(text("content").as_bytes()),
    );
}

/// Removes private keys from a result's changes and messages.
pub(crate) fn without_private_keys(mut result: TaskResult) -> TaskResult {
    result.changes.iter_mut().for_each(withheld::withhold_private_keys);
    let messages = result.message.iter_mut().chain(&mut result.hint).chain(&mut result.warnings);
    messages.for_each(private_keys::redact_in_place);
    if let Some(problem) = result.problem.as_mut().map(Arc::make_mut) {
        let details = problem.ansible_message.iter_mut().chain(&mut problem.notes);
        details.chain([&mut problem.summary]).for_each(private_keys::redact_in_place);
    }
    result
}

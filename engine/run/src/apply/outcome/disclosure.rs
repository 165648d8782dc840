//! Decides what results show of content that the playbook has not made secret.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use language::vault::Vault;
use plan::event::{Status, TaskResult};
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
            changes.iter_mut().for_each(|change| change.is_private = false);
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

/// Keeps what a program or a server has answered out of reports, if the playbook treats it as a secret.
pub(crate) fn record_registered(name: &str, result: &Value) {
    let items = result.get("results").and_then(Value::as_list).unwrap_or_default();
    for result in items.iter().chain([result]) {
        for answer in ["stdout", "json"].iter().filter_map(|key| result.get(key)) {
            language::outside::record_variable(name, answer.clone());
        }
    }
}

/// Masks the vault values that a host has printed. The result that later tasks use stays as it is.
pub(crate) fn without_printed_secrets(mut result: TaskResult, vault: &Vault) -> TaskResult {
    if !vault.has_printed_values() {
        return result;
    }
    // The message of a failure may quote only a part of a line.
    let is_failure = result.status == Status::Failed;
    let mask = |text: &str| vault.mask_printed_values(text, is_failure);
    result.value = map_strings(&result.value, &mask);
    let messages = result.message.iter_mut().chain(&mut result.hint).chain(&mut result.warnings);
    messages.for_each(|text| *text = mask(text));
    result.problem = result.problem.map(|it| Arc::new(Arc::unwrap_or_clone(it).map_messages(mask)));
    result
}

fn map_strings(value: &Value, convert: &dyn Fn(&str) -> String) -> Value {
    let convert_value = |value: &Value| map_strings(value, convert);
    match value {
        Value::Str(text) => convert(text).into(),
        Value::List(items) => Value::list(items.iter().map(convert_value)),
        Value::Map(map) => {
            map.iter().map(|(key, it)| (key.clone(), convert_value(it))).collect::<Map>().into()
        }
        other => other.clone(),
    }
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

//! Describes the last result of a task that ran out of retries. The text becomes part of the
//! failure message, which every output format shows.

use crate::apply::run::redaction::Redactor;
use language::printable::truncated_value;
use playbook::SECRET_NAME_PARTS;
use protocol::value::{Map, Value, private_keys};

/// Entries that the engine adds, that repeat others, or that differ on every host.
const OMITTED_KEYS: [&str; 16] = [
    "attempts",
    "changed",
    "changed_when_result",
    "cmd",
    "date",
    "delta",
    "diff",
    "elapsed",
    "end",
    "exception",
    "failed",
    "failed_when_result",
    "invocation",
    "start",
    "stderr_lines",
    "stdout_lines",
];
/// Parts of names that indicate credentials in a response, in addition to `SECRET_NAME_PARTS`.
const CREDENTIAL_NAME_PARTS: [&str; 4] = ["cookie", "authorization", "private_key", "privatekey"];
const MAX_VALUE_CHARS: usize = 2000;
const MAX_OUTPUT_LINES: usize = 10;

/// Returns one indented line for each return value, and the last lines of a program's output.
/// Omits what `message` already shows.
pub(super) fn describe(result: &Map, message: &str, redactor: &Redactor) -> String {
    let mut result = result.clone();
    // The raw body would reveal what is redacted in the parsed one. Encoded content explains
    // nothing, and `slurp` may have read it from a private file.
    if result.contains_key("json")
        || result.get("encoding").and_then(Value::as_str) == Some("base64")
    {
        result.shift_remove("content");
    }
    // Secrets cannot be recognised once they are quoted or truncated.
    redactor.mark_secrets_in_map(&mut result);
    let mut lines = Vec::new();
    for (name, value) in &result {
        let name = name.redacted().to_string();
        let is_empty = value.as_str() == Some("") || value.as_map().is_some_and(Map::is_empty);
        let is_message = name == "msg" && value.as_str() == Some(message);
        if OMITTED_KEYS.contains(&name.as_str()) || is_message || is_empty {
            continue;
        }
        let value = mark_credentials(&name, value).redacted();
        match value.as_str() {
            Some(output) if name == "stdout" || name == "stderr" => {
                let skipped = output.lines().count().saturating_sub(MAX_OUTPUT_LINES);
                lines.extend(output.lines().skip(skipped).map(|line| {
                    format!("  {name} | {}", truncated_value(&Value::str(line), MAX_VALUE_CHARS))
                }));
            }
            _ => lines.push(format!("  {name}: {}", truncated_value(&value, MAX_VALUE_CHARS))),
        }
    }
    lines.join("\n")
}

/// Marks private keys, and values with names such as `token`, as secret. The task received them
/// from a host or a server, so nothing else has marked them.
fn mark_credentials(name: &str, value: &Value) -> Value {
    let name = name.to_lowercase();
    if SECRET_NAME_PARTS.iter().chain(&CREDENTIAL_NAME_PARTS).any(|part| name.contains(part)) {
        return value.clone().into_secret();
    }
    match value {
        Value::Str(text) if private_keys::is_in(text) => value.clone().into_secret(),
        Value::List(items) => Value::list(items.iter().map(|item| mark_credentials("", item))),
        Value::Map(entries) => entries
            .iter()
            .map(|(name, value)| (name.clone(), mark_credentials(&name.to_string(), value)))
            .collect::<Map>()
            .into(),
        _ => value.clone(),
    }
}

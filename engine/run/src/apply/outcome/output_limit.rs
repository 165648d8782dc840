//! Limits `stdout_lines` and `stderr_lines`. A list of short lines takes thirty times the memory of
//! their text.

use super::action_result::ActionResult;
use plan::event::Status;
use protocol::value::Value;

const MAX_LINES: usize = 2_000_000;

/// Leaves the line list empty for a stream with too many lines. If the playbook can read the result
/// (`is_result_read`), the task also fails, as it does if the host has truncated the output.
pub(crate) fn limit_output_lines(mut result: ActionResult, is_result_read: bool) -> ActionResult {
    if is_result_read && result.returns.get("output_truncated") == Some(&Value::Bool(true)) {
        let limit = protocol::wire::OUTPUT_LIMIT >> 20;
        let message = format!("the task printed more than the {limit} MiB that can be registered");
        for stream in ["stdout", "stderr"] {
            result.returns.insert(format!("{stream}_lines").into(), Value::list([]));
            withhold(&mut result, stream, message.clone());
        }
    }
    for stream in ["stdout", "stderr"] {
        let text = result
            .returns
            .get(stream)
            .and_then(|value| value.reveal().as_str())
            .filter(|text| text.len() > MAX_LINES);
        let lines = text.map_or(0, |text| {
            text.chars().filter(|c| is_line_separator(*c)).count() - text.matches("\r\n").count()
        });
        if lines <= MAX_LINES {
            continue;
        }
        result.returns.insert(format!("{stream}_lines").into(), Value::list([]));
        if is_result_read {
            let message = format!(
                "the task's {stream} has {lines} lines, and at most {MAX_LINES} can be registered"
            );
            withhold(&mut result, stream, message);
        }
    }
    result
}

/// The separators of Python's `str.splitlines`.
fn is_line_separator(character: char) -> bool {
    matches!(
        character,
        '\n' | '\r' | '\x0b' | '\x0c' | '\x1c'..='\x1e' | '\u{85}' | '\u{2028}' | '\u{2029}'
    )
}

/// Empties a stream, and fails the task.
fn withhold(result: &mut ActionResult, stream: &str, message: String) {
    result.returns.insert(stream.into(), Value::str(""));
    result.returns.insert("msg".into(), message.as_str().into());
    (result.status, result.message) = (Status::Failed, Some(message));
    result.hint = Some("redirect the output to a file, or filter it on the host".into());
}

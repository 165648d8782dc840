//! Limits the output that a result keeps. A list of short lines takes thirty times the memory of
//! their text.

use super::TaskOutcome;
use super::action_result::ActionResult;
use language::diagnostic::Diagnostic;
use plan::event::Status;
use protocol::value::Value;

const MAX_LINES: usize = 2_000_000;
/// The output of all items of a loop on one host.
const MAX_LOOP_BYTES: usize = 128 << 20;
const SHORTER_OUTPUT_HINT: &str = "redirect the output to a file, or filter it on the host";

/// Adds the output of a loop item to `kept_bytes`, or drops it if the loop would keep too much. An
/// item of a registered loop then fails.
pub(crate) fn limit_loop_output(
    item: &mut TaskOutcome,
    kept_bytes: &mut usize,
    is_registered: bool,
) {
    const OUTPUTS: [&str; 3] = ["stdout", "stderr", "content"];
    let size_of = |name: &str| Some(item.value.get(name)?.reveal().as_str()?.len());
    let sizes = OUTPUTS.map(size_of);
    let total = *kept_bytes + sizes.iter().flatten().sum::<usize>();
    if total <= MAX_LOOP_BYTES {
        *kept_bytes = total;
        return;
    }
    for (name, _) in OUTPUTS.into_iter().zip(sizes).filter(|(_, size)| size.is_some()) {
        item.set_result_entry(name, Value::str(""));
        if name != "content" {
            item.set_result_entry(&format!("{name}_lines"), Value::list([]));
        }
    }
    if is_registered {
        let limit = MAX_LOOP_BYTES >> 20;
        let message =
            format!("the loop's items returned more than the {limit} MiB that can be registered");
        item.fail_with_evaluation_error(
            "msg",
            &Diagnostic::input(message).hint(SHORTER_OUTPUT_HINT),
        );
    }
}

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
    result.hint = Some(SHORTER_OUTPUT_HINT.into());
}

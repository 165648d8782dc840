//! Renders a result's `diff` field as Ansible does.

use super::details::to_indented_json;
use crate::plan::text::paint_line;
use plan::event::TaskResult;
use plan::unified_diff;
use protocol::value::Value;
use terminal::escape::escape_multiline;
use terminal::paint::Paint;

/// Returns a result's rendered diffs, each followed by an empty line.
pub(crate) fn render_result_diffs(
    result: &TaskResult,
    paint: Paint,
    context_lines: usize,
) -> Vec<String> {
    let Some(diff) = result.value.get("diff") else { return Vec::new() };
    let single_entry = || std::slice::from_ref(diff);
    diff.as_list()
        .unwrap_or_else(single_entry)
        .iter()
        .filter_map(|entry| render_diff_entry(entry, paint, context_lines))
        .collect()
}

/// Renders one `diff` entry in colour: its `prepared` text, else a unified diff. Returns `None` if
/// `before` equals `after`.
fn render_diff_entry(entry: &Value, paint: Paint, context_lines: usize) -> Option<String> {
    let colourise = |text: &str| {
        escape_multiline(text)
            .split_terminator('\n')
            .map(|line| paint_line(line, paint) + "\n")
            .collect::<String>()
    };
    if let Some(prepared) = entry.get("prepared").and_then(Value::as_str) {
        return Some(colourise(prepared));
    }
    let text = |name: &str| match entry.get(name) {
        Some(Value::Str(text)) => text.to_string(),
        Some(Value::Null) | None => String::new(),
        Some(value) => to_indented_json(&value.to_json()) + "\n",
    };
    let (before, after) = (text("before"), text("after"));
    if before == after {
        return None;
    }
    let file_header = |side: &str| match entry
        .get(&format!("{side}_header"))
        .and_then(Value::as_str)
        .filter(|header| !header.is_empty())
    {
        Some(header) => format!("{side}: {header}"),
        None => side.to_owned(),
    };
    Some(colourise(&format!(
        "--- {}\n+++ {}\n{}",
        file_header("before"),
        file_header("after"),
        unified_diff::unified_with_context(&before, &after, context_lines)
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_and_states() {
        let render_diff_entry = |entry: Value| {
            crate::ansible::diff::render_diff_entry(&entry, Paint { colour: false }, 3)
        };
        let text = Value::map(
            [("before", "a\nb\n"), ("after", "a\nc\n"), ("after_header", "/x")]
                .map(|(k, v)| (k, Value::str(v))),
        );
        assert_eq!(
            render_diff_entry(text).unwrap(),
            "--- before\n+++ after: /x\n@@ -1,2 +1,2 @@\n a\n-b\n+c\n"
        );
        let state = |state: &str| Value::map([("state", Value::str(state))]);
        let changed = Value::map([("before", state("file")), ("after", state("absent"))]);
        assert_eq!(
            render_diff_entry(changed).unwrap(),
            "--- before\n+++ after\n@@ -1,3 +1,3 @@\n {\n-    \"state\": \"file\"\n+    \"state\": \"absent\"\n }\n"
        );
        assert_eq!(
            render_diff_entry(Value::map([
                ("before", Value::str("a")),
                ("after", Value::str("a"))
            ])),
            None
        );
    }
}

//! Selects the result fields to print after a host's status, and formats them as JSON or YAML.

use super::Style;
use plan::event::{Status, TaskInfo, TaskResult};
use playbook::short_name;
use protocol::value::{Map, Value};
use serde::Serialize;

/// Fields omitted for `debug`, which prints only its message or variable.
const FIELDS_OMITTED_FOR_DEBUG: [&str; 8] = [
    "changed",
    "failed",
    "skipped",
    "skip_reason",
    "ansible_loop_var",
    "ansible_facts",
    "failed_when_result",
    "warnings",
];
/// Fields that are always omitted; some are printed elsewhere.
const OMITTED_FIELDS: [&str; 4] = ["failed", "results", "exception", "skipped"];

/// How results are laid out: Ansible's `result_indentation` and `result_yaml_line_width`.
#[derive(Debug, Clone, Copy)]
pub struct ResultLayout {
    indentation: usize,
    yaml_width: usize,
    pub(super) diff_context: usize,
    has_text_sections: bool,
}

impl Default for ResultLayout {
    fn default() -> ResultLayout {
        ResultLayout::new(4, Some(80))
    }
}

impl ResultLayout {
    /// Creates a layout with `indentation` spaces per level that folds YAML lines at `yaml_width`,
    /// if set.
    pub fn new(indentation: usize, yaml_width: Option<usize>) -> ResultLayout {
        ResultLayout {
            indentation,
            yaml_width: yaml_width.unwrap_or(usize::MAX),
            diff_context: plan::unified_diff::CONTEXT_LINES,
            has_text_sections: false,
        }
    }

    /// Selects the layout of the `debug` callback, which prints output and messages as plain text.
    pub fn with_text_sections(self, has_text_sections: bool) -> ResultLayout {
        ResultLayout { has_text_sections, ..self }
    }

    /// Sets the number of unchanged lines around each change in a diff.
    pub fn with_diff_context(self, diff_context: usize) -> ResultLayout {
        ResultLayout { diff_context, ..self }
    }
}

/// Formats the result as ` => …` for the end of a status line: for failures, `debug`, `assert`, and
/// everything with `-v`. Otherwise returns an empty string.
pub(super) fn format_result_suffix(
    style: &Style,
    layout: ResultLayout,
    task: &TaskInfo,
    result: &TaskResult,
) -> String {
    let module = short_name(&task.module);
    let failed = matches!(result.status, Status::Failed | Status::Unreachable);
    let debug = module == "debug";
    // These modules print their results even without `-v`.
    let is_always_shown = (debug || module == "assert" && !result.quiet)
        && result.status != Status::Skipped
        && !result.hidden;
    if !failed && !is_always_shown && style.verbosity == 0 {
        return String::new();
    }
    let mut map = result.value.as_map().cloned().unwrap_or_default();
    if let Some(message) =
        result.message.as_ref().filter(|_| failed && !result.hidden && !map.contains_key("msg"))
    {
        map.insert("msg".into(), message.as_str().into());
    }
    if matches!(module, "include_tasks" | "include_role" | "include") {
        map.shift_remove("reason");
    }
    let is_loop_result = result.item.is_none() && map.contains_key("results");
    if debug {
        let message = map.get("msg").cloned().filter(|_| result.status != Status::Skipped);
        match message {
            Some(message) => map = Map::from_iter([("msg".into(), message)]),
            None => FIELDS_OMITTED_FOR_DEBUG.iter().for_each(|name| drop(map.shift_remove(*name))),
        }
    }
    OMITTED_FIELDS.iter().for_each(|name| drop(map.shift_remove(*name)));
    if style.verbosity < 3 {
        map.shift_remove("diff");
    }
    let has_diagnostic = result.problem.is_some();
    let multiline =
        is_always_shown && !is_loop_result && !(debug && has_diagnostic) || style.verbosity > 2;
    let sections =
        if layout.has_text_sections { take_text_sections(&mut map) } else { String::new() };
    format!(
        " => {}{sections}",
        style.format_result(layout, map, multiline || layout.has_text_sections)
    )
}

/// Removes a result's output and message, and returns them as sections with headings.
fn take_text_sections(map: &mut Map) -> String {
    let mut sections = Vec::new();
    for name in ["stdout", "stderr", "msg", "module_stdout", "module_stderr"] {
        map.shift_remove(format!("{name}_lines").as_str());
        let text = map.shift_remove(name).map(|value| value.to_string()).unwrap_or_default();
        if !text.is_empty() {
            let text = terminal::escape::escape_multiline(&text);
            sections.push(format!("\n\n{}:\n\n{text}", name.to_uppercase()));
        }
    }
    sections.join("\n")
}

impl Style {
    /// Formats a result as configured; `multiline` selects multi-line JSON.
    fn format_result(&self, layout: ResultLayout, mut map: Map, multiline: bool) -> String {
        if !self.yaml {
            let json = Value::from(map).to_json();
            let text = if multiline || self.pretty == Some(true) {
                to_json_with_indent(&sort_keys(&json), layout.indentation)
            } else {
                to_one_line_json(&json)
            };
            return terminal::escape::escape_json(&text).into_owned();
        }
        let readable = self.pretty != Some(false);
        if readable {
            for stream in ["stdout", "stderr"] {
                let lines = format!("{stream}_lines");
                if map.contains_key(stream) && map.contains_key(lines.as_str()) {
                    map.insert(lines.into(), "<omitted>".into());
                }
            }
        }
        let text = language::template::to_folded_yaml(
            &map.into(),
            layout.indentation,
            layout.yaml_width,
            readable,
        );
        let indent = " ".repeat(layout.indentation);
        text.lines()
            .map(|line| if line.is_empty() { "\n".to_owned() } else { format!("\n{indent}{line}") })
            .collect()
    }
}

/// Returns a copy with the keys of all objects sorted, recursively.
pub(super) fn sort_keys(json: &serde_json::Value) -> serde_json::Value {
    use serde_json::Value as J;
    match json {
        J::Object(map) => {
            let mut entries: Vec<_> = map.iter().collect();
            entries.sort_by_key(|(name, _)| name.as_str());
            entries.into_iter().map(|(name, value)| (name.clone(), sort_keys(value))).collect()
        }
        J::Array(items) => items.iter().map(sort_keys).collect(),
        other => other.clone(),
    }
}

/// Formats JSON indented by four spaces.
pub(crate) fn to_indented_json(json: &serde_json::Value) -> String {
    to_json_with_indent(json, 4)
}

/// Formats JSON indented by `spaces` per level.
fn to_json_with_indent(json: &serde_json::Value, spaces: usize) -> String {
    let (mut out, indent) = (Vec::new(), " ".repeat(spaces));
    let format = serde_json::ser::PrettyFormatter::with_indent(indent.as_bytes());
    let written = json.serialize(&mut serde_json::Serializer::with_formatter(&mut out, format));
    // Writing to memory does not fail.
    debug_assert!(written.is_ok());
    String::from_utf8_lossy(&out).into_owned()
}

/// Formats JSON on one line, with sorted keys and a space after commas and colons.
pub(crate) fn to_one_line_json(json: &serde_json::Value) -> String {
    use serde_json::Value as J;
    match json {
        J::Object(map) => {
            let mut entries: Vec<_> = map.iter().collect();
            entries.sort_by_key(|(k, _)| k.as_str());
            let entries: Vec<String> = entries
                .iter()
                .map(|(k, v)| format!("{}: {}", J::from(k.as_str()), to_one_line_json(v)))
                .collect();
            format!("{{{}}}", entries.join(", "))
        }
        J::Array(items) => {
            format!("[{}]", items.iter().map(to_one_line_json).collect::<Vec<_>>().join(", "))
        }
        other => other.to_string(),
    }
}

/// Formats JSON on one line with sorted keys, as `set_stats` data is printed: indented by one space
/// per level, with the newlines removed.
pub(super) fn to_stats_json(json: &serde_json::Value) -> String {
    to_json_with_indent(&sort_keys(json), 1).replace('\n', "")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn result(status: Status, value: Value) -> TaskResult {
        TaskResult { value, ..TaskResult::without_changes(status, None) }
    }

    fn render_details(style: &Style, module: &str, result: &TaskResult) -> String {
        let name = TaskInfo {
            id: 1,
            name: "t".into(),
            role: None,
            module: module.into(),
            place: String::new(),
            path: Default::default(),
            at: None,
            handler: false,
            is_check_mode: false,
            register: None,
            task: None,
        };
        format_result_suffix(style, ResultLayout::default(), &name, result)
    }

    #[test]
    fn some_actions_print_their_full_result() {
        let holds = result(
            Status::Ok,
            Value::map([("msg", Value::str("it holds")), ("changed", false.into())]),
        );
        let plain = Style::default();
        assert_eq!(
            render_details(&plain, "ansible.builtin.assert", &holds),
            " => {\n    \"changed\": false,\n    \"msg\": \"it holds\"\n}"
        );
        assert_eq!(
            render_details(&plain, "assert", &TaskResult { quiet: true, ..holds.clone() }),
            ""
        );
        assert_eq!(render_details(&plain, "command", &holds), "");
        assert_eq!(render_details(&plain, "debug", &holds), " => {\n    \"msg\": \"it holds\"\n}");
        let variable =
            result(Status::Ok, Value::map([("item", Value::Int(1)), ("changed", false.into())]));
        assert_eq!(render_details(&plain, "debug", &variable), " => {\n    \"item\": 1\n}");
    }

    #[test]
    fn results_in_yaml() {
        let ran = result(
            Status::Failed,
            Value::map([
                ("stdout", "a\nb".into()),
                ("stdout_lines", Value::list([])),
                ("rc", 1.into()),
            ]),
        );
        let yaml = Style { yaml: true, ..Style::default() };
        assert_eq!(
            render_details(&yaml, "command", &ran),
            " => \n    rc: 1\n    stdout: |-\n        a\n        b\n    stdout_lines: <omitted>"
        );
        let exact = Style { pretty: Some(false), ..yaml };
        assert_eq!(
            render_details(&exact, "command", &ran),
            " => \n    rc: 1\n    stdout: 'a\n\n        b'\n    stdout_lines: []"
        );
    }

    #[test]
    fn results_use_the_configured_layout() {
        let map = || {
            Map::from_iter([(
                "a".into(),
                Value::list([Value::map([("b", Value::str("word ".repeat(20).trim_end()))])]),
            )])
        };
        let yaml = Style { yaml: true, ..Style::default() };
        let two = yaml.format_result(ResultLayout::new(2, Some(60)), map(), true);
        let words = |count: usize| "word ".repeat(count).trim_end().to_owned();
        assert_eq!(two, format!("\n  a:\n  - b: {}\n      {}", words(12), words(8)));
        let twelve = yaml.format_result(ResultLayout::new(12, None), map(), true);
        assert_eq!(twelve, format!("\n{0}a:\n{0}- b: {1}", " ".repeat(12), words(20)));
        let json = Style::default().format_result(ResultLayout::new(1, None), map(), true);
        assert_eq!(json, format!("{{\n \"a\": [\n  {{\n   \"b\": \"{}\"\n  }}\n ]\n}}", words(20)));
    }

    #[test]
    fn json_is_formatted_as_in_ansible() {
        let json = serde_json::json!({"b": [1, true], "a": "x\"y"});
        assert_eq!(to_one_line_json(&json), r#"{"a": "x\"y", "b": [1, true]}"#);
        assert_eq!(
            to_indented_json(&serde_json::json!({"msg": "hi"})),
            "{\n    \"msg\": \"hi\"\n}"
        );
    }
}

//! Output in the style of ad hoc `ansible` commands: one line or one JSON result per host.

use super::ansible::{diff, to_indented_json};
use language::locks::lock;
use plan::event::{Changed, Event, Notice, Observer, ShownOutput, Status, TaskInfo, TaskResult};
use playbook::short_name;
use protocol::value::{Map, Value};
use std::collections::HashMap;
use std::io::IsTerminal;
use std::sync::Mutex;
use terminal::escape::{escape_json, escape_multiline};
use terminal::output::{eprint, print, streams_are_merged};
use terminal::paint::Paint;

/// Writes to standard output.
pub struct MinimalOutput {
    paint: Paint,
    /// If true, each host's result is printed on one line.
    one_line: bool,
    diff: bool,
    diff_context: usize,
    /// If set, programs are followed while they run. Holds the hosts that have printed lines, each
    /// with true unless some were left out.
    streamed: Option<Mutex<HashMap<String, bool>>>,
}

impl MinimalOutput {
    /// Creates the output of ad hoc commands. `one_line` is `-o`, and `diff` is `--diff`.
    pub fn new(one_line: bool, diff: bool) -> MinimalOutput {
        MinimalOutput {
            paint: Paint::stdout(),
            one_line,
            diff,
            diff_context: plan::unified_diff::CONTEXT_LINES,
            streamed: None,
        }
    }

    /// Sets the number of unchanged lines around each change in a diff.
    pub fn with_diff_context(self, diff_context: usize) -> MinimalOutput {
        MinimalOutput { diff_context, ..self }
    }

    /// Also prints the lines of slow programs to stderr while they run.
    pub fn with_live_output(self) -> MinimalOutput {
        MinimalOutput { streamed: Some(Mutex::default()), ..self }
    }

    /// Returns true if the reader of a host's result has just seen all lines of its program.
    fn has_shown_all_lines(&self, host: &str) -> bool {
        let is_complete = self.streamed.as_ref().and_then(|hosts| lock(hosts).remove(host));
        is_complete == Some(true) && std::io::stdout().is_terminal() && streams_are_merged()
    }

    /// Prints a host's result in the ad hoc format, after its diff if `--diff` is on.
    fn print_result(&self, task: &TaskInfo, host: &str, result: &TaskResult) {
        let p = self.paint;
        if self.diff && !result.hidden {
            diff::render_result_diffs(result, p, self.diff_context)
                .iter()
                .for_each(|d| print_line(d));
        }
        let mut map = result.value.as_map().cloned().unwrap_or_default();
        if let Some(message) = result
            .message
            .as_ref()
            .filter(|_| !map.contains_key("msg") && result.status != Status::Skipped)
        {
            map.insert("msg".into(), message.as_str().into());
        }
        let status_label = match result.status {
            Status::Failed => "FAILED",
            Status::Unreachable => "UNREACHABLE",
            Status::Skipped => return print_line(&p.cyan(&format!("{host} | SKIPPED"))),
            _ if matches!(map.get("rc"), Some(Value::Unknown(_))) => {
                return print_line(
                    &p.yellow(&format!("{host} | would run; its result cannot be predicted")),
                );
            }
            Status::Ok if result.changed == Changed::No => "SUCCESS",
            Status::Ok | Status::Unknown => "CHANGED",
        };
        // Included tasks print their own results.
        map.shift_remove("include");
        map.shift_remove("diff");
        // A command's output is printed verbatim.
        let module = short_name(&task.module);
        let is_command = playbook::controller_actions::traits(module).starts_process
            && !map.contains_key("ansible_job_id");
        if is_command && self.has_shown_all_lines(host) {
            map.shift_remove("stdout");
            map.shift_remove("stderr");
        }
        let text = match map.get("rc") {
            Some(rc) if is_command => self.format_command_result(host, status_label, rc, &map),
            None if is_command && map.contains_key("results") => {
                self.format_command_result(host, status_label, &Value::Int(-1), &map)
            }
            _ => self.format_json_result(host, status_label, short_name(&task.module), map),
        };
        print_line(&match status_label {
            "FAILED" | "UNREACHABLE" => p.red(&text),
            "CHANGED" => p.yellow(&text),
            _ => p.green(&text),
        });
    }

    /// Formats a command's result as `host | STATUS | rc=N` followed by its output.
    fn format_command_result(
        &self,
        host: &str,
        status_label: &str,
        rc: &Value,
        map: &Map,
    ) -> String {
        let text = |name: &str| {
            map.get(name)
                .map(|value| escape_multiline(&value.to_string()).into_owned())
                .unwrap_or_default()
        };
        if self.one_line {
            let line = |name: &str| text(name).replace('\n', "\\n");
            let errors = if text("stderr").is_empty() {
                String::new()
            } else {
                format!(" (stderr) {}", line("stderr"))
            };
            return format!(
                "{host} | {status_label} | rc={rc} | (stdout) {}{errors}",
                line("stdout")
            );
        }
        format!(
            "{host} | {status_label} | rc={rc} >>\n{}{}{}",
            text("stdout"),
            text("stderr"),
            text("msg")
        )
    }

    /// Formats a result as `host | STATUS => ` followed by its return value as JSON.
    fn format_json_result(
        &self,
        host: &str,
        status_label: &str,
        module: &str,
        mut map: Map,
    ) -> String {
        let debug: &[&str] = if module == "debug" { &["changed", "ansible_facts"] } else { &[] };
        for name in ["failed", "exception", "skipped"].iter().chain(debug) {
            map.shift_remove(*name);
        }
        let mut entries: Vec<(Value, Value)> = map.into_iter().collect();
        entries.sort_by_key(|(name, _)| name.to_string());
        let result = Value::from(entries.into_iter().collect::<Map>()).to_json();
        let mark = if matches!(status_label, "FAILED" | "UNREACHABLE") { "!" } else { "" };
        let text = match self.one_line {
            true if mark.is_empty() => to_indented_json(&result).replace('\n', ""),
            true => to_oneline_callback_json(&result),
            false => to_indented_json(&result),
        };
        format!("{host} | {status_label}{mark} => {}", escape_json(&text))
    }
}

/// Prints a line to stdout.
fn print_line(text: &str) {
    print(&format!("{text}\n"));
}

/// Formats JSON as the `oneline` callback does: on one line, with a space after colons only.
fn to_oneline_callback_json(json: &serde_json::Value) -> String {
    use serde_json::Value as J;
    match json {
        J::Object(map) => {
            let entries: Vec<String> = map
                .iter()
                .map(|(k, v)| format!("{}: {}", J::from(k.as_str()), to_oneline_callback_json(v)))
                .collect();
            format!("{{{}}}", entries.join(","))
        }
        J::Array(items) => {
            format!(
                "[{}]",
                items.iter().map(to_oneline_callback_json).collect::<Vec<_>>().join(",")
            )
        }
        other => other.to_string(),
    }
}

impl Observer for MinimalOutput {
    fn shown_output(&self) -> Option<ShownOutput> {
        self.streamed.as_ref().map(|_| ShownOutput::AllLines)
    }

    fn notice(&self, notice: &Notice) {
        if let Notice::UnstoredPassword { host, text } = notice {
            eprint(&(crate::program_output::labelled_text(host, text) + "\n"));
        }
        if let (Notice::Output { host, output }, Some(streamed)) = (notice, &self.streamed) {
            *lock(streamed).entry(host.clone()).or_insert(true) &= output.skipped == 0;
            eprint(&crate::program_output::labelled_lines(host, output));
        }
    }

    fn observe(&self, event: &Event) {
        match &crate::escaped_events::escape_event(event) {
            Event::TaskDone { task, host, result } if short_name(&task.module) != "meta" => {
                self.print_result(task, host, result)
            }
            Event::Warning { text, .. } => {
                eprint(&format!("{}\n", self.paint.yellow(&format!("[WARNING]: {text}"))))
            }
            Event::Message { text, .. } => print_line(text),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minimal(one_line: bool) -> MinimalOutput {
        MinimalOutput {
            paint: Paint { colour: false },
            one_line,
            diff: false,
            diff_context: 3,
            streamed: None,
        }
    }

    fn map(pairs: &[(&str, Value)]) -> Map {
        pairs.iter().map(|(k, v)| (Value::str(k), v.clone())).collect()
    }

    #[test]
    fn results_are_formatted_as_in_ansible() {
        let ping =
            || map(&[("ping", "pong".into()), ("changed", false.into()), ("failed", false.into())]);
        assert_eq!(
            minimal(false).format_json_result("h", "SUCCESS", "ping", ping()),
            "h | SUCCESS => {\n    \"changed\": false,\n    \"ping\": \"pong\"\n}"
        );
        assert_eq!(
            minimal(true).format_json_result("h", "FAILED", "ping", ping()),
            r#"h | FAILED! => {"changed": false,"ping": "pong"}"#
        );
        let shell = map(&[
            ("stdout", "a\nb".into()),
            ("stderr", "c".into()),
            ("msg", "non-zero return code".into()),
        ]);
        assert_eq!(
            minimal(false).format_command_result("h", "FAILED", &3.into(), &shell),
            "h | FAILED | rc=3 >>\na\nbcnon-zero return code"
        );
        assert_eq!(
            minimal(true).format_command_result("h", "FAILED", &3.into(), &shell),
            "h | FAILED | rc=3 | (stdout) a\\nb (stderr) c"
        );
    }
}

//! The `junit` callback: writes a run as JUnit XML, with one test case per task and host. Options
//! and names follow Ansible's documentation for this callback.

use super::{JobEvent, Listener, qualified_task_name, string_field, warn_failure};
use crate::ansible::ansible_json;
use language::locks::lock;
use serde_json::{Map, Value as Json};
use std::fmt::Write;
use std::path::{Component, Path, PathBuf};
use std::sync::Mutex;
use terminal::escape::escape_xml;

/// The callback's options, under their Ansible names.
#[derive(Debug, Default)]
pub struct JunitOptions {
    /// The directory for the report file.
    pub output_dir: PathBuf,
    /// If true, the class name is the task file rather than the file and line.
    pub task_class: bool,
    /// The directory that task file paths are reported relative to.
    pub task_relative_path: Option<PathBuf>,
    /// Replaces the directory of files outside `task_relative_path`.
    pub replace_out_of_tree_path: Option<String>,
    /// If true, a changed task is reported as a failure.
    pub fail_on_change: bool,
    /// If true, a failed task is reported as a failure even with `ignore_errors`.
    pub fail_on_ignore: bool,
    /// If true, setup tasks such as fact gathering become test cases.
    pub include_setup_tasks_in_report: bool,
    /// If true, task arguments are omitted from test case names.
    pub hide_task_arguments: bool,
    /// Only failed tasks and tasks whose names have this prefix become test cases.
    pub test_case_prefix: String,
}

/// Writes a report file at the end of the run.
pub struct Junit {
    options: JunitOptions,
    cases: Mutex<Vec<TestCase>>,
}

/// The outcome of a task on a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Passed,
    Skipped,
    /// The task made a change while `fail_on_change` is set.
    Failure,
    Error,
}

struct TestCase {
    class: String,
    name: String,
    seconds: f64,
    outcome: Outcome,
    /// Why it failed or was skipped.
    message: String,
    output: String,
}

impl Junit {
    /// Creates a listener with no recorded test cases.
    pub fn new(options: JunitOptions) -> Junit {
        Junit { options, cases: Mutex::default() }
    }

    /// Returns the JUnit `classname` for a task at `PATH:LINE`, as `task_class` and
    /// `task_relative_path` shape it.
    fn class_name(&self, task_path: &str) -> String {
        let (path, number) = task_path.rsplit_once(':').unwrap_or((task_path, ""));
        let path = match &self.options.task_relative_path {
            Some(base) => self.relative_path(
                Path::new(path),
                &std::path::absolute(base).unwrap_or_else(|_| base.clone()),
            ),
            None => PathBuf::from(path),
        };
        match self.options.task_class {
            true => path.with_extension("").display().to_string(),
            false => format!("{}:{number}", path.display()),
        }
    }

    /// Returns `path` relative to `base`. A file outside `base` goes under
    /// `replace_out_of_tree_path`, if that is set.
    fn relative_path(&self, path: &Path, base: &Path) -> PathBuf {
        let common_depth = path
            .components()
            .zip(base.components())
            .take_while(|(path_part, base_part)| path_part == base_part)
            .count();
        let levels_up = base.components().count() - common_depth;
        let rest: PathBuf = path.components().skip(common_depth).collect();
        match &self.options.replace_out_of_tree_path {
            Some(replacement) if levels_up > 0 => {
                Path::new(replacement).join(path.file_name().unwrap_or_default())
            }
            _ => {
                std::iter::repeat_n(Component::ParentDir, levels_up).collect::<PathBuf>().join(rest)
            }
        }
    }

    /// Records a task's result as a test case, unless the options exclude it (setup tasks,
    /// `test_case_prefix`).
    fn add_case(&self, data: &Map<String, Json>, outcome: Outcome) {
        let options = &self.options;
        let task_name = qualified_task_name(data);
        let module = string_field(data, "task_action").rsplit('.').next().unwrap_or_default();
        let is_setup = modules::registry::traits(module).gathers_standard_facts;
        let is_case = outcome == Outcome::Error || task_name.starts_with(&options.test_case_prefix);
        if is_setup && !options.include_setup_tasks_in_report || !is_case {
            return;
        }
        let mut result = data.get("res").cloned().unwrap_or_default();
        if let Json::Object(result) = &mut result {
            result.retain(|name, _| !matches!(name.as_str(), "failed" | "exception"));
        }
        let arguments =
            if options.hide_task_arguments { "" } else { string_field(data, "task_args") };
        let name = format!(
            "[{}] {}: {task_name} {arguments}",
            string_field(data, "host"),
            string_field(data, "play")
        );
        let message_key = if outcome == Outcome::Skipped { "skip_reason" } else { "msg" };
        lock(&self.cases).push(TestCase {
            class: self.class_name(string_field(data, "task_path")),
            name: name.trim_end().to_owned(),
            seconds: data.get("duration").and_then(Json::as_f64).unwrap_or_default(),
            outcome,
            message: result[message_key].as_str().unwrap_or_default().to_owned(),
            output: ansible_json(&result).trim_end().to_owned(),
        });
    }

    /// Writes the report to `<output_dir>/<playbook>-<timestamp>.xml`, and only warns if that
    /// fails.
    fn write_report(&self, playbook: &str) {
        let name =
            Path::new(playbook).file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let directory = &self.options.output_dir;
        let path = directory
            .join(format!("{name}-{}.xml", language::template::format_current_time("%s.%f")));
        let written = std::fs::create_dir_all(directory);
        if let Err(error) =
            written.and_then(|()| std::fs::write(&path, render(&name, &lock(&self.cases))))
        {
            warn_failure(&format!("`junit` cannot write {}", path.display()), &error.to_string());
        }
    }
}

fn render(name: &str, cases: &[TestCase]) -> String {
    let count = |outcome: Outcome| cases.iter().filter(|case| case.outcome == outcome).count();
    let (errors, failures, skipped) =
        (count(Outcome::Error), count(Outcome::Failure), count(Outcome::Skipped));
    let seconds: f64 = cases.iter().map(|case| case.seconds).sum();
    let count_attributes = format!("disabled=\"0\" errors=\"{errors}\" failures=\"{failures}\"");
    let tests = format!("tests=\"{}\" time=\"{seconds:.6}\"", cases.len());
    let mut out = format!("<?xml version=\"1.0\" ?>\n<testsuites {count_attributes} {tests}>\n");
    let _ = writeln!(
        out,
        "\t<testsuite {count_attributes} name=\"{}\" skipped=\"{skipped}\" {tests}>",
        escape_xml(name)
    );
    for case in cases {
        let _ = writeln!(
            out,
            "\t\t<testcase classname=\"{}\" name=\"{}\" time=\"{:.6}\">",
            escape_xml(&case.class),
            escape_xml(&case.name),
            case.seconds
        );
        // Only attribute values need line breaks escaped.
        let (message, output) =
            (escape_xml(&case.message), escape_xml(&case.output).replace("&#10;", "\n"));
        let _ = match case.outcome {
            Outcome::Passed => writeln!(out, "\t\t\t<system-out>{output}</system-out>"),
            Outcome::Skipped => writeln!(out, "\t\t\t<skipped>{message}</skipped>"),
            Outcome::Failure => writeln!(
                out,
                "\t\t\t<failure message=\"{message}\" type=\"failure\">{output}</failure>"
            ),
            Outcome::Error => {
                writeln!(out, "\t\t\t<error message=\"{message}\" type=\"error\">{output}</error>")
            }
        };
        out.push_str("\t\t</testcase>\n");
    }
    out + "\t</testsuite>\n</testsuites>\n"
}

impl Listener for Junit {
    /// Handles a job event: records a test case, or writes the report when the run ends.
    fn hear(&self, event: &JobEvent, print_output: &mut dyn FnMut()) {
        print_output();
        let data = &event.data;
        let is_true = |name: &str| data.get(name).is_some_and(|value| *value == Json::Bool(true));
        match event.name.as_str() {
            "runner_on_ok"
                if self.options.fail_on_change && data["res"]["changed"] == Json::Bool(true) =>
            {
                self.add_case(data, Outcome::Failure)
            }
            "runner_on_ok" => self.add_case(data, Outcome::Passed),
            "runner_on_skipped" => self.add_case(data, Outcome::Skipped),
            "runner_on_failed" if is_true("ignore_errors") && !self.options.fail_on_ignore => {
                self.add_case(data, Outcome::Passed)
            }
            "runner_on_failed" | "runner_on_unreachable" => self.add_case(data, Outcome::Error),
            "playbook_on_stats" => self.write_report(string_field(data, "playbook")),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn report_with(options: JunitOptions) -> String {
        let directory = tempfile::tempdir().expect("a directory");
        let junit =
            Junit::new(JunitOptions { output_dir: directory.path().join("out"), ..options });
        let send_event = |name: &str, data: Json| {
            let Json::Object(data) = data else { panic!("not an object") };
            junit.hear(&JobEvent { name: name.into(), data }, &mut || {});
        };
        let event = |task: &str, line: u8, res: Json| {
            let (location, action) = (format!("/p/roles/r/main.yml:{line}"), "command");
            json!({"task": task, "task_path": location, "task_action": action, "task_args": "a=1", "play": "P", "host": "h", "res": res})
        };
        send_event("runner_on_ok", event("one", 1, json!({"changed": true, "msg": "done"})));
        send_event("runner_on_failed", event("two", 2, json!({"msg": "a<b"})));
        send_event("runner_on_skipped", event("three", 3, json!({"skip_reason": "no"})));
        send_event("playbook_on_stats", json!({"playbook": "/p/site.yml"}));
        let file = std::fs::read_dir(directory.path().join("out"))
            .expect("it was made")
            .next()
            .expect("a file")
            .expect("it can be read");
        assert!(file.file_name().to_string_lossy().starts_with("site-"));
        std::fs::read_to_string(file.path()).expect("text")
    }

    #[test]
    fn each_task_is_a_test_case() {
        insta::assert_snapshot!(report_with(JunitOptions::default()));
        let strict = JunitOptions {
            task_class: true,
            task_relative_path: Some("/p/roles/x".into()),
            fail_on_change: true,
            hide_task_arguments: true,
            test_case_prefix: "one".into(),
            ..JunitOptions::default()
        };
        let text = report_with(strict);
        assert!(text.contains("<testcase classname=\"../r/main\" name=\"[h] P: one\""), "{text}");
        assert!(
            text.contains("<failure message=\"done\"")
                && text.contains("P: two")
                && !text.contains("P: three"),
            "{text}"
        );
    }
}

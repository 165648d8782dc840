//! The `log_plays` callback: logs all results to one file per host.

use super::{JobEvent, Listener, string_field, warn_failure};
use crate::ansible::to_one_line_json;
use serde_json::Value as Json;
use std::fs::OpenOptions;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::PathBuf;

/// Appends to the log files in a directory.
pub struct LogPlays {
    directory: PathBuf,
}

impl LogPlays {
    /// Creates the callback and, if necessary, its directory. Warns and returns `None` if the
    /// directory cannot be created.
    pub fn new(directory: PathBuf) -> Option<LogPlays> {
        match std::fs::create_dir_all(&directory) {
            Ok(()) => Some(LogPlays { directory }),
            Err(error) => {
                warn_failure(
                    &format!("`log_plays` cannot write to {}", directory.display()),
                    &error.to_string(),
                );
                None
            }
        }
    }
}

/// Formats a result as a timestamped log line.
fn format_log_line(event: &JobEvent, category: &str) -> String {
    let now = language::template::format_current_time("%b %d %Y %H:%M:%S");
    let playbook = string_field(&event.data, "playbook");
    let playbook = playbook.rsplit('/').next().unwrap_or(playbook);
    let result = event.data.get("res").cloned().unwrap_or(Json::Null);
    let fields = [
        &now,
        playbook,
        string_field(&event.data, "task"),
        string_field(&event.data, "task_action"),
        category,
        &to_one_line_json(&result),
    ]
    .join(" - ");
    format!("{}\n\n", terminal::escape::escape_single_line(&fields))
}

impl Listener for LogPlays {
    /// Handles a job event: appends a task's result to its host's log.
    fn hear(&self, event: &JobEvent, print_output: &mut dyn FnMut()) {
        print_output();
        let category = match event.name.as_str() {
            "runner_on_ok" => "OK",
            "runner_on_failed" => "FAILED",
            "runner_on_skipped" => "SKIPPED",
            "runner_on_unreachable" => "UNREACHABLE",
            _ => return,
        };
        let host = string_field(&event.data, "host");
        // Reject host names that could escape the directory.
        if host.is_empty() || host.contains('/') || host.starts_with('.') {
            return;
        }
        let path = self.directory.join(host);
        // Results may contain sensitive data.
        let written = OpenOptions::new().create(true).append(true).mode(0o600).open(&path);
        if let Err(error) =
            written.and_then(|mut file| file.write_all(format_log_line(event, category).as_bytes()))
        {
            warn_failure(
                &format!("`log_plays` cannot write {}", path.display()),
                &error.to_string(),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn each_host_has_a_log_of_its_own() {
        let directory = tempfile::tempdir().expect("a directory");
        let log = LogPlays::new(directory.path().join("log")).expect("it can be written");
        for host in ["a", "../b"] {
            let Json::Object(data) = json!({"host": host, "playbook": "/x/p.yml", "task": "Say", "task_action": "command", "res": {"rc": 0, "changed": true}})
            else {
                panic!("not an object")
            };
            log.hear(&JobEvent { name: "runner_on_ok".into(), data }, &mut || {});
        }
        let text = std::fs::read_to_string(directory.path().join("log/a")).expect("it is there");
        assert_eq!(
            text.split_once(" - ").expect("a date").1,
            "p.yml - Say - command - OK - {\"changed\": true, \"rc\": 0}\n\n"
        );
        assert!(!directory.path().join("b").exists());
    }
}

//! `ansible --tree` and the `tree` callback: write each host's result to a file named after the
//! host.

use super::ansible::{JobEvent, Listener, ansible_json};
use language::diagnostic::{Diagnostic, Kind, Result};
use plan::event::{Event, Observer, Status};
use playbook::short_name;
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use std::path::{Path, PathBuf};
use terminal::output::eprint;

/// Writes results to a directory.
#[derive(Debug)]
pub struct Tree {
    directory: PathBuf,
}

impl Tree {
    /// Creates a writer for `directory`, creating the directory if necessary.
    ///
    /// # Errors
    /// The directory cannot be created.
    pub fn of(directory: &Path) -> Result<Tree> {
        let failed = |e: std::io::Error| {
            let error = Diagnostic::new(
                Kind::System,
                format!("cannot create the directory `{}`", directory.display()),
            );
            Box::new(error.note(e.to_string()))
        };
        std::fs::create_dir_all(directory).map_err(failed)?;
        Ok(Tree { directory: directory.to_owned() })
    }

    /// Writes a result as JSON to the file named after the host, and only warns if that fails.
    /// Skips names that contain `/` or start with a dot.
    fn write(&self, host: &str, result: &Json) {
        // Reject host names that could escape the directory.
        if host.contains('/') || host.starts_with('.') {
            return;
        }
        let path = self.directory.join(host);
        if let Err(error) = std::fs::write(&path, ansible_json(result).trim_end()) {
            eprint(&format!("[WARNING]: Unable to write to {}'s file: {error}\n", path.display()));
        }
    }
}

/// Returns a result without its `failed` and `exception` keys, as Ansible stores it.
fn without_failure_keys(value: &Value) -> Value {
    let entries = value
        .as_map()
        .into_iter()
        .flatten()
        .filter(|(name, _)| !matches!(name.as_str(), Some("failed" | "exception")));
    Value::from(entries.map(|(name, value)| (name.clone(), value.clone())).collect::<Map>())
}

impl Observer for Tree {
    /// Returns true, because the files contain the return values of tasks.
    fn needs_return_values(&self) -> bool {
        true
    }

    fn observe(&self, event: &Event) {
        let Event::TaskDone { task, host, result } = event else { return };
        if short_name(&task.module) == "meta" || result.status == Status::Skipped {
            return;
        }
        self.write(host, &without_failure_keys(&result.value).to_json());
    }
}

/// The `tree` callback for playbook runs.
impl Listener for Tree {
    /// Handles a job event: writes a task's result to its host's file.
    fn hear(&self, event: &JobEvent, print_output: &mut dyn FnMut()) {
        print_output();
        let host = event.data.get("host").and_then(Json::as_str).unwrap_or_default();
        if matches!(
            event.name.as_str(),
            "runner_on_ok" | "runner_on_failed" | "runner_on_unreachable"
        ) && !host.is_empty()
        {
            let mut result = event.data.get("res").cloned().unwrap_or_default();
            if let Json::Object(result) = &mut result {
                result.retain(|name, _| !matches!(name.as_str(), "failed" | "exception"));
            }
            self.write(host, &result);
        }
    }
}

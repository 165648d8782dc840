//! Job events for ansible-runner, which AWX, Semaphore and `ansible-navigator` build on. It starts
//! `ansible-playbook` with an event directory (`AWX_ISOLATED_DATA_DIR`) and its own callback
//! plugin, `awx_display`. Each event is a file in that directory, and the event's output is
//! enclosed in two markers that are invisible on a terminal.

use super::job_events::{DETAILS_FIELD, JobEvent, Listener, now};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use language::configuration::setting;
use protocol::arguments::FromValue;
use protocol::value::Value;
use serde_json::{Map, Value as Json, json};
use std::fmt::Write;
use std::path::PathBuf;
use terminal::output::print_bytes;

/// The number of marker characters printed before the cursor moves back over them.
const MARKER_CHUNK_WIDTH: usize = 78;
/// Results longer than this are omitted. `MAX_EVENT_RES` overrides the limit.
const DEFAULT_MAX_RESULT_BYTES: usize = 700_000;

/// Writes event files and the markers around their output.
pub(super) struct JobFiles {
    directory: PathBuf,
    /// `display_args_to_stdout`. AWX shows events to everyone who may read the job.
    includes_arguments: bool,
}

/// Returns an environment variable, or `None` if it is unset or empty.
fn env_var(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

impl JobFiles {
    /// Creates ansible-runner's `job_events` directory and returns a writer for it. Returns `None`
    /// if ansible-runner did not start this program, or the directory cannot be created.
    pub(super) fn from_environment() -> Option<JobFiles> {
        let directory = PathBuf::from(env_var("AWX_ISOLATED_DATA_DIR")?).join("job_events");
        if env_var("ANSIBLE_STDOUT_CALLBACK").as_deref() != Some("awx_display") {
            return None;
        }
        std::fs::create_dir_all(&directory).ok()?;
        let text = setting("ANSIBLE_DISPLAY_ARGS_TO_STDOUT", "defaults", "display_args_to_stdout");
        let includes_arguments =
            text.is_some_and(|text| bool::from_value(&Value::str(text)).is_ok_and(|is_on| is_on));
        Some(JobFiles { directory, includes_arguments })
    }

    /// Writes an event to `<uuid>-partial.json` atomically, since ansible-runner looks for the file
    /// as soon as it has read the marker. Ignores errors.
    fn write(&self, uuid: &str, event: &Json) {
        let path = self.directory.join(format!("{uuid}-partial.json"));
        let temp_path = path.with_extension("json.tmp");
        // On failure, the event is lost but the run continues.
        let _ = language::files::write::write_private(&temp_path, event.to_string().as_bytes())
            .and_then(|()| std::fs::rename(&temp_path, &path));
    }
}

impl Listener for JobFiles {
    /// Handles a job event: writes its file, and prints its output between two markers.
    fn hear(&self, event: &JobEvent, print_output: &mut dyn FnMut()) {
        let mut data = event.data.clone();
        data.retain(|name, _| name != DETAILS_FIELD);
        if let Some(arguments) = data.get_mut("task_args").filter(|_| !self.includes_arguments) {
            *arguments = json!("");
        }
        let uuid = data.get("uuid").cloned().unwrap_or_default();
        let parent = ["task_uuid", "play_uuid", "playbook_uuid"]
            .iter()
            .filter_map(|name| data.get(*name))
            .find(|parent| **parent != uuid);
        let mut event_json = Map::from_iter([
            ("event".to_owned(), json!(event.name)),
            ("uuid".into(), uuid.clone()),
            ("created".into(), json!(now())),
            ("pid".into(), json!(std::process::id())),
        ]);
        event_json.extend(parent.map(|parent| ("parent_uuid".to_owned(), parent.clone())));
        for (name, variable_name) in
            [("job_id", "JOB_ID"), ("project_update_id", "PROJECT_UPDATE_ID")]
        {
            event_json.extend(
                env_var(variable_name)
                    .and_then(|id| id.parse::<i64>().ok())
                    .map(|id| (name.to_owned(), json!(id))),
            );
        }
        let is_on = |name| env_var(name).is_some_and(|value| value.eq_ignore_ascii_case("true"));
        let omits_data = is_on("RUNNER_OMIT_EVENTS")
            || is_on("RUNNER_ONLY_FAILED_EVENTS") && !event.name.ends_with("failed");
        let max_result_bytes = env_var("MAX_EVENT_RES")
            .and_then(|size| size.parse().ok())
            .unwrap_or(DEFAULT_MAX_RESULT_BYTES);
        if data.get("res").is_some_and(|result| result.to_string().len() > max_result_bytes) {
            data.insert("res".into(), json!({}));
        }
        event_json
            .insert("event_data".into(), if omits_data { json!({}) } else { Json::Object(data) });
        self.write(uuid.as_str().unwrap_or_default(), &Json::Object(event_json));
        print_bytes(encode_marker(&json!({"uuid": uuid})).as_bytes());
        print_output();
        print_bytes(encode_marker(&json!({})).as_bytes());
    }
}

/// Encodes `data` in base64 between ANSI codes that hide it on a terminal: ansible-runner's
/// delimiter of an event's output.
fn encode_marker(data: &Json) -> String {
    let encoded = STANDARD.encode(data.to_string());
    let mut out = String::from("\x1b[K");
    for chunk in encoded.as_bytes().chunks(MARKER_CHUNK_WIDTH) {
        let _ = write!(out, "{}\x1b[{}D", String::from_utf8_lossy(chunk), chunk.len());
    }
    out + "\x1b[K"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markers_are_compatible_with_ansible_runner() {
        assert_eq!(encode_marker(&json!({})), "\x1b[Ke30=\x1b[4D\x1b[K");
        let long = encode_marker(&json!({"uuid": "x".repeat(80)}));
        assert!(
            long.starts_with("\x1b[KeyJ1dWlkIjoi")
                && long.contains("\x1b[78D")
                && long.ends_with("D\x1b[K"),
            "{long:?}"
        );
    }
}

//! Ansible-compatible callbacks and end-of-run notifications.

mod json;
mod junit;
mod log_plays;
mod mail;
mod notifications;
mod profile_tasks;
mod python;
mod slack;
mod smtp;
mod timer;

pub use super::ansible::{JobEvent, Listener};
pub use json::JsonOutput;
pub use junit::{Junit, JunitOptions};
pub use log_plays::LogPlays;
pub use mail::{Mail, MailDelivery, MailEnvelope};
pub use notifications::{DriftAlert, DriftStatus, Notifier, NotifyWhen};
pub use profile_tasks::ProfileTasks;
pub use python::{Callback, PythonCallbacks, StopRun};
pub use slack::Slack;
pub use smtp::Login;
pub use timer::Timer;

use host::clients::http::{self, Request};
use plan::event::{Event, Notice, Observer};
use serde_json::{Map, Value as Json};
use std::collections::{HashMap, HashSet};
use std::sync::Mutex;
use std::time::Duration;
use terminal::output::eprint;

/// The timeout for delivering a message, which blocks the run.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the string field `name` of an event's data, or an empty string.
fn string_field<'a>(data: &'a Map<String, Json>, name: &str) -> &'a str {
    data.get(name).and_then(Json::as_str).unwrap_or_default()
}

/// Returns the name of an event's task, prefixed with its role.
fn qualified_task_name(data: &Map<String, Json>) -> String {
    match string_field(data, "role") {
        "" => string_field(data, "task").to_owned(),
        role => format!("{role} : {}", string_field(data, "task")),
    }
}

/// Warns on stderr that a callback or notification failed. Such failures never fail the run.
fn warn_failure(summary: &str, reason: &str) {
    eprint(&format!("[WARNING]: {summary}: {}\n", terminal::escape::escape_single_line(reason)));
}

/// Posts JSON to a URL, with the given `User-Agent` header.
///
/// # Errors
/// The request fails or its status is not 2xx. The message omits the URL, which may be a secret.
fn post_json(url: &str, body: &Json, user_agent: &str, validate_certs: bool) -> Result<(), String> {
    let request = Request {
        method: "POST".into(),
        headers: vec![("Content-Type".into(), "application/json".into())],
        body: Some(body.to_string().into_bytes()),
        timeout: DELIVERY_TIMEOUT,
        validate_certs,
        agent: user_agent.to_owned(),
        limit: 1 << 20,
        ..Request::get(url)
    };
    match http::send_request(&request) {
        Ok(response) if response.status.is_some_and(|status| (200..300).contains(&status)) => {
            Ok(())
        }
        Ok(response) => Err(format!(
            "the server returned {} {}",
            response.status.unwrap_or_default(),
            response.reason
        )),
        Err(error) => Err(error.to_string().replace(url, "the server")),
    }
}

/// Emits job events for runs that do not use the Ansible-style output.
pub struct JobEventEmitter {
    events: super::ansible::JobEvents,
    started_tasks: Mutex<HashSet<u32>>,
}

impl JobEventEmitter {
    /// Creates an observer that forwards the run's events to `events` without printing anything.
    pub fn new(events: super::ansible::JobEvents) -> JobEventEmitter {
        JobEventEmitter { events, started_tasks: Mutex::default() }
    }

    /// Sets the host pattern of each play, by the play's name.
    pub fn set_host_patterns(&self, patterns: HashMap<String, String>) {
        self.events.set_play_patterns(patterns);
    }

    /// Emits the final `playbook_on_stats` event with the counts per host.
    pub fn finish(&self, counts: &[(String, plan::event::Counts)]) {
        self.events.emit_stats(counts, &Json::Object(Map::new()), || {});
    }
}

impl Observer for JobEventEmitter {
    fn prepare_play(&self, describe: &dyn Fn() -> Json) {
        self.events.set_play_details(describe());
    }

    fn prepare_task(&self, id: u32, tags: &[String]) {
        self.events.set_task_tags(id, tags);
    }

    fn observe(&self, event: &Event) {
        let event = &crate::escaped_events::escape_event(event);
        if matches!(event, Event::PlayStarted { .. }) {
            language::locks::lock(&self.started_tasks).clear();
        }
        let emit_task_start = |task: &plan::event::TaskInfo| {
            if language::locks::lock(&self.started_tasks).insert(task.id) {
                self.events.begin_task(task, || {});
            }
        };
        self.events.emit_around(event, emit_task_start, || {});
    }

    fn notice(&self, notice: &Notice) {
        self.events.emit_notice(notice, || {});
    }
}

//! Exports the profile in the Trace Event Format, for viewers such as Perfetto and
//! `chrome://tracing`.
//!
//! Uses complete events (`ph: X`) with times in microseconds, and one thread per host:
//! <https://docs.google.com/document/d/1CvAClvFfyA5R-PhYUmn5OOQtYMH4h6I0nSsKchNAySU>.

use super::{Profile, Span};
use indexmap::IndexSet;
use serde_json::{Value, json};
use std::time::Duration;

impl Profile {
    /// Returns the trace as JSON.
    pub fn to_trace_json(&self) -> String {
        let hosts: IndexSet<&str> =
            self.tasks.iter().chain(&self.connections).map(|span| span.host.as_str()).collect();
        // Thread 0 is the controller.
        let thread = |host: &str| hosts.get_index_of(host).map_or(0, |index| index + 1);
        let name = |thread: usize, name: &str| json!({"ph": "M", "name": "thread_name", "pid": 1, "tid": thread, "args": {"name": name}});
        let mut events = vec![name(0, "engine")];
        events.extend(hosts.iter().map(|host| name(thread(host), host)));
        events.push(json!({"ph": "X", "name": "read", "cat": "engine", "pid": 1, "tid": 0, "ts": 0, "dur": micros(self.load_time)}));
        events.extend(self.tasks.iter().map(|span| trace_event(span, "task", thread(&span.host))));
        events.extend(
            self.connections.iter().map(|span| trace_event(span, "connection", thread(&span.host))),
        );
        json!({"traceEvents": events, "displayTimeUnit": "ms"}).to_string()
    }
}

fn trace_event(span: &Span, category: &str, thread: usize) -> Value {
    let mut event = json!({
        "ph": "X", "name": span.name, "cat": category, "pid": 1, "tid": thread,
        "ts": micros(span.began), "dur": micros(span.duration()),
    });
    if let Some(location) = &span.location {
        event["args"] = json!({"place": location});
    }
    event
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

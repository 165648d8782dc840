//! Records when each task ran on each host.

use indexmap::IndexMap;
use language::locks::lock;
use plan::event::{Changed, Event, Observer};
use serde::Serialize;
use std::sync::Mutex;
use std::time::Instant;
use terminal::escape::escape_single_line;

/// An observer that records task timings.
pub struct Timeline {
    started: Instant,
    lanes: Mutex<IndexMap<String, Vec<Span>>>,
}

/// A task's name, its start and duration in seconds, and its outcome: `yes` for changed, `bad` for
/// failed, or empty.
#[derive(Debug, Clone, Serialize)]
struct Span(String, f64, f64, &'static str);

/// Task timings by host.
#[derive(Debug, Clone, Serialize)]
pub struct TaskTimings {
    /// The total elapsed time in seconds.
    #[serde(rename = "whole")]
    total_seconds: f64,
    lanes: Vec<Lane>,
}

impl TaskTimings {
    /// Returns the name of each task on each host.
    pub fn task_names(&mut self) -> impl Iterator<Item = &mut String> {
        self.lanes.iter_mut().flat_map(|lane| &mut lane.spans).map(|span| &mut span.0)
    }
}

#[derive(Debug, Clone, Serialize)]
struct Lane {
    host: String,
    spans: Vec<Span>,
}

impl Timeline {
    /// Creates a timeline that starts now.
    pub fn start() -> Timeline {
        Timeline { started: Instant::now(), lanes: Mutex::default() }
    }

    /// Returns a snapshot of the task timings per host, with the total time so far.
    pub fn snapshot(&self) -> TaskTimings {
        let lanes = lock(&self.lanes)
            .iter()
            .map(|(host, spans)| Lane {
                host: escape_single_line(host).into_owned(),
                spans: spans.clone(),
            })
            .collect();
        TaskTimings { total_seconds: self.started.elapsed().as_secs_f64(), lanes }
    }
}

impl Observer for Timeline {
    /// Returns false, because the return values of tasks are not needed.
    fn needs_return_values(&self) -> bool {
        false
    }

    fn observe(&self, event: &Event) {
        let Event::TaskDone { task, host, result } = event else { return };
        let duration = result.elapsed.as_secs_f64();
        let start = (self.started.elapsed().as_secs_f64() - duration).max(0.0);
        let outcome = match (result.is_failure(), result.changed) {
            (true, _) => "bad",
            (false, Changed::Yes) => "yes",
            _ => "",
        };
        lock(&self.lanes).entry(host.clone()).or_default().push(Span(
            escape_single_line(&task.name).into_owned(),
            start,
            duration,
            outcome,
        ));
    }
}

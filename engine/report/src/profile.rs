//! Profiles a run by phase, host, task and critical path, and suggests playbook changes that would
//! save time. Renders as text or as a trace file.

mod advice;
mod path;
mod trace;

use indexmap::IndexMap;
use language::locks::lock;
use plan::event::{Event, Observer, Status, TaskInfo, TaskResult};
use remote::Timing;
use std::collections::HashMap;
use std::fmt::Write;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use terminal::escape::escape_single_line;
use terminal::paint::Paint;

/// The maximum number of hosts, tasks and critical path steps listed.
const MAX_ROWS: usize = 10;

/// An observer that records task durations.
pub struct Profiler {
    started: Instant,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// When the first play started.
    first_play_start: Option<Instant>,
    running: HashMap<(u32, String), Instant>,
    /// The number of finished items of each running loop.
    item_counts: HashMap<(u32, String), usize>,
    spans: Vec<Span>,
}

/// A timed activity on a host.
#[derive(Debug, Clone)]
struct Span {
    host: String,
    name: String,
    /// The task's `file:line`; `None` for connections.
    location: Option<String>,
    /// The module name as written; empty for connections.
    module: String,
    /// The number of loop items that were not skipped.
    item_count: usize,
    is_skipped: bool,
    began: Duration,
    ended: Duration,
}

impl Span {
    fn duration(&self) -> Duration {
        self.ended.saturating_sub(self.began)
    }

    /// Returns the module name without its collection.
    fn module(&self) -> &str {
        self.module.rsplit('.').next().unwrap_or_default()
    }

    /// Formats the span's name, followed by its dimmed `file:line` if it has one.
    fn label(&self, paint: Paint) -> String {
        match &self.location {
            Some(location) => format!(
                "{}  {}",
                escape_single_line(&self.name),
                paint.dim(&escape_single_line(location))
            ),
            None => escape_single_line(&self.name).into_owned(),
        }
    }

    fn overlap(&self, other: &Span) -> Duration {
        self.ended.min(other.ended).saturating_sub(self.began.max(other.began))
    }
}

/// A run's timings, relative to the start of the run.
pub struct Profile {
    total: Duration,
    load_time: Duration,
    tasks: Vec<Span>,
    connections: Vec<Span>,
}

impl Profiler {
    /// Creates a profiler that measures from `started`.
    pub fn new(started: Instant) -> Profiler {
        Profiler { started, state: Mutex::default() }
    }

    /// Builds the profile from the recorded tasks and the connection timings.
    pub fn profile(&self, connections: &[Timing]) -> Profile {
        let state = lock(&self.state);
        let offset_from_start = |at: Instant| at.saturating_duration_since(self.started);
        let connection = |timing: &Timing| Span {
            host: timing.host.clone(),
            name: timing.step.label().to_owned(),
            location: None,
            module: String::new(),
            item_count: 0,
            is_skipped: false,
            began: offset_from_start(timing.began),
            ended: offset_from_start(timing.ended),
        };
        let total = self.started.elapsed();
        Profile {
            total,
            load_time: state.first_play_start.map_or(total, offset_from_start),
            tasks: state.spans.clone(),
            connections: connections.iter().map(connection).collect(),
        }
    }

    /// Records the time span of a task that has finished on a host.
    fn on_task_done(&self, task: &Arc<TaskInfo>, host: &str, result: &TaskResult) {
        let ended = self.started.elapsed();
        let mut state = lock(&self.state);
        let key = (task.id, host.to_owned());
        let (began, item_count) =
            (state.running.remove(&key), state.item_counts.remove(&key).unwrap_or_default());
        let began = began.map_or_else(
            || ended.saturating_sub(result.elapsed),
            |at| at.saturating_duration_since(self.started),
        );
        let (name, location, module) =
            (task.name.clone(), Some(task.place.clone()), task.module.clone());
        let span = Span {
            host: host.to_owned(),
            name,
            location,
            module,
            item_count,
            is_skipped: result.status == Status::Skipped,
            began,
            ended,
        };
        state.spans.push(span);
    }
}

impl Observer for Profiler {
    /// Returns false, because the return values of tasks are not needed.
    fn needs_return_values(&self) -> bool {
        false
    }

    fn observe(&self, event: &Event) {
        match event {
            Event::PlayStarted { .. } => {
                lock(&self.state).first_play_start.get_or_insert_with(Instant::now);
            }
            Event::TaskStarted { task, host } => {
                lock(&self.state).running.insert((task.id, host.clone()), Instant::now());
            }
            Event::ItemDone { task, host, result } if result.status != Status::Skipped => {
                *lock(&self.state).item_counts.entry((task.id, host.clone())).or_default() += 1
            }
            Event::TaskDone { task, host, result } => self.on_task_done(task, host, result),
            _ => {}
        }
    }
}

/// A breakdown of a host's time.
#[derive(Default, Clone, Copy, PartialEq, Debug)]
struct TimeBreakdown {
    connecting: Duration,
    executing: Duration,
    waiting: Duration,
}

impl Profile {
    /// Returns, for each host, the time spent connecting, executing and waiting between tasks.
    fn time_by_host(&self) -> IndexMap<&str, TimeBreakdown> {
        let mut by_host: IndexMap<&str, (TimeBreakdown, Duration, Duration)> = IndexMap::new();
        let connections = group_by_host(&self.connections);
        for task in &self.tasks {
            let host_connections = connections.get(&*task.host).into_iter().flatten();
            let connecting: Duration =
                host_connections.map(|connection| connection.overlap(task)).sum();
            let (breakdown, first, last) = by_host.entry(&task.host).or_insert((
                TimeBreakdown::default(),
                task.began,
                task.ended,
            ));
            breakdown.connecting += connecting.min(task.duration());
            breakdown.executing += task.duration().saturating_sub(connecting);
            (*first, *last) = ((*first).min(task.began), (*last).max(task.ended));
        }
        for connection in self.standalone_connections() {
            let entry = by_host.entry(&connection.host).or_insert((
                TimeBreakdown::default(),
                connection.began,
                connection.ended,
            ));
            entry.0.connecting += connection.duration();
            (entry.1, entry.2) = (entry.1.min(connection.began), entry.2.max(connection.ended));
        }
        let total = |(host, (breakdown, first, last)): (_, (TimeBreakdown, Duration, Duration))| {
            let busy = breakdown.connecting + breakdown.executing;
            (
                host,
                TimeBreakdown {
                    waiting: last.saturating_sub(first).saturating_sub(busy),
                    ..breakdown
                },
            )
        };
        by_host.into_iter().map(total).collect()
    }

    /// Returns the connection spans that overlap no task of their host.
    fn standalone_connections(&self) -> impl Iterator<Item = &Span> {
        let tasks = group_by_host(&self.tasks);
        let overlaps_task = move |c: &Span| {
            tasks.get(&*c.host).into_iter().flatten().any(|task| !task.overlap(c).is_zero())
        };
        self.connections.iter().filter(move |connection| !overlaps_task(connection))
    }

    /// Returns for each task its longest span, the total time of its spans and their number, sorted
    /// by the longest span, descending.
    fn slowest_tasks(&self) -> Vec<(&Span, Duration, usize)> {
        let mut task_times: IndexMap<(&str, Option<&str>), (&Span, Duration, usize)> =
            IndexMap::new();
        for span in &self.tasks {
            let entry = task_times.entry((&span.name, span.location.as_deref())).or_insert((
                span,
                Duration::ZERO,
                0,
            ));
            if span.duration() > entry.0.duration() {
                entry.0 = span;
            }
            (entry.1, entry.2) = (entry.1 + span.duration(), entry.2 + 1);
        }
        let mut task_times: Vec<_> = task_times.into_values().collect();
        task_times.sort_by_key(|(span, ..)| std::cmp::Reverse(span.duration()));
        task_times
    }

    /// Renders the profile as text: times by host and task, the critical path, and advice.
    pub fn render_text(&self, paint: Paint) -> String {
        let mut out = format!(
            "\n{} {} in total, {} before the first play\n",
            paint.bold("profile:"),
            format_seconds(self.total),
            format_seconds(self.load_time)
        );
        self.write_hosts(&mut out, paint);
        self.write_tasks(&mut out, paint);
        self.write_critical_path(&mut out, paint);
        self.write_advice(&mut out, paint);
        out
    }

    fn write_hosts(&self, out: &mut String, paint: Paint) {
        let mut breakdowns: Vec<_> = self.time_by_host().into_iter().collect();
        breakdowns.sort_by_key(|(_, s)| std::cmp::Reverse(s.connecting + s.executing));
        let width =
            breakdowns.iter().take(MAX_ROWS).map(|(host, _)| host.len()).max().unwrap_or(0).max(16);
        let heading = format!(
            "  {:width$}  connecting  executing  waiting",
            list_heading("hosts", breakdowns.len())
        );
        let _ = writeln!(out, "{}", paint.dim(&heading));
        for (host, s) in breakdowns.iter().take(MAX_ROWS) {
            let _ = writeln!(
                out,
                "  {:width$}  {:>10}  {:>9}  {:>7}",
                escape_single_line(host),
                format_seconds(s.connecting),
                format_seconds(s.executing),
                format_seconds(s.waiting)
            );
        }
    }

    fn write_tasks(&self, out: &mut String, paint: Paint) {
        let slowest = self.slowest_tasks();
        let _ = writeln!(
            out,
            "{}",
            paint.dim(&format!("  longest     mean  {}", list_heading("tasks", slowest.len())))
        );
        for (span, sum, count) in slowest.iter().take(MAX_ROWS) {
            let mean = *sum / u32::try_from(*count).unwrap_or(u32::MAX).max(1);
            let _ = writeln!(
                out,
                "  {:>7}  {:>7}  {}",
                format_seconds(span.duration()),
                format_seconds(mean),
                span.label(paint)
            );
        }
    }

    fn write_critical_path(&self, out: &mut String, paint: Paint) {
        let path = self.critical_path();
        let path_duration: Duration = path.iter().map(|step| step.duration()).sum();
        let heading = format!(
            "  critical path: {} of {} in {} steps",
            format_seconds(path_duration),
            format_seconds(self.total),
            path.len()
        );
        let _ = writeln!(out, "{}", paint.dim(&heading));
        let mut longest: Vec<usize> = (0..path.len()).collect();
        longest.sort_by_key(|&i| std::cmp::Reverse(path[i].duration()));
        longest.truncate(MAX_ROWS);
        longest.sort_unstable();
        for span in longest.iter().map(|&i| &path[i]) {
            let _ = writeln!(
                out,
                "  {:>7}  {}  {}",
                format_seconds(span.duration()),
                escape_single_line(&span.host),
                span.label(paint)
            );
        }
    }
}

fn group_by_host(spans: &[Span]) -> HashMap<&str, Vec<&Span>> {
    let mut by_host: HashMap<&str, Vec<&Span>> = HashMap::new();
    spans.iter().for_each(|span| by_host.entry(&span.host).or_default().push(span));
    by_host
}

/// Returns the heading `title`, with a remark if only the longest `MAX_ROWS` of `count` rows are
/// shown.
fn list_heading(title: &str, count: usize) -> String {
    if count > MAX_ROWS {
        format!("{title} (the longest {MAX_ROWS} of {count})")
    } else {
        title.to_owned()
    }
}

/// Formats a duration as `0.052s` if it is under a second, else as `1.39s`.
fn format_seconds(time: Duration) -> String {
    let s = time.as_secs_f64();
    if s < 1.0 { format!("{s:.3}s") } else { format!("{s:.2}s") }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn span(host: &str, name: &str, began: u64, ended: u64) -> Span {
        let at = Duration::from_millis;
        let location = Some(format!("site.yaml:{}", name.len()));
        Span {
            host: host.into(),
            name: name.into(),
            location,
            module: "copy".into(),
            item_count: 0,
            is_skipped: false,
            began: at(began),
            ended: at(ended),
        }
    }

    /// `b` is slow to connect and slow in the first task. Both hosts start `second` together, and
    /// `a` reconnects during the last task.
    fn two_hosts() -> Profile {
        Profile {
            total: Duration::from_millis(1000),
            load_time: Duration::from_millis(50),
            tasks: vec![
                span("a", "first", 112, 160),
                span("b", "first", 362, 460),
                span("a", "second", 462, 562),
                span("b", "second", 462, 482),
                span("a", "third", 563, 900),
            ],
            connections: [
                span("a", "connect", 61, 111),
                span("b", "connect", 61, 361),
                span("a", "connect", 563, 600),
            ]
            .map(|span| Span { location: None, ..span })
            .to_vec(),
        }
    }

    #[test]
    fn time_is_reported_by_host_and_task() {
        insta::assert_snapshot!(two_hosts().render_text(Paint { colour: false }), @r"

        profile: 1.00s in total, 0.050s before the first play
          hosts             connecting  executing  waiting
          a                     0.087s     0.448s   0.304s
          b                     0.300s     0.118s   0.003s
          longest     mean  tasks
           0.337s   0.337s  third  site.yaml:5
           0.100s   0.060s  second  site.yaml:6
           0.098s   0.073s  first  site.yaml:5
          critical path: 0.835s of 1.00s in 5 steps
           0.300s  b  connect
           0.098s  b  first  site.yaml:5
           0.100s  a  second  site.yaml:6
           0.037s  a  connect
           0.300s  a  third  site.yaml:5
        ");
    }

    #[test]
    fn critical_path_follows_the_last_task_to_finish() {
        let profile = two_hosts();
        let path: Vec<_> = profile
            .critical_path()
            .iter()
            .map(|step| format!("{} {}", step.host, step.name))
            .collect();
        assert_eq!(path, ["b connect", "b first", "a second", "a connect", "a third"]);
    }

    #[test]
    fn a_trace_has_a_row_for_each_host() {
        let trace: serde_json::Value =
            serde_json::from_str(&two_hosts().to_trace_json()).expect("JSON");
        let events = trace["traceEvents"].as_array().expect("a list");
        let names: Vec<_> = events
            .iter()
            .filter(|e| e["ph"] == "M")
            .map(|e| e["args"]["name"].as_str().expect("a name"))
            .collect();
        assert_eq!(names, ["engine", "a", "b"]);
        let third = events.iter().find(|e| e["name"] == "third").expect("the task");
        assert_eq!(
            (&third["ts"], &third["dur"], &third["tid"]),
            (&563_000.into(), &337_000.into(), &1.into())
        );
        assert_eq!(third["args"]["place"], "site.yaml:5");
    }

    #[test]
    fn empty_profile_is_not_an_error() {
        let profile = Profiler::new(Instant::now()).profile(&[]);
        assert!(profile.critical_path().is_empty());
        assert!(profile.render_text(Paint { colour: false }).contains("0 steps"));
    }
}

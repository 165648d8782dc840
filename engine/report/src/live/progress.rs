//! Shows progress. A terminal gets one line per active host, or one shared line if there are many
//! hosts. Logs get a message if a task takes long.

use super::result_grouper::ResultGrouper;
use indicatif::{MultiProgress, ProgressBar, ProgressDrawTarget, ProgressStyle};
use protocol::hash_map::HashMap;
use std::time::{Duration, Instant};
use terminal::escape::escape_single_line;
use terminal::paint::Paint;
use terminal::prompt::ProgressTarget;

/// The maximum number of hosts that get their own progress lines.
const MAX_HOST_SPINNERS: usize = 8;
/// A program's latest line is cut to this length.
const MAX_OUTPUT_CHARS: usize = 200;
/// How often the shared progress line is redrawn.
const REFRESH_INTERVAL: Duration = Duration::from_millis(60);
/// How long a log stays silent before it reports which hosts the run is waiting for. The delay
/// doubles after each report.
const INITIAL_SILENCE_LIMIT: Duration = Duration::from_secs(30);

/// Tracks the active hosts.
pub(super) struct Progress {
    bars: MultiProgress,
    is_terminal: bool,
    /// The number of hosts in the play.
    host_count: usize,
    active: HashMap<String, ActiveHost>,
    /// The shared progress line, used if there are many hosts.
    shared_bar: Option<ProgressBar>,
    refreshed: Instant,
    latest_writer: Option<String>,
    /// The time of the last output, and the delay before the next `running` line.
    last_output: Instant,
    silence_limit: Duration,
}

struct ActiveHost {
    task: String,
    /// The latest line that the task's program has printed, escaped.
    output: Option<String>,
    started_at: Instant,
    bar: Option<ProgressBar>,
}

/// Returns where progress bars are drawn: on the terminal, or nowhere.
pub(super) fn draw_target(visible: bool) -> ProgressDrawTarget {
    if visible {
        ProgressDrawTarget::term_like_with_hz(Box::new(ProgressTarget::default()), 20)
    } else {
        ProgressDrawTarget::hidden()
    }
}

impl Progress {
    pub(super) fn new(is_terminal: bool) -> Progress {
        let now = Instant::now();
        Progress {
            bars: MultiProgress::with_draw_target(draw_target(is_terminal)),
            is_terminal,
            host_count: 0,
            active: HashMap::default(),
            shared_bar: None,
            refreshed: now,
            latest_writer: None,
            last_output: now,
            silence_limit: INITIAL_SILENCE_LIMIT,
        }
    }

    /// Returns a handle to the progress bars, so that output can be printed above them.
    pub(super) fn bars(&self) -> MultiProgress {
        self.bars.clone()
    }

    /// Resets the silence timer after output, which postpones the next `running` line in logs.
    pub(super) fn reset_silence_timer(&mut self) {
        (self.last_output, self.silence_limit) = (Instant::now(), INITIAL_SILENCE_LIMIT);
    }

    /// Sets the number of hosts in the current play.
    pub(super) fn set_host_count(&mut self, hosts: usize) {
        self.host_count = hosts;
    }

    /// Marks a host as running a task, and updates its spinner or the shared progress line.
    pub(super) fn start_task(&mut self, host: &str, task: &str, grouper: &ResultGrouper) {
        let has_many_hosts = self.host_count > MAX_HOST_SPINNERS;
        let bars = &self.bars;
        let has_own_spinner = self.is_terminal && !has_many_hosts;
        let active = self.active.entry(host.to_owned()).or_insert_with(|| ActiveHost {
            task: String::new(),
            output: None,
            started_at: Instant::now(),
            bar: has_own_spinner.then(|| {
                let bar = spinner(bars);
                bar.set_prefix(host.to_owned());
                bar
            }),
        });
        (active.task, active.output, active.started_at) = (task.to_owned(), None, Instant::now());
        if let Some(bar) = &active.bar {
            bar.reset_elapsed();
            bar.set_message(task.to_owned());
        }
        if self.is_terminal && has_many_hosts {
            self.refresh(grouper);
        }
    }

    /// Shows the latest line of the program that a host is running.
    pub(super) fn show_output(&mut self, host: &str, line: &str, grouper: &ResultGrouper) {
        let Some(active) = self.active.get_mut(host) else { return };
        let line: String = line.trim().replace('\t', " ").chars().take(MAX_OUTPUT_CHARS).collect();
        let line = active.output.insert(escape_single_line(&line).into_owned());
        if let Some(bar) = &active.bar {
            bar.set_message(format!("{} | {line}", active.task));
        }
        self.latest_writer = Some(host.to_owned());
        if self.shared_bar.is_some() {
            self.refresh(grouper);
        }
    }

    /// Returns the host that last printed a line, with that line, if its task is still running.
    fn latest_output(&self) -> Option<String> {
        let host = self.latest_writer.as_ref()?;
        Some(format!("{host} | {}", self.active.get(host)?.output.as_ref()?))
    }

    /// Marks a host as idle, and removes its spinner or updates the shared progress line.
    pub(super) fn finish_task(&mut self, host: &str, grouper: &ResultGrouper) {
        if let Some(bar) = self.active.remove(host).and_then(|active| active.bar) {
            bar.finish_and_clear();
            self.bars.remove(&bar);
        }
        if self.shared_bar.is_some() {
            self.refresh(grouper);
        }
    }

    /// Removes the shared progress line.
    pub(super) fn finish(&mut self) {
        if let Some(bar) = self.shared_bar.take() {
            bar.finish_and_clear();
            self.bars.remove(&bar);
        }
    }

    /// Updates the shared progress line: how many hosts have finished the oldest open task, and
    /// which have not.
    fn refresh(&mut self, grouper: &ResultGrouper) {
        let Some((task, finished_count, hosts, pending_hosts)) =
            grouper.progress().or_else(|| self.initial_progress())
        else {
            return;
        };
        let pending_count = hosts - finished_count;
        // Never throttle the update that names the last remaining hosts.
        if self.shared_bar.is_some()
            && pending_count > pending_hosts.len()
            && self.refreshed.elapsed() < REFRESH_INTERVAL
        {
            return;
        }
        let ellipsis = if pending_count > pending_hosts.len() { ", …" } else { "" };
        let waiting = if pending_hosts.is_empty() {
            String::new()
        } else {
            format!(", waiting for {}{ellipsis}", pending_hosts.join(", "))
        };
        let activity = self.latest_output().map_or(waiting, |output| format!("  {output}"));
        let text = format!("{task}  {finished_count} of {hosts} hosts{activity}");
        let bar = self.shared_bar.get_or_insert_with(|| spinner(&self.bars));
        bar.set_message(text);
        self.refreshed = Instant::now();
    }

    /// Returns the progress before any host has finished a task, in the shape of
    /// `ResultGrouper::progress`. Returns `None` if no host is active.
    fn initial_progress(&self) -> Option<(&str, usize, usize, Vec<&str>)> {
        let active = self.active.values().next()?;
        Some((&active.task, 0, self.host_count, Vec::new()))
    }

    /// Returns a `running` line for logs that names the hosts and the task being waited for, after
    /// a long silence, else `None`. Each such line doubles the silence needed for the next.
    pub(super) fn waiting_line(&mut self, grouper: &ResultGrouper, p: Paint) -> Option<String> {
        let silence_duration = self.last_output.elapsed();
        if silence_duration < self.silence_limit || self.active.is_empty() {
            return None;
        }
        self.silence_limit *= 2;
        let text = match grouper.progress() {
            Some((task, finished_count, hosts, pending_hosts)) if finished_count > 0 => {
                let pending_count = hosts - finished_count;
                let pending_hosts = if pending_count > pending_hosts.len() {
                    format!("{pending_count} hosts")
                } else {
                    pending_hosts.join(", ")
                };
                format!("{pending_hosts}  {task}")
            }
            _ => {
                let slowest = self.active.values().min_by_key(|active| active.started_at)?;
                let on_same_task =
                    self.active.iter().filter(|(_, active)| active.task == slowest.task);
                let mut hosts: Vec<&str> = on_same_task.map(|(host, _)| host.as_str()).collect();
                hosts.sort_unstable();
                let hosts = if hosts.len() > 3 {
                    format!("{} hosts", hosts.len())
                } else {
                    hosts.join(", ")
                };
                format!("{hosts}  {}", slowest.task)
            }
        };
        Some(format!(
            "{}  {text}  {}",
            p.cyan(&format!("{:>11}", "running")),
            p.dim(&format!("{}s so far", silence_duration.as_secs()))
        ))
    }
}

fn spinner(bars: &MultiProgress) -> ProgressBar {
    let style = ProgressStyle::with_template("{spinner} {prefix:.bold}  {wide_msg}  {elapsed}");
    let bar = bars.add(
        ProgressBar::new_spinner()
            .with_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner())),
    );
    bar.enable_steady_tick(Duration::from_millis(120));
    bar
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_name_the_hosts_being_waited_for() {
        let (mut progress, mut tally) = (Progress::new(false), ResultGrouper::default());
        progress.set_host_count(2);
        for (host, task) in [("a", "Install"), ("b", "Install"), ("c", "Copy")] {
            progress.start_task(host, task, &tally);
        }
        let p = Paint { colour: false };
        assert_eq!(progress.waiting_line(&tally, p), None);
        progress.silence_limit = Duration::ZERO;
        progress.finish_task("b", &tally);
        assert_eq!(
            progress.waiting_line(&tally, p).as_deref(),
            Some("    running  a  Install  0s so far")
        );
        tally.begin_play(&["a", "b", "c"].map(str::to_owned));
        tally.record_task_done("b", 1, "Install", None, false);
        assert_eq!(
            progress.waiting_line(&tally, p).as_deref(),
            Some("    running  a, c  Install  0s so far")
        );
        progress.show_output("c", "50 %\x1b[2J", &tally);
        let line = progress.waiting_line(&tally, p).unwrap();
        assert!(line.ends_with("so far"), "a log has no output of commands: {line}");
        progress.reset_silence_timer();
        assert_eq!(progress.waiting_line(&tally, p), None);
    }
}

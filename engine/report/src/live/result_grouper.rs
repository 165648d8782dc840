//! Groups results by task. Hosts with the same result share a line, which is printed once all hosts
//! have finished the task.

use crate::similar_messages::normalize_for_grouping;
use indexmap::IndexMap;
use std::collections::{HashMap, HashSet, VecDeque};
use std::time::Duration;

/// The maximum number of hosts listed by name.
const MAX_NAMED_HOSTS: usize = 3;

/// The output for a task's result on one host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ResultLine {
    /// True if the task failed. Failures are printed last.
    pub(super) is_failure: bool,
    /// The status label, coloured and aligned.
    pub(super) status_label: String,
    /// The task's name, and its delegate host if any.
    pub(super) task: String,
    /// Details to print below the line.
    pub(super) text: String,
    /// The task's duration.
    pub(super) elapsed: Duration,
    pub(super) paint: terminal::paint::Paint,
}

impl ResultLine {
    /// Formats the result line for `hosts`: status, hosts, task, duration and details.
    pub(super) fn render(&self, hosts: &str) -> String {
        let time = self.paint.dim(&format!("{:.1}s", self.elapsed.as_secs_f64()));
        format!("{}  {hosts}  {}  {time}{}", self.status_label, self.task, self.text)
    }
}

/// Hosts that share a result line.
#[derive(Debug)]
struct HostGroup {
    hosts: Vec<String>,
    result: ResultLine,
}

/// A task's result lines, keyed by status, task and normalised details.
type HostGroups = IndexMap<(String, String, String), HostGroup>;

/// The tasks of a play that some of its hosts have not finished yet.
#[derive(Debug, Default)]
pub(super) struct ResultGrouper {
    /// The play's hosts, each with the number of the last task that it finished.
    hosts: HashMap<String, usize>,
    /// Sequence numbers of tasks, in order of first appearance.
    task_numbers: HashMap<u32, usize>,
    /// The unprinted tasks and their names. The first has the number `printed_count`.
    unprinted_tasks: VecDeque<(String, HostGroups)>,
    printed_count: usize,
    /// The hosts that have not finished the first unprinted task.
    pending_hosts: HashSet<String>,
}

impl ResultGrouper {
    /// Starts a play on these hosts, and returns the lines still pending from the previous play.
    pub(super) fn begin_play(&mut self, hosts: &[String]) -> Vec<String> {
        let pending_lines = self.flush();
        *self = ResultGrouper {
            hosts: hosts.iter().map(|host| (host.clone(), 0)).collect(),
            ..ResultGrouper::default()
        };
        pending_lines
    }

    /// Drains and returns all pending result lines, without waiting for the remaining hosts.
    pub(super) fn flush(&mut self) -> Vec<String> {
        self.printed_count += self.unprinted_tasks.len();
        self.pending_hosts.clear();
        self.unprinted_tasks.drain(..).flat_map(|(_, lines)| render_lines(lines)).collect()
    }

    /// Records that a host has finished a task, with its result line if it has one; `host_leaves`
    /// means that it takes no further part. Returns the lines of the tasks that all hosts have
    /// finished.
    pub(super) fn record_task_done(
        &mut self,
        host: &str,
        task: u32,
        name: &str,
        result: Option<ResultLine>,
        host_leaves: bool,
    ) -> Vec<String> {
        let next_number = self.printed_count + self.unprinted_tasks.len();
        let number = *self.task_numbers.entry(task).or_insert(next_number);
        if number == next_number {
            self.unprinted_tasks.push_back((name.to_owned(), HostGroups::new()));
            if self.unprinted_tasks.len() == 1 {
                self.update_pending_hosts();
            }
        }
        let mut lines = Vec::new();
        match (result, number.checked_sub(self.printed_count)) {
            (Some(result), Some(index)) => {
                add_result(&mut self.unprinted_tasks[index].1, host, result)
            }
            // The task was already printed without this host.
            (Some(result), None) => {
                let mut late_groups = HostGroups::new();
                add_result(&mut late_groups, host, result);
                lines = render_lines(late_groups);
            }
            (None, _) => {}
        }
        match host_leaves {
            true => drop(self.hosts.remove(host)),
            false => drop(self.hosts.get_mut(host).map(|last| *last = (*last).max(number + 1))),
        }
        if host_leaves || number >= self.printed_count {
            self.pending_hosts.remove(host);
        }
        while self.pending_hosts.is_empty() && !self.unprinted_tasks.is_empty() {
            lines.extend(
                self.unprinted_tasks
                    .pop_front()
                    .into_iter()
                    .flat_map(|(_, lines)| render_lines(lines)),
            );
            self.printed_count += 1;
            self.update_pending_hosts();
        }
        lines
    }

    /// Returns false while some hosts of the play have yet to finish a task.
    pub(super) fn is_finished(&self, task: u32) -> bool {
        self.task_numbers.get(&task).is_none_or(|number| *number < self.printed_count)
    }

    /// Recomputes `pending_hosts`: the hosts that have not finished the oldest unprinted task.
    fn update_pending_hosts(&mut self) {
        let printed_count = self.printed_count;
        self.pending_hosts = match self.unprinted_tasks.is_empty() {
            true => HashSet::new(),
            false => self
                .hosts
                .iter()
                .filter(|(_, last)| **last <= printed_count)
                .map(|(host, _)| host.clone())
                .collect(),
        };
    }

    /// Returns the oldest unprinted task's name, how many hosts have finished it, the number of
    /// hosts, and a few that have not finished it. Returns `None` if no task is pending.
    pub(super) fn progress(&self) -> Option<(&str, usize, usize, Vec<&str>)> {
        let (name, _) = self.unprinted_tasks.front()?;
        let mut pending_hosts: Vec<&str> =
            self.pending_hosts.iter().map(String::as_str).take(MAX_NAMED_HOSTS).collect();
        pending_hosts.sort_unstable();
        Some((name, self.hosts.len() - self.pending_hosts.len(), self.hosts.len(), pending_hosts))
    }
}

/// Adds a host's result to the line of hosts with the same status, task and message, or starts a
/// new line. A line keeps the longest duration.
fn add_result(lines: &mut HostGroups, host: &str, result: ResultLine) {
    // One example explains a failure. In any other result, the name or address may be the point.
    let text = if result.is_failure {
        normalize_for_grouping(&result.text, host)
    } else {
        result.text.clone()
    };
    let key = (result.status_label.clone(), result.task.clone(), text);
    let line =
        lines.entry(key).or_insert_with(|| HostGroup { hosts: Vec::new(), result: result.clone() });
    let elapsed = line.result.elapsed.max(result.elapsed);
    // Hosts finish in any order, so use the text of the first host by name.
    if line.hosts.iter().all(|other| compare_host_names(host, other).is_lt()) {
        line.result = result;
    }
    line.result.elapsed = elapsed;
    line.hosts.push(host.to_owned());
}

/// Compares host names in natural order: `web-2` before `web-10`.
fn compare_host_names(a: &str, b: &str) -> std::cmp::Ordering {
    (a.len(), a).cmp(&(b.len(), b))
}

/// Formats a task's grouped results, one line per group, with failures last.
fn render_lines(lines: HostGroups) -> Vec<String> {
    let line = |HostGroup { mut hosts, result }: HostGroup| {
        let count = hosts.len();
        hosts.sort_by(|a, b| compare_host_names(a, b));
        result.render(&if count > MAX_NAMED_HOSTS {
            format!("{count} hosts")
        } else {
            hosts.join(", ")
        })
    };
    let mut lines: Vec<HostGroup> = lines.into_values().collect();
    // Sort for stable output, since hosts finish in any order.
    lines.sort_by(|a, b| {
        (a.result.is_failure, &a.result.status_label, &a.result.text).cmp(&(
            b.result.is_failure,
            &b.result.status_label,
            &b.result.text,
        ))
    });
    lines.into_iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn result_line(status_label: &str, text: &str) -> Option<ResultLine> {
        Some(ResultLine {
            is_failure: status_label == "failed",
            status_label: status_label.into(),
            task: "Copy".into(),
            text: text.into(),
            elapsed: Duration::ZERO,
            paint: terminal::paint::Paint { colour: false },
        })
    }

    fn hosts(count: usize) -> Vec<String> {
        (1..=count).map(|number| format!("h{number}")).collect()
    }

    #[test]
    fn hosts_with_the_same_result_share_a_line() {
        let mut tally = ResultGrouper::default();
        assert_eq!(tally.begin_play(&hosts(5)), Vec::<String>::new());
        for host in ["h5", "h1", "h3", "h2"] {
            assert_eq!(
                tally.record_task_done(host, 7, "Copy", result_line("changed", ""), false),
                Vec::<String>::new()
            );
        }
        assert_eq!(tally.progress(), Some(("Copy", 4, 5, vec!["h4"])));
        // A host that is ahead does not delay the others.
        assert_eq!(tally.record_task_done("h1", 8, "Next", None, false), Vec::<String>::new());
        let lines = tally.record_task_done(
            "h4",
            7,
            "Copy",
            result_line("failed", "\nh4 has no room"),
            true,
        );
        assert_eq!(
            lines,
            ["changed  4 hosts  Copy  0.0s", "failed  h4  Copy  0.0s\nh4 has no room"]
        );
        assert_eq!(tally.progress(), Some(("Next", 1, 4, vec!["h2", "h3", "h5"])));
    }

    #[test]
    fn each_host_keeps_its_own_name_and_address_in_a_message() {
        let mut tally = ResultGrouper::default();
        tally.begin_play(&hosts(2));
        tally.record_task_done("h1", 1, "Copy", result_line("ok", "\nh1 at 10.0.0.1"), false);
        assert_eq!(
            tally.record_task_done("h2", 1, "Copy", result_line("ok", "\nh2 at 10.0.0.2"), false),
            ["ok  h1  Copy  0.0s\nh1 at 10.0.0.1", "ok  h2  Copy  0.0s\nh2 at 10.0.0.2"]
        );
    }

    #[test]
    fn task_does_not_wait_for_hosts_that_skip_it() {
        let mut tally = ResultGrouper::default();
        tally.begin_play(&hosts(2));
        assert_eq!(
            tally.record_task_done("h1", 1, "Copy", result_line("changed", ""), false),
            Vec::<String>::new()
        );
        assert_eq!(
            tally.record_task_done("h2", 2, "Later", result_line("changed", ""), false),
            ["changed  h1  Copy  0.0s"]
        );
        // A late result is still printed.
        assert_eq!(
            tally.record_task_done("h2", 1, "Copy", result_line("ok", ""), false),
            ["ok  h2  Copy  0.0s"]
        );
        assert_eq!(tally.flush(), ["changed  h2  Copy  0.0s"]);
        assert_eq!(tally.flush(), Vec::<String>::new());
    }

    #[test]
    fn single_host_is_printed_immediately() {
        let mut tally = ResultGrouper::default();
        tally.begin_play(&hosts(1));
        assert_eq!(
            tally.record_task_done("h1", 1, "Copy", result_line("changed", ""), false),
            ["changed  h1  Copy  0.0s"]
        );
        assert_eq!(tally.record_task_done("h1", 2, "Copy", None, false), Vec::<String>::new());
    }
}

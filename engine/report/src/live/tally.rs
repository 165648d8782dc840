//! Groups results by task. Hosts with the same result share a line, which is printed once all hosts
//! have finished the task.

use crate::alike::common;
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
    pub(super) mark: String,
    /// The task's name, and its delegate host if any.
    pub(super) task: String,
    /// Details to print below the line.
    pub(super) text: String,
    /// The task's duration.
    pub(super) elapsed: Duration,
}

impl ResultLine {
    /// Formats the result line for `hosts`: status, hosts, task, duration and details.
    pub(super) fn line(&self, hosts: &str) -> String {
        let time =
            terminal::paint::Paint::stderr().dim(&format!("{:.1}s", self.elapsed.as_secs_f64()));
        format!("{}  {hosts}  {}  {time}{}", self.mark, self.task, self.text)
    }
}

/// Hosts that share a result line.
#[derive(Debug)]
struct Line {
    hosts: Vec<String>,
    told: ResultLine,
}

/// A task's result lines, keyed by status, task and normalised details.
type Lines = IndexMap<(String, String, String), Line>;

/// The tasks of a play that some of its hosts have not finished yet.
#[derive(Debug, Default)]
pub(super) struct Tally {
    /// The play's hosts, each with the number of the last task that it finished.
    hosts: HashMap<String, usize>,
    /// Sequence numbers of tasks, in order of first appearance.
    numbers: HashMap<u32, usize>,
    /// The unprinted tasks and their names. The first has the number `told`.
    open: VecDeque<(String, Lines)>,
    told: usize,
    /// The hosts that have not finished the first unprinted task.
    behind: HashSet<String>,
}

impl Tally {
    /// Resets the tally for a play on these hosts, and returns the lines still pending from the
    /// previous play.
    pub(super) fn begin(&mut self, hosts: &[String]) -> Vec<String> {
        let left = self.end();
        *self = Tally {
            hosts: hosts.iter().map(|host| (host.clone(), 0)).collect(),
            ..Tally::default()
        };
        left
    }

    /// Drains and returns all pending result lines, without waiting for the remaining hosts.
    pub(super) fn end(&mut self) -> Vec<String> {
        self.told += self.open.len();
        self.behind.clear();
        self.open.drain(..).flat_map(|(_, lines)| render_lines(lines)).collect()
    }

    /// Records that a host has finished a task, with its result line if it has one; `leaves` means
    /// that it takes no further part. Returns the lines of the tasks that all hosts have finished.
    pub(super) fn pass(
        &mut self,
        host: &str,
        task: u32,
        name: &str,
        told: Option<ResultLine>,
        leaves: bool,
    ) -> Vec<String> {
        let next = self.told + self.open.len();
        let number = *self.numbers.entry(task).or_insert(next);
        if number == next {
            self.open.push_back((name.to_owned(), Lines::new()));
            if self.open.len() == 1 {
                self.update_behind();
            }
        }
        let mut lines = Vec::new();
        match (told, number.checked_sub(self.told)) {
            (Some(told), Some(at)) => add(&mut self.open[at].1, host, told),
            // The task was already printed without this host.
            (Some(told), None) => {
                let mut alone = Lines::new();
                add(&mut alone, host, told);
                lines = render_lines(alone);
            }
            (None, _) => {}
        }
        match leaves {
            true => drop(self.hosts.remove(host)),
            false => drop(self.hosts.get_mut(host).map(|last| *last = (*last).max(number + 1))),
        }
        if leaves || number >= self.told {
            self.behind.remove(host);
        }
        while self.behind.is_empty() && !self.open.is_empty() {
            lines.extend(
                self.open.pop_front().into_iter().flat_map(|(_, lines)| render_lines(lines)),
            );
            self.told += 1;
            self.update_behind();
        }
        lines
    }

    /// Recomputes `behind`: the hosts that have not finished the oldest unprinted task.
    fn update_behind(&mut self) {
        let told = self.told;
        self.behind = match self.open.is_empty() {
            true => HashSet::new(),
            false => self
                .hosts
                .iter()
                .filter(|(_, last)| **last <= told)
                .map(|(host, _)| host.clone())
                .collect(),
        };
    }

    /// Returns the oldest unprinted task's name, how many hosts have finished it, the number of
    /// hosts, and a few that have not finished it. Returns `None` if no task is pending.
    pub(super) fn progress(&self) -> Option<(&str, usize, usize, Vec<&str>)> {
        let (name, _) = self.open.front()?;
        let mut behind: Vec<&str> =
            self.behind.iter().map(String::as_str).take(MAX_NAMED_HOSTS).collect();
        behind.sort_unstable();
        Some((name, self.hosts.len() - self.behind.len(), self.hosts.len(), behind))
    }
}

/// Adds a host's result to the line of hosts with the same status, task and message, or starts a
/// new line. A line keeps the longest duration.
fn add(lines: &mut Lines, host: &str, told: ResultLine) {
    let key = (told.mark.clone(), told.task.clone(), common(&told.text, host));
    let line = lines.entry(key).or_insert_with(|| Line { hosts: Vec::new(), told: told.clone() });
    let elapsed = line.told.elapsed.max(told.elapsed);
    // Hosts finish in any order, so use the text of the first host by name.
    if line.hosts.iter().all(|other| compare_host_names(host, other).is_lt()) {
        line.told = told;
    }
    line.told.elapsed = elapsed;
    line.hosts.push(host.to_owned());
}

/// Compares host names in natural order: `web-2` before `web-10`.
fn compare_host_names(a: &str, b: &str) -> std::cmp::Ordering {
    (a.len(), a).cmp(&(b.len(), b))
}

/// Formats a task's grouped results, one line per group, with failures last.
fn render_lines(lines: Lines) -> Vec<String> {
    let line = |Line { mut hosts, told }: Line| {
        let count = hosts.len();
        hosts.sort_by(|a, b| compare_host_names(a, b));
        told.line(&if count > MAX_NAMED_HOSTS {
            format!("{count} hosts")
        } else {
            hosts.join(", ")
        })
    };
    let mut lines: Vec<Line> = lines.into_values().collect();
    // Sort for stable output, since hosts finish in any order.
    lines.sort_by(|a, b| {
        (a.told.is_failure, &a.told.mark, &a.told.text).cmp(&(
            b.told.is_failure,
            &b.told.mark,
            &b.told.text,
        ))
    });
    lines.into_iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn told(mark: &str, text: &str) -> Option<ResultLine> {
        Some(ResultLine {
            is_failure: mark == "failed",
            mark: mark.into(),
            task: "Copy".into(),
            text: text.into(),
            elapsed: Duration::ZERO,
        })
    }

    fn hosts(count: usize) -> Vec<String> {
        (1..=count).map(|number| format!("h{number}")).collect()
    }

    #[test]
    fn hosts_that_came_to_the_same_share_a_line() {
        let mut tally = Tally::default();
        assert_eq!(tally.begin(&hosts(5)), Vec::<String>::new());
        for host in ["h5", "h1", "h3", "h2"] {
            assert_eq!(
                tally.pass(host, 7, "Copy", told("changed", ""), false),
                Vec::<String>::new()
            );
        }
        assert_eq!(tally.progress(), Some(("Copy", 4, 5, vec!["h4"])));
        // A host that is ahead does not delay the others.
        assert_eq!(tally.pass("h1", 8, "Next", None, false), Vec::<String>::new());
        let lines = tally.pass("h4", 7, "Copy", told("failed", "\nh4 has no room"), true);
        assert_eq!(
            lines,
            ["changed  4 hosts  Copy  0.0s", "failed  h4  Copy  0.0s\nh4 has no room"]
        );
        assert_eq!(tally.progress(), Some(("Next", 1, 4, vec!["h2", "h3", "h5"])));
    }

    #[test]
    fn a_task_that_a_host_does_not_take_part_in_waits_for_nobody() {
        let mut tally = Tally::default();
        tally.begin(&hosts(2));
        assert_eq!(tally.pass("h1", 1, "Copy", told("changed", ""), false), Vec::<String>::new());
        assert_eq!(
            tally.pass("h2", 2, "Later", told("changed", ""), false),
            ["changed  h1  Copy  0.0s"]
        );
        // A late result is still printed.
        assert_eq!(tally.pass("h2", 1, "Copy", told("ok", ""), false), ["ok  h2  Copy  0.0s"]);
        assert_eq!(tally.end(), ["changed  h2  Copy  0.0s"]);
        assert_eq!(tally.end(), Vec::<String>::new());
    }

    #[test]
    fn one_host_is_told_at_once() {
        let mut tally = Tally::default();
        tally.begin(&hosts(1));
        assert_eq!(
            tally.pass("h1", 1, "Copy", told("changed", ""), false),
            ["changed  h1  Copy  0.0s"]
        );
        assert_eq!(tally.pass("h1", 2, "Copy", None, false), Vec::<String>::new());
    }
}

//! The `profile_tasks` callback: prints each task's start time and lists the slowest tasks.

use super::{JobEvent, Listener, task, text};
use language::locks::lock;
use std::fmt::Write;
use std::sync::Mutex;
use std::time::{Duration, Instant};
use terminal::output::print;

/// The width of the table.
const WIDTH: usize = 79;

/// Times tasks.
pub struct ProfileTasks {
    /// The maximum number of tasks in the final table; `None` lists all.
    most: Option<usize>,
    /// `descending`, `ascending` or `none`.
    order: String,
    /// If true, only the final table is shown.
    summary_only: bool,
    began: Instant,
    tasks: Mutex<Vec<TaskTiming>>,
}

struct TaskTiming {
    uuid: String,
    name: String,
    since: Instant,
    took: Duration,
}

impl ProfileTasks {
    /// Creates the callback. `most` limits the rows of the final table (`None`: all), and `order`
    /// is `descending`, `ascending` or `none`.
    pub fn new(most: Option<usize>, order: String, summary_only: bool) -> ProfileTasks {
        ProfileTasks { most, order, summary_only, began: Instant::now(), tasks: Mutex::default() }
    }

    /// Formats the line below a task heading: the current time, the previous task's duration, and
    /// the total elapsed time.
    fn stamp(&self, last: Duration) -> String {
        let now = language::template::local_time("%A %d %B %Y  %H:%M:%S");
        let line = format!(
            "{now} ({}){:>17}",
            format_duration(last),
            format_duration(self.began.elapsed())
        );
        format!("{line} {}\n", "*".repeat(WIDTH.saturating_sub(line.chars().count() + 1).max(3)))
    }

    /// Records and returns the duration of the last task, or zero if there is none.
    fn stop(tasks: &mut [TaskTiming]) -> Duration {
        let Some(last) = tasks.last_mut() else { return Duration::ZERO };
        last.took = last.since.elapsed();
        last.took
    }

    /// Formats the final table of task durations, sorted and limited as configured.
    fn table(&self, tasks: &[TaskTiming]) -> String {
        let mut sorted: Vec<&TaskTiming> = tasks.iter().collect();
        match self.order.as_str() {
            "ascending" => sorted.sort_by_key(|task| task.took),
            "none" => {}
            _ => sorted.sort_by_key(|task| std::cmp::Reverse(task.took)),
        }
        let mut out = format!("{}\n", "=".repeat(WIDTH));
        for task in sorted.into_iter().take(self.most.unwrap_or(usize::MAX)) {
            let seconds = format!(" {:.2}s", task.took.as_secs_f64());
            let dashes = WIDTH.saturating_sub(task.name.chars().count() + 1 + seconds.len());
            let _ = writeln!(out, "{} {}{seconds}", task.name, "-".repeat(dashes));
        }
        out
    }
}

/// Formats a duration as `0:01:02.345`.
fn format_duration(time: Duration) -> String {
    let seconds = time.as_secs();
    format!(
        "{}:{:02}:{:02}.{:03}",
        seconds / 3600,
        seconds / 60 % 60,
        seconds % 60,
        time.subsec_millis()
    )
}

impl Listener for ProfileTasks {
    fn hear(&self, event: &JobEvent, say: &mut dyn FnMut()) {
        say();
        match event.name.as_str() {
            "playbook_on_task_start" => {
                let mut tasks = lock(&self.tasks);
                let uuid = text(&event.data, "task_uuid").to_owned();
                if tasks.last().is_some_and(|last| last.uuid == uuid) {
                    return;
                }
                let last = ProfileTasks::stop(&mut tasks);
                if !self.summary_only {
                    print(&self.stamp(last));
                }
                tasks.push(TaskTiming {
                    uuid,
                    name: task(&event.data),
                    since: Instant::now(),
                    took: Duration::ZERO,
                });
            }
            "playbook_on_stats" => {
                let mut tasks = lock(&self.tasks);
                let last = ProfileTasks::stop(&mut tasks);
                print(&format!(
                    "\nTASKS RECAP {}\n{}{}",
                    "*".repeat(WIDTH - 12),
                    self.stamp(last),
                    self.table(&tasks)
                ));
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_come_first() {
        let measured = |name: &str, millis| TaskTiming {
            uuid: String::new(),
            name: name.into(),
            since: Instant::now(),
            took: Duration::from_millis(millis),
        };
        let tasks = [measured("short", 30), measured("long", 1440), measured("middle", 620)];
        let table = ProfileTasks::new(Some(2), "descending".into(), false).table(&tasks);
        let lines: Vec<&str> = table.lines().skip(1).collect();
        assert!(
            lines.len() == 2
                && lines[0].starts_with("long ---")
                && lines[0].ends_with("- 1.44s")
                && lines[1].starts_with("middle "),
            "{table}"
        );
        assert!(lines.iter().all(|line| line.len() == WIDTH), "{table}");
        assert_eq!(format_duration(Duration::from_millis(3_723_004)), "1:02:03.004");
    }
}

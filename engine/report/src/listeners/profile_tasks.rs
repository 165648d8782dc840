//! The `profile_tasks` callback: prints each task's start time and lists the slowest tasks.

use super::{JobEvent, Listener, qualified_task_name, string_field};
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
    max_rows: Option<usize>,
    /// `descending`, `ascending` or `none`.
    order: String,
    /// If true, only the final table is shown.
    summary_only: bool,
    run_start: Instant,
    tasks: Mutex<Vec<TaskTiming>>,
}

struct TaskTiming {
    uuid: String,
    name: String,
    start: Instant,
    duration: Duration,
}

impl ProfileTasks {
    /// Creates the callback. `max_rows` limits the rows of the final table (`None`: all), and
    /// `order` is `descending`, `ascending` or `none`.
    pub fn new(max_rows: Option<usize>, order: String, summary_only: bool) -> ProfileTasks {
        ProfileTasks {
            max_rows,
            order,
            summary_only,
            run_start: Instant::now(),
            tasks: Mutex::default(),
        }
    }

    /// Formats the line below a task heading: the current time, the previous task's duration, and
    /// the total elapsed time.
    fn format_timing_line(&self, previous_duration: Duration) -> String {
        let now = language::template::format_current_time("%A %d %B %Y  %H:%M:%S");
        let line = format!(
            "{now} ({}){:>17}",
            format_duration(previous_duration),
            format_duration(self.run_start.elapsed())
        );
        format!("{line} {}\n", "*".repeat(WIDTH.saturating_sub(line.chars().count() + 1).max(3)))
    }

    /// Records and returns the duration of the last task, or zero if there is none.
    fn finish_last_task(tasks: &mut [TaskTiming]) -> Duration {
        let Some(last) = tasks.last_mut() else { return Duration::ZERO };
        last.duration = last.start.elapsed();
        last.duration
    }

    /// Formats the final table of task durations, sorted and limited as configured.
    fn format_table(&self, tasks: &[TaskTiming]) -> String {
        let mut sorted: Vec<&TaskTiming> = tasks.iter().collect();
        match self.order.as_str() {
            "ascending" => sorted.sort_by_key(|task| task.duration),
            "none" => {}
            _ => sorted.sort_by_key(|task| std::cmp::Reverse(task.duration)),
        }
        let mut out = format!("{}\n", "=".repeat(WIDTH));
        for task in sorted.into_iter().take(self.max_rows.unwrap_or(usize::MAX)) {
            let seconds = format!(" {:.2}s", task.duration.as_secs_f64());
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
    /// Handles a job event: starts timing a task, or prints the table when the run ends.
    fn hear(&self, event: &JobEvent, print_output: &mut dyn FnMut()) {
        print_output();
        match event.name.as_str() {
            "playbook_on_task_start" => {
                let mut tasks = lock(&self.tasks);
                let uuid = string_field(&event.data, "task_uuid").to_owned();
                if tasks.last().is_some_and(|last| last.uuid == uuid) {
                    return;
                }
                let last = ProfileTasks::finish_last_task(&mut tasks);
                if !self.summary_only {
                    print(&self.format_timing_line(last));
                }
                tasks.push(TaskTiming {
                    uuid,
                    name: qualified_task_name(&event.data),
                    start: Instant::now(),
                    duration: Duration::ZERO,
                });
            }
            "playbook_on_stats" => {
                let mut tasks = lock(&self.tasks);
                let last = ProfileTasks::finish_last_task(&mut tasks);
                print(&format!(
                    "\nTASKS RECAP {}\n{}{}",
                    "*".repeat(WIDTH - 12),
                    self.format_timing_line(last),
                    self.format_table(&tasks)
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
            start: Instant::now(),
            duration: Duration::from_millis(millis),
        };
        let tasks = [measured("short", 30), measured("long", 1440), measured("middle", 620)];
        let table = ProfileTasks::new(Some(2), "descending".into(), false).format_table(&tasks);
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

//! Live output of a run, task by task. Hosts with the same result share a line. The causes of
//! failures are printed once, at the end.

mod final_report;
mod progress;
mod result_grouper;
mod warnings;

use crate::plan::text::format_hosts;
use indexmap::IndexSet;
use indicatif::MultiProgress;
use language::locks::lock;
use plan::event::{
    Changed, Counts, Event, Notice, Observer, ShownOutput, Status, TaskInfo, TaskResult,
};
use progress::Progress;
use protocol::change::{Action, Change};
use protocol::value::Value;
use result_grouper::{ResultGrouper, ResultLine};
use std::collections::{HashMap, HashSet};
use std::fmt::Write;
use std::io::IsTerminal;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use terminal::escape::{self, escape_json, escape_multiline};
use terminal::output::{eprint, eprint_with_colours, print};
use terminal::paint::Paint;
use terminal::wrap;

/// Shows a run. Progress, warnings and errors go to standard error, and so do the results unless
/// they are moved to standard output.
pub struct ProgressDisplay {
    paint: Paint,
    verbosity: u8,
    quiet: bool,
    is_plan: bool,
    has_results_on_stdout: bool,
    started: Instant,
    /// The progress bars, if stderr is a terminal.
    bars: Option<MultiProgress>,
    state: Arc<Mutex<State>>,
}

struct State {
    progress: Progress,
    grouper: ResultGrouper,
    failures: Vec<final_report::Failure>,
    warnings: Vec<String>,
    task_warnings: warnings::PendingWarnings,
    /// True while undeclared resources are being pruned; each one is then listed.
    is_pruning: bool,
    /// True if the changes of every task are listed.
    lists_changes: bool,
    /// Warnings already shown in this run's plan.
    already_shown_warnings: HashSet<String>,
    /// For each host, the machines that the items of its running loop have changed.
    changed_machines: HashMap<String, IndexSet<String>>,
}

/// Removes `diff` from a result and its loop items, because it holds whole files.
fn remove_diffs(result: &mut serde_json::Value) {
    let Some(entries) = result.as_object_mut() else { return };
    entries.retain(|name, _| name != "diff");
    let items = entries.get_mut("results").and_then(serde_json::Value::as_array_mut);
    items.into_iter().flatten().for_each(remove_diffs);
}

impl ProgressDisplay {
    /// Creates the output. `quiet` shows only progress and failures, for plans, whose changes are
    /// printed together afterwards.
    pub fn new(verbosity: u8, quiet: bool) -> ProgressDisplay {
        let terminal = std::io::stderr().is_terminal();
        let progress = Progress::new(terminal);
        let bars = terminal.then(|| progress.bars());
        let state = State {
            progress,
            grouper: ResultGrouper::default(),
            failures: Vec::new(),
            warnings: Vec::new(),
            task_warnings: Default::default(),
            is_pruning: false,
            lists_changes: false,
            already_shown_warnings: HashSet::new(),
            changed_machines: HashMap::new(),
        };
        let state = Arc::new(Mutex::new(state));
        let paint = Paint::stderr();
        if !terminal {
            // CI systems kill jobs that are silent for too long.
            let state = Arc::downgrade(&state);
            std::thread::spawn(move || {
                while let Some(state) = state.upgrade() {
                    let waiting_line = {
                        let State { progress, grouper, .. } = &mut *lock(&state);
                        progress.waiting_line(grouper, paint)
                    };
                    drop(state);
                    waiting_line.into_iter().for_each(|line| eprint(&format!("{line}\n")));
                    std::thread::sleep(Duration::from_secs(1));
                }
            });
        }
        ProgressDisplay {
            paint,
            verbosity,
            quiet,
            is_plan: quiet,
            has_results_on_stdout: false,
            started: Instant::now(),
            bars,
            state,
        }
    }

    /// Creates the output for an apply that shows only progress and failures.
    pub fn for_quiet_apply(verbosity: u8) -> ProgressDisplay {
        ProgressDisplay { is_plan: false, ..ProgressDisplay::new(verbosity, true) }
    }

    /// Creates the output of an apply, whose results go to standard output.
    pub fn for_apply(verbosity: u8) -> ProgressDisplay {
        ProgressDisplay { has_results_on_stdout: true, ..ProgressDisplay::new(verbosity, false) }
    }

    /// Returns the colours of results.
    fn result_paint(&self) -> Paint {
        if self.has_results_on_stdout { Paint::stdout() } else { self.paint }
    }

    /// Lists each task's changes below its result, as `-v` does.
    pub fn list_changes(&self) {
        lock(&self.state).lists_changes = true;
    }

    /// Prints a message to stderr, above the progress bars if there are any.
    fn print_line(&self, text: &str) {
        self.print_verbatim(&wrap::for_stderr(text));
    }

    /// Prints a result. Its details are not wrapped, because the user may copy what `debug` prints.
    fn print_result(&self, text: &str) {
        let (heading, details) = text.split_at(text.find('\n').unwrap_or(text.len()));
        if self.has_results_on_stdout {
            self.print_above_progress(|| {
                print(&format!("{}{details}\n", wrap::for_stdout(heading)))
            });
        } else {
            self.print_verbatim(&format!("{}{details}", wrap::for_stderr(heading)));
        }
    }

    fn print_verbatim(&self, text: &str) {
        self.print_above_progress(|| eprint_with_colours(&format!("{text}\n"), self.paint.colour));
    }

    fn print_above_progress(&self, print: impl FnOnce()) {
        match &self.bars {
            // Clear the bars, print the line, and redraw them below it.
            Some(bars) => bars.suspend(print),
            None => {
                lock(&self.state).progress.reset_silence_timer();
                print();
            }
        }
    }

    fn print_lines(&self, lines: Vec<String>) {
        lines.iter().for_each(|line| self.print_result(line));
    }

    /// Starts tracking a new play's hosts, and prints the lines still pending from the previous
    /// play.
    fn begin_play(&self, hosts: &[String]) {
        let mut state = lock(&self.state);
        let pending_lines = state.grouper.begin_play(hosts);
        state.progress.set_host_count(hosts.len());
        drop(state);
        self.print_lines(pending_lines);
    }

    /// Shows in the progress display that a host has started a task.
    fn on_task_started(&self, host: &str, task: &TaskInfo) {
        let State { progress, grouper, .. } = &mut *lock(&self.state);
        progress.start_task(host, &task.name, grouper);
    }

    /// Records a task's result on a host, and prints its warnings and any result lines that are
    /// complete.
    fn on_task_done(&self, task: &Arc<TaskInfo>, host: &str, result: &Arc<TaskResult>) {
        let machines = lock(&self.state).changed_machines.remove(host).unwrap_or_default();
        let delegate =
            if result.status == Status::Ok && machines.iter().any(|machine| machine != host) {
                Some(format_hosts(&machines.iter().map(String::as_str).collect::<Vec<_>>()))
            } else {
                result.delegate.clone()
            };
        let result_line = self.result_line(task, result, delegate);
        let mut state = lock(&self.state);
        let State { progress, grouper, failures, task_warnings, .. } = &mut *state;
        result.warnings.iter().for_each(|warning| task_warnings.add(task.id, host, warning));
        if result.is_failure() {
            failures.push((host.to_string(), task.clone(), result.clone()));
        }
        // Verbose output has a separate line for each host.
        let (host_line, grouped_line) =
            if self.verbosity > 0 { (result_line, None) } else { (None, result_line) };
        let mut lines =
            grouper.record_task_done(host, task.id, &task.name, grouped_line, result.is_failure());
        lines.extend(host_line.map(|result_line| result_line.render(host)));
        progress.finish_task(host, grouper);
        let warnings = task_warnings.take(|task| grouper.is_finished(task));
        drop(state);
        warnings.iter().for_each(|warning| self.warn(warning));
        self.print_lines(lines);
    }

    /// Prints the line of one loop item, with `-v` or for `debug`. Skipped items are not printed.
    fn on_item_done(&self, task: &TaskInfo, host: &str, result: &TaskResult) {
        if result.changed != Changed::No {
            let machine = result.delegate.as_deref().unwrap_or(host).to_owned();
            lock(&self.state).changed_machines.entry(host.to_owned()).or_default().insert(machine);
        }
        let prints_debug_message = is_debug(task, result) && !self.quiet;
        if self.verbosity == 0 && !prints_debug_message || result.status == Status::Skipped {
            return;
        }
        let mut line = format!(
            "       item  {host}  {}  {}",
            task.name,
            result.item.as_deref().unwrap_or_default()
        );
        if prints_debug_message {
            let _ = write!(line, "\n{}", debug_message(&result.value));
        }
        self.print_result(&line);
    }

    /// Builds the result line of a task on a host, or `None` if the verbosity or quiet mode hides
    /// it.
    fn result_line(
        &self,
        task: &TaskInfo,
        result: &TaskResult,
        delegate: Option<String>,
    ) -> Option<ResultLine> {
        let p = self.result_paint();
        let failed = matches!(result.status, Status::Failed | Status::Unreachable);
        // A loop's messages were already printed per item.
        let debug = is_debug(task, result) && !result.looped;
        if self.quiet && self.verbosity == 0 {
            return None;
        }
        let (colour, status_label, is_always_shown): (fn(Paint, &str) -> String, _, _) =
            match result.status {
                Status::Failed if result.ignored => (Paint::yellow, "ignored", true),
                Status::Failed if result.rescued => (Paint::yellow, "rescued", true),
                Status::Failed => (Paint::red, "failed", true),
                Status::Unreachable => (Paint::red, "unreachable", true),
                Status::Unknown => (Paint::cyan, "unknown", result.changed != Changed::No),
                Status::Skipped => (Paint::dim, "skipped", false),
                Status::Ok if result.changed != Changed::No => {
                    (Paint::yellow, if self.is_plan { "planned" } else { "changed" }, true)
                }
                Status::Ok => (Paint::green, "ok", debug),
            };
        if !is_always_shown && self.verbosity == 0 {
            return None;
        }
        let delegate = delegate.map(|delegate| format!(" (on {delegate})")).unwrap_or_default();
        let mut line = String::new();
        if debug {
            let _ = write!(line, "\n{}", debug_message(&result.value));
        }
        // The cause of a fatal failure is printed at the end of the run.
        if failed && !result.is_failure() {
            // Messages are already escaped, but diagnostics are not.
            let reason = result.reason();
            let _ = write!(
                line,
                "\n{}",
                indent_lines(&if result.problem.is_some() {
                    escape_multiline(reason)
                } else {
                    reason.into()
                })
            );
        }
        if result.status == Status::Skipped
            && let Some(reason) = skip_reason(result)
        {
            let _ = write!(line, "\n{}", indent_lines(&escape_multiline(&reason)));
        }
        // A task that failed partway may have left changes behind.
        let is_partly_applied = failed && result.changes.iter().any(Change::is_persistent);
        let lists_changes = {
            let state = lock(&self.state);
            // A removal within a play has no task in the playbook.
            state.is_pruning || state.lists_changes || task.path.starts_with("undeclared/")
        };
        if self.verbosity > 0 || self.quiet || is_partly_applied || lists_changes {
            self.append_details(&mut line, result);
        }
        // Pad before colouring, since colour codes would count towards the width.
        let status_label = colour(p, &format!("{status_label:>11}"));
        Some(ResultLine {
            is_failure: failed,
            status_label,
            task: format!("{}{delegate}", task.name),
            text: line,
            elapsed: result.elapsed,
            paint: p,
        })
    }

    /// Appends the result's changes to `line`, and from `-vv` on its return value as JSON.
    fn append_details(&self, line: &mut String, result: &TaskResult) {
        for change in &result.changes {
            let sign = match change.action {
                Action::Create => "+",
                Action::Update => "~",
                Action::Delete => "-",
                Action::Run => "!",
            };
            let _ = write!(line, "\n             {sign} {} {}", change.kind, change.name);
        }
        if self.verbosity > 1 {
            let mut json = result.value.to_json();
            let mut fields = result.changes.iter().flat_map(|change| &change.fields);
            if fields.any(|field| field.before.is_withheld() || field.after.is_withheld()) {
                remove_diffs(&mut json);
            }
            let text = serde_json::to_string_pretty(&json).unwrap_or_default();
            let _ = write!(line, "\n{}", indent_lines(&escape_json(&text)));
        }
    }

    fn warn(&self, text: &str) {
        self.warn_once(format!("{}: {text}", self.paint.yellow("warning")));
    }

    fn warn_once(&self, text: String) {
        let mut state = lock(&self.state);
        if !state.warnings.contains(&text) {
            state.warnings.push(text.clone());
            drop(state);
            self.print_line(&text);
        }
    }

    /// Hides the progress bars while `ask` prompts the user. Unlike suspending them, this does not
    /// block hosts that are still running.
    pub fn without_progress<T>(&self, ask: impl FnOnce() -> T) -> T {
        let Some(bars) = &self.bars else { return ask() };
        // If clearing fails, the bars simply stay on the screen.
        let _ = bars.clear();
        bars.set_draw_target(progress::draw_target(false));
        let answer = ask();
        bars.set_draw_target(progress::draw_target(true));
        answer
    }

    /// Suppresses warnings that were already shown.
    pub fn skip_warnings(&self, warnings: &[String]) {
        lock(&self.state).already_shown_warnings.extend(warnings.iter().cloned());
    }

    /// Prints the result lines that still wait for other hosts, and clears the shared progress
    /// line.
    pub fn flush_pending_lines(&self) {
        let mut state = lock(&self.state);
        let pending_lines = state.grouper.flush();
        state.progress.finish();
        let warnings = state.task_warnings.take(|_| true);
        drop(state);
        warnings.iter().for_each(|warning| self.warn(warning));
        self.print_lines(pending_lines);
    }

    /// Prints pending result lines, then returns the report of all failures with their causes and
    /// last output. Hosts that failed alike are grouped.
    pub fn failure_report(&self) -> String {
        self.flush_pending_lines();
        let failures = lock(&self.state).failures.clone();
        final_report::format_failures(failures, self.paint)
    }

    /// Returns the final report: the failures, then the totals.
    pub fn finish(&self, counts: &[(String, Counts)]) -> String {
        format!("{}{}", self.failure_report(), self.totals(counts))
    }

    /// Returns the totals, after a blank line.
    pub fn totals(&self, counts: &[(String, Counts)]) -> String {
        let elapsed = self.started.elapsed();
        format!("\n{}\n", final_report::format_totals(counts, elapsed, self.result_paint()))
    }
}

/// Returns why a task was skipped. The result of a `no_log` task has no reason.
fn skip_reason(result: &TaskResult) -> Option<String> {
    let field = |name: &str| result.value.get(name).map(ToString::to_string);
    let condition = field("false_condition").map(|condition| format!("`{condition}` is false"));
    condition.or_else(|| ["skip_reason", "skipped_reason", "msg"].into_iter().find_map(field))
}

/// Returns true if this is a successful result of the `debug` module.
fn is_debug(task: &TaskInfo, result: &TaskResult) -> bool {
    playbook::short_name(&task.module) == "debug" && result.status == Status::Ok
}

/// Returns the output of `debug`: its return values, without those that the engine adds.
fn debug_message(value: &Value) -> String {
    let map = value.as_map().cloned().unwrap_or_default();
    let field_text = |key: &str| map.get(key).map(Value::to_string).unwrap_or_default();
    let variables = [field_text("ansible_loop_var"), field_text("ansible_index_var")];
    let mut omitted_keys = vec![
        "changed",
        "break_when_result",
        "changed_when_result",
        "failed",
        "failed_when_result",
        "item",
        "attempts",
    ];
    omitted_keys.extend(["ansible_loop_var", "ansible_index_var", "ansible_loop"]);
    omitted_keys.extend(variables.iter().map(String::as_str));
    let entries: Vec<String> = map
        .iter()
        .filter(|(k, _)| !omitted_keys.contains(&k.as_str().unwrap_or_default()))
        .map(|(k, v)| {
            let text = match v {
                Value::Str(s) => escape_multiline(s).into_owned(),
                v => escape_json(&serde_json::to_string_pretty(&v.to_json()).unwrap_or_default())
                    .into_owned(),
            };
            if k.as_str() == Some("msg") {
                text
            } else {
                format!("{}: {text}", escape::escape_single_line(&k.to_string()))
            }
        })
        .collect();
    indent_lines(&entries.join("\n"))
}

fn indent_lines(text: &str) -> String {
    text.split_terminator('\n').map(|l| format!("    {l}")).collect::<Vec<_>>().join("\n")
}

impl Observer for ProgressDisplay {
    /// Returns true if the return values of tasks are needed, which is only with `-v`.
    fn needs_return_values(&self) -> bool {
        self.verbosity > 0
    }

    fn shown_output(&self) -> Option<ShownOutput> {
        // A log keeps what it is given, and playbooks written for Ansible do not expect that.
        let latest_line = self.bars.is_some().then_some(ShownOutput::LatestLine);
        if self.verbosity > 0 { Some(ShownOutput::AllLines) } else { latest_line }
    }

    fn notice(&self, notice: &Notice) {
        if let Notice::UnstoredPassword { host, text } = notice {
            self.print_verbatim(&crate::program_output::labelled_text(
                &format!("    {host}"),
                text,
            ));
        }
        let Notice::Output { host, output } = notice else { return };
        if let Some(line) = output.lines.iter().rfind(|line| !line.is_empty()) {
            let State { progress, grouper, .. } = &mut *lock(&self.state);
            progress.show_output(&escape::escape_single_line(host), line, grouper);
        }
        if self.verbosity > 0 {
            let lines = crate::program_output::labelled_lines(&format!("    {host}"), output);
            self.print_verbatim(lines.strip_suffix('\n').unwrap_or(&lines));
        }
    }

    fn observe(&self, event: &Event) {
        match &crate::escaped_events::escape_event(event) {
            Event::PlayStarted { hosts, .. } if self.quiet => self.begin_play(hosts),
            Event::PlayStarted { play, hosts, wave, .. } => {
                self.begin_play(hosts);
                lock(&self.state).is_pruning = false;
                let hosts = if hosts.is_empty() || hosts.len() > 8 {
                    format!("{} hosts", hosts.len())
                } else {
                    hosts.join(", ")
                };
                let wave = wave
                    .as_ref()
                    .map(|wave| format!(", wave {} of {}", wave.number, wave.of))
                    .unwrap_or_default();
                let paint = self.result_paint();
                let place = paint.dim(&format!("on {hosts}{wave}"));
                self.print_result(&format!("{} {place}", paint.bold(play)));
            }
            Event::PruneStarted { hosts } if !self.quiet => {
                self.begin_play(hosts);
                lock(&self.state).is_pruning = true;
                self.print_result(&self.result_paint().bold("no longer declared"));
            }
            Event::TaskStarted { task, host } => self.on_task_started(host, task),
            Event::TaskDone { task, host, result } => self.on_task_done(task, host, result),
            Event::ItemDone { task, host, result } => self.on_item_done(task, host, result),
            // A log gets a `running` line instead, if the task takes long.
            Event::Retry { .. } if self.bars.is_none() && self.verbosity == 0 => {}
            Event::Retry { task, host, left } if !self.quiet => {
                self.print_line(&format!(
                    "      again  {host}  {}  {left} {} left",
                    task.name,
                    if *left == 1 { "try" } else { "tries" }
                ));
            }
            Event::Warning { text, .. }
                if lock(&self.state).already_shown_warnings.contains(text) => {}
            Event::Warning { problem: Some(problem), .. } => {
                self.warn_once(problem.render_warning(self.paint.colour).trim_end().to_string())
            }
            Event::Warning { text, .. } => self.warn(text),
            Event::Message { host, text } => {
                self.print_line(&format!("             {host}: {text}"))
            }
            _ => {}
        }
    }
}

//! Output in the style of `ansible-playbook`: task headings, one line per host, and the recap.

mod console;
mod details;
pub(super) mod diff;
mod included;
mod job_events;
mod job_files;
mod locations;
mod notices;

use super::minimal::MinimalOutput;
pub use console::Console;
pub use details::ResultLayout;
pub(super) use details::{to_indented_json, to_one_line_json};
use included::{IncludedFiles, has_included_files};
use indexmap::IndexMap;
pub use job_events::{JobEvent, JobEvents, Listener};
use language::diagnostic::Diagnostic;
use language::locks::lock;
use language::source::SourceLocation;
pub use locations::error_block;
use locations::{source_excerpt, task_path_line};
use notices::format_notice;
use plan::event::{
    Changed, Counts, Event, FAILED_WHEN_MESSAGE, Notice, Observer, Status, TaskInfo, TaskResult,
};
use playbook::short_name;
use protocol::value::{Map, Value};
use std::collections::{HashMap, HashSet};
use std::fmt::Write;
use std::sync::Mutex;
use terminal::escape;
use terminal::escape::{escape_multiline, escape_single_line};
use terminal::paint::Paint;

/// The options of Ansible's default output callback.
#[derive(Debug, Clone)]
pub struct Style {
    /// The number of `-v` flags.
    pub verbosity: u8,
    /// True in check mode.
    pub checks: bool,
    /// `display_skipped_hosts`.
    pub skipped: bool,
    /// `display_ok_hosts`.
    pub ok: bool,
    /// `display_failed_stderr`.
    pub failures_apart: bool,
    /// `check_mode_markers`.
    pub markers: bool,
    /// `show_task_path_on_failure`.
    pub paths: bool,
    /// `show_per_host_start`.
    pub starts: bool,
    /// `display_included_hosts`.
    pub included: bool,
    /// `display_args_to_stdout`: headings include task arguments.
    pub arguments: bool,
    /// `callback_result_format`: YAML instead of JSON.
    pub yaml: bool,
    /// `callback_format_pretty`.
    pub pretty: Option<bool>,
}

impl Default for Style {
    fn default() -> Style {
        Style {
            verbosity: 0,
            checks: false,
            skipped: true,
            ok: true,
            failures_apart: false,
            markers: false,
            paths: false,
            starts: false,
            included: true,
            arguments: false,
            yaml: false,
            pretty: None,
        }
    }
}

/// Prints a run to stdout in Ansible's format.
pub struct AnsibleOutput {
    paint: Paint,
    style: Style,
    layout: ResultLayout,
    console: Console,
    /// Job events for the calling program, if it reads them.
    events: Option<JobEvents>,
    /// Set for `minimal` and `oneline`, which print only results.
    results_only: Option<MinimalOutput>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The step whose heading was printed last.
    last_heading_id: Option<u32>,
    /// True under the `free` strategy, where a heading is printed whenever results switch to
    /// another task.
    is_free_strategy: bool,
    included: IncludedFiles,
    /// Errors and warnings already printed, so that each appears once.
    printed_messages: HashSet<String>,
}

impl AnsibleOutput {
    /// Creates the output, and prints the `DRY RUN` banner if check mode markers apply.
    pub fn new(style: Style, console: Console, paint: Paint) -> AnsibleOutput {
        let output = AnsibleOutput {
            paint,
            style,
            layout: ResultLayout::default(),
            console,
            events: None,
            results_only: None,
            state: Mutex::default(),
        };
        output.print_dry_run_banner();
        output
    }

    /// Sets the indentation and line width of printed results.
    pub fn with_result_layout(self, layout: ResultLayout) -> AnsibleOutput {
        AnsibleOutput { layout, ..self }
    }

    /// Sets the emitter of job events for callbacks and ansible-runner.
    pub fn with_events(self, events: Option<JobEvents>) -> AnsibleOutput {
        AnsibleOutput { events, ..self }
    }

    /// Makes the output print only results, through `results`, without headings and recap.
    pub fn with_results_only(self, results: MinimalOutput) -> AnsibleOutput {
        AnsibleOutput { results_only: Some(results), ..self }
    }

    /// Prints a heading or recap text, unless the output shows results only.
    fn print_unless_results_only(&self, text: &str) {
        if self.results_only.is_none() {
            self.console.print_line(text);
        }
    }

    /// Passes the host patterns of plays, keyed by play name, to the job events. Calls `patterns`
    /// only if events are emitted.
    pub fn set_host_patterns(&self, patterns: impl FnOnce() -> HashMap<String, String>) {
        if let Some(events) = &self.events {
            events.set_play_patterns(patterns());
        }
    }

    /// Prints the `DRY RUN` banner in check mode, if `check_mode_markers` is on.
    fn print_dry_run_banner(&self) {
        if self.style.markers && self.style.checks {
            self.console.print_line(&format!("\n{}", banner("DRY RUN")));
        }
    }

    /// Prints the recap: one line per host, sorted by name.
    pub fn print_recap(&self, counts: &[(String, Counts)]) {
        self.print_recap_with_stats(counts, &IndexMap::new());
    }

    /// Prints the `PLAY RECAP`, and emits the final job event with the run-wide data of
    /// `set_stats`.
    pub fn print_recap_with_stats(
        &self,
        counts: &[(String, Counts)],
        stats: &IndexMap<Option<String>, Map>,
    ) {
        self.print_pending_includes();
        let mut out = format!("\n{}\n", banner("PLAY RECAP"));
        let all_counts = counts;
        let mut counts: Vec<_> = counts.iter().filter(|(_, c)| *c != Counts::default()).collect();
        counts.sort_by(|a, b| a.0.cmp(&b.0));
        for (host, c) in counts {
            let host = format!("{:<26}", escape_single_line(host));
            let host = match (c.failed + c.unreachable, c.changed) {
                (0, 0) => self.paint.green(&host),
                (0, _) => self.paint.yellow(&host),
                _ => self.paint.red(&host),
            };
            let _ = writeln!(
                out,
                "{host} : ok={:<4} changed={:<4} unreachable={:<4} failed={:<4} skipped={:<4} rescued={:<4} ignored={:<4}",
                c.ok, c.changed, c.unreachable, c.failed, c.skipped, c.rescued, c.ignored
            );
        }
        let print_output = || self.print_unless_results_only(&out);
        match &self.events {
            Some(events) => events.emit_stats(
                all_counts,
                &Value::from(stats.get(&None).cloned().unwrap_or_default()).redacted().to_json(),
                print_output,
            ),
            None => print_output(),
        }
    }

    /// Prints the `CUSTOM STATS` section with the data of `set_stats`, if there is any.
    pub fn print_custom_stats(&self, stats: &IndexMap<Option<String>, Map>) {
        if stats.is_empty() {
            return;
        }
        let mut out = format!("\n{}\n\n", banner("CUSTOM STATS:"));
        for (host, data) in stats {
            let name = escape_single_line(host.as_deref().unwrap_or("RUN"));
            let _ = writeln!(
                out,
                "\t{name}: {}",
                escape::escape_json(&details::to_stats_json(
                    &Value::from(data.clone()).redacted().to_json()
                ))
            );
        }
        self.print_unless_results_only(&out);
    }

    /// Prints the closing `DRY RUN` banner if check mode markers apply.
    pub fn finish(&self) {
        self.print_dry_run_banner();
    }

    /// Returns a banner for `text`, with `[CHECK MODE]` appended if `is_check_mode` is true and
    /// markers are on.
    fn banner_with_check_marker(&self, text: &str, is_check_mode: bool) -> String {
        let marker = if is_check_mode && self.style.markers { " [CHECK MODE]" } else { "" };
        format!("\n{}", banner(&format!("{text}{marker}")))
    }

    /// Prints the `TASK` or `RUNNING HANDLER` banner of a task, unless it was the last one printed.
    fn print_heading(&self, task: &TaskInfo) {
        if lock(&self.state).last_heading_id == Some(task.id) {
            return;
        }
        self.print_pending_includes();
        lock(&self.state).last_heading_id = Some(task.id);
        let kind = if task.handler { "RUNNING HANDLER" } else { "TASK" };
        let arguments = if self.style.arguments { task.arguments() } else { String::new() };
        let title = format!("{} {}", task.name, escape_single_line(&arguments));
        let print_output = || {
            self.print_unless_results_only(&self.banner_with_check_marker(
                &format!("{kind} [{}]", title.trim_end()),
                task.is_check_mode,
            ))
        };
        match &self.events {
            Some(events) => events.begin_task(task, print_output),
            None => print_output(),
        }
        if self.style.verbosity > 1 {
            self.print_unless_results_only(&task_path_line(task));
        }
    }

    /// Returns true if headings are deferred until a result is shown.
    fn defers_headings(&self) -> bool {
        !self.style.ok || !self.style.skipped || lock(&self.state).is_free_strategy
    }

    /// Prints the `included:` lines that were collected since the last heading.
    fn print_pending_includes(&self) {
        let files = lock(&self.state).included.take();
        for (file, text) in files {
            let print_output = || {
                if self.style.included {
                    self.print_unless_results_only(&self.paint.cyan(&text));
                }
            };
            match &self.events {
                Some(events) => events.emit_include(&file, print_output),
                None => print_output(),
            }
        }
    }

    fn print_task_result(&self, task: &TaskInfo, host: &str, result: &TaskResult) {
        if has_included_files(task, result) {
            return self.print_heading(task);
        }
        if short_name(&task.module) == "meta" {
            self.print_heading(task);
            if let Some(reason) =
                result.value.get("skip_reason").filter(|_| self.style.verbosity > 1)
            {
                self.console.print_line(&format!("META: {reason}"));
            }
        }
        // A loop's items have already been printed. Only skipped loops and failed `debug` loops get
        // a summary line.
        let items_were_printed = result.looped
            && !(result.status == Status::Skipped
                || result.status == Status::Failed && short_name(&task.module) == "debug");
        if !items_were_printed {
            self.print_status_line(task, host, result);
        }
        if matches!(result.status, Status::Failed | Status::Unreachable) && result.ignored {
            self.console.print_line(&self.paint.cyan("...ignoring"));
        }
    }

    /// Returns true if a result should be shown, according to `display_skipped_hosts` and
    /// `display_ok_hosts`.
    fn should_show(&self, result: &TaskResult) -> bool {
        match result.status {
            Status::Skipped => self.style.skipped,
            Status::Ok if result.changed == Changed::No => self.style.ok,
            _ => true,
        }
    }

    /// Prints a result's line, such as `ok: [host]`, after its diffs, warnings and error block.
    fn print_status_line(&self, task: &TaskInfo, host: &str, result: &TaskResult) {
        if !self.should_show(result) {
            return;
        }
        self.print_heading(task);
        let p = self.paint;
        let host = match &result.delegate {
            Some(delegate) => format!("{host} -> {delegate}"),
            None => host.to_string(),
        };
        if !result.hidden && result.changed != Changed::No {
            diff::render_result_diffs(result, p, self.layout.diff_context)
                .iter()
                .for_each(|diff| self.console.print_line(diff));
        }
        for warning in &result.warnings {
            let text = format!("[WARNING]: {}", escape_multiline(warning));
            if lock(&self.state).printed_messages.insert(text.clone()) {
                self.console.print_error("WARNING", &p.yellow(&text));
            }
        }
        let failed = matches!(result.status, Status::Failed | Status::Unreachable);
        if result.status == Status::Failed && !result.looped {
            self.print_error_block(task, result);
        }
        if failed && result.item.is_none() && self.style.paths && self.style.verbosity < 2 {
            self.console.print_line(&task_path_line(task));
        }
        let details = details::format_result_suffix(&self.style, self.layout, task, result);
        let label = |item: &str| {
            format!(" => (item={})", if result.hidden { "(censored due to no_log)" } else { item })
        };
        let item = result.item.as_deref().map(label).unwrap_or_default();
        let text = match result.status {
            Status::Failed if result.item.is_some() => {
                p.red(&format!("failed: [{host}]{}{details}", item.replacen(" => ", " ", 1)))
            }
            Status::Failed => p.red(&format!("fatal: [{host}]: FAILED!{details}")),
            Status::Unreachable => p.red(&format!("fatal: [{host}]: UNREACHABLE!{details}")),
            Status::Skipped if result.item.is_some() => {
                p.cyan(&format!("skipping: [{host}]{item} {details}"))
            }
            Status::Skipped => p.cyan(&format!("skipping: [{host}]{details}")),
            Status::Unknown => p.yellow(&format!("changed: [{host}]{item}{details}")),
            Status::Ok if result.changed == Changed::No => {
                p.green(&format!("ok: [{host}]{item}{details}"))
            }
            Status::Ok => p.yellow(&format!("changed: [{host}]{item}{details}")),
        };
        self.print_status(failed, &text);
    }

    /// Prints `text` to stdout, or to stderr if it is a failure and `display_failed_stderr`
    /// (`failures_apart`) is on.
    fn print_status(&self, failed: bool, text: &str) {
        match failed && self.style.failures_apart {
            true => self.console.print_error("ERROR", text),
            false => self.console.print_line(text),
        }
    }

    /// Prints Ansible's `[ERROR]` block for a failed task, with cause and source excerpt. Identical
    /// failures on several hosts are printed once.
    fn print_error_block(&self, task: &TaskInfo, result: &TaskResult) {
        if let Some(problem) =
            result.problem.as_ref().filter(|_| result.value.get("reason").is_some())
        {
            return self.print_status(
                true,
                &self.paint.red(&error_block(&Diagnostic {
                    notes: Vec::new(),
                    hints: Vec::new(),
                    ..(**problem).clone()
                })),
            );
        }
        let is_error_text = |name: &&str| matches!(result.value.get(name), Some(Value::Str(_)));
        let has_condition_error =
            ["changed_when_result", "failed_when_result", "break_when_result"]
                .iter()
                .any(is_error_text);
        let is_failed_when_true = !result.hidden
            && matches!(result.value.get("failed_when_result"), Some(Value::Bool(true)));
        let error_text = match result.hidden {
            false if is_failed_when_true => FAILED_WHEN_MESSAGE.to_owned(),
            // A condition could not be evaluated, so the module's own message is unrelated.
            false if has_condition_error => result.message.clone().unwrap_or_default(),
            true => "the message is hidden because `no_log` is set".to_owned(),
            false => {
                let message = result
                    .value
                    .get("msg")
                    .map(|message| escape_multiline(&message.to_string()).into_owned());
                message.or_else(|| result.message.clone()).unwrap_or_default()
            }
        };
        let has_diagnostic = result.problem.is_some();
        if error_text.is_empty() {
            return;
        }
        // With `failed_when`, the module itself succeeded and only the condition failed the task.
        let failed_by_condition =
            is_failed_when_true && result.value.get("failed_when_suppressed_exception").is_none();
        let is_action = playbook::controller_actions::find(short_name(&task.module)).is_some();
        let kind = if is_action || failed_by_condition { "Action" } else { "Module" };
        let mut text = match has_diagnostic || error_text.starts_with("Task failed") {
            true => format!("[ERROR]: {error_text}\n"),
            false => format!("[ERROR]: Task failed: {kind} failed: {error_text}\n"),
        };
        // The source line may contain the value that `no_log` hides.
        text.extend(task.at.as_ref().map(|location| source_excerpt(location, !result.hidden)));
        // The cause may be on a later line of the task, or in another file such as a template.
        let is_elsewhere = |location: &&SourceLocation| {
            task.at.as_ref().is_some_and(|at| {
                at.line != location.line || at.source.path() != location.source.path()
            })
        };
        let cause = result.problem.as_ref().filter(|_| !result.hidden);
        if let Some((problem, location)) =
            cause.and_then(|problem| Some((problem, problem.place.as_ref().filter(is_elsewhere)?)))
        {
            let _ = write!(
                text,
                "\n<<< caused by >>>\n\n{}\n{}",
                escape_multiline(problem.ansible_message()),
                source_excerpt(location, true)
            );
        }
        let is_first_occurrence = lock(&self.state).printed_messages.insert(text.clone());
        if is_first_occurrence {
            self.print_status(true, &self.paint.red(&text));
        }
    }
}

/// Formats JSON as Ansible does: sorted keys, indented by four spaces.
pub fn ansible_json(value: &serde_json::Value) -> String {
    format!("{}\n", escape::escape_json(&to_indented_json(&details::sort_keys(value))))
}

/// Returns the output width in characters.
pub fn columns() -> usize {
    terminal::paint::terminal_width().map_or(79, |columns| columns.saturating_sub(1))
}

/// Pads a heading with asterisks to the terminal width.
fn banner(text: &str) -> String {
    let columns = columns();
    format!("{text} {}", "*".repeat(columns.saturating_sub(text.chars().count()).max(3)))
}

impl Observer for AnsibleOutput {
    fn prepare_play(&self, describe: &dyn Fn() -> serde_json::Value) {
        if let Some(events) = &self.events {
            events.set_play_details(describe());
        }
    }

    fn prepare_task(&self, id: u32, tags: &[String]) {
        if let Some(events) = &self.events {
            events.set_task_tags(id, tags);
        }
    }

    /// Returns true if the return values of tasks are needed: with `-v`, or for job events.
    fn needs_return_values(&self) -> bool {
        self.style.verbosity > 0 || self.events.is_some()
    }

    fn observe(&self, event: &Event) {
        let event = &crate::escaped_events::escape_event(event);
        match &self.events {
            Some(events) => events.emit_around(
                event,
                |task| self.print_heading_if_due(task, event),
                || self.print_event(event),
            ),
            None => self.print_event(event),
        }
        // Job events report included files regardless of the output format.
        if let Event::TaskDone { task, host, result } = event
            && has_included_files(task, result)
        {
            lock(&self.state).included.add(task, host, result);
        }
    }

    fn notice(&self, notice: &Notice) {
        // Ansible prints this once when it counts the failures and again when it ends the play.
        let repeat_count = if matches!(notice, Notice::TooManyFailed) { 2 } else { 1 };
        for _ in 0..repeat_count {
            let print_output =
                || format_notice(notice).iter().for_each(|text| self.console.print_line(text));
            match &self.events {
                Some(events) => events.emit_notice(notice, print_output),
                None => print_output(),
            }
        }
    }
}

impl AnsibleOutput {
    /// Prints the task's heading if this event calls for one: its result is shown, or headings are
    /// not deferred.
    fn print_heading_if_due(&self, task: &TaskInfo, event: &Event) {
        let is_due = match event {
            Event::ItemDone { result, .. } | Event::TaskDone { result, .. } => {
                self.should_show(result)
            }
            _ => !self.defers_headings(),
        };
        if is_due {
            self.print_heading(task);
        }
    }

    fn print_event(&self, event: &Event) {
        if let Some(results) = &self.results_only {
            match event {
                Event::TaskDone { task, result, .. } if short_name(&task.module) != "meta" => {
                    if result.status == Status::Failed && !result.looped {
                        self.print_error_block(task, result);
                    }
                    return results.observe(event);
                }
                Event::Warning { .. } | Event::Message { .. } => {}
                _ => return,
            }
        }
        match event {
            Event::PlayStarted { play, free, checks, .. } => {
                self.print_pending_includes();
                lock(&self.state).is_free_strategy = *free;
                self.console
                    .print_line(&self.banner_with_check_marker(&format!("PLAY [{play}]"), *checks));
            }
            // Ansible has no pruning.
            Event::PruneStarted { .. } => {}
            Event::PlayEmpty { play, .. } => {
                self.console.print_line(&format!(
                    "\n{}\nskipping: no hosts matched",
                    banner(&format!("PLAY [{play}]"))
                ));
            }
            Event::TaskStarted { task, host } => {
                if short_name(&task.module) != "meta" && !self.defers_headings() {
                    self.print_heading(task);
                }
                if self.style.starts {
                    self.console.print_line(&format!(" [started TASK: {} on {host}]", task.name));
                }
            }
            Event::Meta { task, text, .. } => {
                self.print_heading(task);
                if self.style.verbosity > 1 {
                    self.console.print_line(&format!("META: {text}"));
                }
            }
            Event::ItemDone { task, host, result } => self.print_status_line(task, host, result),
            Event::Retry { task, host, left } => {
                let name_without_role = task.own_name();
                // As in Ansible, the upcoming attempt is already counted.
                let left = left - 1;
                self.console.print_line(&self.paint.cyan(&format!(
                    "FAILED - RETRYING: [{host}]: {name_without_role} ({left} retries left)."
                )));
            }
            Event::TaskDone { task, host, result } => self.print_task_result(task, host, result),
            Event::Warning { text, problem } => {
                let location = problem.as_ref().and_then(|p| p.place.as_ref()).map_or_else(
                    String::new,
                    |location| {
                        format!(".\nOrigin: {}\n", escape_single_line(&location.to_string()))
                    },
                );
                // Prefer Ansible's wording, if the diagnostic has one.
                let text = problem.as_ref().and_then(|p| p.ansible_message.as_ref()).map_or_else(
                    || text.clone(),
                    |ansible_message| escape_multiline(ansible_message).into_owned(),
                );
                let text = if location.is_empty() {
                    text
                } else {
                    format!("{}{location}", text.trim_end_matches('.'))
                };
                if lock(&self.state).printed_messages.insert(text.clone()) {
                    self.console
                        .print_error("WARNING", &self.paint.yellow(&format!("[WARNING]: {text}")));
                }
            }
            Event::Message { text, .. } => self.console.print_line(text),
        }
    }
}

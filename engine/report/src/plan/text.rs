//! Renders a plan as text. Hosts with the same changes are grouped, and each change appears under
//! its role, followed by its task.

mod section;

use super::outline::{Entry, Group, Outline, TaskLabel, TaskSummary};
use super::overview::{Overview, UNDECLARED_HEADING};
use super::rendered::Rendered;
use super::resource::{self, ResourceLine};
use super::review::Prominence;
use super::rolling_update::Rollout;
use super::wrapping::WrappedLine;
use super::{outline, rolling_update};
use crate::similar_messages::HOSTNAME_PLACEHOLDER;
use plan::rules::Verdict;
use plan::{Plan, PlannedChange, PlannedResult, PlannedTask};
use protocol::change::Action;
use protocol::model::kind::Kind;
use section::SectionWriter;
use std::fmt::Write;
use terminal::paint::{Paint, terminal_width};
use terminal::plural::pluralize;
use terminal::{escape, wrap};

#[doc(hidden)]
pub use crate::compat::text::*;

/// Longer host lists are collapsed into ranges.
const MAX_HOSTS_WITHOUT_RANGES: usize = 8;
/// In a summary, a longer host list is cut to `ABBREVIATED_HOSTS` names.
const MAX_HOST_LIST_BYTES: usize = 120;
const ABBREVIATED_HOSTS: usize = 2;
/// The line width if the output is not a terminal.
const DEFAULT_WIDTH: usize = 120;
/// The extra indentation of a change's details.
const DETAIL_INDENT: usize = 4;
/// The extra indentation of the entries under a role or a reason.
const HEADING_INDENT: usize = 2;

/// Options for rendering a plan.
#[derive(Debug, Clone, Copy)]
pub struct Style {
    /// The colours to use.
    pub paint: Paint,
    /// The width at which lines with several items wrap. Other lines are not wrapped.
    pub width: usize,
    /// If true, also shows diff context lines, package dependencies and all lines of new files.
    pub all: bool,
}

impl Style {
    /// Returns the style for stdout.
    pub fn stdout(verbose: bool) -> Style {
        Style { all: verbose, ..Style::of(Paint::stdout()) }
    }

    fn of(paint: Paint) -> Style {
        Style { paint, width: terminal_width().unwrap_or(DEFAULT_WIDTH), all: false }
    }
}

/// Whether long new files are folded. They are only if an option can unfold them.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LongFiles {
    Folded,
    Complete,
}

/// Renders a plan as text, ending with its summary. New files are not folded.
pub fn render(plan: &Plan, paint: Paint) -> String {
    render_report(&Overview::of_plan(plan), Style::of(paint), LongFiles::Complete)
}

/// Renders a plan as text in the given style: changes, `serial` batches, summary, resources that
/// are no longer declared, and the causes of unknown results.
pub fn render_with_style(plan: &Plan, style: Style) -> String {
    render_overview(&Overview::of_plan(plan), style)
}

/// Renders a plan as `render_with_style` does, with drift listed separately, and with its base and
/// snapshot.
pub fn render_overview(overview: &Overview<'_>, style: Style) -> String {
    render_report(overview, style, if style.all { LongFiles::Complete } else { LongFiles::Folded })
}

fn render_report(overview: &Overview<'_>, style: Style, long_files: LongFiles) -> String {
    let (plan, paint) = (overview.plan, style.paint);
    let outline = Outline::of(plan, &overview.annotations.causes);
    let mut out = render_review(overview, Prominence::Leading, paint)
        + &render_changes(overview, &outline, style, long_files)
        + &render_review(overview, Prominence::Normal, paint)
        + &render_review(overview, Prominence::Footnote, paint);
    for rollout in rolling_update::find_rollouts(plan) {
        write_prose(&mut out, &paint.bold(&escape::escape_single_line(&rollout.title())));
        let Rollout { waves, stop_rule, .. } = rollout;
        for (number, hosts) in waves.iter().enumerate() {
            write_prose(
                &mut out,
                &format!("  {}  {}", number + 1, escape::escape_single_line(hosts)),
            );
        }
        write_prose(
            &mut out,
            &format!("  {}\n", paint.dim(&escape::escape_single_line(&stop_rule))),
        );
    }
    write_prose(&mut out, &overview.title());
    if let Some(message) =
        super::leftovers::undeclared_message(&plan.left).filter(|_| !overview.annotations.is_diff)
    {
        write_prose(&mut out, &escape::escape_single_line(&message));
    }
    if let Some((certainty_summary, causes)) =
        outline.certainty.summarize(|task| format!("`{}` ({})", task.name, task.location))
        && !overview.annotations.is_diff
    {
        write_prose(&mut out, &certainty_summary);
        for line in causes {
            let mut wrapped_line = WrappedLine::new(2, "", str::to_owned, 4, style.width);
            wrapped_line.add_sentence("", &escape::escape_single_line(&line), str::to_owned);
            out.push_str(&wrapped_line.finish());
        }
    }
    for (label, value) in overview.comparison_sources() {
        let _ = writeln!(out, "{label}: {}.", escape::escape_single_line(&value));
    }
    out
}

/// Renders some of a diff's lists, each followed by a blank line.
fn render_review(overview: &Overview<'_>, prominence: Prominence, paint: Paint) -> String {
    let mut out = String::new();
    let colour = if prominence == Prominence::Leading { Paint::red } else { Paint::bold };
    for list in overview.review_lists(prominence) {
        write_prose(&mut out, &colour(paint, &format!("{}:", list.title)));
        for item in &list.items {
            let line = item.line(str::to_owned, str::to_owned);
            write_prose(&mut out, &format!("  {}", escape::escape_single_line(&line)));
            for line in &item.details {
                let _ = writeln!(out, "      {}", escape::escape_single_line(line));
            }
        }
        out.push('\n');
    }
    out
}

/// Renders the verdicts of rules, with rejections last. The text is empty if there are none.
pub fn render_verdicts(verdicts: &[Verdict], paint: Paint) -> String {
    let mut out = if verdicts.is_empty() { String::new() } else { "\n".to_owned() };
    for passed in [true, false] {
        for verdict in verdicts.iter().filter(|verdict| verdict.passed == passed) {
            let result = if passed { paint.green("Passed") } else { paint.red("Rejected by") };
            let _ = writeln!(out, "{result} {}", escape::escape_single_line(&verdict.rule));
            for message in &verdict.messages {
                let _ = writeln!(out, "  {}", escape::escape_single_line(message));
            }
        }
    }
    out
}

/// Renders the changes by host, without the summary.
pub fn render_changes_only(plan: &Plan, paint: Paint) -> String {
    render_changes(
        &Overview::of_plan(plan),
        &Outline::of(plan, &Default::default()),
        Style::of(paint),
        LongFiles::Complete,
    )
}

/// Renders the changes that hosts report, like `render_changes_only` but with full task locations,
/// because the tasks may belong to several projects.
pub fn render_reported_changes(plan: &Plan, paint: Paint) -> String {
    let outline = Outline::for_several_projects(plan);
    render_changes(&Overview::of_plan(plan), &outline, Style::of(paint), LongFiles::Complete)
}

/// Renders the changes in sections of hosts that share them, followed by notes and the hosts
/// without changes.
fn render_changes(
    overview: &Overview<'_>,
    outline: &Outline<'_>,
    style: Style,
    long_files: LongFiles,
) -> String {
    let (parts, unchanged_hosts) = outline.render_parts(overview, |task_summary, task, row| {
        vec![render_task(task_summary, task, row, style)]
    });
    let mut out = String::new();
    let mut writer = SectionWriter::new(style, long_files);
    for (part, part_sections) in &parts {
        if let Some(heading) = part.heading {
            let none_suffix = if part_sections.sections.is_empty() { " none" } else { "" };
            let _ = writeln!(out, "{}{none_suffix}\n", style.paint.bold(&format!("{heading}:")));
        }
        for section in &part_sections.sections {
            writer.write(&mut out, section, &part_sections.entries_in(section));
        }
    }
    for (hosts, resources) in &overview.undeclared_by_hosts() {
        let heading = format!("{UNDECLARED_HEADING}: {}", format_hosts(hosts));
        write_prose(&mut out, &style.paint.bold(&heading));
        resources
            .iter()
            .for_each(|resource| _ = writeln!(out, "  {}", escape::escape_single_line(resource)));
        out.push('\n');
    }
    let unchanged_hosts = overview.exclude_hosts_with_undeclared(unchanged_hosts);
    let placeholder_note = out
        .contains(HOSTNAME_PLACEHOLDER)
        .then(|| format!("{HOSTNAME_PLACEHOLDER} stands for the name of each host"));
    let option = if overview.annotations.is_diff { "--diff" } else { "-v" };
    let folding_note =
        writer.has_folded.then(|| format!("Long new files are folded; {option} shows all lines"));
    let notes: Vec<String> = placeholder_note.into_iter().chain(folding_note).collect();
    for note in &notes {
        write_prose(&mut out, &style.paint.dim(&escape::escape_single_line(note)));
    }
    if !notes.is_empty() {
        out.push('\n');
    }
    if !unchanged_hosts.is_empty() {
        let unchanged = format!("no changes: {}", format_hosts(&unchanged_hosts));
        write_prose(&mut out, &style.paint.dim(&unchanged));
        out.push('\n');
    }
    out
}

/// Appends a line that is wrapped only on a terminal.
fn write_prose(out: &mut impl Write, line: &str) {
    let _ = writeln!(out, "{}", wrap::for_stdout(line));
}

/// Formats the trailing comment `# <task> (<file:line>)`.
fn task_comment(task: TaskLabel<'_>) -> String {
    format!(
        "# {} ({})",
        escape::escape_single_line(task.name),
        escape::escape_single_line(task.location)
    )
}

/// Returns the indentation of a group's changes, which is larger under a heading.
fn group_margin(group: Group<'_>) -> usize {
    if group == Group::Play { HEADING_INDENT } else { 2 * HEADING_INDENT }
}

/// Returns the indentation of a task's changes, which is larger under a reason.
fn task_margin(summary: &TaskSummary<'_>) -> usize {
    group_margin(summary.group) + summary.unknown.map_or(0, |_| HEADING_INDENT)
}

/// Formats host names for display: a short list in full, and a long one as inventory ranges.
pub fn format_hosts(hosts: &[&str]) -> String {
    let names = if hosts.len() > MAX_HOSTS_WITHOUT_RANGES {
        super::markdown::format_host_ranges(hosts)
    } else {
        hosts.join(", ")
    };
    escape::escape_single_line(&names).into_owned()
}

/// Formats host names as inventory ranges, or names only the first hosts if that is still too long.
/// The text is not escaped.
pub(crate) fn format_hosts_abbreviated(hosts: &[&str]) -> String {
    let ranges = super::markdown::format_host_ranges(hosts);
    if ranges.len() <= MAX_HOST_LIST_BYTES || hosts.len() <= ABBREVIATED_HOSTS + 1 {
        return ranges;
    }
    format!(
        "{} and {} more",
        hosts[..ABBREVIATED_HOSTS].join(", "),
        hosts.len() - ABBREVIATED_HOSTS
    )
}

/// Returns a one-line summary of the plan.
pub fn summary(plan: &Plan) -> String {
    let (hosts, counts) = (pluralize(plan.hosts().len(), "host"), summary_counts(plan));
    if counts.is_empty() {
        format!("Plan: {hosts}, no changes.")
    } else {
        format!("Plan: {hosts}, {}.", counts.join(", "))
    }
}

/// Returns the counts that are not zero, such as `2 to create`.
pub(super) fn summary_counts(plan: &Plan) -> Vec<String> {
    let totals = plan.totals();
    // Package dependencies are counted separately, since they are not listed.
    let changes = plan
        .plays
        .iter()
        .flat_map(|play| &play.tasks)
        .flat_map(|task| task.hosts.values())
        .filter(|row| !row.is_unknown());
    let dependency_count = changes
        .flat_map(|row| &row.changes)
        .filter(|change| change.needed && change.action == Action::Create)
        .count();
    let parts = [
        (totals.create - dependency_count, "to create"),
        (
            dependency_count,
            if dependency_count == 1 { "package dependency" } else { "package dependencies" },
        ),
        (totals.update, "to change"),
        (totals.delete, "to remove"),
        (totals.run, "to run"),
        (totals.unknown, "known after apply"),
        (totals.failed, "failed"),
        (totals.unreachable, "unreachable"),
    ];
    parts.iter().filter(|(n, _)| *n > 0).map(|(n, label)| format!("{n} {label}")).collect()
}

/// Writes a task's changes on one host.
struct Writer<'a> {
    out: Rendered,
    row: &'a PlannedResult,
    margin: usize,
    style: Style,
    /// The task comment, until it has been appended to the first change.
    pending_comment: Option<String>,
}

/// Renders a task's failure and changes on one host as indented lines.
fn render_task(
    task_summary: &TaskSummary<'_>,
    task: &PlannedTask,
    row: &PlannedResult,
    style: Style,
) -> Rendered {
    let pending_comment = Some(task_comment(task_summary.task));
    let mut writer = Writer {
        out: Rendered::default(),
        row,
        margin: task_margin(task_summary),
        style,
        pending_comment,
    };
    // For an ignored or rescued failure, the changes made before it follow below.
    if row.failed || row.is_tolerated_failure() && row.reason.is_some() {
        writer.write_failure(&task.module);
    }
    if row.failed {
        return writer.out;
    }
    if row.is_unknown() && row.changes.is_empty() {
        let line = writer.begin_line(Action::Run, &task.module);
        writer.end_line(line);
    }
    let mut lines = Vec::new();
    for entry in outline::display_entries(&row.changes, style.all) {
        if let Entry::Change(change) = entry {
            resource::add_change(&mut lines, change, writer.notes(change), style.all);
            continue;
        }
        lines.drain(..).for_each(|line| writer.write_resource(line));
        match entry {
            Entry::Packages(action, packages, dependency_count) => {
                writer.write_packages(action, &packages, dependency_count)
            }
            Entry::More(rest) => {
                let margin = writer.margin + DETAIL_INDENT;
                let _ = writeln!(
                    writer.out,
                    "{:margin$}{}",
                    "",
                    style.paint.dim(&escape::escape_single_line(&rest))
                );
            }
            Entry::Change(_) => {}
        }
    }
    lines.into_iter().for_each(|line| writer.write_resource(line));
    writer.out
}

impl Writer<'_> {
    /// Writes the `x <module>` line and the failure's reason: red, or yellow if the playbook
    /// continues.
    fn write_failure(&mut self, module: &str) {
        let (colour, paint) =
            (if self.row.failed { Paint::red } else { Paint::yellow }, self.style.paint);
        let mut line = WrappedLine::new(
            self.margin,
            "x",
            |sign| colour(paint, sign),
            self.margin + DETAIL_INDENT,
            self.style.width,
        );
        line.add(" ", &escape::escape_single_line(module));
        self.end_line(line);
        let detail_indent = self.margin + DETAIL_INDENT;
        for text in escape::escape_multiline(self.row.reason.as_deref().unwrap_or_default()).lines()
        {
            write_prose(&mut self.out, &format!("{:detail_indent$}{}", "", colour(paint, text)));
        }
    }

    /// Starts a line with the action's coloured sign (`+`, `~`, `-` or `!`) and `subject`. If the
    /// result is known only after apply, `?` precedes the sign, or replaces `!`.
    fn begin_line(&self, action: Action, subject: &str) -> WrappedLine {
        let paint = self.style.paint;
        let (sign, colour): (_, fn(Paint, &str) -> String) = match action {
            Action::Create => ("+", Paint::green),
            Action::Update => ("~", Paint::yellow),
            Action::Delete => ("-", Paint::red),
            Action::Run => ("!", Paint::cyan),
        };
        let is_unknown = self.row.is_unknown();
        let mut line = WrappedLine::new(
            self.margin,
            if is_unknown { "?" } else { sign },
            |first| if is_unknown { paint.cyan(first) } else { colour(paint, first) },
            self.margin + DETAIL_INDENT,
            self.style.width,
        );
        if is_unknown && action != Action::Run {
            line.add_painted(" ", sign, |sign| colour(paint, sign));
        }
        line.add(" ", &escape::escape_single_line(subject.trim_end()));
        line
    }

    /// Writes a finished line, with the task's comment appended if it is the task's first.
    fn end_line(&mut self, mut line: WrappedLine) {
        if let Some(pending_comment) = self.pending_comment.take() {
            line.add_sentence("  ", &pending_comment, |text| self.style.paint.dim(text));
        }
        self.out.push_str(&line.finish());
    }

    /// Writes the packages that are installed or changed together.
    fn write_packages(
        &mut self,
        action: Action,
        packages: &[&PlannedChange],
        dependency_count: usize,
    ) {
        let mut line = self.begin_line(action, "package");
        for (at, package) in packages.iter().enumerate() {
            line.add(
                if at == 0 { " " } else { ", " },
                &escape::escape_single_line(&outline::format_package(package)),
            );
        }
        if let Some(note) = outline::dependency_note(dependency_count) {
            line.add(", ", &note);
        }
        self.end_line(line);
    }

    /// Returns the remarks that follow a change's name: `(will run)` and an uncertainty note.
    fn notes(&self, change: &PlannedChange) -> Vec<String> {
        let will_run = change.action == Action::Run
            && matches!(Kind::of(&change.kind), Kind::Command | Kind::Module)
            && !self.row.is_unknown();
        let caveat = change.uncertainty_note().map(|caveat| format!("({caveat})"));
        will_run.then(|| "(will run)".to_owned()).into_iter().chain(caveat).collect()
    }

    /// Writes a resource's line with names, notes and short attributes, and below it its script,
    /// long attributes and diff.
    fn write_resource(&mut self, resource_line: ResourceLine<'_>) {
        let (first, other_names) = resource_line.names.split_first().unwrap_or((&"", &[]));
        let mut line =
            self.begin_line(resource_line.action, &format!("{} {first}", resource_line.kind));
        for name in other_names {
            line.add(", ", &escape::escape_single_line(name.trim_end()));
        }
        for note in &resource_line.notes {
            line.add(if note.starts_with('[') { " " } else { "  " }, note);
        }
        for (at, attribute) in resource_line.attributes.short.iter().enumerate() {
            line.add(if at == 0 { "  " } else { ", " }, attribute);
        }
        self.end_line(line);
        let detail_indent = self.margin + DETAIL_INDENT;
        for text in escape::escape_multiline(resource_line.script.unwrap_or_default())
            .split_terminator('\n')
            .chain(resource_line.attributes.long.iter().map(String::as_str))
        {
            let _ = writeln!(self.out, "{:detail_indent$}{text}", "");
        }
        self.out.push_str(&paint_diff(
            &resource_line.attributes.diff_lines,
            self.style.paint,
            detail_indent,
        ));
        self.out.push_content(resource_line.attributes.new_content);
    }
}

/// Escapes and colours the lines of a diff, and indents them by `margin`.
fn paint_diff(text: &str, paint: Paint, margin: usize) -> String {
    escape::escape_multiline(text)
        .split_terminator('\n')
        .map(|line| format!("{:margin$}{}\n", "", paint_line(line, paint)))
        .collect()
}

/// Colours a diff line by its first character: `+` green, `-` red, `@` cyan.
pub(crate) fn paint_line(line: &str, paint: Paint) -> String {
    match line.chars().next() {
        Some('+') => paint.green(line),
        Some('-') => paint.red(line),
        Some('@') => paint.cyan(line),
        _ => line.to_string(),
    }
}

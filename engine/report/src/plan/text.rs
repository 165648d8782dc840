//! Renders a plan as text. Hosts with the same changes are grouped, and each change appears under
//! its role.

mod entries;
mod section;
mod summary;

use super::outline::Outline;
use super::overview::{Overview, PartContent, UNDECLARED_HEADING};
use super::review::Prominence;
use super::unreported;
use plan::Plan;
use plan::rules::Verdict;
use protocol::change::Action;
use section::SectionWriter;
use std::fmt::Write;
use terminal::paint::{Paint, terminal_width};
use terminal::plural::pluralize;
use terminal::{escape, wrap};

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
    /// If true, also shows diff context lines, package dependencies, all lines of new files, every
    /// task's location, and the causes of unknown results.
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

/// Renders a plan as text in the given style: its changes, then its summary.
pub fn render_with_style(plan: &Plan, style: Style) -> String {
    render_overview(&Overview::of_plan(plan), style)
}

/// Renders a plan as `render_with_style` does, with drift listed separately, and with its base and
/// snapshot.
pub fn render_overview(overview: &Overview<'_>, style: Style) -> String {
    render_report(overview, style, if style.all { LongFiles::Complete } else { LongFiles::Folded })
}

/// Renders a plan as `render_overview` does for stdout, but without folding new files.
pub fn render_unfolded(overview: &Overview<'_>, verbose: bool) -> String {
    render_report(overview, Style::stdout(verbose), LongFiles::Complete)
}

fn render_report(overview: &Overview<'_>, style: Style, long_files: LongFiles) -> String {
    let (plan, paint) = (overview.plan, style.paint);
    let outline = Outline::of(plan, &overview.document.causes);
    let mut out = render_review(overview, Prominence::Leading, paint)
        + &render_changes(overview, &outline, style, long_files)
        + &render_review(overview, Prominence::Normal, paint)
        + &render_review(overview, Prominence::Footnote, paint);
    let is_folded = long_files == LongFiles::Folded;
    let (listed, folded) = unreported::split(overview, is_folded);
    out += &unreported::render_sections(&listed, plan.hosts().len(), style);
    summary::write(
        &mut out,
        overview,
        &outline,
        style,
        unreported::count(overview, &folded, is_folded),
    );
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

/// Renders the changes in sections of hosts that share them, followed by the hosts without changes.
fn render_changes(
    overview: &Overview<'_>,
    outline: &Outline<'_>,
    style: Style,
    long_files: LongFiles,
) -> String {
    let (parts, unchanged_hosts) = outline
        .render_parts(overview, |_, task, row| vec![entries::render_task(task, row, style.all)]);
    let mut out = String::new();
    let mut writer = SectionWriter::new(style, long_files, overview.document.is_diff);
    let is_folded = long_files == LongFiles::Folded && unreported::has_many_routine(overview);
    for (part, part_sections) in &parts {
        if part.content == PartContent::Routine && is_folded {
            continue;
        }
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
    // The summary alone says that no host changes.
    if !unchanged_hosts.is_empty() && !out.is_empty() {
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
    let mut totals = plan.totals();
    let rows = plan.results().into_iter().map(|result| result.row).filter(|row| !row.is_unknown());
    for entry in rows.flat_map(plan::PlannedResult::requested_entries) {
        let count = match entry[0].action {
            Action::Update => &mut totals.update,
            Action::Delete => &mut totals.delete,
            Action::Create => &mut totals.create,
            Action::Run => continue,
        };
        if entry.iter().all(|change| change.uncertainty_note().is_some()) {
            *count -= 1;
            totals.unknown += 1;
        }
    }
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

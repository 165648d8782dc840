//! The part of a pull request comment that is never collapsed, and its closing details.

use super::{changes, fit, format_task_label};
use crate::plan::destructive::{self, DestructiveChange};
use crate::plan::outline::{Outline, format_machines};
use crate::plan::overview::{Overview, UNDECLARED_HEADING};
use crate::plan::review::{Item, Prominence};
use crate::plan::text::format_hosts_abbreviated;
use crate::plan::{leftovers, rolling_update};
use plan::rules::Verdict;
use std::fmt::Write;
use terminal::escape::markdown::{code, escape_inline, escape_within_html, fenced_block};

/// The maximum number of waves listed per play.
const MAX_LISTED_WAVES: usize = 20;
/// The maximum number of rows in the table of host groups.
const MAX_LISTED_GROUPS: usize = 12;
/// Longer one-line texts, such as the reason of a failure, are shortened.
const MAX_LINE_CHARS: usize = 300;

/// Appends everything between the title and the details, within `max_bytes` for all of `out`.
pub(super) fn write<'a>(
    out: &mut String,
    overview: &Overview<'a>,
    outline: &Outline<'a>,
    max_bytes: usize,
) {
    let block_budget = max_bytes / 10;
    let destructive = destructive::collect(overview, outline);
    let other_changes = changes::render(overview, outline, max_bytes / 5);
    let heading = match (other_changes.is_empty(), destructive.is_empty()) {
        (true, _) => "",
        (false, false) => "\n#### Other changes\n\n",
        (false, true) => "\n#### Changes\n\n",
    };
    let is_rejected = overview.document.is_rejected();
    let verdicts = render_verdicts(&overview.document.verdicts, block_budget);
    let (rejections, passes) =
        if is_rejected { (verdicts, String::new()) } else { (String::new(), verdicts) };
    let blocks = [
        render_review(overview, Prominence::Leading, block_budget),
        rejections,
        render_failures(overview, outline, block_budget),
        render_destructive_changes(&destructive, max_bytes / 2),
        format!("{heading}{other_changes}"),
        render_undeclared(overview, max_bytes / 4),
        render_review(overview, Prominence::Normal, block_budget / 2),
        fit::join_items(&render_notes(overview), block_budget),
        passes,
    ];
    for block in blocks {
        if out.len() + block.len() <= max_bytes {
            out.push_str(&block);
        }
    }
}

/// Renders some of a diff's lists, each in about `max_bytes`. Footnotes are collapsed.
pub(super) fn render_review(
    overview: &Overview<'_>,
    prominence: Prominence,
    max_bytes: usize,
) -> String {
    let render_item = |item: &Item| {
        let line = item.line(
            |text| super::format_message(&truncate_line(text)),
            |text| code(&truncate_line(text)),
        );
        let details: Vec<String> = item.details.iter().map(|line| truncate_line(line)).collect();
        let block =
            if details.is_empty() { String::new() } else { fenced_block("", &details.join("\n")) };
        format!("- {line}\n{block}")
    };
    let mut out = String::new();
    for list in overview.review_lists(prominence) {
        let items: Vec<String> = list.items.iter().map(render_item).collect();
        if prominence == Prominence::Footnote {
            let (title, items) = (list.title, fit::join_items(&items, max_bytes));
            let _ = writeln!(out, "\n<details><summary>{title}</summary>\n\n{items}\n</details>");
        } else {
            out.push_str(&titled_list(list.title, &items, max_bytes));
        }
    }
    out
}

/// Renders the collapsed section on what was planned, the counts per group, and the unknown results.
pub(super) fn render_details(
    overview: &Overview<'_>,
    outline: &Outline<'_>,
    max_bytes: usize,
) -> String {
    let mut blocks = vec![render_origin(overview), group_table(overview)];
    if let Some((share, causes)) = outline.certainty.summarize(format_task_label)
        && !overview.document.is_diff
    {
        let causes: Vec<String> = causes.iter().map(|line| format!("- {line}\n")).collect();
        blocks.push(format!("\n{share}\n\n{}", causes.concat()));
    }
    blocks.extend(overview.document.allowance().map(|lines| format!("\n{}\n", lines.join(" "))));
    let body = fit::join_items(&blocks, max_bytes);
    if body.is_empty() {
        return body;
    }
    format!("\n<details><summary>About this report</summary>\n{body}\n</details>\n")
}

/// Renders what was planned: the commit, inventory, playbooks, limits and tags.
fn render_origin(overview: &Overview<'_>) -> String {
    let format =
        |(label, value): &(&str, String)| format!("{label} {}", code(&truncate_line(value)));
    let details: Vec<String> = overview.origin_details().iter().map(format).collect();
    if details.is_empty() { String::new() } else { format!("\n{}\n", details.join(" · ")) }
}

fn group_table(overview: &Overview<'_>) -> String {
    let Some(table) = overview.group_table() else { return String::new() };
    let (columns, alignment) = (table.columns.join(" | "), "--:|".repeat(table.columns.len()));
    let mut out = format!("\n| Group | Hosts | {columns} |\n|---|--:|{alignment}\n");
    for row in table.rows.iter().take(MAX_LISTED_GROUPS) {
        let cell = |count: &usize| if *count == 0 { String::new() } else { count.to_string() };
        let counts: Vec<String> = row.counts.iter().map(cell).collect();
        // Inline code could not contain a `|` here.
        let names = escape_within_html(&truncate_line(&row.names));
        let _ = writeln!(out, "| {names} | {} | {} |", row.hosts, counts.join(" | "));
    }
    if table.rows.len() > MAX_LISTED_GROUPS {
        let _ = writeln!(out, "| … and {} more |", table.rows.len() - MAX_LISTED_GROUPS);
    }
    out
}

/// Renders the results of rules such as `--fail-on`, with rejections first.
fn render_verdicts(verdicts: &[Verdict], max_bytes: usize) -> String {
    if verdicts.is_empty() {
        return String::new();
    }
    let mut list = String::new();
    for passed in [false, true] {
        for verdict in verdicts.iter().filter(|verdict| verdict.passed == passed) {
            let result = if passed { "passed" } else { "**rejected** by" };
            let _ = writeln!(list, "- {result} {}", code(&truncate_line(&verdict.rule)));
            if !verdict.messages.is_empty() {
                list.push_str(&fenced_block("", &verdict.messages.join("\n")));
            }
        }
    }
    let is_rejected = verdicts.iter().any(|verdict| !verdict.passed);
    let heading = if is_rejected { "Rejected by rules" } else { "Rules" };
    format!("\n#### {heading}\n\n{}", fit::shorten_contents(&list, max_bytes / verdicts.len()))
}

fn render_failures<'a>(overview: &Overview<'a>, outline: &Outline<'a>, max_bytes: usize) -> String {
    let mut items = Vec::new();
    for failure in overview.failures() {
        items.push(format!(
            "- {} on {}: {}\n",
            format_task_label(outline.task_label(failure.task)),
            escape_inline(&format_machines(
                format_hosts_abbreviated(&failure.hosts),
                failure.delegate
            )),
            code(&truncate_line(failure.reason))
        ));
    }
    titled_list("Failures", &items, max_bytes)
}

/// Lists removals and replacements, naming fewer resources per entry until the list fits.
fn render_destructive_changes(entries: &[DestructiveChange<'_>], max_bytes: usize) -> String {
    let mut max_names = entries.iter().map(|entry| entry.names.len()).max().unwrap_or(0);
    loop {
        let items: Vec<String> =
            entries.iter().map(|entry| destructive_item(entry, max_names)).collect();
        if max_names <= 1 || items.iter().map(String::len).sum::<usize>() <= max_bytes {
            return titled_list("Destructive changes", &items, max_bytes);
        }
        max_names = max_names * 3 / 4;
    }
}

fn destructive_item(entry: &DestructiveChange<'_>, max_names: usize) -> String {
    let DestructiveChange { action, home, size, hosts, .. } = entry;
    let (directory, names) = entry.relative_names();
    let in_directory = if directory.is_empty() {
        String::new()
    } else {
        format!(" in {}:", code(&truncate_line(directory)))
    };
    let listed_names: Vec<String> =
        names.iter().take(max_names).map(|name| code(&truncate_line(name))).collect();
    let mut out = format!(
        "- **{}** {}{in_directory} {}",
        action.verb(),
        escape_inline(&entry.counted_kind()),
        listed_names.join(", ")
    );
    if names.len() > listed_names.len() {
        let _ = write!(out, " and {} more", names.len() - listed_names.len());
    }
    if let Some(home) = home {
        let _ = write!(out, " and home directory {}", code(home));
    }
    if let Some(size) = size {
        let _ = write!(out, " **{size}**");
    }
    let drift = if action.is_drift { ", as drift" } else { "" };
    let hosts = escape_inline(&format_machines(format_hosts_abbreviated(hosts), action.delegate));
    format!("{out}{drift}\\\n  on {hosts} — {}\n", format_task_label(action.task))
}

/// Lists the resources that the commit no longer declares, with their hosts.
fn render_undeclared(overview: &Overview<'_>, max_bytes: usize) -> String {
    let mut items = Vec::new();
    for (hosts, resources) in overview.undeclared_by_hosts() {
        let hosts = escape_inline(&overview.describe_hosts(hosts, true));
        items.extend(
            resources.iter().map(|name| format!("- {} on {hosts}\n", code(&truncate_line(name)))),
        );
    }
    titled_list(UNDECLARED_HEADING, &items, max_bytes)
}

/// Returns the paragraphs about warnings, resources that are no longer declared, restarts and
/// rolling updates.
fn render_notes(overview: &Overview<'_>) -> Vec<String> {
    let plan = overview.plan;
    let mut notes = Vec::new();
    for warning in &plan.warnings {
        notes.push(format!(
            "\n> {}\n",
            super::format_message(warning.lines().next().unwrap_or_default())
        ));
    }
    if let Some(message) =
        leftovers::undeclared_message(&plan.left).filter(|_| !overview.document.is_diff)
    {
        notes.push(format!("\n{}\n", escape_inline(&message)));
    }
    if let Some(reboots) = overview.describe_reboots() {
        notes.push(format!("\n> This plan {}\n", escape_inline(&reboots)));
    }
    for restart in &overview.document.simultaneous_restarts {
        notes.push(format!("\n> This plan {}\n", super::format_message(&restart.to_string())));
    }
    for rollout in rolling_update::find_rollouts(plan) {
        let mut note = format!(
            "\n**{}**. {}\n\n",
            super::format_message(&rollout.title()),
            escape_inline(&rollout.stop_rule)
        );
        for (number, hosts) in rollout.waves.iter().take(MAX_LISTED_WAVES).enumerate() {
            let _ = writeln!(note, "{}. {}", number + 1, escape_inline(&truncate_line(hosts)));
        }
        if rollout.waves.len() > MAX_LISTED_WAVES {
            let _ = writeln!(note, "\n… and {} more", rollout.waves.len() - MAX_LISTED_WAVES);
        }
        notes.push(note);
    }
    notes
}

/// Returns a heading and the list items that fit, or an empty string if there are no items.
fn titled_list(heading: &str, items: &[String], max_bytes: usize) -> String {
    if items.is_empty() {
        return String::new();
    }
    format!("\n#### {heading}\n\n{}", fit::join_items(items, max_bytes))
}

pub(super) fn truncate_line(text: &str) -> String {
    match text.char_indices().nth(MAX_LINE_CHARS) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

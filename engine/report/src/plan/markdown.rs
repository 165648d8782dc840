//! Renders a plan as Markdown for a pull request comment: one line for each change, with the
//! destructive ones first, then the collapsed details. A change that several hosts share is shown once.

mod changes;
mod fit;
mod head;

use super::new_content::{NewContent, ShownContents};
use super::outline::{self, Entry, Group, Outline, Reason, RenderedPart, TaskLabel, TaskSummary};
use super::overview::Overview;
use super::rendered::{Block, Rendered};
use super::review::Prominence;
use super::text::format_hosts_abbreviated;
use super::{guesses, unreported};
use crate::similar_messages::HOSTNAME_PLACEHOLDER;
use fit::{FOLD_END, FOLD_START, Section};
use plan::{Plan, PlannedChange, PlannedResult, PlannedTask};
use protocol::change::Action;
use std::fmt::Write;
use terminal::escape::escape_single_line;
use terminal::escape::markdown::{code, escape_inline, escape_within_html, fenced_block};

/// The first line of every rendered plan, used to find and replace an earlier comment.
pub const MARKER: &str = "<!-- engine plan -->";

/// The last line of a diff for which the CI jobs post no new comment.
const NO_FINDINGS: &str = "\n<!-- no findings -->\n";

/// Renders the plan in at most `max_bytes` bytes, though never less than its title. File contents
/// are shortened first. Resources that still do not fit are only counted.
pub fn render(plan: &Plan, max_bytes: usize) -> String {
    render_overview(&Overview::of_plan(plan), max_bytes)
}

/// Renders a plan as `render` does, with its origin, counts per group and rule verdicts.
pub fn render_overview(overview: &Overview<'_>, max_bytes: usize) -> String {
    let findings = guesses::remove(overview.plan);
    let overview = &findings.as_ref().map_or(*overview, |it| overview.with_folded_guesses(it));
    let outline = Outline::of(overview.plan, &overview.document.causes);
    let (parts, unchanged_hosts) = outline
        .render_parts(overview, |task_summary, task, row| render_task(task_summary, task, row));
    let mut shown = ShownContents::default();
    let document = overview.document;
    let counts_hosts = document.placeholder_hosts.is_empty() && document.role_platforms.is_empty();
    let sections: Vec<Section> =
        parts.iter().flat_map(|part| render_part(part, &mut shown, counts_hosts)).collect();
    let mut out =
        format!("{MARKER}\n### {}\n", escape_inline(&overview.title_with_changed_hosts()));
    head::write(&mut out, overview, &outline, max_bytes);

    let mut notes = Vec::new();
    let placeholders = [HOSTNAME_PLACEHOLDER.to_owned(), escape_inline(HOSTNAME_PLACEHOLDER)];
    let has_placeholder =
        |text: &str| placeholders.iter().any(|placeholder| text.contains(placeholder.as_str()));
    if has_placeholder(&out) || sections.iter().any(|section| has_placeholder(&section.body)) {
        notes.push(format!("\n{} stands for the name of each host\n", code(HOSTNAME_PLACEHOLDER)));
    }
    let block_budget = max_bytes / 10;
    let blocks = [
        fit::join_items(&notes, block_budget),
        render_unchanged(&overview.exclude_hosts_with_undeclared(unchanged_hosts), block_budget),
        head::render_review(overview, Prominence::Footnote, block_budget / 2),
        unreported::render_markdown(
            overview.unreported(),
            overview.plan.hosts().len(),
            block_budget,
        ),
        head::render_details(overview, &outline, block_budget),
        if overview.is_diff_without_findings() { NO_FINDINGS.to_owned() } else { String::new() },
    ];
    let mut tail = String::new();
    for block in blocks {
        if out.len() + tail.len() + block.len() <= max_bytes {
            tail.push_str(&block);
        }
    }
    let remaining_bytes = max_bytes.saturating_sub(out.len() + tail.len());
    out + &fit::render_sections(&sections, remaining_bytes) + &tail
}

/// Renders one collapsed section for each set of hosts that shares changes.
fn render_part<'c>(
    (part, part_sections): &'c RenderedPart<'_>,
    shown: &mut ShownContents<'c>,
    counts_hosts: bool,
) -> Vec<Section> {
    let mut heading = part.heading.map(|text| format!("\n#### {text}\n")).unwrap_or_default();
    if part_sections.sections.is_empty() && part.heading.is_some() {
        heading.push_str("\nNone.\n");
        return vec![Section { heading, ..Section::default() }];
    }
    let mut sections = Vec::new();
    for section in &part_sections.sections {
        let hosts = &section.hosts;
        let (names, all_names) = (format_hosts_abbreviated(hosts), format_host_ranges(hosts));
        let list = if names == all_names {
            String::new()
        } else {
            format!("Hosts: {}\n", escape_inline(&all_names))
        };
        let count = if hosts.len() > 1 && section.delegate.is_none() && counts_hosts {
            format!(" ({} hosts)", hosts.len())
        } else {
            String::new()
        };
        let names = outline::format_machines(names, section.delegate);
        let mut body = String::new();
        let summaries = part_sections.entries_in(section);
        for (at, group) in summaries.chunk_by(|a, b| a.group == b.group).enumerate() {
            write_group(&mut body, at, group, |content| render_content(content, &names, shown));
        }
        let title = format!("Details for <b>{}</b>{count}", escape_within_html(&names));
        sections.push(Section { heading: std::mem::take(&mut heading), title, body, hosts: list });
    }
    sections
}

/// Names the hosts without changes in a collapsed list, which is cut if it exceeds `max_bytes`.
fn render_unchanged(hosts: &[&str], max_bytes: usize) -> String {
    let (names, all_names) = (format_hosts_abbreviated(hosts), format_host_ranges(hosts));
    if hosts.is_empty() {
        String::new()
    } else {
        let names = escape_inline(if all_names.len() > max_bytes { &names } else { &all_names });
        let count = terminal::plural::pluralize(hosts.len(), "host");
        format!("\n<details><summary>No changes: {count}</summary>\n\n{names}\n\n</details>\n")
    }
}

/// Appends adjacent tasks of one group under its heading. `at` is the group's index in its section.
fn write_group<'c>(
    out: &mut String,
    at: usize,
    summaries: &[&'c TaskSummary<'_>],
    mut render_content: impl FnMut(&'c NewContent) -> String,
) {
    let heading = match summaries[0].group {
        Group::Play if at == 0 => None,
        Group::Play => Some("**outside roles**".to_owned()),
        Group::Role(role) => Some(format!("**role {}**", escape_inline(role))),
        Group::Undeclared => Some("**No longer declared:**".to_owned()),
    };
    // A hard line break keeps the heading in the same paragraph, so truncation cannot separate it
    // from its resource.
    out.extend(heading.map(|heading| heading + "\\\n"));
    let lists = summaries
        .chunk_by(|a, b| a.unknown == b.unknown && (a.unknown.is_some() || a.task == b.task));
    for list in lists {
        let label =
            list[0].unknown.as_ref().map_or_else(|| format_task_label(list[0].task), format_reason);
        let _ = writeln!(out, "{label}");
        for block in list.iter().copied().flat_map(|summary| &summary.rendered.blocks) {
            match block {
                Block::Text(text) => out.push_str(text),
                Block::Content(content) => out.push_str(&render_content(content)),
                Block::Line(_) | Block::Diff(_) => {}
            }
        }
        out.push('\n');
    }
}

/// Formats the line above entries that are known only after apply.
fn format_reason(Reason { text, cause }: &Reason<'_>) -> String {
    let mut line = "**Known after apply:**".to_owned();
    if !text.is_empty() {
        let _ = write!(line, " {}", format_message(text));
        line.extend(cause.map(|task| format!(" — {}", format_task_label(task))));
    }
    line
}

/// Renders the content of a new file on `machines`: as a reference to an earlier file, or else as a
/// diff, which is collapsed if it is long.
fn render_content<'c>(
    content: &'c NewContent,
    machines: &str,
    shown: &mut ShownContents<'c>,
) -> String {
    if let Some(original) = shown.find_or_add(content, machines) {
        let mut file = code(original.path);
        file.extend(original.machines.map(|names| format!(" on {}", escape_inline(names))));
        return format!("  - {}\n", content.refer_to(&file));
    }
    let diff = fenced_block("diff", &content.lines);
    if !content.is_long() {
        return diff;
    }
    format!("{FOLD_START}{} lines</summary>\n\n{diff}{FOLD_END}", content.line_count())
}

/// Escapes one of engine's messages, and shows what it quotes in backticks as inline code.
fn format_message(message: &str) -> String {
    let pieces: Vec<&str> = message.split('`').collect();
    // An unpaired backtick is text, and so are two that would join or empty the code spans.
    if pieces.len().is_multiple_of(2) || message.contains("``") {
        return escape_inline(message);
    }
    let mut out = String::new();
    for (at, piece) in pieces.into_iter().enumerate() {
        if !at.is_multiple_of(2) {
            out.push_str(&code(piece));
            continue;
        }
        let rest = piece.strip_prefix(' ').filter(|_| at > 0);
        let escaped = escape_inline(rest.unwrap_or(piece));
        // Text that GitHub or GitLab would autolink has become inline code itself.
        if escaped.contains('`') {
            return escape_inline(message);
        }
        out.extend(rest.map(|_| ' '));
        out.push_str(&escaped);
    }
    out
}

/// Formats a task's name and `file:line` as Markdown.
fn format_task_label(task: TaskLabel<'_>) -> String {
    format!("{} ({})", escape_inline(task.name), code(task.location))
}

/// Renders a task's failure and changes on one host as Markdown list items, one piece per resource.
fn render_task(
    task_summary: &TaskSummary<'_>,
    task: &PlannedTask,
    row: &PlannedResult,
) -> Vec<Rendered> {
    let (mut pieces, mut out) = (Vec::new(), Rendered::default());
    let reason = row.reason.as_deref().unwrap_or_default();
    if row.failed || row.is_tolerated_failure() && !reason.is_empty() {
        let status_label = if row.failed { "failed" } else { "failed, and the playbook continues" };
        let _ = write!(
            out,
            "- **{status_label}** {}\n{}",
            escape_inline(&task.module),
            fenced_block("", reason)
        );
    }
    if row.failed {
        return vec![out];
    }
    // Unknown results have no task heading, so the task is appended to their first line.
    let mut suffix = if row.is_unknown() {
        format!(" — {}", format_task_label(task_summary.task))
    } else {
        String::new()
    };
    if row.is_unknown() && row.changes.is_empty() {
        let _ = writeln!(out, "- {}{suffix}", escape_inline(&task.module));
    }
    for entry in outline::display_entries(&row.changes, false) {
        match entry {
            Entry::Change(change) => write_resource(&mut out, change, row, &suffix),
            Entry::Packages(action, packages, dependency_count) => {
                let names: Vec<String> = packages
                    .iter()
                    .map(|package| code(&outline::format_package(package)))
                    .collect();
                let dependency_note = outline::dependency_note(dependency_count)
                    .map(|note| format!(", {note}"))
                    .unwrap_or_default();
                let _ = writeln!(
                    out,
                    "- {}package {}{dependency_note}{suffix}",
                    action_verb(action, row.is_unknown()),
                    names.join(", ")
                );
            }
            Entry::More(rest) => drop(writeln!(out, "- {}", escape_inline(&rest))),
        }
        suffix.clear();
        // Only the first line of an unknown result names its task, so it stays in one piece.
        if !row.is_unknown() {
            pieces.push(std::mem::take(&mut out));
        }
    }
    pieces.extend((!out.blocks.is_empty()).then_some(out));
    pieces
}

/// Returns the bold verb for an action. If it is uncertain, `Run` may stand for any
/// action, so it has no verb.
fn action_verb(action: Action, is_uncertain: bool) -> String {
    let verb = outline::verb(action);
    match action {
        _ if !is_uncertain => format!("**{verb}** "),
        Action::Run => String::new(),
        Action::Create | Action::Update | Action::Delete => format!("**may {verb}** "),
    }
}

/// Appends one change as a Markdown list item with its attributes and diffs. `suffix` is text for
/// the end of its first line.
fn write_resource(out: &mut Rendered, change: &PlannedChange, row: &PlannedResult, suffix: &str) {
    let (mut short_attributes, mut long_attributes, mut diffs) =
        (Vec::new(), String::new(), String::new());
    let mut new_content = None;
    for field in change.notable_fields().filter(|it| !outline::is_replaced_by_versions(change, it))
    {
        if let Some(content) = NewContent::of(change, field) {
            new_content = Some(content);
            continue;
        }
        if let Some(mut text) = outline::changed_lines(change.action, field) {
            if outline::is_argument_diff(change, field) {
                text.insert_str(0, &format!("{}:\n", escape_single_line(&field.name)));
            }
            diffs.push_str(&fenced_block("diff", &text));
            continue;
        }
        let (before, after) = outline::format_values(change.action, field);
        let is_long = before
            .iter()
            .chain([&after])
            .any(|value| value.chars().count() > outline::MAX_INLINE_CHARS);
        let value = before.map(|before| format!("{} → ", code(&before))).unwrap_or_default()
            + &code(&after);
        match is_long {
            true => drop(writeln!(long_attributes, "  - {} {value}", escape_inline(&field.name))),
            false => short_attributes.push(format!("{} {value}", escape_inline(&field.name))),
        }
    }
    let script = outline::multiline_script(change).map(|script| fenced_block("", script));
    let name = if script.is_some() || change.name.is_empty() {
        String::new()
    } else {
        format!(" {}", code(&change.name))
    };
    let script = script.unwrap_or_default();
    let short = if short_attributes.is_empty() {
        String::new()
    } else {
        format!(": {}", short_attributes.join(", "))
    };
    let _ = write!(
        out,
        "- {}{}{name}{short}{suffix}\n{script}{diffs}{long_attributes}",
        action_verb(change.action, outline::is_uncertain(row, change)),
        escape_inline(&change.kind)
    );
    out.push_content(new_content);
}

/// Joins host names, collapsing consecutively numbered names into inventory ranges such as
/// `node[1:9]`.
pub(crate) fn format_host_ranges(hosts: &[&str]) -> String {
    let mut parts: Vec<String> = Vec::new();
    let mut rest = hosts;
    while let Some((first, remaining)) = rest.split_first() {
        let mut last = *first;
        let mut count = 1;
        for next in remaining {
            if is_successor(last, next).is_none() {
                break;
            }
            (last, count) = (next, count + 1);
        }
        match split_at_last_number(first).filter(|_| count > 2) {
            Some((before, number, after)) => {
                let (_, end, _) = split_at_last_number(last).unwrap_or((before, number, after));
                parts.push(format!("{before}[{number}:{end}]{after}"));
                rest = &rest[count..];
            }
            None => {
                parts.push((*first).to_string());
                rest = remaining;
            }
        }
    }
    parts.join(", ")
}

/// Splits a name around its last number: prefix, number and suffix.
fn split_at_last_number(name: &str) -> Option<(&str, &str, &str)> {
    let end = name.rfind(|c: char| c.is_ascii_digit())? + 1;
    let start = name[..end]
        .rfind(|c: char| !c.is_ascii_digit())
        .map_or(0, |at| at + name[at..].chars().next().map_or(1, char::len_utf8));
    Some((&name[..start], &name[start..end], &name[end..]))
}

/// Returns `Some` if `next` is the name `previous` with its last number increased by one and the
/// same zero padding.
fn is_successor(previous: &str, next: &str) -> Option<()> {
    let (a, b) = (split_at_last_number(previous)?, split_at_last_number(next)?);
    let (x, y): (u64, u64) = (a.1.parse().ok()?, b.1.parse().ok()?);
    let padded = a.1.len() == b.1.len() || !a.1.starts_with('0') && !b.1.starts_with('0');
    (a.0 == b.0 && a.2 == b.2 && x.checked_add(1) == Some(y) && padded).then_some(())
}

#[cfg(test)]
mod tests;

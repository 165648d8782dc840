//! The summary at the top of the page, which is readable without the page's script.

use crate::plan::destructive::{self, DestructiveChange};
use crate::plan::outline::{Outline, TaskLabel, format_machines};
use crate::plan::overview::{Overview, UNDECLARED_HEADING};
use crate::plan::review::{Item, Prominence};
use crate::plan::text::format_hosts_abbreviated;
use std::fmt::Write;
use terminal::escape::escape_html;

/// The number of entries in a list, and of names in an entry. The page lists all changes below.
const MAX_LISTED: usize = 200;

/// Renders the plan's origin, counts per group, verdicts, failures and destructive changes.
pub(super) fn render<'a>(overview: &Overview<'a>, outline: &Outline<'a>) -> String {
    let destructive = destructive::collect(overview, outline);
    let mut failures = Vec::new();
    for failure in overview.failures() {
        failures.push(format!(
            "<code>{}</code> {}",
            escape_html(failure.reason),
            hosts_and_task_line(&failure.hosts, failure.delegate, outline.task_label(failure.task))
        ));
    }
    let mut undeclared = Vec::new();
    for (hosts, resources) in overview.undeclared_by_hosts() {
        let names: Vec<String> = resources.into_iter().map(code).collect();
        undeclared.push(format!(
            "{} on {}",
            names.join(", "),
            escape_html(&format_hosts_abbreviated(&hosts))
        ));
    }
    let destructive: Vec<String> = destructive.iter().map(destructive_item).collect();
    [
        render_review(overview, Prominence::Leading),
        render_origin(overview),
        group_table(overview),
        render_verdicts(overview),
        panel("failures", "Failures", true, &failures),
        panel("destructive", "Destructive changes", true, &destructive),
        panel("undeclared", UNDECLARED_HEADING, false, &undeclared),
        render_review(overview, Prominence::Normal),
        render_review(overview, Prominence::Footnote),
    ]
    .concat()
}

/// Renders some of a diff's lists.
fn render_review(overview: &Overview<'_>, prominence: Prominence) -> String {
    let render_item = |item: &Item| {
        let mut line = item.line(|text| escape_html(text).to_string(), code);
        if !item.details.is_empty() {
            let _ =
                write!(line, "<pre tabindex=\"0\">{}</pre>", escape_html(&item.details.join("\n")));
        }
        line
    };
    let mut out = String::new();
    for list in overview.review_lists(prominence) {
        let items: Vec<String> = list.items.iter().map(render_item).collect();
        out.push_str(&panel(list.id, list.title, prominence == Prominence::Leading, &items));
    }
    out
}

/// Renders what was planned: the commit, inventory, playbooks, limits and tags.
fn render_origin(overview: &Overview<'_>) -> String {
    let mut details = String::new();
    for (label, value) in overview.origin_details() {
        let _ = write!(details, "<div><dt>{label}</dt><dd>{}</dd></div>", escape_html(&value));
    }
    if details.is_empty() { details } else { format!("<dl id=\"origin\">{details}</dl>\n") }
}

fn group_table(overview: &Overview<'_>) -> String {
    let Some(table) = overview.group_table() else { return String::new() };
    let mut out = String::from(
        "<div id=\"totals\" role=\"region\" aria-label=\"Counts per host group\" tabindex=\"0\"><table><tr><th>Group</th><th>Hosts</th>",
    );
    table.columns.iter().for_each(|column| _ = write!(out, "<th>{column}</th>"));
    for row in &table.rows {
        let _ = write!(out, "</tr><tr><td>{}</td><td>{}</td>", escape_html(&row.names), row.hosts);
        for count in &row.counts {
            let count = if *count == 0 { String::new() } else { count.to_string() };
            let _ = write!(out, "<td>{count}</td>");
        }
    }
    out + "</tr></table></div>\n"
}

/// Renders the results of rules such as `--fail-on`, with rejections first.
fn render_verdicts(overview: &Overview<'_>) -> String {
    let mut verdicts: Vec<_> = overview.document.verdicts.iter().collect();
    verdicts.sort_by_key(|verdict| verdict.passed);
    let mut items = Vec::new();
    for verdict in verdicts {
        let result = if verdict.passed { "passed" } else { "<b class=\"delete\">rejected</b> by" };
        let mut item = format!("{result} {}", code(&verdict.rule));
        if !verdict.messages.is_empty() {
            let _ = write!(
                item,
                "<pre tabindex=\"0\">{}</pre>",
                escape_html(&verdict.messages.join("\n"))
            );
        }
        items.push(item);
    }
    let is_rejected = overview.document.is_rejected();
    panel("rules", if is_rejected { "Rejected by rules" } else { "Rules" }, is_rejected, &items)
}

fn destructive_item(entry: &DestructiveChange<'_>) -> String {
    let DestructiveChange { action, home, size, hosts, .. } = entry;
    let (directory, names) = entry.relative_names();
    let in_directory =
        if directory.is_empty() { String::new() } else { format!(" in {}:", code(directory)) };
    let listed_names: Vec<String> = names.iter().take(MAX_LISTED).copied().map(code).collect();
    let mut out = format!(
        "<b class=\"delete\">{}</b> {}{in_directory} {}",
        action.verb(),
        escape_html(&entry.counted_kind()),
        listed_names.join(", ")
    );
    if names.len() > listed_names.len() {
        let _ = write!(out, " and {} more", names.len() - listed_names.len());
    }
    if let Some(home) = home {
        let _ = write!(out, " and home directory {}", code(home));
    }
    if let Some(size) = size {
        let _ = write!(out, " <b>{size}</b>");
    }
    let drift = if action.is_drift { ", as drift" } else { "" };
    format!("{out}{drift} {}", hosts_and_task_line(hosts, action.delegate, action.task))
}

/// Returns the line that names the hosts and the task of an entry.
fn hosts_and_task_line(hosts: &[&str], delegate: Option<&str>, task: TaskLabel<'_>) -> String {
    let machines = format_machines(format_hosts_abbreviated(hosts), delegate);
    let text = format!("{machines} — {} ({})", task.name, task.location);
    format!("<div class=\"quiet\">{}</div>", escape_html(&text))
}

fn code(text: &str) -> String {
    format!("<code>{}</code>", escape_html(text))
}

/// Renders a titled list of items that are already escaped, or nothing if there are none.
fn panel(id: &str, title: &str, is_alarming: bool, items: &[String]) -> String {
    if items.is_empty() {
        return String::new();
    }
    let class = if is_alarming { "panel alarm" } else { "panel" };
    let mut out = format!("<section id=\"{id}\" class=\"{class}\"><h2>{title}</h2><ul>");
    items.iter().take(MAX_LISTED).for_each(|item| _ = write!(out, "<li>{item}</li>"));
    if items.len() > MAX_LISTED {
        let _ = write!(out, "<li>… and {} more</li>", items.len() - MAX_LISTED);
    }
    out + "</ul></section>\n"
}

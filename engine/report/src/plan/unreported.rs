//! Lists what a plan's tasks do without reporting a change, and the skipped programs that may run.

use super::outline::format_machines;
use super::text::format_hosts;
use plan::unreported::Unreported;
use std::fmt::Write;
use terminal::escape;
use terminal::escape::markdown::{code, escape_inline};
use terminal::paint::Paint;

const HEADING: &str = "Also runs, without reporting a change";
const SKIPPED_HEADING: &str = "Skipped, unless an earlier step changes what its condition reads";

/// Returns the headings that have entries, with those entries.
fn sections(entries: &[Unreported]) -> Vec<(&'static str, Vec<&Unreported>)> {
    let (skipped, others): (Vec<_>, Vec<_>) =
        entries.iter().partition(|entry| entry.action.is_skipped);
    let all = [(HEADING, others), (SKIPPED_HEADING, skipped)];
    all.into_iter().filter(|(_, entries)| !entries.is_empty()).collect()
}

/// Returns an entry's marker (`!`, or `?` if unknown), its action, and its task and hosts. The
/// hosts are omitted if the entry applies to all `host_count` hosts of the plan.
fn describe_entry(entry: &Unreported, host_count: usize) -> (&'static str, String, String) {
    let action = &entry.action;
    let hosts: Vec<&str> = entry.hosts.iter().map(String::as_str).collect();
    let hosts = if hosts.len() == host_count && action.delegate.is_none() {
        String::new()
    } else {
        format!(" on {}", format_machines(format_hosts(&hosts), action.delegate.as_deref()))
    };
    let sign = if action.unknown { "?" } else { "!" };
    (
        sign,
        format!("{} {}", action.kind, action.name.trim()),
        format!("{} ({}){hosts}", action.task, action.place),
    )
}

/// Renders the list as text. It is empty if there is nothing to list.
pub fn render_text(entries: &[Unreported], host_count: usize, paint: Paint) -> String {
    let sections = sections(entries).into_iter();
    sections.map(|(heading, entries)| text_section(heading, &entries, host_count, paint)).collect()
}

fn text_section(heading: &str, entries: &[&Unreported], host_count: usize, paint: Paint) -> String {
    let mut out = format!("\n{}\n", paint.bold(&format!("{heading}:")));
    for entry in entries {
        let (sign, action, task) = describe_entry(entry, host_count);
        let action = escape::escape_multiline(action.trim_end());
        let mut lines = action.lines();
        let comment = paint.dim(&format!("# {}", escape::escape_single_line(&task)));
        let _ =
            writeln!(out, "  {} {}  {comment}", paint.cyan(sign), lines.next().unwrap_or_default());
        lines.for_each(|line| _ = writeln!(out, "      {line}"));
    }
    out
}

/// Renders the list as folded Markdown sections of about `max_bytes` at most. Entries that do not
/// fit are counted.
pub fn render_markdown(entries: &[Unreported], host_count: usize, max_bytes: usize) -> String {
    let sections = sections(entries);
    let max_bytes = max_bytes / sections.len().max(1);
    sections
        .iter()
        .map(|(heading, entries)| markdown_section(heading, entries, host_count, max_bytes))
        .collect()
}

fn markdown_section(
    heading: &str,
    entries: &[&Unreported],
    host_count: usize,
    max_bytes: usize,
) -> String {
    let mut list = String::new();
    for (listed, entry) in entries.iter().enumerate() {
        let (sign, action, task) = describe_entry(entry, host_count);
        let line = format!(
            "- {}: {}\n",
            code(&format!("{sign} {}", action.trim_end())),
            escape_inline(&task)
        );
        if list.len() + line.len() > max_bytes {
            let _ = writeln!(list, "- … and {} more", entries.len() - listed);
            break;
        }
        list.push_str(&line);
    }
    format!(
        "\n<details><summary>{}: {}</summary>\n\n{list}\n</details>\n",
        heading.replace('`', ""),
        entries.len()
    )
}

//! Lists what a plan's tasks do without reporting a change.

use super::outline::format_machines;
use super::text::format_hosts;
use plan::unreported::Unreported;
use std::fmt::Write;
use terminal::escape;
use terminal::escape::markdown::{code, escape_inline};
use terminal::paint::Paint;

const HEADING: &str = "Also runs, without reporting a change (`changed_when`)";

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
    let mut out = if entries.is_empty() {
        String::new()
    } else {
        format!("\n{}\n", paint.bold(&format!("{HEADING}:")))
    };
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

/// Renders the list as a folded Markdown section of about `max_bytes` at most. Entries that do not
/// fit are counted.
pub fn render_markdown(entries: &[Unreported], host_count: usize, max_bytes: usize) -> String {
    if entries.is_empty() {
        return String::new();
    }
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
        HEADING.replace('`', ""),
        entries.len()
    )
}

//! Lists what a plan's tasks do without reporting a change, the skipped tasks that may run, and the
//! possible removals.

use super::outline::format_machines;
use super::overview::Overview;
use super::text::{Style, format_hosts};
use host::processes::effects::is_read_only_line;
use indexmap::IndexSet;
use plan::unreported::{Unreported, UnreportedAction};
use protocol::kind::Kind;
use std::fmt::Write;
use terminal::escape::markdown::{code, escape_inline};
use terminal::paint::Paint;
use terminal::plural::pluralize;
use terminal::{escape, wrap};

const HEADING: &str = "Also runs, without reporting a change";
const TRIGGERED_HEADING: &str = "Runs because of a change, without reporting one";
const SKIPPED_HEADING: &str = "Skipped, unless an earlier step changes what its condition reads";
const RESCUE_HEADING: &str = "Runs as a rescue, if its block fails";
const REMOVALS_HEADING: &str = "Removes, if an earlier step creates it";

/// More commands that are no news are only counted.
const MAX_LISTED_ROUTINE: usize = 5;

/// Returns the kind and name of each possible removal, once for all tasks and hosts.
fn possible_removals(entries: &[Unreported]) -> IndexSet<String> {
    let actions = entries.iter().map(|entry| &entry.action);
    let removals = actions.filter(|action| action.is_possible_removal && !action.is_skipped);
    removals.map(|action| format!("{} {}", action.kind, action.name)).collect()
}

/// Returns the headings that have entries, with those entries.
fn sections(entries: &[Unreported]) -> Vec<(&'static str, Vec<&Unreported>)> {
    let select = |is_selected: fn(&UnreportedAction) -> bool| {
        Vec::from_iter(entries.iter().filter(|entry| is_selected(&entry.action)))
    };
    let all = [
        (TRIGGERED_HEADING, select(|action| action.is_expected() && action.is_triggered)),
        (HEADING, select(|action| action.is_expected() && !action.is_triggered)),
        (SKIPPED_HEADING, select(|action| action.is_skipped)),
        (RESCUE_HEADING, select(|action| action.rescue.is_some())),
    ];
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
    let sign = if action.is_possible_removal {
        "? -"
    } else if action.unknown {
        "?"
    } else {
        "!"
    };
    let separator = if action.details.is_empty() { "" } else { "  " };
    (
        sign,
        format!("{} {}{separator}{}", action.kind, action.name.trim(), action.details),
        format!("{} ({}){hosts}", action.task, action.place),
    )
}

fn is_query(action: &UnreportedAction) -> bool {
    action.kind == Kind::Command.name() && is_read_only_line(&action.name)
}

/// Returns true for an action that is no news: it only reads, or runs in every apply.
fn is_routine(overview: &Overview<'_>, entry: &Unreported) -> bool {
    entry.action.is_expected()
        && !entry.action.is_triggered
        && (is_query(&entry.action) || overview.document.is_routine_action(entry))
}

/// Returns true if so many commands are no news that they would bury what is.
pub(crate) fn has_many_routine(overview: &Overview<'_>) -> bool {
    let unreported = overview.unreported().iter().filter(|entry| is_routine(overview, entry));
    overview.routine_count() + unreported.count() > MAX_LISTED_ROUTINE
}

/// Returns the entries that a text plan lists, and those that it only counts. If it `is_folded`, it
/// counts what is not expected to happen, the queries of a plan without changes, and the routine
/// commands if there are many.
pub(super) fn split(
    overview: &Overview<'_>,
    is_folded: bool,
) -> (Vec<Unreported>, Vec<Unreported>) {
    let (has_work, has_many) = (overview.plan.totals().has_work(), has_many_routine(overview));
    overview.unreported().iter().cloned().partition(|entry| {
        let is_counted = !entry.action.is_expected()
            || !has_work && is_query(&entry.action)
            || has_many && is_routine(overview, entry);
        !(is_folded && is_counted)
    })
}

/// Returns a sentence that counts the entries that are not listed, if there are any.
pub(super) fn count(
    overview: &Overview<'_>,
    entries: &[Unreported],
    is_folded: bool,
) -> Option<String> {
    let skipped = entries.iter().filter(|entry| entry.action.is_skipped).count();
    let expected = || entries.iter().map(|entry| &entry.action).filter(|it| it.is_expected());
    let quiet = expected().filter(|action| is_query(action)).count();
    let reported =
        if is_folded && has_many_routine(overview) { overview.routine_count() } else { 0 };
    let rescues = entries.iter().filter(|entry| entry.action.rescue.is_some()).count();
    let counts = [
        (reported + expected().count() - quiet, "command", " of every apply"),
        (quiet, "read-only command", ""),
        (skipped, "skipped step", " that may still run"),
        (rescues, "rescue step", ""),
        (possible_removals(entries).len(), "possible removal", ""),
    ];
    let describe = |(count, noun, clause): (usize, &str, &str)| {
        (count > 0).then(|| pluralize(count, noun) + clause)
    };
    let parts: Vec<String> = counts.into_iter().filter_map(describe).collect();
    (!parts.is_empty()).then(|| format!("-v lists {}.", parts.join(", ")))
}

/// Renders the list as text. It is empty if there is nothing to list.
pub fn render_text(entries: &[Unreported], host_count: usize, paint: Paint) -> String {
    let text = render_sections(entries, host_count, Style { paint, ..Style::stdout(false) });
    text.strip_suffix('\n').map(|text| format!("\n{text}")).unwrap_or_default()
}

/// Renders each part of the list as text, followed by a blank line.
pub(super) fn render_sections(entries: &[Unreported], host_count: usize, style: Style) -> String {
    let paint = style.paint;
    let mut out: String = sections(entries)
        .into_iter()
        .map(|(heading, entries)| text_section(heading, &entries, host_count, paint))
        .collect();
    let removals = Vec::from_iter(possible_removals(entries)).join(", ");
    if !removals.is_empty() {
        let heading = paint.bold(&format!("{REMOVALS_HEADING}:"));
        let line = format!("{heading} {}", escape::escape_single_line(&removals));
        let _ = writeln!(out, "{}\n", wrap::for_stdout(&line));
    }
    out
}

fn text_section(heading: &str, entries: &[&Unreported], host_count: usize, paint: Paint) -> String {
    let mut out = format!("{}\n", paint.bold(&format!("{heading}:")));
    for entry in entries {
        let (sign, action, task) = describe_entry(entry, host_count);
        let action = escape::escape_multiline(action.trim_end());
        let mut lines = action.lines();
        let comment = paint.dim(&format!("# {}", escape::escape_single_line(&task)));
        let first =
            format!("  {} {}  {comment}", paint.cyan(sign), lines.next().unwrap_or_default());
        let _ = writeln!(out, "{}", wrap::for_stdout(&first));
        lines.for_each(|line| _ = writeln!(out, "      {line}"));
    }
    out + "\n"
}

/// Renders the list as folded Markdown sections of about `max_bytes` at most. Entries that do not
/// fit are counted.
pub(crate) fn render_markdown(
    entries: &[Unreported],
    host_count: usize,
    max_bytes: usize,
) -> String {
    let describe = |entry: &&Unreported| {
        let (sign, action, task) = describe_entry(entry, host_count);
        format!("{}: {}", code(&format!("{sign} {}", action.trim_end())), escape_inline(&task))
    };
    let mut lists: Vec<(&str, Vec<String>)> = sections(entries)
        .iter()
        .map(|(heading, entries)| (*heading, entries.iter().map(describe).collect()))
        .collect();
    let removals: Vec<String> = possible_removals(entries).iter().map(|name| code(name)).collect();
    if !removals.is_empty() {
        lists.push((REMOVALS_HEADING, removals));
    }
    let max_bytes = max_bytes / lists.len().max(1);
    lists.iter().map(|(heading, items)| markdown_section(heading, items, max_bytes)).collect()
}

fn markdown_section(heading: &str, items: &[String], max_bytes: usize) -> String {
    let mut list = String::new();
    for (listed, item) in items.iter().enumerate() {
        let line = format!("- {item}\n");
        if list.len() + line.len() > max_bytes {
            let _ = writeln!(list, "- … and {} more", items.len() - listed);
            break;
        }
        list.push_str(&line);
    }
    format!("\n<details><summary>{heading}: {}</summary>\n\n{list}\n</details>\n", items.len())
}

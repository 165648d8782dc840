//! The final report of a run: failures grouped by cause, and totals per host.

use super::indent_lines;
use crate::plan::text::format_hosts;
use crate::similar_messages::normalize_for_grouping;
use formats::shell::quoted;
use indexmap::{IndexMap, IndexSet};
use language::diagnostic::Kind;
use language::printable::truncated_value;
use plan::event::{Counts, Status, TaskInfo, TaskResult};
use protocol::value::Value;
use std::fmt::Write;
use std::sync::Arc;
use std::time::Duration;
use terminal::escape::{self, escape_multiline};
use terminal::paint::Paint;
use terminal::plural::pluralize;

/// A longer list of host names is replaced by a count.
const MAX_HOST_LIST_WIDTH: usize = 50;
/// The number of summary lines above which all hosts without failures share one line.
const MAX_SUMMARY_LINES: usize = 10;

/// The start of the hint to fetch a host's key.
const KEYSCAN_HINT_PREFIX: &str = "ssh-keyscan ";

/// A host, its failed task and the result.
pub(super) type Failure = (String, Arc<TaskInfo>, Arc<TaskResult>);

/// A host, its failure and the rendered text.
type RenderedFailure<'a> = (&'a str, &'a Failure, String);

/// Formats all failures with their causes and last output, in task order. Hosts with the same
/// failure are grouped.
pub(super) fn format_failures(mut failures: Vec<Failure>, p: Paint) -> String {
    // Sort by task, since hosts finish in any order.
    failures.sort_by(|(a, first_task, _), (b, other, _)| {
        (first_task.id, a.len(), a).cmp(&(other.id, b.len(), b))
    });
    let mut groups: IndexMap<(u32, String), Vec<RenderedFailure<'_>>> = IndexMap::new();
    for failure in &failures {
        let (host, task, result) = failure;
        let text = failure_text(task, result, p);
        groups
            .entry((task.id, normalize_for_grouping(&text, host)))
            .or_default()
            .push((host, failure, text));
    }
    let mut out = String::new();
    for group in groups.values() {
        let hosts: Vec<&str> = group.iter().map(|(host, ..)| *host).collect();
        let (first, (_, task, result), text) = &group[0];
        let status_label =
            if result.status == Status::Unreachable { "unreachable" } else { "failed" };
        let example = if group.iter().all(|(.., other)| other == text) {
            String::new()
        } else {
            format!(", for example on {first}")
        };
        let hosts = escape::escape_single_line(&format_hosts(&hosts)).into_owned();
        let text = with_all_addresses(text, group.iter().map(|(.., text)| text.as_str()));
        let _ = write!(
            out,
            "\n{}: {hosts}: {}{example}\n{text}",
            p.red(status_label),
            p.bold(&task.name)
        );
        out.extend(explain_hint(first, task, result));
    }
    out
}

/// Returns the hint to run `engine explain`, if a task failed because something is undefined.
fn explain_hint(host: &str, task: &TaskInfo, result: &TaskResult) -> Option<String> {
    let is_undefined = result.problem.as_ref()?.kind == Kind::Undefined;
    // An ad hoc task is in no playbook.
    (is_undefined && task.at.as_ref()?.source.path().is_file()).then(|| {
        let command = format!(
            "engine explain -i INVENTORY -p PLAYBOOK {} --task {}",
            quoted(host),
            quoted(&task.place)
        );
        format!(
            "hint: to trace the task's variables, run `{}`\n",
            escape::escape_single_line(&command)
        )
    })
}

/// Rewrites the `ssh-keyscan` hint in `text` to list the addresses from all the messages, so that
/// one command fixes every host. Leaves `text` unchanged if a hint has a port option.
fn with_all_addresses<'a>(text: &str, messages: impl Iterator<Item = &'a str>) -> String {
    let scanned_address =
        |text: &'a str| Some(text.split_once(KEYSCAN_HINT_PREFIX)?.1.split_once(" >> ")?.0);
    let addresses: IndexSet<&str> = messages.filter_map(scanned_address).collect();
    // Non-default ports would each need their own option.
    if addresses.len() < 2 || addresses.iter().any(|address| address.starts_with('-')) {
        return text.to_owned();
    }
    let first_address = addresses[0];
    let address_list = addresses.into_iter().collect::<Vec<_>>().join(" ");
    text.replacen(
        &format!("{KEYSCAN_HINT_PREFIX}{first_address} "),
        &format!("{KEYSCAN_HINT_PREFIX}{address_list} "),
        1,
    )
}

/// Formats one failure: its diagnostic, or else the task's location, message, last output and hint.
fn failure_text(task: &TaskInfo, result: &TaskResult, p: Paint) -> String {
    let mut out = String::new();
    match &result.problem {
        Some(problem) => {
            if problem.place.is_none() {
                let _ = writeln!(out, "  --> {}", task.place);
            }
            out.push_str(&problem.render(p.colour));
            note_failed_items(&mut out, &result.value);
        }
        None => {
            let _ = writeln!(out, "  --> {}", task.place);
            let _ = writeln!(
                out,
                "{}",
                indent_lines(result.message.as_deref().unwrap_or("no message"))
            );
            append_last_output(&mut out, &result.value, result.reason());
            if let Some(hint) = &result.hint {
                let _ = writeln!(out, "hint: {hint}");
            }
        }
    }
    out
}

/// Formats one line per group of hosts with the same counts, followed by the overall totals.
/// Unchanged hosts are only counted.
pub(super) fn format_totals(counts: &[(String, Counts)], elapsed: Duration, p: Paint) -> String {
    let mut groups: IndexMap<String, Vec<(&str, &Counts)>> = IndexMap::new();
    for (host, c) in counts.iter().filter(|(_, c)| c.changed + c.failed + c.unreachable > 0) {
        groups.entry(format_counts(c, p)).or_default().push((host, c));
    }
    let have_no_failures =
        |hosts: &[(&str, &Counts)]| hosts.iter().all(|(_, c)| c.failed + c.unreachable == 0);
    if groups.len() > MAX_SUMMARY_LINES {
        let (successful, failed_groups): (Vec<_>, Vec<_>) =
            groups.into_iter().partition(|(_, hosts)| have_no_failures(hosts));
        let successful: Vec<_> = successful.into_iter().flat_map(|(_, hosts)| hosts).collect();
        let changed = || successful.iter().map(|(_, c)| c.changed);
        let range = changed()
            .min()
            .zip(changed().max())
            .map(|(min, max)| format!("{min} to {max} changed"));
        groups = range.map(|range| (range, successful)).into_iter().chain(failed_groups).collect();
    }
    let label = |hosts: &[(&str, &Counts)]| {
        let names = format_hosts(&hosts.iter().map(|(host, _)| *host).collect::<Vec<_>>());
        if names.chars().count() > MAX_HOST_LIST_WIDTH {
            format!("{} hosts", hosts.len())
        } else {
            names
        }
    };
    let each_suffix = |hosts: &[(&str, &Counts)]| if hosts.len() > 1 { " each" } else { "" };
    let rows: Vec<(String, String)> = groups
        .iter()
        .map(|(counts_text, hosts)| (label(hosts), format!("{counts_text}{}", each_suffix(hosts))))
        .collect();
    let width = rows.iter().map(|(hosts, _)| hosts.chars().count()).max().unwrap_or(0);
    let mut out = String::new();
    for (hosts, counts_text) in rows {
        let _ = writeln!(out, "  {hosts:width$}  {counts_text}");
    }
    let sum = |f: fn(&Counts) -> usize| counts.iter().map(|(_, c)| f(c)).sum::<usize>();
    let (changed, failure_counts) = (
        sum(|c| c.changed),
        [(sum(|c| c.failed), "failed"), (sum(|c| c.unreachable), "unreachable")],
    );
    let hosts = counts.len();
    let failure_counts: Vec<String> = failure_counts
        .iter()
        .filter(|(n, _)| *n > 0)
        .map(|(n, status_label)| p.red(&format!("{n} {status_label}")))
        .collect();
    let verdict = match (failure_counts.is_empty(), changed) {
        (true, 0) => p.green("no changes"),
        (true, changed) => p.green(&format!("{changed} changed")),
        (false, changed) => format!("{changed} changed, {}", failure_counts.join(", ")),
    };
    let _ = write!(out, "{}, {verdict}, {:.1}s", pluralize(hosts, "host"), elapsed.as_secs_f64());
    out
}

/// Formats one host's counts, such as `5 ok (2 changed), 1 failed`, with failures in red.
fn format_counts(c: &Counts, p: Paint) -> String {
    let numbers = [
        (c.failed, "failed", true),
        (c.unreachable, "unreachable", true),
        (c.rescued, "rescued", false),
        (c.ignored, "ignored", false),
    ];
    let labels = numbers.iter().filter(|(n, ..)| *n > 0).map(|(n, status_label, is_failure)| {
        let text = format!("{n} {status_label}");
        if *is_failure { p.red(&text) } else { text }
    });
    let changed = if c.changed > 0 { format!(" ({} changed)", c.changed) } else { String::new() };
    [format!("{} ok{changed}", c.ok)].into_iter().chain(labels).collect::<Vec<_>>().join(", ")
}

/// Returns the failed items of a loop's result or, without a loop, the result itself if it failed.
fn failed_items(value: &Value) -> Vec<Value> {
    let results = value.get("results").and_then(Value::as_list).map(<[Value]>::to_vec);
    let results = results.unwrap_or_else(|| vec![value.clone()]);
    results.into_iter().filter(|v| v.get("failed").is_some_and(Value::truthy)).collect()
}

/// Appends a `note: failed for the item …` line for each failed loop item.
fn note_failed_items(out: &mut String, value: &Value) {
    for label in failed_items(value).iter().filter_map(|item| item.get("item")) {
        let _ = writeln!(out, "note: failed for the item {}", truncated_value(label, 60));
    }
}

/// Appends, for each failed item or result, the last ten lines of stdout and of stderr that its
/// message or the task's does not already contain.
fn append_last_output(out: &mut String, value: &Value, task_message: &str) {
    for item in failed_items(value) {
        if let Some(label) = item.get("item") {
            let _ = writeln!(
                out,
                "    item {}: {}",
                truncated_value(label, 60),
                item.get("msg").map(|m| truncated_value(m, 200)).unwrap_or_default()
            );
        }
        // A failed command's message may already contain its output.
        let message = escape_multiline(item.get("msg").and_then(Value::as_str).unwrap_or_default())
            .into_owned();
        for stream in ["stdout", "stderr"] {
            let Some(text) =
                item.get(stream).and_then(Value::as_str).filter(|t| !t.trim().is_empty())
            else {
                continue;
            };
            let text = escape_multiline(text);
            let last: Vec<&str> = text
                .split_terminator('\n')
                .filter(|line| line.trim().is_empty() || !message.contains(line))
                .collect();
            for line in &last[last.len().saturating_sub(10)..] {
                let line = format!("{stream} | {line}");
                if !task_message.contains(&line) {
                    let _ = writeln!(out, "    {line}");
                }
            }
        }
    }
}

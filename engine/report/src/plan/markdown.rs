//! Renders a plan as Markdown for a pull request comment. Hosts with the same changes are grouped,
//! and details are collapsed.

use super::outline::{Entry, Group, Outline, TaskLabel, TaskSummary};
use super::rolling_update::Rollout;
use super::text::summary;
use super::{outline, rolling_update};
use crate::alike::HOSTNAME_PLACEHOLDER;
use plan::{Plan, PlannedChange, PlannedTask, Row};
use protocol::change::Action;
use std::fmt::Write;
use terminal::legible::markdown::{code, fenced, within_html, words};

/// The first line of every rendered plan, used to find and replace an earlier comment.
pub const MARKER: &str = "<!-- engine plan -->";

/// The maximum number of waves listed per play.
const MAX_LISTED_WAVES: usize = 20;

/// Renders the plan in at most `max_bytes` bytes. Every host is named; details that do not fit are only
/// counted.
pub fn render(plan: &Plan, max_bytes: usize) -> String {
    let outline = Outline::of(plan);
    let all =
        outline.sections(|task_summary, task, row| render_task(&outline, task_summary, task, row));
    let mut head = format!("{MARKER}\n### {}\n", summary(plan));
    if let Some(left) = super::leftovers::told(&plan.left) {
        let _ = writeln!(head, "\n{}", words(&left));
    }
    if let Some((certain, causes)) = outline.certainty.summarize(format_task_label) {
        let _ = writeln!(head, "\n{certain}\n");
        for line in causes {
            let _ = writeln!(head, "- {line}");
        }
    }
    for warning in &plan.warnings {
        let _ = writeln!(head, "\n> {}", words(warning.lines().next().unwrap_or_default()));
    }
    for rollout in rolling_update::find_rollouts(plan) {
        let _ = writeln!(head, "\n**{}**. {}\n", words(&rollout.title()), words(&rollout.rule));
        let Rollout { waves, .. } = rollout;
        let more = waves.len().saturating_sub(MAX_LISTED_WAVES);
        for (number, hosts) in waves.iter().take(MAX_LISTED_WAVES).enumerate() {
            let _ = writeln!(head, "{}. {}", number + 1, words(hosts));
        }
        if more > 0 {
            let _ = writeln!(head, "\n… and {more} more of these");
        }
    }
    let body = |section| {
        outline::group_by_heading(all.entries_in(section))
            .iter()
            .enumerate()
            .map(|(at, (group, summaries))| render_group(at, *group, summaries))
            .collect()
    };
    let sections: Vec<Section> =
        all.sections.iter().map(|section| Section::new(&section.hosts, body(section))).collect();
    let placeholder_note = sections.iter().any(|section| {
        section.body.contains(HOSTNAME_PLACEHOLDER)
            || section.body.contains(&words(HOSTNAME_PLACEHOLDER))
    });
    let placeholder_note = placeholder_note
        .then(|| format!("\n{} stands for the name of each host\n", code(HOSTNAME_PLACEHOLDER)));
    let notes: String = placeholder_note
        .into_iter()
        .chain(outline.footnotes().map(|note| format!("\n{}\n", words(&note))))
        .collect();
    let tail = match all.unchanged_hosts.is_empty() {
        true => notes,
        false => {
            format!("{notes}\nNo changes: {}\n", words(&format_host_ranges(&all.unchanged_hosts)))
        }
    };
    // Reserve space for the headings, then fill the rest with details in order.
    let mut left = max_bytes.saturating_sub(
        head.len() + tail.len() + sections.iter().map(Section::min_bytes).sum::<usize>(),
    );
    // Failures and removals get space first, whichever section they are in.
    let mut reserve = |section: &Section| {
        let own = section.failure_and_removal_bytes().min(left);
        left -= own;
        own
    };
    let reserved: Vec<usize> = sections.iter().map(&mut reserve).collect();
    let mut out = head;
    for (section, reserved) in sections.iter().zip(reserved) {
        let body = section.body_within(left + reserved);
        left = (left + reserved).saturating_sub(body.len());
        let _ = write!(
            out,
            "\n<details><summary>{}</summary>\n\n{body}\n\n</details>\n",
            section.title
        );
    }
    out.push_str(&tail);
    out
}

struct Section {
    title: String,
    body: String,
}

/// The size of a section's markup, excluding its title and details.
const SECTION_MARKUP_BYTES: usize = "\n<details><summary></summary>\n\n\n\n</details>\n".len();
/// The maximum size of the note about omitted lines.
const MAX_OMISSION_NOTE_BYTES: usize = 60;

impl Section {
    fn new(hosts: &[&str], body: String) -> Section {
        let count =
            if hosts.len() > 1 { format!(" ({} hosts)", hosts.len()) } else { String::new() };
        Section {
            title: format!("<b>{}</b>{count}", within_html(&format_host_ranges(hosts))),
            body,
        }
    }

    /// Returns the bytes that the section takes even when all its details are left out.
    fn min_bytes(&self) -> usize {
        self.title.len() + SECTION_MARKUP_BYTES + MAX_OMISSION_NOTE_BYTES.min(self.body.len())
    }

    /// Returns the size in bytes of the section's failures and removals.
    fn failure_and_removal_bytes(&self) -> usize {
        split_into_resources(&self.body)
            .into_iter()
            .filter(|resource| fails_or_removes(resource))
            .map(str::len)
            .sum()
    }

    /// Returns the section's body cut to `left` bytes of whole resources, plus a note on how many
    /// are left out. Failures and removals are kept first.
    fn body_within(&self, left: usize) -> String {
        let budget = left + MAX_OMISSION_NOTE_BYTES.min(self.body.len());
        if self.body.len() <= budget {
            return self.body.trim_end().to_string();
        }
        let resources = split_into_resources(&self.body);
        let mut chosen = vec![false; resources.len()];
        let mut budget = budget.saturating_sub(MAX_OMISSION_NOTE_BYTES);
        for first in [true, false] {
            for (at, resource) in resources
                .iter()
                .enumerate()
                .filter(|(_, resource)| fails_or_removes(resource) == first)
            {
                let Some(left) = budget.checked_sub(resource.len()) else { break };
                (budget, chosen[at]) = (left, true);
            }
        }
        let count = chosen.iter().filter(|chosen| **chosen).count();
        let mut shown: String = resources
            .iter()
            .zip(&chosen)
            .filter(|(_, chosen)| **chosen)
            .map(|(resource, _)| *resource)
            .collect();
        let _ = write!(shown, "… and {} more, left out here", resources.len() - count);
        shown
    }
}

/// Returns true if a resource's Markdown reports a failure or a removal.
fn fails_or_removes(resource: &str) -> bool {
    resource.lines().any(|line| line.starts_with("- **remove** ") || line.starts_with("- **failed"))
}

/// Splits a body into one part per resource. A heading stays with the resource that follows it.
fn split_into_resources(body: &str) -> Vec<&str> {
    let (mut parts, mut start, mut at) = (Vec::new(), 0, 0);
    let (mut has_item, mut after_blank_line) = (false, false);
    for line in body.split_inclusive('\n') {
        // An item's continuation lines are indented.
        let is_item = line.starts_with("- ");
        if at > start && (is_item && has_item || after_blank_line) {
            parts.push(&body[start..at]);
            (start, has_item) = (at, false);
        }
        has_item |= is_item;
        after_blank_line = line == "\n";
        at += line.len();
    }
    parts.push(&body[start..]);
    parts
}

/// Renders a group of tasks (of a role, undeclared, or unknown for one reason) under its heading.
/// `at` is the group's index in its section.
fn render_group(at: usize, group: Group<'_>, summaries: &[&TaskSummary<'_>]) -> String {
    let mut heading = match group {
        Group::Play if at == 0 => String::new(),
        Group::Play => "**of no role**".to_owned(),
        Group::Role(role) => format!("**role {}**", words(role)),
        Group::Undeclared => "**No longer declared:**".to_owned(),
        Group::KnownAfterApply("", _) => "**Known after apply:**".to_owned(),
        Group::KnownAfterApply(why, None) => format!("**Known after apply:** {}", words(why)),
        Group::KnownAfterApply(why, Some(task)) => {
            format!("**Known after apply:** {} — {}", words(why), format_task_label(task))
        }
    };
    if matches!(group, Group::KnownAfterApply(..)) {
        return summaries.iter().fold(heading + "\n", |out, one| out + &one.rendered) + "\n";
    }
    let mut out = String::new();
    for one in summaries {
        if !heading.is_empty() {
            // A hard line break keeps the heading in the same paragraph, so truncation cannot
            // separate it from its resource.
            let _ = writeln!(out, "{}\\", std::mem::take(&mut heading));
        }
        let _ = writeln!(out, "{}\n{}", format_task_label(one.task), one.rendered);
    }
    out
}

/// Formats a task's name and `file:line` as Markdown.
fn format_task_label(task: TaskLabel<'_>) -> String {
    format!("{} ({})", words(task.name), code(task.place))
}

/// Renders a task's failure and changes on one host as Markdown list items.
fn render_task(
    outline: &Outline<'_>,
    task_summary: &TaskSummary<'_>,
    task: &PlannedTask,
    row: &Row,
) -> String {
    let mut out = String::new();
    let reason = row.reason.as_deref().unwrap_or_default();
    if row.failed || row.is_forgiven() && !reason.is_empty() {
        let what = if row.failed { "failed" } else { "failed, and the playbook goes on" };
        let _ = write!(out, "- **{what}** {}\n{}", words(&task.module), fenced("", reason));
    }
    if row.failed {
        return out;
    }
    // Unknown results have no task heading, so the task is appended to their first line.
    let mut suffix = if row.is_unknown() {
        format!(" — {}", format_task_label(task_summary.task))
    } else {
        String::new()
    };
    if row.is_unknown() && row.changes.is_empty() {
        let about = outline::split_reason(reason).0;
        let about = if about.is_empty() { String::new() } else { format!(" {}", code(about)) };
        let _ = writeln!(out, "- {}{about}{suffix}", words(&task.module));
    }
    for entry in outline::display_entries(&row.changes, false) {
        match entry {
            Entry::Change(change) => write_resource(&mut out, outline, change, row, &suffix),
            Entry::Packages(action, packages, needed) => {
                let names: Vec<String> = packages
                    .iter()
                    .map(|package| code(&outline::format_package(package)))
                    .collect();
                let needed = outline::dependency_note(packages.len(), needed)
                    .map(|needed| format!(", {needed}"))
                    .unwrap_or_default();
                let _ = writeln!(
                    out,
                    "- {}package {}{needed}{suffix}",
                    action_verb(action, row),
                    names.join(", ")
                );
            }
            Entry::More(rest) => drop(writeln!(out, "- {}", words(&rest))),
        }
        suffix.clear();
    }
    out
}

/// Returns the bold verb for an action, or an empty string if the row is known only after apply.
fn action_verb(action: Action, row: &Row) -> &'static str {
    match action {
        _ if row.is_unknown() => "",
        Action::Create => "**create** ",
        Action::Update => "**change** ",
        Action::Delete => "**remove** ",
        Action::Run => "**run** ",
    }
}

/// Appends one change as a Markdown list item with its attributes and diffs. `suffix` is text for the
/// end of its first line.
fn write_resource(
    out: &mut String,
    outline: &Outline<'_>,
    change: &PlannedChange,
    row: &Row,
    suffix: &str,
) {
    let (mut short, mut long, mut texts) = (Vec::new(), String::new(), String::new());
    for field in change.telling() {
        if let Some(text) = outline::changed_lines(field) {
            texts.push_str(&fenced("diff", &text));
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
            true => drop(writeln!(long, "  - {} {value}", words(&field.name))),
            false => short.push(format!("{} {value}", words(&field.name))),
        }
    }
    let script = outline::multiline_script(change).map(|script| fenced("", script));
    let name = if script.is_some() || change.name.is_empty() {
        String::new()
    } else {
        format!(" {}", code(&change.name))
    };
    let script = script.unwrap_or_default();
    let short = if short.is_empty() { String::new() } else { format!(": {}", short.join(", ")) };
    let caveat = change.doubt().map(|caveat| format!(" ({caveat})")).unwrap_or_default();
    let note =
        outline.footnote_mark(change).map(|note| format!(" {}", words(&note))).unwrap_or_default();
    let _ = write!(
        out,
        "- {}{}{name}{caveat}{note}{short}{suffix}\n{script}{texts}{long}",
        action_verb(change.action, row),
        words(&change.kind)
    );
}

/// Joins host names, collapsing consecutively numbered names into inventory ranges such as
/// `node[1:9]`.
pub(crate) fn format_host_ranges(hosts: &[&str]) -> String {
    let mut parts: Vec<String> = Vec::new();
    let mut rest = hosts;
    while let Some((first, more)) = rest.split_first() {
        let mut last = *first;
        let mut count = 1;
        for next in more {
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
                rest = more;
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

/// Returns `Some` if `next` is the name `one` with its last number increased by one and the same
/// zero padding.
fn is_successor(one: &str, next: &str) -> Option<()> {
    let (a, b) = (split_at_last_number(one)?, split_at_last_number(next)?);
    let (x, y): (u64, u64) = (a.1.parse().ok()?, b.1.parse().ok()?);
    let padded = a.1.len() == b.1.len() || !a.1.starts_with('0') && !b.1.starts_with('0');
    (a.0 == b.0 && a.2 == b.2 && x.checked_add(1) == Some(y) && padded).then_some(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use plan::event::{Changed, Status};
    use plan::{PlannedField, PlannedPlay};
    use protocol::value::Value;

    fn plan(hosts: &[String], diff: &str) -> Plan {
        let field = PlannedField {
            name: "content".into(),
            before: Value::Null,
            after: Value::Null,
            diff: Some(diff.into()),
            partial: None,
            seal: None,
        };
        let mode = PlannedField {
            name: "mode".into(),
            before: "0644".into(),
            after: "`x`".into(),
            diff: None,
            partial: None,
            seal: None,
        };
        let change = PlannedChange {
            action: Action::Update,
            kind: "file".into(),
            name: "/etc/x".into(),
            fields: vec![field, mode],
            needed: false,
            brought_by: None,
        };
        let row = Row {
            status: Status::Ok,
            changed: Changed::Yes,
            failed: false,
            reason: None,
            delegate: None,
            changes: vec![change],
        };
        let task = PlannedTask {
            name: "<b>Write*".into(),
            module: "copy".into(),
            place: "site.yaml:3".into(),
            path: "1/site.yaml:3".into(),
            handler: false,
            register: None,
            hosts: hosts.iter().map(|host| (host.clone(), row.clone())).collect(),
        };
        let unchanged_hosts = ["quiet".to_string()];
        let hosts = hosts.iter().chain(&unchanged_hosts).cloned().collect();
        Plan {
            plays: vec![PlannedPlay {
                name: "p".into(),
                hosts,
                tasks: vec![task],
                undeclared: false,
                wave: None,
            }],
            ..Plan::default()
        }
    }

    #[test]
    fn a_plan_for_a_comment() {
        let hosts = ["web1", "web2", "web3", "db"].map(String::from);
        insta::assert_snapshot!(render(&plan(&hosts, "@@ -1 +1 @@\n-a\n+```\n"), 65_000), @r"
        <!-- engine plan -->
        ### Plan: 5 hosts, 4 to change.

        <details><summary><b>web&#91;1:3&#93;, db</b> (4 hosts)</summary>

        &lt;b&gt;Write&#42; (`site.yaml:3`)
        - **change** file `/etc/x`: mode `0644` → `` `x` ``
          ````diff
          @@ -1 +1 @@
          -a
          +```
          ````

        </details>

        No changes: quiet
        ");
    }

    #[test]
    fn a_thousand_hosts_fit_into_a_comment_and_each_is_named() {
        let hosts: Vec<String> =
            (0..1000).map(|n| format!("host-{}.example.org", n * 7 % 1000)).collect();
        let text = render(&plan(&hosts, &format!("+{}\n", "x".repeat(1000)).repeat(70)), 65_000);
        assert!(text.len() <= 65_000, "{}", text.len());
        assert!(hosts.iter().all(|host| text.contains(host.as_str())));
        assert!(text.contains("… and 1 more, left out here"));
    }

    #[test]
    fn what_goes_or_fails_is_told_before_all_else() {
        let mut plan = plan(&["a".to_owned()], &format!("+{}\n", "x".repeat(1000)).repeat(20));
        let task = plan.plays[0].tasks[0].clone();
        let mut gone = task.clone();
        gone.hosts[0].changes[0] = PlannedChange {
            action: Action::Delete,
            fields: Vec::new(),
            ..gone.hosts[0].changes[0].clone()
        };
        plan.plays[0].tasks = [vec![task; 5], vec![gone]].concat();
        let text = render(&plan, 45_000);
        assert!(
            text.contains("- **remove** file `/etc/x`")
                && text.contains("… and 3 more, left out here")
                && text.len() <= 45_000,
            "{text}"
        );
    }

    #[test]
    fn names_that_count() {
        for (hosts, expected) in [
            (&["n08", "n09", "n10", "m"][..], "n[08:10], m"),
            (&["n1", "n2"], "n1, n2"),
            (&["a9b", "a10b", "a11b"], "a[9:11]b"),
            (&["n09", "n10", "n011"], "n09, n10, n011"),
            (&["x", "y", "z"], "x, y, z"),
        ] {
            assert_eq!(format_host_ranges(hosts), expected);
        }
    }
}

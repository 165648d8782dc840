//! The JSON data for the page's script. Hosts with the same rows are grouped, and rows and diffs
//! are deduplicated.

use super::timeline::TaskTimings;
use crate::plan::markdown::format_host_ranges;
use crate::plan::new_content::NewContent;
use crate::plan::order::Position;
use crate::plan::outline;
use crate::plan::outline::{Outline, Sections, TaskLabel};
use crate::plan::overview::Overview;
use crate::plan::text::format_hosts_abbreviated;
use indexmap::IndexSet;
use plan::{PlannedChange, PlannedField, PlannedResult, PlannedTask};
use protocol::change::Action;
use protocol::model::format1;
use protocol::value::Value;
use serde::{Serialize, Serializer};
use std::borrow::Cow;
use std::collections::HashMap;
use terminal::escape;

#[derive(Serialize)]
struct Data<'a> {
    #[serde(serialize_with = "serialize_escaped_list")]
    hosts: Vec<&'a str>,
    plays: Vec<Play<'a>>,
    tasks: Vec<Task<'a>>,
    rows: Vec<serde_json::Value>,
    /// The deduplicated diffs, which attributes refer to by index.
    #[serde(serialize_with = "serialize_escaped_list")]
    #[serde(rename = "texts")]
    diffs: Vec<Cow<'a, str>>,
    groups: Vec<Group>,
    /// The headings of the parts, if drift is listed separately.
    parts: Vec<&'static str>,
    unchanged: Option<String>,
    #[serde(serialize_with = "serialize_escaped_list")]
    warnings: Vec<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    timeline: Option<&'a TaskTimings>,
}

#[derive(Serialize)]
struct Play<'a> {
    #[serde(serialize_with = "serialize_escaped")]
    name: &'a str,
    hosts: usize,
    tasks: Vec<usize>,
}

/// A task. The keys are short to keep the page small: `n` name, `o` role, `m` module, `p` location,
/// `h` true for a handler.
#[derive(Serialize)]
struct Task<'a> {
    #[serde(serialize_with = "serialize_escaped")]
    #[serde(rename = "n")]
    name: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "o")]
    role: Option<Cow<'a, str>>,
    #[serde(serialize_with = "serialize_escaped")]
    #[serde(rename = "m")]
    module: &'a str,
    #[serde(serialize_with = "serialize_escaped")]
    #[serde(rename = "p")]
    location: &'a str,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "h")]
    is_handler: bool,
    /// True if the task removes resources that are no longer declared.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "u")]
    is_prune: bool,
}

#[derive(Serialize)]
struct Group {
    /// The index of its part.
    part: usize,
    title: String,
    hosts: Vec<usize>,
    rows: Vec<usize>,
}

/// A row. The keys are short to keep the page small: `t` task index, `a` action, `k` kind, `n`
/// name, `r` reason, `b` the task that makes it unknown, `x` true for a dependency, `w` delegate,
/// `f` fields.
#[derive(Serialize)]
struct Line<'a> {
    #[serde(rename = "t")]
    task_index: usize,
    #[serde(rename = "a")]
    action: &'static str,
    /// The action that a row known only after apply may take.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "c")]
    possible_action: Option<&'static str>,
    #[serde(serialize_with = "serialize_escaped")]
    #[serde(rename = "k")]
    kind: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "n")]
    name: Option<Cow<'a, str>>,
    /// The script, if the command has several lines.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "s")]
    script: Option<Cow<'a, str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "r")]
    reason: Option<Cow<'a, str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "b")]
    cause: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "x")]
    is_dependency: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "w")]
    delegate: Option<Cow<'a, str>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[serde(rename = "f")]
    attributes: Vec<Attribute<'a>>,
}

/// An attribute: `n` name, and either its values `b` before and `a` after, or `d` the index of its
/// diff.
#[derive(Serialize)]
struct Attribute<'a> {
    #[serde(serialize_with = "serialize_escaped")]
    #[serde(rename = "n")]
    name: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "b")]
    before: Option<Cow<'a, str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "a")]
    after: Option<Cow<'a, str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "d")]
    diff_index: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "new")]
    new_content: Option<ContentSummary>,
}

/// What the page needs to fold the content of a new file, or to refer to an earlier one.
#[derive(Serialize)]
struct ContentSummary {
    lines: usize,
    #[serde(rename = "long")]
    is_long: bool,
    #[serde(rename = "gaps")]
    has_gaps: bool,
}

/// Serialises a single-line string with control and invisible characters escaped, which the page
/// does not do itself.
fn serialize_escaped<S: Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&escape::escape_single_line(text))
}

/// Serialises a list of strings with control and invisible characters escaped, keeping line breaks.
fn serialize_escaped_list<S: Serializer, T: AsRef<str>>(
    texts: &[T],
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(texts.iter().map(|text| escape::escape_multiline(text.as_ref())))
}

/// Returns the data as JSON that is safe inside a `<script>` element: characters that could end the
/// element or a JavaScript line are escaped.
pub(crate) fn to_embedded_json(
    overview: &Overview<'_>,
    outline: &Outline<'_>,
    timeline: Option<&TaskTimings>,
) -> String {
    // Plain data with string keys always serialises.
    let json = serde_json::to_string(&build_data(overview, outline, timeline)).unwrap_or_default();
    let mut out = String::with_capacity(json.len() + json.len() / 16);
    for c in json.chars() {
        match c {
            '<' | '>' | '&' | '\u{2028}' | '\u{2029}' => {
                out.push_str(&format!("\\u{:04x}", u32::from(c)))
            }
            c => out.push(c),
        }
    }
    out
}

/// Builds the data for the page's script, with equal rows and diffs stored once and hosts grouped
/// by the rows that they share.
fn build_data<'a>(
    overview: &Overview<'a>,
    outline: &Outline<'a>,
    timeline: Option<&'a TaskTimings>,
) -> Data<'a> {
    let (plan, parts) = (overview.plan, overview.parts());
    let hosts: IndexSet<&str> = plan.hosts().into_iter().collect();
    let (mut plays, mut tasks) = (Vec::new(), Vec::new());
    let (mut rows, mut diffs) = (IndexSet::new(), IndexSet::new());
    let mut rows_by_host: HashMap<(&str, bool), Vec<(usize, Position)>> = HashMap::new();
    let mut delegates_by_row: HashMap<usize, &str> = HashMap::new();
    for (play_number, play) in plan.plays.iter().enumerate() {
        let first = tasks.len();
        for task in &play.tasks {
            let number = tasks.len();
            let TaskLabel { name, location } = outline.task_label(task);
            let role = task.role.as_deref().map(escape::escape_single_line);
            tasks.push(Task {
                name,
                role,
                module: &task.module,
                location,
                is_handler: task.handler,
                is_prune: play.undeclared,
            });
            for (host, row) in &task.hosts {
                let lines = build_rows(number, task, row, outline, &mut diffs);
                let position = Position::of((play_number, play), number - first, row);
                // The lines of the changes come last.
                let first_change = lines.len().saturating_sub(row.changes.len());
                for (index, line) in lines.into_iter().enumerate() {
                    let change = index.checked_sub(first_change).filter(|_| !row.failed);
                    let is_drift =
                        overview.document.is_drift(play_number, number - first, host, change);
                    let (at, _) =
                        rows.insert_full(serde_json::to_string(&line).unwrap_or_default());
                    delegates_by_row.extend(row.delegate.as_deref().map(|name| (at, name)));
                    rows_by_host.entry((host.as_str(), is_drift)).or_default().push((at, position));
                }
            }
        }
        plays.push(Play {
            name: &play.name,
            hosts: play.hosts.len(),
            tasks: (first..tasks.len()).collect(),
        });
    }
    let (mut groups, mut sections_by_part) = (Vec::new(), Vec::new());
    for (number, part) in parts.iter().enumerate() {
        let host_rows = hosts.iter().map(|host| {
            (*host, rows_by_host.remove(&(*host, part.is_drift())).unwrap_or_default())
        });
        let part_sections = Sections::of(host_rows, |row| delegates_by_row.get(row).copied());
        groups.extend(part_sections.sections.iter().map(|section| Group {
            part: number,
            title: outline::format_machines(
                escape::escape_single_line(&format_hosts_abbreviated(&section.hosts)).into_owned(),
                section.delegate,
            ),
            rows: part_sections.entries_in(section).into_iter().copied().collect(),
            hosts: section.hosts.iter().filter_map(|host| hosts.get_index_of(host)).collect(),
        }));
        sections_by_part.push(part_sections);
    }
    let unchanged_hosts =
        overview.exclude_hosts_with_undeclared(outline::unchanged_in_all(sections_by_part.iter()));
    Data {
        groups,
        parts: parts.iter().filter_map(|part| part.heading).collect(),
        hosts: hosts.iter().copied().collect(),
        plays,
        tasks,
        rows: rows.iter().filter_map(|line| serde_json::from_str(line).ok()).collect(),
        diffs: diffs.into_iter().collect(),
        unchanged: Some(
            escape::escape_single_line(&format_host_ranges(&unchanged_hosts)).into_owned(),
        )
        .filter(|names| !names.is_empty()),
        warnings: plan.warnings.iter().map(String::as_str).collect(),
        timeline,
    }
}

/// Converts a task's planned result on one host into rows of the page: one per change, and one for
/// a failure or for an unknown result without changes. Adds their diffs to `diffs`.
fn build_rows<'a>(
    task_number: usize,
    task: &'a PlannedTask,
    row: &'a PlannedResult,
    outline: &Outline<'a>,
    diffs: &mut IndexSet<Cow<'a, str>>,
) -> Vec<Line<'a>> {
    let why = row.reason.as_deref().unwrap_or_default();
    let reason = || Some(escape::escape_multiline(why)).filter(|why| !why.is_empty());
    let cause = || {
        outline.certainty.cause_of(outline.task_label(task), row).map(|cause| {
            escape::escape_single_line(&format!("{} ({})", cause.name, cause.location)).into_owned()
        })
    };
    let delegate = || row.delegate.as_deref().map(escape::escape_single_line);
    let row_without_changes = |a| Line {
        task_index: task_number,
        action: a,
        possible_action: None,
        kind: &task.module,
        name: None,
        script: None,
        reason: reason(),
        cause: cause(),
        is_dependency: false,
        delegate: delegate(),
        attributes: Vec::new(),
    };
    if row.failed {
        return vec![row_without_changes("failed")];
    }
    // Changes made before the failure are listed below it.
    let tolerated_failure =
        (row.is_tolerated_failure() && row.reason.is_some()).then(|| row_without_changes("failed"));
    if row.is_unknown() && row.changes.is_empty() {
        return vec![row_without_changes("unknown")];
    }
    let mut change_line = |change: &'a PlannedChange| Line {
        task_index: task_number,
        action: if outline::is_uncertain(row, change) {
            "unknown"
        } else {
            action_name(change.action)
        },
        possible_action: (outline::is_uncertain(row, change) && change.action != Action::Run)
            .then(|| action_name(change.action)),
        kind: &change.kind,
        name: Some(escape::escape_single_line(
            outline::multiline_script(change).map_or(&change.name, |_| ""),
        ))
        .filter(|name| !name.is_empty()),
        script: outline::multiline_script(change).map(escape::escape_multiline),
        reason: reason().or_else(|| change.uncertainty_note().map(Cow::Borrowed)),
        cause: cause(),
        is_dependency: change.needed,
        delegate: delegate(),
        attributes: change
            .notable_fields()
            .map(|field| build_attribute(change, field, diffs))
            .collect(),
    };
    tolerated_failure.into_iter().chain(row.changes.iter().map(&mut change_line)).collect()
}

/// Converts a changed field for the page: its values before and after, or the index of its diff,
/// which is added to `diffs`.
fn build_attribute<'a>(
    change: &PlannedChange,
    field: &'a PlannedField,
    diffs: &mut IndexSet<Cow<'a, str>>,
) -> Attribute<'a> {
    let value =
        |value: &'a Value| (!matches!(value, Value::Null)).then(|| escape::escape_value(value));
    match outline::field_diff(field) {
        Some(diff) => Attribute {
            name: &field.name,
            before: None,
            after: None,
            diff_index: Some(diffs.insert_full(diff).0),
            new_content: NewContent::of(change, field).map(|content| ContentSummary {
                lines: content.line_count(),
                is_long: content.is_long(),
                has_gaps: content.has_gaps(),
            }),
        },
        None => {
            let before =
                if format1::is_unknown(&field.before) { None } else { value(&field.before) };
            Attribute {
                name: &field.name,
                before,
                after: value(&field.after),
                diff_index: None,
                new_content: None,
            }
        }
    }
}

fn action_name(action: Action) -> &'static str {
    match action {
        Action::Create => "create",
        Action::Update => "update",
        Action::Delete => "delete",
        Action::Run => "run",
    }
}

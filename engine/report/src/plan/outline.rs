//! The format-independent structure of a rendered plan. Hosts that share a change are grouped,
//! and changes are listed in order under their role and task. Adjacent results that are known only
//! after apply share their reason.

mod sharing;
mod trees;

use super::certainty::Certainty;
use super::order::{self, Position};
use super::overview::{Overview, Part, PartContent};
use super::rendered::Rendered;
use host::files::content::desired::{AS_DECLARED, is_displayed_digest};
use indexmap::{IndexMap, IndexSet};
use plan::causes::Cause;
use plan::unified_diff::unified;
use plan::unreported::GIVEN_FIELD;
use plan::{Plan, PlannedChange, PlannedField, PlannedResult, PlannedTask};
use protocol::change::{Action, PartialContent};
use protocol::kind::Kind;
use protocol::model::format1::{is_unknown, read_gap};
use protocol::model::text::Gap;
use protocol::value::Value;
use protocol::withheld::NOT_SHOWN;
use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};
use std::hash::Hash;
use terminal::escape::escape_single_line;
use trees::LargeTrees;

/// If a task changes more resources than this on a host, as when unpacking an archive, its list of
/// new resources is truncated.
const TRUNCATE_ABOVE: usize = 200;
/// The number of new resources shown in a truncated list.
const SHOWN_WHEN_TRUNCATED: usize = 20;
/// Longer values get their own line.
pub(crate) const MAX_INLINE_CHARS: usize = 60;

/// A task's rendered result on one host. Summaries are equal if they render the same.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct TaskSummary<'a> {
    /// The heading it appears under.
    pub(crate) group: Group<'a>,
    /// The task.
    pub(crate) task: TaskLabel<'a>,
    /// The machine that changes, if the task is delegated.
    pub(crate) delegate: Option<&'a str>,
    /// True if the task failed on the host.
    pub(crate) failed: bool,
    /// Set if the result is known only after apply.
    pub(crate) unknown: Option<Reason<'a>>,
    /// The rendered changes.
    pub(crate) rendered: Rendered,
    /// True if the text lists one value for each host, as `‹a|b›`.
    pub(crate) has_alternatives: bool,
}

/// Why a result is known only after apply.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Reason<'a> {
    /// May be empty.
    pub(crate) text: String,
    /// The earlier task that causes it.
    pub(crate) cause: Option<TaskLabel<'a>>,
}

/// A task's name and location, for display.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct TaskLabel<'a> {
    /// The task's name, without its role.
    pub(crate) name: &'a str,
    /// The shortened `file:line`.
    pub(crate) location: &'a str,
}

impl<'a> TaskLabel<'a> {
    /// Returns a task's name without its role, and its location with the prefix `directory`
    /// removed.
    pub(crate) fn of(task: &'a PlannedTask, directory: &str) -> TaskLabel<'a> {
        TaskLabel {
            name: task.own_name(),
            location: task.place.strip_prefix(directory).unwrap_or(&task.place),
        }
    }
}

/// The heading that tasks are grouped under.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Group<'a> {
    /// Tasks directly in the play.
    Play,
    /// Tasks of a role.
    Role(&'a str),
    /// Resources that the project no longer declares.
    Undeclared,
}

/// A set of hosts, and entries that exactly these hosts share.
#[derive(Clone)]
pub(crate) struct Section<'a> {
    pub(crate) hosts: Vec<&'a str>,
    /// The machine that the entries change, if the hosts delegate them.
    pub(crate) delegate: Option<&'a str>,
    /// The index of each entry, and its position on the first host.
    pub(crate) entries: Vec<(usize, Position)>,
}

/// Names the machines that change: the formatted `hosts`, or else their delegate.
pub(crate) fn format_machines(hosts: String, delegate: Option<&str>) -> String {
    match delegate {
        Some(delegate) => format!("{} (delegated from {hosts})", escape_single_line(delegate)),
        None => hosts,
    }
}

/// The deduplicated entries of all hosts, grouped into sections.
pub(crate) struct Sections<'a, T> {
    pub(crate) unique_entries: IndexSet<T>,
    pub(crate) sections: Vec<Section<'a>>,
    /// Hosts with nothing to report.
    pub(crate) unchanged_hosts: Vec<&'a str>,
}

impl<'a, T: Hash + Eq> Sections<'a, T> {
    /// Groups the entries of hosts into sections, for each set of hosts that shares entries and each
    /// delegate. Hosts without entries go to `unchanged_hosts`.
    pub(crate) fn of(
        hosts: impl IntoIterator<Item = (&'a str, Vec<(T, Position)>)>,
        delegate_of: impl Fn(&T) -> Option<&'a str>,
    ) -> Sections<'a, T> {
        let (mut unique_entries, mut unchanged_hosts) = (IndexSet::new(), Vec::new());
        let mut hosts_by_entry: IndexMap<(usize, usize), (Position, Vec<&str>)> = IndexMap::new();
        for (host, entries) in hosts {
            if entries.is_empty() {
                unchanged_hosts.push(host);
            }
            // An entry that occurs twice on a host is listed twice.
            let mut occurrence_counts: HashMap<usize, usize> = HashMap::new();
            for (entry, position) in entries {
                let (number, _) = unique_entries.insert_full(entry);
                let occurrence = occurrence_counts.entry(number).or_default();
                let (_, sharing_hosts) =
                    hosts_by_entry.entry((number, *occurrence)).or_insert((position, Vec::new()));
                sharing_hosts.push(host);
                *occurrence += 1;
            }
        }
        let mut sections: IndexMap<Vec<&str>, Vec<(usize, Position)>> = IndexMap::new();
        for ((number, _), (position, hosts)) in hosts_by_entry {
            sections.entry(hosts).or_default().push((number, position));
        }
        let sections = sections
            .into_iter()
            .map(|(hosts, entries)| Section { hosts, delegate: None, entries })
            .collect();
        let all =
            Sections { unique_entries, sections, unchanged_hosts }.split_by_delegate(delegate_of);
        Sections { sections: order::interleave(all.sections), ..all }
    }

    /// Moves the entries of each delegate to sections of their own.
    fn split_by_delegate(mut self, delegate_of: impl Fn(&T) -> Option<&'a str>) -> Self {
        for Section { hosts, entries, .. } in std::mem::take(&mut self.sections) {
            let mut by_delegate: IndexMap<Option<&str>, Vec<(usize, Position)>> = IndexMap::new();
            for (index, position) in entries {
                by_delegate
                    .entry(delegate_of(&self.unique_entries[index]))
                    .or_default()
                    .push((index, position));
            }
            self.sections.extend(by_delegate.into_iter().map(|(delegate, entries)| Section {
                hosts: hosts.clone(),
                delegate,
                entries,
            }));
        }
        let delegates: IndexSet<&str> =
            self.sections.iter().filter_map(|section| section.delegate).collect();
        self.unchanged_hosts.retain(|host| !delegates.contains(host));
        self
    }

    /// Returns the entries of a section, in order.
    pub(crate) fn entries_in(&self, section: &Section<'_>) -> Vec<&T> {
        section
            .entries
            .iter()
            .filter_map(|(number, _)| self.unique_entries.get_index(*number))
            .collect()
    }
}

/// A part of a report, and its task summaries.
pub(crate) type RenderedPart<'a> = (Part, Sections<'a, TaskSummary<'a>>);

/// A plan, with the plan-wide data needed to render it.
pub(crate) struct Outline<'a> {
    plan: &'a Plan,
    /// The prefix to strip from task locations.
    directory: &'a str,
    pub(crate) certainty: Certainty<'a>,
}

impl<'a> Outline<'a> {
    /// Prepares a plan for rendering, with task locations relative to the project directory.
    pub(crate) fn of(plan: &'a Plan, causes: &BTreeSet<Cause>) -> Outline<'a> {
        Outline::with_prefix(plan, causes, common_directory(plan))
    }

    /// Prepares a plan for rendering with task locations unshortened, since its entries may come
    /// from several projects.
    pub(crate) fn for_several_projects(plan: &'a Plan) -> Outline<'a> {
        Outline::with_prefix(plan, &BTreeSet::new(), "")
    }

    fn with_prefix(plan: &'a Plan, causes: &BTreeSet<Cause>, directory: &'a str) -> Outline<'a> {
        Outline { plan, directory, certainty: Certainty::of(plan, causes, directory) }
    }

    /// Returns a task's name and short `file:line`, for display.
    pub(crate) fn task_label(&self, task: &'a PlannedTask) -> TaskLabel<'a> {
        TaskLabel::of(task, self.directory)
    }

    /// Summarises each task that has something to report on each host, and groups the hosts that
    /// share summaries, separately for each part of the report. `render` renders the changes of one
    /// task on one host, in pieces that hosts can share one by one. Also returns the hosts that
    /// have nothing to report in any part.
    pub(crate) fn render_parts(
        &self,
        overview: &Overview<'_>,
        render: impl Fn(&TaskSummary<'a>, &PlannedTask, &PlannedResult) -> Vec<Rendered>,
    ) -> (Vec<RenderedPart<'a>>, Vec<&'a str>) {
        let mut parts = Vec::new();
        let routine = (overview.routine_count() > 0).then_some(Part::ROUTINE);
        for part in overview.parts().into_iter().chain(routine) {
            let summarize =
                |host: &'a str| (host, self.summarize_host(host, overview, part, &render));
            let hosts = self.plan.hosts().into_iter().map(summarize);
            let sections = Sections::of(sharing::generalize(hosts), |summary| summary.delegate);
            parts.push((part, sections));
        }
        let unchanged = unchanged_in_all(parts.iter().map(|(_, sections)| sections));
        (parts, unchanged)
    }

    /// Renders a host's task results that belong in one part of the report, each with its heading.
    fn summarize_host(
        &self,
        host: &str,
        overview: &Overview<'_>,
        part: Part,
        render: &impl Fn(&TaskSummary<'a>, &PlannedTask, &PlannedResult) -> Vec<Rendered>,
    ) -> Vec<(TaskSummary<'a>, Position)> {
        let mut summaries = Vec::new();
        for (number, play) in self.plan.plays.iter().enumerate() {
            for (at, task) in play.tasks.iter().enumerate() {
                let Some(row) = task.hosts.get(host) else { continue };
                if !(row.is_reportable() || row.is_tolerated_failure() && row.reason.is_some()) {
                    continue;
                }
                let selected = match (part.content, overview.document.is_routine(task, host)) {
                    (PartContent::Routine, true) => Some(Cow::Borrowed(row)),
                    (PartContent::Routine, false) | (_, true) => None,
                    _ => {
                        overview.document.filter_by_drift((number, at, host), row, part.is_drift())
                    }
                };
                let Some(selected) = selected else { continue };
                let label = self.task_label(task);
                let group = match (play.undeclared, task.role.as_deref()) {
                    (true, _) => Group::Undeclared,
                    (false, Some(role)) => Group::Role(role),
                    (false, None) => Group::Play,
                };
                let summary = TaskSummary {
                    group,
                    task: label,
                    delegate: row.delegate.as_deref(),
                    failed: row.failed,
                    unknown: row.is_unknown().then(|| Reason {
                        text: row.reason.clone().unwrap_or_default(),
                        cause: self.certainty.cause_of(label, row),
                    }),
                    rendered: Rendered::default(),
                    has_alternatives: false,
                };
                let position = Position::of((number, play), at, row);
                let pieces = render(&summary, task, &selected).into_iter();
                summaries.extend(
                    pieces.map(|rendered| (TaskSummary { rendered, ..summary.clone() }, position)),
                );
            }
        }
        summaries
    }
}

/// Returns the hosts that have nothing to report in any of the parts.
pub(crate) fn unchanged_in_all<'s, 'a: 's, T: 's>(
    parts: impl Iterator<Item = &'s Sections<'a, T>>,
) -> Vec<&'a str> {
    let hosts =
        parts.map(|part| part.unchanged_hosts.iter().copied().collect::<IndexSet<&'a str>>());
    hosts
        .reduce(|common, part_hosts| &common & &part_hosts)
        .unwrap_or_default()
        .into_iter()
        .collect()
}

/// Returns the directory common to all task locations, which is the project's, if they are
/// absolute. Relative locations are already short.
fn common_directory(plan: &Plan) -> &str {
    let places = || plan.plays.iter().flat_map(|play| &play.tasks).map(|task| task.place.as_str());
    if places().any(|location| !location.starts_with('/')) {
        return "";
    }
    // For a role's file, use the directory above `roles`, even if the plan contains no other files.
    let project_directory = |location| -> &str {
        let location: &str = location;
        &location[..location.find("/roles/").or_else(|| location.rfind('/')).map_or(0, |at| at + 1)]
    };
    let common = places().map(project_directory).reduce(|prefix, directory| {
        let common_len = prefix.bytes().zip(directory.bytes()).take_while(|(a, b)| a == b).count();
        &prefix[..prefix.as_bytes()[..common_len]
            .iter()
            .rposition(|byte| *byte == b'/')
            .map_or(0, |at| at + 1)]
    });
    common.filter(|directory| directory.len() > 1).unwrap_or_default()
}

/// One entry in the list of a task's changes on a host.
pub(crate) enum Entry<'a> {
    /// A resource.
    Change(&'a PlannedChange),
    /// Packages that are installed or change version together, and the number of additional
    /// dependencies.
    Packages(Action, Vec<&'a PlannedChange>, usize),
    /// A count of the omitted resources by kind.
    More(String),
}

/// Arranges a task's changes on a host for display, with packages merged into one entry per action.
/// Unless `show_all` is set, dependencies (`needed`), the contents of large trees and very long lists
/// of new resources are only counted.
pub(crate) fn display_entries(changes: &[PlannedChange], show_all: bool) -> Vec<Entry<'_>> {
    let mut entries: Vec<Entry<'_>> = Vec::new();
    let trees = if show_all { LargeTrees::default() } else { LargeTrees::of(changes) };
    let changes: Vec<&PlannedChange> = changes.iter().filter(|it| !trees.contains(it)).collect();
    let is_long = changes.len() > TRUNCATE_ABOVE;
    // Always show removals, updates and text content. A digest does not count as text.
    let is_digest = |field: &PlannedField| {
        matches!(field.before, Value::Null) && field.after.as_str().is_some_and(is_displayed_digest)
    };
    let is_text =
        |field: &PlannedField| changed_lines(Action::Create, field).is_some() && !is_digest(field);
    let is_truncatable = |change: &PlannedChange| {
        change.action == Action::Create && !change.fields.iter().any(is_text)
    };
    let (mut shown_creations, mut omitted_by_kind) = (0, IndexMap::<&str, usize>::new());
    for change in changes {
        if is_package_version_change(change) {
            let existing_index = entries.iter().position(
                |entry| matches!(entry, Entry::Packages(action, ..) if *action == change.action),
            );
            let at = existing_index.unwrap_or(entries.len());
            if existing_index.is_none() {
                entries.push(Entry::Packages(change.action, Vec::new(), 0));
            }
            match &mut entries[at] {
                Entry::Packages(_, _, dependency_count) if change.needed && !show_all => {
                    *dependency_count += 1
                }
                Entry::Packages(_, packages, _) => packages.push(change),
                Entry::Change(_) | Entry::More(_) => {}
            }
        } else if !show_all
            && is_long
            && is_truncatable(change)
            && shown_creations >= SHOWN_WHEN_TRUNCATED
        {
            *omitted_by_kind.entry(&change.kind).or_default() += 1;
        } else {
            shown_creations += usize::from(is_truncatable(change));
            entries.push(Entry::Change(change));
            entries.extend(trees.describe_contents(change).map(Entry::More));
        }
    }
    if !omitted_by_kind.is_empty() {
        let kinds: Vec<String> =
            omitted_by_kind.iter().map(|(kind, count)| format!("+{count} {kind}")).collect();
        entries.push(Entry::More(format!(
            "… and {} more: {}",
            omitted_by_kind.values().sum::<usize>(),
            kinds.join(", ")
        )));
    }
    entries
}

/// Returns true if a change may not happen. Every report gives such a change the same mark.
pub(crate) fn is_uncertain(row: &PlannedResult, change: &PlannedChange) -> bool {
    row.is_unknown() || change.uncertainty_note().is_some()
}

/// Replaces each run of removed lines that are all hidden with one line that counts them.
fn fold_hidden_lines(diff: &str) -> String {
    let lines: Vec<&str> = diff.split_inclusive('\n').collect();
    let is_hidden =
        |line: &str| line.strip_prefix('-').and_then(|it| read_gap(it.trim_end())).is_some();
    let fold = |run: &[&str]| match run {
        [line, _, _, ..] => format!("{} × {} lines\n", line.trim_end(), run.len()),
        _ => run.concat(),
    };
    lines.chunk_by(|a, b| a == b && is_hidden(a)).map(fold).collect()
}

/// Returns true if the change only installs a package or changes its version. Removals get their
/// own entries.
fn is_package_version_change(change: &PlannedChange) -> bool {
    let version = || matches!(change.fields.as_slice(), [field] if field.name == "version");
    change.resource_kind() == Kind::Package
        && matches!(change.action, Action::Create | Action::Update)
        && version()
}

/// Returns true if a field's diff needs the field's name above it. A task that the plan cannot
/// simulate may have several multi-line arguments.
pub(crate) fn is_argument_diff(change: &PlannedChange, field: &PlannedField) -> bool {
    let is_input = change.kind == plan::review::MISSING_ROLE_KIND
        || field.name == plan::review::TEMPLATE_FIELD;
    (change.action == Action::Run || is_input) && field.diff.is_some()
}

/// Returns the script of a `Run` change if it has several lines. No other name is rendered on
/// multiple lines.
pub(crate) fn multiline_script(change: &PlannedChange) -> Option<&str> {
    Some(change.name.as_str())
        .filter(|name| change.action == Action::Run && name.trim_end().contains('\n'))
}

/// Returns true for a program's digests if its versions are shown instead.
pub(crate) fn is_replaced_by_versions(change: &PlannedChange, field: &PlannedField) -> bool {
    field.name == "content"
        && field.after.as_str().is_some_and(is_displayed_digest)
        && change.fields.iter().any(|other| other.name == "version" && other.before != other.after)
}

/// Returns the verb with which reports name an action.
pub(crate) fn verb(action: Action) -> &'static str {
    match action {
        Action::Create => "create",
        Action::Update => "change",
        Action::Delete => "remove",
        Action::Run => "run",
    }
}

/// Formats a package with its version.
pub(crate) fn format_package(change: &PlannedChange) -> String {
    let Some(PlannedField { before, after, .. }) = change.fields.first() else {
        return change.name.clone();
    };
    match change.action {
        Action::Update => format!("{} {before} -> {after}", change.name),
        _ => format!("{} {after}", change.name),
    }
}

/// Returns `with N dependencies` for a package entry, or `None` if it has none.
pub(crate) fn dependency_note(dependency_count: usize) -> Option<String> {
    (dependency_count > 0).then(|| {
        format!(
            "with {dependency_count} {}",
            if dependency_count > 1 { "dependencies" } else { "dependency" }
        )
    })
}

/// Formats a field as (before, after). The first is `Some` only for an update with a known old
/// value; for a deletion, the second is the old value.
pub(crate) fn format_values(action: Action, field: &PlannedField) -> (Option<String>, String) {
    let format_value = |value: &Value| match value {
        Value::Null => "(none)".to_owned(),
        value if value.as_str() == Some("") => "(empty)".to_owned(),
        // Use playbook syntax rather than Python's.
        Value::Bool(_) | Value::List(_) | Value::Map(_) => value.to_json().to_string(),
        value => value.to_string(),
    };
    match action {
        // `engine diff` does not know the current state, so show only the declared value.
        Action::Delete | Action::Update
            if matches!(field.before, Value::Null)
                && (action == Action::Delete || ["state", GIVEN_FIELD].contains(&&*field.name)) =>
        {
            (None, format_value(&field.after))
        }
        Action::Delete => (None, format_value(&field.before)),
        _ if field.after.as_str().and_then(read_gap) == Some(Gap::Withheld) => {
            (None, NOT_SHOWN.to_owned())
        }
        Action::Update if !is_unknown(&field.before) => {
            (Some(format_value(&field.before)), format_value(&field.after))
        }
        _ => (None, format_value(&field.after)),
    }
}

/// Removes the carriage returns from a diff whose old and new lines all end in CRLF. Any other
/// carriage return stays visible, because it may be the change.
fn without_common_crlf(diff: &str) -> Cow<'_, str> {
    let lines = || diff.split_terminator('\n').filter(|line| !line.starts_with('@'));
    // The marker for a missing final newline follows a line without any ending.
    let with_next = lines().zip(lines().skip(1).chain([""]));
    let mut ended = with_next.filter(|(line, next)| {
        !line.starts_with('\\') && (!next.starts_with('\\') || line.ends_with('\r'))
    });
    let has_crlf =
        |sign: char| lines().any(|line| line.starts_with([' ', sign]) && line.ends_with('\r'));
    if ended.all(|(line, next)| line.ends_with('\r') && !next.starts_with('\\'))
        && has_crlf('-')
        && has_crlf('+')
    {
        diff.replace("\r\n", "\n").into()
    } else {
        diff.into()
    }
}

/// Returns the unified diff of a multi-line string attribute, or of a long list or dictionary
/// rendered as YAML under the attribute's name.
pub(crate) fn field_diff(field: &PlannedField) -> Option<Cow<'_, str>> {
    if let Some(diff) = &field.diff {
        return Some(without_common_crlf(diff));
    }
    let is_structure = |value: &Value| matches!(value, Value::Map(_) | Value::List(_));
    let is_long =
        |value: &Value| is_structure(value) && value.to_string().chars().count() > MAX_INLINE_CHARS;
    let yaml = |value: &Value| match value {
        Value::Null => Some(String::new()),
        value if is_structure(value) => {
            serde_yaml::to_string(&serde_json::json!({&field.name: value.to_json()})).ok()
        }
        _ => None,
    };
    let before = if is_unknown(&field.before) { &Value::Null } else { &field.before };
    if !is_long(before) && !is_long(&field.after) {
        return None;
    }
    // If the rendered YAML is identical, fall back to showing the values.
    Some(unified(&yaml(before)?, &yaml(&field.after)?))
        .filter(|diff| !diff.is_empty())
        .map(Cow::Owned)
}

/// Returns a field's diff, or a file's `content`, as `+` and `-` lines. Content that is added or
/// removed entirely has no hunk header. Returns `None` if the field should be shown as plain
/// values.
pub(crate) fn changed_lines(action: Action, field: &PlannedField) -> Option<String> {
    if let Some(diff) = field_diff(field) {
        let (header, lines) = diff.split_once('\n').unwrap_or(("", &diff));
        let is_whole =
            header.starts_with("@@ -0,0 ") || field.diff.is_none() && header.ends_with(" +0,0 @@");
        return Some(fold_hidden_lines(if is_whole { lines } else { &diff }));
    }
    let line = |sign: char, value: &Value| match value {
        Value::Str(text) if !text.is_empty() => Some(format!("{sign}{text}\n")),
        Value::Null => Some(String::new()),
        _ => None,
    };
    // Changes to lines of unknown content are described in words instead.
    let is_partial = field.partial == Some(PartialContent::Lines);
    if field.name != "content"
        || is_partial
        || is_unknown(&field.after)
        || matches!(field.after.as_str(), Some(AS_DECLARED | NOT_SHOWN | plan::HIDDEN_CHANGE))
    {
        return None;
    }
    // `no_log` also hides the missing old content of a new file.
    let has_old_content = action != Action::Create && !is_unknown(&field.before);
    let before = if has_old_content { line('-', &field.before)? } else { String::new() };
    Some(before + &line('+', &field.after)?).filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests;

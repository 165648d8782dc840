//! The list that gives each change of a pull request comment one visible line.

use super::head::truncate_line;
use super::{action_verb, fit};
use crate::plan::outline::{self, Outline, format_machines};
use crate::plan::overview::Overview;
use crate::plan::unreported::has_many_routine;
use crate::similar_messages::replace_host_name;
use indexmap::{IndexMap, IndexSet};
use plan::PlannedTask;
use plan::review::Scope;
use plan::{HostResult, PlannedChange, PlannedField, PlannedResult};
use protocol::change::Action;
use protocol::model::format1::read_text;
use protocol::model::text::Gap;
use protocol::value::Value;
use terminal::escape::markdown::{code, escape_inline};
use terminal::plural::pluralize;

/// A longer list would bury what follows it.
const MAX_LINES: usize = 40;
/// Longer commands are cut.
const MAX_NAME_CHARS: usize = 120;
/// The room for changed arguments. Those that do not fit are only in the details.
const MAX_ARGUMENT_CHARS: usize = 100;

/// What hosts must have in common to share a line.
#[derive(PartialEq, Eq, Hash)]
struct Key<'a> {
    /// The line, with a placeholder for the host's name.
    text: String,
    delegate: Option<&'a str>,
    is_drift: bool,
    assumption: Option<&'a str>,
}

struct Line<'a> {
    /// The line on the first host.
    text: String,
    hosts: IndexSet<&'a str>,
    affects_service: bool,
}

/// Lists the changes in the order of their tasks, except for the destructive ones. The commands of
/// every apply come last.
pub(super) fn render<'a>(
    overview: &Overview<'a>,
    outline: &Outline<'a>,
    max_bytes: usize,
) -> String {
    let mut lines: IndexMap<Key<'a>, Line<'a>> = IndexMap::new();
    let is_routine =
        |result: &HostResult<'_>| overview.document.is_routine(result.task, result.host);
    let (mut routine, new): (Vec<_>, Vec<_>) =
        overview.plan.results().into_iter().partition(is_routine);
    let folded_count = if has_many_routine(overview) { overview.routine_count() } else { 0 };
    routine.retain(|_| folded_count == 0);
    for HostResult { play_index, task_index, task, host, row, .. } in new.into_iter().chain(routine)
    {
        if row.failed || !row.is_reportable() {
            continue;
        }
        let mut add = |number: Option<usize>, text: String, general: String, affects_service| {
            let is_drift = overview.document.is_drift(play_index, task_index, host, number);
            let assumption = overview.document.assumptions.get(&play_index).map(String::as_str);
            let key =
                Key { text: general, delegate: row.delegate.as_deref(), is_drift, assumption };
            let new = || Line { text, hosts: IndexSet::new(), affects_service };
            lines.entry(key).or_insert_with(new).hosts.insert(host);
        };
        let task_name = outline.task_label(task).name;
        if row.changes.is_empty() && row.is_unknown() {
            let text = format!("**may run** {}", escape_inline(&truncate_line(task_name)));
            add(None, text.clone(), text, false);
        }
        for (number, change) in row.changes.iter().enumerate() {
            if !overview.is_destructive(play_index, row, change) && !change.needed {
                let name = if change.name.is_empty() { task_name } else { &change.name };
                let suffix = describe_context(overview, task, change, row);
                let text = describe(change, name, row, str::to_owned) + &suffix;
                let without_host =
                    |text: &str| replace_host_name(text, host).unwrap_or_else(|| text.to_owned());
                let general = describe(change, name, row, without_host) + &suffix;
                add(Some(number), text, general, change.resource_kind().is_service());
            }
        }
    }
    let total = lines.len();
    // Restarts come last in a run, but must not be the lines that are left out.
    let mut room = MAX_LINES.saturating_sub(lines.values().filter(|it| it.affects_service).count());
    lines.retain(|_, line| {
        let is_kept = line.affects_service || room > 0;
        room -= usize::from(is_kept && !line.affects_service);
        is_kept
    });
    let mut last_assumption = None;
    let item = |(key, line): (&Key<'a>, &Line<'_>)| {
        let is_placeholder =
            |host: &&str| overview.document.placeholder_hosts.iter().any(|it| it == host);
        let hosts = if key.assumption.is_some() && line.hosts.iter().all(is_placeholder) {
            String::new()
        } else {
            let hosts = overview.describe_hosts(line.hosts.iter().copied().collect(), true);
            format!(" on {}", escape_inline(&format_machines(hosts, key.delegate)))
        };
        let heading = key.assumption.filter(|it| last_assumption.replace(*it) != Some(*it));
        let heading =
            heading.map(|label| format!("\nEvaluated {}:\n\n", super::format_message(label)));
        let text = if line.hosts.len() > 1 { &key.text } else { &line.text };
        let drift = if key.is_drift { ", as drift" } else { "" };
        format!("{}- {text}{hosts}{drift}\n", heading.unwrap_or_default())
    };
    let mut items: Vec<String> = lines.iter().map(item).collect();
    items.extend(
        (total > items.len()).then(|| format!("- … and {} more below\n", total - items.len())),
    );
    items.extend(
        (folded_count > 0)
            .then(|| format!("- {} of every apply\n", pluralize(folded_count, "command"))),
    );
    fit::join_items(&items, max_bytes)
}

/// Returns what a reviewer must know to see that a change may never happen: its unknown condition,
/// and the playbook of a command if the project has others, since it may be one for emergencies.
fn describe_context(
    overview: &Overview<'_>,
    task: &PlannedTask,
    change: &PlannedChange,
    row: &PlannedResult,
) -> String {
    let Some(review) = &overview.document.review else { return String::new() };
    let mut text = String::new();
    let file = task.place.rsplit_once(':').map_or("", |(file, _)| file);
    let is_one_of_several = |scope: &Scope| {
        scope.playbook_count > 1 && scope.playbooks.iter().any(|it| file.ends_with(it.as_str()))
    };
    if change.action == Action::Run && !task.handler && review.scopes.iter().any(is_one_of_several)
    {
        text += &format!(" of {}", code(file));
    }
    let when = change.fields.iter().find(|it| it.name == "when" && it.before == Value::Null);
    if let Some(condition) = when.and_then(|it| it.after.as_str()).filter(|_| row.is_unknown()) {
        text += &format!(" (if {})", code(&truncate_line(condition)));
    }
    text
}

/// Describes a change, with its name and values converted by `convert`.
fn describe(
    change: &PlannedChange,
    name: &str,
    row: &PlannedResult,
    convert: impl Fn(&str) -> String,
) -> String {
    let name = convert(name);
    let is_uncertain = outline::is_uncertain(row, change);
    let may = if is_uncertain { "may " } else { "" };
    let field = |name: &str| change.fields.iter().find(|field| field.name == name);
    let state = field("state").filter(|_| change.action != Action::Create);
    let verb = match state.and_then(|state| state.after.as_str()) {
        Some("restarted") => format!("**{may}restart** "),
        Some("reloaded") => format!("**{may}reload** "),
        Some("started") => format!("**{may}start** "),
        Some("stopped") => format!("**{may}stop** "),
        _ if change.action == Action::Run => format!("**{may}run** "),
        _ => action_verb(change.action, is_uncertain),
    };
    let mut shown: String =
        name.trim().lines().next().unwrap_or_default().chars().take(MAX_NAME_CHARS).collect();
    shown.extend((shown.len() < name.trim().len()).then_some('…'));
    let mut line = format!("{verb}{} {}", escape_inline(&change.kind), code(&shown));
    let transition = |field: &PlannedField| {
        let (before, after) = outline::format_values(change.action, field);
        let before = before.map(|before| format!("{} → ", code(&truncate_line(&convert(&before)))));
        before.unwrap_or_default() + &code(&truncate_line(&convert(&after)))
    };
    if let Some(version) = field("version").filter(|field| field.diff.is_none()) {
        return format!("{line} {}", transition(version));
    }
    let is_plain = |value: &Value| {
        value
            .as_str()
            .is_none_or(|text| !text.contains('\n') && !read_text(text).has(Gap::Withheld))
    };
    let is_listed = |field: &&PlannedField| {
        matches!(change.action, Action::Update | Action::Run)
            && field.diff.is_none()
            && field.before != Value::Null
            && is_plain(&field.before)
            && is_plain(&field.after)
    };
    let is_in_verb = |field: &&PlannedField| {
        field.name == "state" && verb != action_verb(change.action, is_uncertain)
    };
    let fields = || change.notable_fields().filter(|field| !is_in_verb(field));
    let (mut arguments, mut room) = (Vec::new(), MAX_ARGUMENT_CHARS);
    for field in fields().filter(is_listed) {
        let text = format!("{} {}", escape_inline(&field.name), transition(field));
        if let Some(rest) = room.checked_sub(text.chars().count()) {
            arguments.push(text);
            room = rest;
        }
    }
    if !arguments.is_empty() {
        let more = if arguments.len() < fields().count() { ", …" } else { "" };
        line += &format!(" ({}{more})", arguments.join(", "));
    }
    line
}

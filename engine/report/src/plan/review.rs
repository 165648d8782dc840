//! The lists that a diff adds to a report, independent of the format.

use super::text::format_hosts_abbreviated;
use indexmap::{IndexMap, IndexSet};
use plan::review::{
    ChangedFile, Entry, FileStatus, HostChange, HostChangeKind, Problem, Review, Scope,
    SettingChange, VariableChange,
};
use protocol::change::Field;
use protocol::value::Value;
use terminal::plural::pluralize;

/// The number of tasks or causes that an item names. The others are counted.
const MAX_NAMES: usize = 3;
const MAX_GROUP_NAMES: usize = 10;
/// The number of changed lines that are shown of a variable. The others are in git's diff.
const MAX_VARIABLE_LINES: usize = 20;
const MAX_OLD_PROBLEMS: usize = 5;
/// The number of files with the same reason that are named.
const MAX_FILES_PER_ITEM: usize = 10;

/// Where a list belongs in a report.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Prominence {
    /// Before everything else.
    Leading,
    Normal,
    /// At the end, collapsed if possible.
    Footnote,
}

/// A part of an item. None is escaped.
pub(crate) enum Span {
    /// Fixed words and punctuation.
    Fixed(&'static str),
    /// Prose, which may quote names in backticks.
    Message(String),
    /// A name or value.
    Code(String),
}

/// A line of a list, with optional preformatted lines below it.
#[derive(Default)]
pub(crate) struct Item {
    pub(crate) spans: Vec<Span>,
    pub(crate) details: Vec<String>,
}

impl Item {
    pub(super) fn of(spans: impl IntoIterator<Item = Span>) -> Item {
        Item { spans: spans.into_iter().collect(), details: Vec::new() }
    }

    /// Joins the spans, escaped by `message` and `code`.
    pub(crate) fn line(
        &self,
        message: impl Fn(&str) -> String,
        code: impl Fn(&str) -> String,
    ) -> String {
        let render = |span: &Span| match span {
            Span::Fixed(text) => (*text).to_owned(),
            Span::Message(text) => message(text),
            Span::Code(text) => code(text),
        };
        self.spans.iter().map(render).collect()
    }

    fn push_names(&mut self, names: &[String], max_names: usize, span: fn(String) -> Span) {
        for (index, name) in names.iter().take(max_names).enumerate() {
            self.spans.extend((index > 0).then_some(Span::Fixed(", ")));
            self.spans.push(span(name.clone()));
        }
        if names.len() > max_names {
            let rest = format!("and {} more", names.len() - max_names);
            self.spans.extend([Span::Fixed(" "), Span::Message(rest)]);
        }
    }
}

/// A titled list that is not empty.
pub(crate) struct List {
    pub(crate) id: &'static str,
    pub(crate) title: &'static str,
    pub(crate) prominence: Prominence,
    pub(crate) items: Vec<Item>,
}

/// Returns the lists in the order in which they are shown.
pub(crate) fn lists(review: &Review) -> Vec<List> {
    use Prominence::{Footnote, Leading, Normal};
    let with_status = |status| review.files.iter().filter(move |file| file.status == status);
    let lists = [
        (
            "mistakes",
            "New mistakes",
            Leading,
            review.new_problems.iter().map(new_problem_item).collect(),
        ),
        (
            "undeployed",
            "Not planned or deployed, although the change affects it",
            Leading,
            review.undeployed.iter().map(entry_item).collect(),
        ),
        (
            "conditional-removals",
            "No longer declared, where its condition held",
            Normal,
            review.conditional_removals.iter().map(entry_item).collect(),
        ),
        (
            "variables",
            "Changed variables whose effects cannot be shown in full",
            Normal,
            review.variables.iter().map(variable_item).collect(),
        ),
        (
            "inventory",
            "Changes to the inventory",
            Normal,
            review.hosts.iter().map(|change| host_item(change, review.scopes.len() > 1)).collect(),
        ),
        (
            "removed-commands",
            "No longer run",
            Normal,
            review.removed_commands.iter().map(entry_item).collect(),
        ),
        (
            "settings",
            "Changes to how tasks run",
            Normal,
            review.settings.iter().map(setting_item).collect(),
        ),
        (
            "unevaluated",
            "Files not evaluated",
            Footnote,
            items_by_reason(with_status(FileStatus::NotEvaluated)),
        ),
        (
            "partly-evaluated",
            "Files that may have more effects",
            Footnote,
            items_by_reason(
                with_status(FileStatus::HasEffects).filter(|file| file.is_incomplete()),
            ),
        ),
        ("causes", "Causes of unknowns", Footnote, cause_items(review)),
        (
            "old-mistakes",
            "Mistakes that the base revision has too",
            Footnote,
            old_problem_items(&review.old_problems),
        ),
    ];
    let lists = lists.map(|(id, title, prominence, items)| List { id, title, prominence, items });
    lists.into_iter().filter(|list| !list.items.is_empty()).collect()
}

/// Returns what the title counts besides the changes to resources.
pub(crate) fn title_counts(review: &Review) -> Vec<String> {
    let (unevaluated, partial): (Vec<_>, Vec<_>) =
        review.unevaluated_files().partition(|file| file.status == FileStatus::NotEvaluated);
    let hosts = |kind| {
        let changes = review.hosts.iter().filter(|change| change.kind == kind);
        changes.flat_map(|change| &change.hosts).collect::<IndexSet<_>>().len()
    };
    let left_out = review.undeployed.iter().flat_map(|entry| &entry.hosts).map(String::as_str);
    let left_out = Vec::from_iter(left_out.collect::<IndexSet<_>>());
    let not_deployed = format!(" not deployed on {}", format_hosts_abbreviated(&left_out));
    let variables: IndexSet<&String> = review.variables.iter().map(|it| &it.name).collect();
    let counts = [
        (review.new_problems.len(), "new mistake", ""),
        (hosts(HostChangeKind::Added), "host", " added"),
        (hosts(HostChangeKind::Removed), "host", " removed"),
        (hosts(HostChangeKind::Regrouped), "host", " regrouped"),
        (review.removed_commands.len(), "command", " no longer run"),
        (review.conditional_removals.len(), "conditional resource", " no longer declared"),
        (review.settings.len(), "setting", " changed"),
        (variables.len(), "variable", " changed"),
        (review.undeployed.len(), "change", &not_deployed),
        (unevaluated.len(), "file", " not evaluated"),
        (partial.len(), "file", " partly evaluated"),
    ];
    let counts = counts.into_iter().filter(|(count, ..)| *count > 0);
    counts.map(|(count, noun, suffix)| pluralize(count, noun) + suffix).collect()
}

/// Returns the labels and values of what the diff chose to evaluate.
pub(crate) fn scope_details(review: &Review) -> Vec<(&'static str, String)> {
    let mut details = Vec::new();
    let directories: IndexSet<&String> =
        review.scopes.iter().map(|scope| &scope.directory).collect();
    let (shown, unaffected): (Vec<&Scope>, Vec<&Scope>) = review.scopes.iter().partition(|scope| {
        let is_affected =
            |other: &Scope| other.directory == scope.directory && !other.playbooks.is_empty();
        directories.len() == 1 || review.scopes.iter().any(is_affected)
    });
    for scopes in shown.chunk_by(|a, b| a.directory == b.directory && a.playbooks == b.playbooks) {
        let scope = scopes[0];
        if !scope.directory.is_empty() {
            details.push(("Directory", scope.directory.clone()));
        }
        let inventories: Vec<String> =
            scopes.iter().map(|scope| scope.inventory.join(", ")).collect();
        let inventory = inventories.join("; ");
        details.push((
            "Inventory",
            if inventory.is_empty() { "none found".into() } else { inventory },
        ));
        let count = format!("{} of {} affected", scope.playbooks.len(), scope.playbook_count);
        let mut item = Item::of([Span::Message(count)]);
        item.spans.extend((!scope.playbooks.is_empty()).then_some(Span::Fixed(": ")));
        item.push_names(&scope.playbooks, MAX_NAMES, Span::Code);
        details.push(("Playbooks", item.line(str::to_owned, str::to_owned)));
    }
    let unaffected: IndexSet<String> = unaffected
        .iter()
        .map(|scope| if scope.directory.is_empty() { ".".into() } else { scope.directory.clone() })
        .collect();
    if !unaffected.is_empty() {
        let mut item = Item::default();
        item.push_names(&Vec::from_iter(unaffected), MAX_NAMES, Span::Code);
        details.push(("Unaffected directories", item.line(str::to_owned, str::to_owned)));
    }
    details
}

fn host_item(change: &HostChange, names_inventory: bool) -> Item {
    let mut item = Item::of([hosts_span(&change.hosts)]);
    if names_inventory {
        let inventory = Span::Code(change.inventory.clone());
        item.spans.extend([Span::Fixed(" ("), inventory, Span::Fixed(")")]);
    }
    item.spans.extend([Span::Fixed(": "), Span::Fixed(change.kind.participle())]);
    for (words, groups) in
        [("; now in ", &change.joined_groups), ("; no longer in ", &change.left_groups)]
    {
        item.spans.extend((!groups.is_empty()).then_some(Span::Fixed(words)));
        item.push_names(groups, MAX_GROUP_NAMES, Span::Code);
    }
    if change.kind == HostChangeKind::Removed {
        item.spans.push(Span::Fixed("; whatever was deployed stays in place"));
    }
    item
}

fn problem_item(problem: &Problem) -> Item {
    let mut item = Item::default();
    if !problem.place.is_empty() {
        item.spans.extend([Span::Code(problem.place.clone()), Span::Fixed(": ")]);
    }
    item.spans.push(Span::Message(problem.summary.clone()));
    item
}

fn new_problem_item(problem: &Problem) -> Item {
    let source = Some(problem.source_line.trim().to_owned()).filter(|line| !line.is_empty());
    let hints = problem.hints.iter().map(|hint| format!("hint: {hint}"));
    Item { details: source.into_iter().chain(hints).collect(), ..problem_item(problem) }
}

fn old_problem_items(problems: &[Problem]) -> Vec<Item> {
    let mut items: Vec<Item> = problems.iter().take(MAX_OLD_PROBLEMS).map(problem_item).collect();
    if problems.len() > items.len() {
        let rest =
            format!("and {} more, which `--format json` lists", problems.len() - items.len());
        items.push(Item::of([Span::Message(rest)]));
    }
    items
}

fn hosts_span(hosts: &[String]) -> Span {
    Span::Message(format_hosts_abbreviated(&hosts.iter().map(String::as_str).collect::<Vec<_>>()))
}

fn transition_item(name: &str, values: [&Option<String>; 2], hosts: &[String]) -> Item {
    let [before, after] =
        values.map(|value| value.clone().map_or(Span::Fixed("(not set)"), Span::Code));
    Item::of([
        Span::Code(name.to_owned()),
        Span::Fixed(" from "),
        before,
        Span::Fixed(" to "),
        after,
        Span::Fixed(" on "),
        hosts_span(hosts),
    ])
}

fn entry_item(entry: &Entry) -> Item {
    let mut lines = entry.description.lines().map(str::to_owned);
    let mut item = Item::of([
        Span::Code(lines.next().unwrap_or_default()),
        Span::Fixed(" on "),
        hosts_span(&entry.hosts),
    ]);
    if let Some(condition) = &entry.condition {
        item.spans.extend([Span::Fixed(": "), Span::Message(condition.clone())]);
    }
    Item { details: lines.collect(), ..item }
}

/// A definition of several lines is shown as a diff.
fn variable_item(VariableChange { name, before, after, hosts }: &VariableChange) -> Item {
    let [old, new] = [before, after].map(|text| Value::str(text.as_deref().unwrap_or_default()));
    let field = Field { name: name.clone(), before: old, after: new, partial: None };
    let Some(diff) = plan::field_diff(&field) else {
        return transition_item(name, [before, after], hosts);
    };
    let changed = diff.lines().filter(|line| line.starts_with(['+', '-']));
    let item = Item::of([Span::Code(name.clone()), Span::Fixed(" on "), hosts_span(hosts)]);
    Item { details: changed.take(MAX_VARIABLE_LINES).map(str::to_owned).collect(), ..item }
}

fn setting_item(setting: &SettingChange) -> Item {
    let mut item =
        transition_item(&setting.name, [&setting.before, &setting.after], &setting.hosts);
    item.spans.extend((!setting.subjects.is_empty()).then_some(Span::Fixed(": ")));
    item.push_names(&setting.subjects, MAX_NAMES, Span::Message);
    item
}

fn items_by_reason<'a>(files: impl Iterator<Item = &'a ChangedFile>) -> Vec<Item> {
    let mut paths: IndexMap<&Option<String>, Vec<String>> = IndexMap::new();
    files.for_each(|file| paths.entry(&file.reason).or_default().push(file.path.clone()));
    let item = |(reason, paths): (&Option<String>, Vec<String>)| {
        let mut item = Item::default();
        item.push_names(&paths, MAX_FILES_PER_ITEM, Span::Code);
        if let Some(reason) = reason {
            item.spans.extend([Span::Fixed(": "), Span::Message(reason.clone())]);
        }
        item
    };
    paths.into_iter().map(item).collect()
}

fn cause_items(review: &Review) -> Vec<Item> {
    let mut items = Vec::new();
    for cause in &review.causes {
        let mut item = Item::default();
        item.push_names(&cause.inputs, MAX_NAMES, Span::Message);
        if !cause.playbooks.is_empty() {
            item.spans.push(Span::Fixed(" (needed by "));
            item.push_names(&cause.playbooks, MAX_NAMES, Span::Code);
            item.spans.push(Span::Fixed(")"));
        }
        item.spans.extend([Span::Fixed(": "), Span::Message(cause.remedy.clone())]);
        items.push(item);
    }
    items
}

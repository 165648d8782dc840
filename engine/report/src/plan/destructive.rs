//! Collects the changes that remove or replace resources, with their sizes.

use super::outline::{Outline, TaskLabel};
use super::overview::Overview;
use crate::similar_messages::replace_host_name;
use indexmap::{IndexMap, IndexSet};
use plan::{HostResult, PlannedChange};
use protocol::change::Action;
use protocol::kind::Kind;
use protocol::protection::{Destruction, FILE_COUNT_FIELD, MIN_FILE_COUNT_FIELD};
use std::collections::HashSet;

/// Entries with more resources than this are counted, and listed last so that they do not bury the
/// others.
const LONG_ENTRY_NAMES: usize = 10;

/// Resources of one kind that a task destroys on the same hosts.
pub(crate) struct DestructiveChange<'a> {
    pub(crate) action: DestructiveAction<'a>,
    pub(crate) names: Vec<String>,
    /// The home directory that is removed with a user.
    pub(crate) home: Option<String>,
    /// The size of the directory, such as `with 300 files`.
    pub(crate) size: Option<String>,
    pub(crate) hosts: Vec<&'a str>,
}

impl DestructiveChange<'_> {
    /// Returns the kind of resource, with their number if there are many: `45 × file`.
    pub(crate) fn counted_kind(&self) -> String {
        match self.names.len() {
            count if count > LONG_ENTRY_NAMES => format!("{count} × {}", self.action.kind),
            _ => self.action.kind.to_owned(),
        }
    }

    /// Splits a long list of paths into their common directory, with a trailing slash, and the
    /// names relative to it. The directory is empty if the list is short or the paths share only
    /// `/`.
    pub(crate) fn relative_names(&self) -> (&str, Vec<&str>) {
        let first = self.names.first().filter(|_| self.names.len() > LONG_ENTRY_NAMES);
        let first = first.map_or("", String::as_str);
        let mut directories = first.rmatch_indices('/').map(|(at, _)| &first[..=at]);
        let contains_all = |directory: &&str| {
            directory.starts_with('/')
                && directory.len() > 1
                && self
                    .names
                    .iter()
                    .all(|name| name.starts_with(*directory) && name.len() > directory.len())
        };
        let directory = directories.find(contains_all).unwrap_or_default();
        (directory, self.names.iter().map(|name| &name[directory.len()..]).collect())
    }
}

/// What a task does to a kind of resource.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct DestructiveAction<'a> {
    pub(crate) task: TaskLabel<'a>,
    pub(crate) kind: &'a str,
    pub(crate) delegate: Option<&'a str>,
    pub(crate) is_drift: bool,
    destruction: Destruction,
    is_unknown: bool,
}

impl DestructiveAction<'_> {
    /// Returns `remove` or `replace`, with `may` if that is known only after apply.
    pub(crate) fn verb(&self) -> String {
        format!("{}{}", if self.is_unknown { "may " } else { "" }, self.destruction.verb())
    }

    /// Like `verb`, with the plan as its subject: `removes` or `may remove`.
    pub(crate) fn third_person_verb(&self) -> String {
        self.verb() + if self.is_unknown { "" } else { "s" }
    }
}

/// One resource on all hosts that destroy it.
struct Resource<'a> {
    /// The change on the first host.
    change: &'a PlannedChange,
    hosts: IndexSet<&'a str>,
    /// The smallest and largest number of files on a host.
    file_count_range: (i64, i64),
    is_count_incomplete: bool,
}

impl<'a> Resource<'a> {
    fn new(change: &'a PlannedChange) -> Resource<'a> {
        Resource {
            change,
            hosts: IndexSet::new(),
            file_count_range: (i64::MAX, 0),
            is_count_incomplete: false,
        }
    }

    /// Adds a host that destroys the resource, and updates the range of file counts.
    fn add(&mut self, host: &'a str, change: &PlannedChange) {
        let count = |name: &str| change.fields.iter().find(|f| f.name == name)?.before.as_int();
        let files = count(FILE_COUNT_FIELD).or_else(|| count(MIN_FILE_COUNT_FIELD)).unwrap_or(0);
        self.file_count_range =
            (self.file_count_range.0.min(files), self.file_count_range.1.max(files));
        self.is_count_incomplete |= count(MIN_FILE_COUNT_FIELD).is_some();
        self.hosts.insert(host);
    }

    fn describe_size(&self) -> Option<String> {
        let suffix = if self.is_count_incomplete { " or more" } else { "" };
        match self.file_count_range {
            (_, 0) => None,
            (1, 1) => Some(format!("with 1 file{suffix}")),
            (min, max) if min == max => Some(format!("with {max} files{suffix}")),
            (min, max) => Some(format!("with {min} to {max} files{suffix}")),
        }
    }
}

/// Returns a plan's destructive changes, each once for all hosts.
pub(crate) fn collect<'a>(
    overview: &Overview<'a>,
    outline: &Outline<'a>,
) -> Vec<DestructiveChange<'a>> {
    let mut resources: IndexMap<(DestructiveAction<'a>, String, Option<String>), Resource<'a>> =
        IndexMap::new();
    let is_link = |change: &PlannedChange| change.resource_kind() == Kind::Link;
    let mut new_links = HashSet::new();
    for HostResult { host, row, .. } in overview.plan.results() {
        let links = row.changes.iter().filter(|it| it.action == Action::Create && is_link(it));
        new_links.extend(links.map(|link| (row.machine(host), &link.name)));
    }
    for HostResult { play_index, task_index, task, host, row, .. } in overview.plan.results() {
        for (number, change) in row.changes.iter().enumerate().filter(|_| !row.failed) {
            let is_listed = overview.is_destructive(play_index, row, change);
            let Some(destruction) = change.destruction().filter(|_| is_listed) else { continue };
            // Removing a link and creating it again only changes its target.
            if is_link(change)
                && change.action == Action::Delete
                && new_links.contains(&(row.machine(host), &change.name))
            {
                continue;
            }
            let action = DestructiveAction {
                task: outline.task_label(task),
                kind: &change.kind,
                delegate: row.delegate.as_deref(),
                is_drift: overview.document.is_drift(play_index, task_index, host, Some(number)),
                destruction,
                is_unknown: row.is_unknown() || change.brought_by.is_some(),
            };
            let generalize =
                |text: &str| replace_host_name(text, host).unwrap_or_else(|| text.into());
            let key = (action, generalize(&change.name), change.removed_home().map(generalize));
            resources.entry(key).or_insert_with(|| Resource::new(change)).add(host, change);
        }
    }
    let mut entries: Vec<DestructiveChange<'a>> = Vec::new();
    let mut positions: IndexMap<(DestructiveAction<'a>, Vec<&'a str>), usize> = IndexMap::new();
    for ((action, name, home), resource) in resources {
        let (size, Resource { change, hosts, .. }) = (resource.describe_size(), resource);
        let (name, home) = if hosts.len() > 1 {
            (name, home)
        } else {
            (change.name.clone(), change.removed_home().map(str::to_owned))
        };
        let hosts: Vec<&str> = hosts.into_iter().collect();
        // Resources without details share an entry.
        let position = if size.is_none() && home.is_none() {
            *positions.entry((action, hosts.clone())).or_insert(entries.len())
        } else {
            entries.len()
        };
        match entries.get_mut(position) {
            Some(entry) => entry.names.push(name),
            None => {
                entries.push(DestructiveChange { action, names: vec![name], home, size, hosts })
            }
        }
    }
    entries.sort_by_key(|entry| entry.names.len() > LONG_ENTRY_NAMES);
    entries
}

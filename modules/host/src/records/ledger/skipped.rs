//! The tasks that a run did not evaluate on a host. The run proves nothing about their resources,
//! so these are never pruned.
//!
//! A task has no stable identity: it may have been renamed or moved since it was recorded. Any
//! resemblance therefore counts as a match.

use super::model::digest;
use protocol::wildcard::matches;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The tasks that a run did not evaluate on one host.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct SkippedTasks {
    tasks: BTreeSet<SkippedTask>,
    /// Loops that skipped only some items, by `file:line`, with the digests of those items.
    loops: BTreeMap<String, (SkippedTask, BTreeSet<String>)>,
    /// The files and roles that skipped includes name; an empty string if the name is a template.
    includes: BTreeSet<String>,
    /// The paths of the skipped task files that include nothing themselves.
    #[serde(default)]
    leaf_files: BTreeSet<String>,
    /// The digests of the names of the items in `loops`; `None` for an item without a name.
    #[serde(default)]
    item_keys: BTreeMap<String, BTreeSet<Option<String>>>,
    /// The files of which at least one task has run.
    visited_files: BTreeSet<String>,
}

/// A task as written in the playbook. In `name` and `target`, `*` replaces templates.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SkippedTask {
    /// The task's name, or its module if it has none.
    pub name: String,
    /// False if `name` is the module.
    pub is_named: bool,
    /// `file:line`.
    pub place: String,
    /// The module that the host would run, if that is known.
    pub module: Option<String>,
    /// The `path`, `dest` or `name` argument.
    pub target: Option<String>,
}

/// The ledger's record of a task.
pub(super) struct RecordedTask<'a> {
    pub(super) name: &'a str,
    pub(super) role: Option<&'a str>,
    pub(super) location: &'a str,
    pub(super) module: Option<&'a str>,
    pub(super) resource_names: Vec<&'a str>,
}

/// Returns the file of a `file:line` location.
pub(super) fn file_of(location: &str) -> &str {
    location.rsplit_once(':').map_or(location, |(file, _)| file)
}

impl SkippedTask {
    /// Returns true if this may be the recorded task, judging by its name, location or target.
    fn may_match(&self, recorded: &RecordedTask<'_>) -> bool {
        // A recorded name starts with the task's role, whereas an unrendered name does not.
        let in_role = recorded.role.map(|role| format!("{role} : {}", self.name));
        let names = || std::iter::once(&self.name).chain(&in_role);
        let is_same_file = file_of(&self.place) == file_of(recorded.location);
        let is_same_module = self
            .module
            .as_deref()
            .zip(recorded.module)
            .is_none_or(|(skipped_module, recorded_module)| skipped_module == recorded_module);
        let is_same_name =
            names().any(|name| name == recorded.name) && (self.is_named || is_same_file);
        let fits_template = || {
            self.name.contains('*')
                && is_same_file
                && names().any(|name| matches(name, recorded.name))
        };
        let has_target = || {
            self.target
                .iter()
                .any(|target| recorded.resource_names.iter().any(|name| matches(target, name)))
        };
        let has_path = self.target.as_ref().is_some_and(|target| target.contains('/'));
        is_same_name
            || is_same_module && (self.place == recorded.location || fits_template())
            || (is_same_module || has_path) && has_target()
    }
}

impl SkippedTasks {
    /// Adds a task that was not evaluated.
    pub fn add(&mut self, task: SkippedTask) {
        self.tasks.insert(task);
    }

    /// Adds an item that the loop of `task` has skipped.
    pub fn add_item(&mut self, task: SkippedTask, item: &str) {
        self.loops
            .entry(task.place.clone())
            .or_insert_with(|| (task, BTreeSet::new()))
            .1
            .insert(digest(item));
    }

    /// Adds the name of an item that the loop at `location` has skipped.
    #[doc(hidden)]
    pub fn add_item_key(&mut self, location: &str, key: Option<String>) {
        self.item_keys.entry(location.to_owned()).or_default().insert(key);
    }

    /// Returns true if only the recorded task's own loop has skipped items, and all have other names.
    pub(super) fn rules_out_item(&self, recorded: &RecordedTask<'_>, key: Option<&String>) -> bool {
        key.is_some()
            && self.loops.values().filter(|(task, _)| task.may_match(recorded)).all(|(task, _)| {
                task.name == recorded.name
                    && self
                        .item_keys
                        .get(&task.place)
                        .is_some_and(|keys| !keys.contains(&None) && !keys.contains(&key.cloned()))
            })
    }

    /// Adds an include that was not evaluated. `target` is the file or role that it names, unless
    /// that is a template.
    pub fn add_include(&mut self, target: Option<&str>) {
        self.includes.insert(target.unwrap_or_default().to_owned());
    }

    /// Adds a task file that was not included, and that cannot lead to another role.
    #[doc(hidden)]
    pub fn add_leaf_file(&mut self, path: String) {
        self.leaf_files.insert(path);
    }

    /// Records that the task at `location` (`file:line`) has run.
    pub fn record_task_run(&mut self, location: &str) {
        if !self.visited_files.contains(file_of(location)) {
            self.visited_files.insert(file_of(location).to_owned());
        }
    }

    /// Returns true if the task that was recorded with this name and `file:line` may be among the
    /// skipped ones.
    pub fn may_contain_task(&self, name: &str, location: &str) -> bool {
        let role = protocol::wire::released::role_in_name(name);
        self.may_contain(&RecordedTask {
            name,
            role,
            location,
            module: None,
            resource_names: Vec::new(),
        })
    }

    pub(super) fn may_contain(&self, recorded: &RecordedTask<'_>) -> bool {
        let file = file_of(recorded.location);
        // An include may be skipped although another include has run the same file or role.
        let matches_target = |target: &String| {
            let is_role = recorded.role.is_some_and(|role| {
                role.rsplit(['.', '/']).next() == target.rsplit(['.', '/']).next()
            });
            !target.is_empty()
                && (is_role
                    || std::path::Path::new(file).file_name()
                        == std::path::Path::new(target).file_name())
        };
        let may_be_included = !self.includes.is_empty()
            && (!self.visited_files.contains(file) || self.includes.iter().any(matches_target));
        // The file may have been renamed within its role.
        let may_be_leaf = |path: &String| {
            let role = recorded.role.and_then(|role| role.rsplit(['.', '/']).next());
            let is_same_role =
                role.is_none_or(|role| path.split(['.', '/']).any(|name| name == role));
            matches_target(path) || is_same_role && !self.visited_files.contains(file)
        };
        may_be_included
            || self.leaf_files.iter().any(may_be_leaf)
            || self.tasks.iter().any(|task| task.may_match(recorded))
    }

    /// Returns each loop that skipped items, with one digest of those items.
    pub(super) fn skipped_items(&self) -> SkippedItems<'_> {
        SkippedItems(
            self.loops
                .values()
                .map(|(task, items)| {
                    (task, digest(items.iter().map(String::as_str).collect::<String>()))
                })
                .collect(),
        )
    }
}

pub(super) struct SkippedItems<'a>(Vec<(&'a SkippedTask, String)>);

impl SkippedItems<'_> {
    /// Returns the digest of the items that the loop at this `file:line` has skipped.
    pub(super) fn digest_at(&self, location: &str) -> Option<String> {
        self.0.iter().find(|(task, _)| task.place == location).map(|(_, items)| items.clone())
    }

    /// Returns true if a recorded item may be skipped now. It cannot be if its loop skips the same
    /// items as before, whose digest is `previous_items`.
    pub(super) fn may_contain(
        &self,
        recorded: &RecordedTask<'_>,
        previous_items: Option<&String>,
    ) -> bool {
        let mut loops = self.0.iter().filter(|(task, _)| task.may_match(recorded)).peekable();
        loops.peek().is_some() && loops.all(|(_, items)| Some(items) != previous_items)
    }
}

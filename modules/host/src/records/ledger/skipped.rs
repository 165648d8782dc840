//! The tasks that a run did not evaluate on a host, and the recorded tasks that they resemble. A task
//! may have been renamed or moved since it was recorded. `verdict` decides what a resemblance proves.

use super::encoding::digest;
use super::loop_item::LoopItem;
use protocol::value::Value;
use protocol::wildcard::matches;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

/// The tasks that a run did not evaluate on one host.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct SkippedTasks {
    /// By the digest of the task's definition; see `TaskSource::definition`.
    pub(super) by_definition: BTreeMap<String, Arc<Skip>>,
    /// The files of which at least one task has run.
    visited_files: BTreeSet<String>,
}

/// How often a run has skipped each task and item, by their digests.
pub(super) type SkipCounts = BTreeMap<String, usize>;

/// The occasions on which a run did not evaluate one task.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Skip {
    /// The descriptions of the task.
    pub subjects: BTreeSet<SkipSubject>,
    /// True if the task may still manage resources in this run, for example in the background.
    pub may_run: bool,
    /// True if a condition on the project's own settings was false, so that the resources may be
    /// unwanted. False if the task may only have no work to do. Only a prune finds that out.
    #[serde(default)]
    pub is_switched_off: Option<bool>,
    /// Each skipped item by its key, with the IDs of the steps that skipped it.
    pub(super) items: BTreeMap<String, (LoopItem, BTreeSet<u32>)>,
    /// The digests of the items' text, for `TaskRecord::skipped_items`.
    item_texts: BTreeSet<String>,
}

/// What was skipped.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum SkipSubject {
    /// A task other than an include.
    Task(SkippedTask),
    /// An include of this file or role; an empty string if the name is a template.
    Include(String),
    /// An include of the task file at this path, which includes nothing itself.
    LeafFile(String),
}

/// How closely a skipped task resembles a recorded one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Resemblance {
    None,
    /// A wildcard or a position fits, or an include may lead to the task.
    Possible,
    /// It has the task's name, or includes the task's file or role.
    SameName,
    /// It names the task's resource without a template.
    SameResource,
}

/// A task as written in the playbook. In `name` and `target`, `*` replaces templates.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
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
    pub(super) resource_names: Vec<Cow<'a, str>>,
}

/// Returns the file of a `file:line` location.
pub(super) fn file_of(location: &str) -> &str {
    location.rsplit_once(':').map_or(location, |(file, _)| file)
}

impl SkippedTask {
    fn resemblance(&self, recorded: &RecordedTask<'_>) -> Resemblance {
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
        let fits_target = (is_same_module || has_path) && has_target();
        let is_same_place = is_same_module && self.place == recorded.location;
        if fits_target && self.target.as_ref().is_some_and(|target| !target.contains('*')) {
            Resemblance::SameResource
        } else if is_same_name && (self.is_named || is_same_place)
            || is_same_module && fits_template()
        {
            Resemblance::SameName
        } else if is_same_name || is_same_place || fits_target {
            Resemblance::Possible
        } else {
            Resemblance::None
        }
    }
}

impl Skip {
    /// Adds an item that a step has skipped. Outside loops, the item is empty.
    pub fn add(&mut self, step: u32, item: LoopItem) {
        self.items.entry(item.key()).or_insert_with(|| (item, BTreeSet::new())).1.insert(step);
    }

    /// Adds the text of a skipped item, by which the records of earlier releases identify it.
    pub fn add_item_text(&mut self, text: &str) {
        self.item_texts.insert(digest(text));
    }

    pub(super) fn digest_of_item_texts(&self) -> String {
        digest(self.item_texts.iter().map(String::as_str).collect::<String>())
    }
}

impl SkippedTasks {
    /// Returns the entry of the task whose definition has this digest.
    pub fn entry(&mut self, definition: String) -> &mut Skip {
        Arc::make_mut(self.by_definition.entry(definition).or_default())
    }

    /// Returns true if the task whose definition has this digest has an entry.
    pub fn has_entry(&self, definition: &str) -> bool {
        self.by_definition.contains_key(definition)
    }

    /// Makes a task's entry share its memory with the one in `pool` if they are equal, and otherwise
    /// puts it there. Most hosts skip a task in the same way.
    pub fn share_entry(&mut self, definition: &str, pool: &mut SkippedTasks) {
        let Some(own) = self.by_definition.get_mut(definition) else { return };
        match pool.by_definition.get(definition) {
            Some(pooled) if pooled == own => *own = pooled.clone(),
            _ => drop(pool.by_definition.insert(definition.to_owned(), own.clone())),
        }
    }

    /// Removes what a step has skipped.
    pub fn withdraw(&mut self, definition: &str, step: u32) {
        let Some(skip) = self.by_definition.get_mut(definition).map(Arc::make_mut) else { return };
        skip.items.retain(|_, (_, steps)| {
            steps.remove(&step);
            !steps.is_empty()
        });
        if skip.items.is_empty() && !skip.may_run {
            self.by_definition.remove(definition);
        }
    }

    fn add_subject(&mut self, subject: SkipSubject) {
        let skip = self.entry(String::new());
        skip.subjects.insert(subject);
        skip.may_run = true;
    }

    /// Adds a task that was not evaluated.
    pub fn add(&mut self, task: SkippedTask) {
        self.add_subject(SkipSubject::Task(task));
    }

    /// Adds an item that the loop of `task` has skipped.
    pub fn add_item(&mut self, task: SkippedTask, item: &str) {
        let skip = self.entry(task.place.clone());
        skip.subjects.insert(SkipSubject::Task(task));
        skip.add(0, LoopItem::new([Value::str(item)].iter(), true));
        skip.add_item_text(item);
    }

    /// Records that the task at `location` (`file:line`) has run.
    pub fn record_task_run(&mut self, location: &str) {
        if !self.visited_files.contains(file_of(location)) {
            self.visited_files.insert(file_of(location).to_owned());
        }
    }

    pub(super) fn resemblance(&self, skip: &Skip, recorded: &RecordedTask<'_>) -> Resemblance {
        let file = file_of(recorded.location);
        let role = recorded.role.and_then(|role| role.rsplit(['.', '/']).next());
        // An include may be skipped although another include has run the same file or role.
        let is_target = |target: &str| {
            !target.is_empty()
                && (role == target.rsplit(['.', '/']).next()
                    || Path::new(file).file_name() == Path::new(target).file_name())
        };
        let compare = |subject: &SkipSubject| match subject {
            SkipSubject::Task(task) => task.resemblance(recorded),
            SkipSubject::Include(target) | SkipSubject::LeafFile(target) if is_target(target) => {
                Resemblance::SameName
            }
            _ if self.visited_files.contains(file) => Resemblance::None,
            // The file may have been renamed, but only within its role.
            SkipSubject::LeafFile(path)
                if role.is_some_and(|role| path.split(['.', '/']).all(|name| name != role)) =>
            {
                Resemblance::None
            }
            _ => Resemblance::Possible,
        };
        skip.subjects.iter().map(compare).max().unwrap_or(Resemblance::None)
    }

    pub(super) fn counts(&self) -> SkipCounts {
        let mut counts = SkipCounts::new();
        for (definition, skip) in &self.by_definition {
            counts.extend(
                skip.items
                    .iter()
                    .map(|(item, (_, steps))| (format!("{definition}{item}"), steps.len())),
            );
        }
        counts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_share_an_entry_only_while_it_is_equal() {
        let mut pool = SkippedTasks::default();
        let [first, mut second, third] = [1, 1, 2].map(|step| {
            let mut tasks = SkippedTasks::default();
            tasks.entry("task".into()).add(step, LoopItem::default());
            tasks.share_entry("task", &mut pool);
            tasks
        });
        assert!(Arc::ptr_eq(&first.by_definition["task"], &second.by_definition["task"]));
        assert_ne!(first.by_definition, third.by_definition);
        second.withdraw("task", 1);
        assert_eq!((first.counts()["task"], second.has_entry("task")), (1, false));
    }
}

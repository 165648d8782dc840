//! Finds the large directories that a task creates or removes whole. Reports count their contents.

use plan::PlannedChange;
use protocol::change::Action;
use protocol::kind::Kind;
use std::collections::HashMap;
use std::path::Path;
use terminal::plural::pluralize;

/// A tree with more entries than this is summarised.
const MAX_LISTED_ENTRIES: usize = 30;

#[derive(Default)]
struct Contents {
    files: usize,
    directories: usize,
}

/// The contents of each large tree, by its top directory and what happens to it.
#[derive(Default)]
pub(super) struct LargeTrees<'a>(HashMap<(Action, &'a Path), Contents>);

impl<'a> LargeTrees<'a> {
    pub(super) fn of(changes: &'a [PlannedChange]) -> LargeTrees<'a> {
        if changes.len() <= MAX_LISTED_ENTRIES {
            return LargeTrees::default();
        }
        let is_directory = |change: &PlannedChange| change.resource_kind() == Kind::Directory;
        let directories =
            changes.iter().filter(|it| is_directory(it) && it.action != Action::Update);
        let keys = directories.map(|directory| (directory.action, Path::new(&directory.name)));
        let mut trees = LargeTrees(keys.map(|key| (key, Contents::default())).collect());
        for change in changes {
            if let Some(contents) = trees.top_of(change).and_then(|top| trees.0.get_mut(&top)) {
                contents.directories += usize::from(is_directory(change));
                contents.files += usize::from(!is_directory(change));
            }
        }
        trees.0.retain(|_, contents| contents.files + contents.directories > MAX_LISTED_ENTRIES);
        trees
    }

    /// Returns the outermost tree that a changed path is inside of.
    fn top_of(&self, change: &'a PlannedChange) -> Option<(Action, &'a Path)> {
        if self.0.is_empty() || !change.resource_kind().is_path() {
            return None;
        }
        let parents = Path::new(&change.name).ancestors().skip(1);
        parents.map(|parent| (change.action, parent)).filter(|key| self.0.contains_key(key)).last()
    }

    /// Returns true if the change is counted in the summary of a tree.
    pub(super) fn contains(&self, change: &'a PlannedChange) -> bool {
        self.top_of(change).is_some()
    }

    /// If the change is to the top of a large tree, returns the summary of that tree.
    pub(super) fn describe_contents(&self, change: &'a PlannedChange) -> Option<String> {
        let contents = self.0.get(&(change.action, Path::new(&change.name)))?;
        let directories = match contents.directories {
            0 => String::new(),
            1 => " and 1 directory".to_owned(),
            count => format!(" and {count} directories"),
        };
        Some(format!("… with {}{directories}", pluralize(contents.files, "file")))
    }
}

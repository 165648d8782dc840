//! Finds the new paths that a file names, such as an included file or a log directory. If the file
//! stays, its service may not start without them.

use crate::records::ledger::undo::history::History;
use crate::records::ledger::undo::resource::Resource;
use indexmap::IndexSet;
use protocol::model::kind::Kind;
use std::collections::HashMap;
use std::path::Path;

/// A relative path starts at the file's directory or, as in `conf.d`, at the one above it.
const BASE_DIRECTORY_LEVELS: usize = 2;

/// The paths that the runs to revert have created.
pub(super) struct NewPaths<'a>(HashMap<&'a Path, &'a Resource>);

impl<'a> NewPaths<'a> {
    pub(super) fn of(history: &'a History) -> NewPaths<'a> {
        let new =
            history.resources.iter().filter(|(_, changes)| changes.original_state().is_none());
        NewPaths(
            new.filter_map(|(resource, _)| {
                Some((Path::new(resource.name_of(Kind::File)?), resource))
            })
            .collect(),
        )
    }

    /// Returns, for each path in the text of `file`, the nearest new path at or above it.
    pub(super) fn named_in(&self, text: &str, file: &Path) -> Vec<Resource> {
        let words = text.split(|c: char| c.is_whitespace() || "\"'=:;,()<>[]{}".contains(c));
        let paths: IndexSet<&str> = words.filter(|word| word.contains(['/', '.'])).collect();
        let mut found: IndexSet<&Resource> = IndexSet::new();
        for base in file.ancestors().skip(1).take(BASE_DIRECTORY_LEVELS) {
            for path in paths.iter().map(|path| base.join(path)) {
                let mut candidates = path.ancestors().take_while(|path| !file.starts_with(path));
                found.extend(candidates.find_map(|path| self.0.get(path).copied()));
            }
        }
        found.into_iter().cloned().collect()
    }
}

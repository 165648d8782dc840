//! The limits on removals, which guard against a wrong inventory or playbook. Access has its own.

use host::ledger::Orphan;
use protocol::model::kind::Kind;
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

/// Without `--prune-max`, at most this many resources of each class are removed from a host.
const MAX_REMOVALS: usize = 10;
/// Above this number, the limit is also one third of the host's managed resources.
const ALWAYS_ALLOWED_REMOVALS: usize = 3;

/// The labels of what is removed from one host. A directory tree is one removal.
#[derive(Debug, Default)]
pub(super) struct Removals {
    pub(super) access: Vec<String>,
    pub(super) others: Vec<String>,
}

/// What a project manages on one host.
#[derive(Clone, Copy)]
pub(super) struct Managed {
    pub(super) count: usize,
    pub(super) has_access: bool,
}

impl Removals {
    /// Counts orphans, each with true if it is removed.
    pub(super) fn of(orphans: &[(Orphan, bool)]) -> Removals {
        let directories = orphans.iter().map(|(orphan, _)| orphan);
        let directories = directories.filter(|orphan| Kind::of(orphan.kind()) == Kind::Directory);
        // Unlike a path, a label has secrets masked.
        let directories: HashMap<PathBuf, &String> =
            directories.filter_map(|orphan| Some((orphan.id().path()?, &orphan.label))).collect();
        let users: HashSet<&str> = orphans.iter().filter_map(|(orphan, _)| orphan.user()).collect();
        let (mut removals, mut trees) = (Removals::default(), HashSet::new());
        for (orphan, _) in
            orphans.iter().filter(|(orphan, is_removed)| *is_removed && !orphan.is_companion)
        {
            let path = orphan.id().whole().path().unwrap_or_default();
            let root = path.ancestors().filter(|parent| directories.contains_key(*parent)).last();
            if orphan.is_access() {
                // The keys in a leaver's home go with the account.
                let is_in_home = |root: &Path| {
                    root.file_name()
                        .and_then(|name| name.to_str())
                        .is_some_and(|name| users.contains(name))
                };
                removals
                    .access
                    .extend((!root.is_some_and(is_in_home)).then(|| orphan.label.clone()));
            } else if let Some(root) = root {
                let label = || directories[root].clone();
                removals.others.extend(trees.insert(root.to_owned()).then(label));
            } else {
                removals.others.push(orphan.label.clone());
            }
        }
        removals
    }

    /// Returns the `--prune-max` that allows them all.
    pub(super) fn required_limit(&self) -> usize {
        self.access.len().max(self.others.len())
    }

    /// Returns true if access may be revoked. A list that has become empty by mistake, as with a missing
    /// variable file, is told from a single leaver by its length.
    pub(super) fn allows_access(&self, managed: Managed, limit: Option<usize>) -> bool {
        let count = self.access.len();
        let is_plausible = count < ALWAYS_ALLOWED_REMOVALS || managed.has_access;
        limit.map_or(count <= MAX_REMOVALS && is_plausible, |limit| count <= limit)
    }

    pub(super) fn allows_others(&self, managed: Managed, limit: Option<usize>) -> bool {
        let count = self.others.len();
        let is_plausible = count <= ALWAYS_ALLOWED_REMOVALS || count * 3 <= managed.count;
        limit.map_or(count <= MAX_REMOVALS && is_plausible, |limit| count <= limit)
    }
}

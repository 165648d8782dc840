//! The limits on removals, which guard against a wrong inventory or playbook. Access has its own.

use host::ledger::{Orphan, Tree};
use indexmap::IndexMap;
use protocol::kind::Kind;
use std::collections::HashSet;
use std::path::{Path, PathBuf};

/// Without `--prune-max`, at most this many resources of each class are removed from a host.
const MAX_REMOVALS: usize = 10;
/// Above this number, the limit is also one third of the host's managed resources.
const ALWAYS_ALLOWED_REMOVALS: usize = 3;

/// A higher `--prune-max` is meant for files, so it applies to access only with `--prune-only`.
pub(super) const MAX_SHARED_LIMIT: usize = 100;

/// The labels of what is removed from one host.
#[derive(Debug, Default)]
pub(super) struct Removals {
    pub(super) access: Vec<String>,
    pub(super) others: Vec<String>,
    /// The number of removals that `others` stands for.
    pub(super) other_count: usize,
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
        let directories: HashSet<PathBuf> = directories.filter_map(|it| it.id().path()).collect();
        let users: HashSet<&str> = orphans.iter().filter_map(|(orphan, _)| orphan.user()).collect();
        let is_removed_home = |path: &Path| {
            let name = path.file_name().and_then(|name| name.to_str());
            directories.contains(path) && name.is_some_and(|name| users.contains(name))
        };
        let (mut removals, mut losses) = (Removals::default(), IndexMap::<&Tree, usize>::new());
        for (orphan, _) in orphans.iter().filter(|(_, is_removed)| *is_removed) {
            match &orphan.tree {
                // The keys in a leaver's home go with the account.
                _ if orphan.is_access() => {
                    let path = orphan.id().whole().path().unwrap_or_default();
                    let counts = !orphan.is_companion && !path.ancestors().any(is_removed_home);
                    removals.access.extend(counts.then(|| orphan.label.clone()));
                }
                Some(tree) => {
                    let is_file = Kind::of(orphan.kind()) != Kind::Directory;
                    *losses.entry(tree).or_default() += usize::from(is_file);
                }
                None if orphan.is_companion => {}
                None => removals.others.push(orphan.label.clone()),
            }
        }
        removals.other_count = removals.others.len();
        for (tree, lost) in losses {
            let (net_loss, size) = (lost.saturating_sub(tree.added), tree.kept + lost);
            // Losing a small share is a routine edit, such as renamed assets.
            removals.other_count += if net_loss * 3 <= size { 1 } else { net_loss };
            removals.others.push(format!("{lost} of {size} files of the task `{}`", tree.task));
        }
        removals
    }

    /// Returns the `--prune-max` that allows them all.
    pub(super) fn required_limit(&self) -> usize {
        self.access.len().max(self.other_count)
    }

    /// Returns true if access may be revoked. A list that has become empty by mistake, as with a missing
    /// variable file, is told from a single leaver by its length.
    pub(super) fn allows_access(&self, managed: Managed, limit: Option<usize>) -> bool {
        let count = self.access.len();
        let is_plausible = count < ALWAYS_ALLOWED_REMOVALS || managed.has_access;
        limit.map_or(count <= MAX_REMOVALS && is_plausible, |limit| count <= limit)
    }

    pub(super) fn allows_others(&self, managed: Managed, limit: Option<usize>) -> bool {
        let count = self.other_count;
        let is_plausible = count <= ALWAYS_ALLOWED_REMOVALS || count * 3 <= managed.count;
        limit.map_or(count <= MAX_REMOVALS && is_plausible, |limit| count <= limit)
    }
}

//! Recognises a commit after a squash merge, a rebase or a new message. A pipeline's clone often has
//! only the copy, so hosts record what identifies the original's changes.

use super::{git, is_ancestor};
use host::ledger::{Commit, CommitContent};
use std::collections::HashSet;
use std::path::Path;
use std::process::{Command, Stdio};

/// The branches into which others are merged, from the most to the least certain.
const TRUNKS: [&str; 5] = ["origin/HEAD", "origin/main", "origin/master", "main", "master"];
/// The number of commits that are examined.
const MAX_COMMITS: &str = "--max-count=500";
/// A diff without context is the same on any base, and whatever the user has configured.
const DIFF_OPTIONS: [&str; 7] =
    ["-p", "-U0", "--no-renames", "--no-color", "--no-ext-diff", "--no-textconv", "--no-prefix"];

fn lines(root: &Path, arguments: &[&str]) -> Option<Vec<String>> {
    let output = git(root, arguments).filter(|output| output.status.success())?;
    Some(String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect())
}

fn first_line(root: &Path, arguments: &[&str]) -> Option<String> {
    lines(root, arguments)?.into_iter().next()
}

/// Returns the patch ID of each diff that a git command prints.
fn patch_ids(root: &Path, command: &[&str]) -> Option<Vec<String>> {
    let git = || {
        let mut git = Command::new("git");
        git.current_dir(root).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
        git
    };
    let mut diffs = git().args(command).args(DIFF_OPTIONS).spawn().ok()?;
    let ids = git().args(["patch-id", "--stable"]).stdin(diffs.stdout.take()?).output();
    diffs.wait().ok().filter(|status| status.success())?;
    let ids = String::from_utf8(ids.ok()?.stdout).ok()?;
    Some(ids.lines().filter_map(|line| line.split(' ').next()).map(str::to_owned).collect())
}

fn patches_in(root: &Path, range: &str) -> Option<Vec<String>> {
    patch_ids(root, &["log", MAX_COMMITS, "--no-merges", "--format=commit %H", range])
}

fn content_since(root: &Path, base: String, id: &str) -> Option<CommitContent> {
    Some(CommitContent {
        tree: first_line(root, &["rev-parse", &format!("{id}^{{tree}}")])?,
        squashed: patch_ids(root, &["diff-tree", "-r", &base, id])?.pop(),
        patches: patches_in(root, &format!("{base}..{id}"))?,
        base,
    })
}

/// Describes the changes of a commit's branch. Returns `None` for a commit that has been merged and
/// pushed, because nobody rewrites those.
pub(super) fn describe(root: &Path, id: &str) -> Option<CommitContent> {
    let (trunk, base) = TRUNKS
        .iter()
        .find_map(|trunk| Some((trunk, first_line(root, &["merge-base", trunk, id])?)))?;
    let base = match base {
        base if base != id => base,
        _ if trunk.starts_with("origin/") => return None,
        _ => first_line(root, &["rev-parse", "--verify", "--quiet", &format!("{id}^")])?,
    };
    content_since(root, base, id)
}

/// Returns true if the history of `head` has a commit's changes under another ID.
pub(super) fn has_copy_of(root: &Path, head: &str, commit: &Commit) -> bool {
    let known = || {
        // This also rejects an ID that git could take for an option.
        is_ancestor(root, &commit.id, head)?;
        content_since(root, first_line(root, &["merge-base", &commit.id, head])?, &commit.id)
    };
    let is_copied = |content: CommitContent| {
        is_ancestor(root, &content.base, head).filter(|is_ancestor| *is_ancestor)?;
        // Only later commits count: a revert has the tree of an earlier one.
        let range = format!("{}..{head}", content.base);
        if lines(root, &["log", MAX_COMMITS, "--format=%T", &range])?.contains(&content.tree) {
            return Some(true);
        }
        let patches: HashSet<String> = patches_in(root, &range)?.into_iter().collect();
        let is_rebased =
            !content.patches.is_empty() && content.patches.iter().all(|id| patches.contains(id));
        Some(is_rebased || content.squashed.is_some_and(|id| patches.contains(&id)))
    };
    let content = known().or_else(|| commit.content.as_deref().cloned());
    content.and_then(is_copied).unwrap_or(false)
}

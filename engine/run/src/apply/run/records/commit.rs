//! Finds the git commit that a run starts from, and whether the work tree is dirty.

mod rewritten;

use host::ledger::{Commit, CommitContent};
use language::files::{inputs, project};
use language::locks::lock;
use std::collections::HashMap;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread::JoinHandle;

/// Runs git in the background, because `git status` can take longer than a small plan.
#[derive(Default)]
pub struct CommitLookup {
    id: Option<String>,
    root: PathBuf,
    status: Mutex<Option<JoinHandle<Option<Status>>>>,
    commit: OnceLock<Option<Commit>>,
    content: Arc<OnceLock<Option<Box<CommitContent>>>>,
    date: Arc<OnceLock<Option<i64>>>,
    /// By the commit's ID and date.
    presences: Mutex<HashMap<(String, Option<i64>), Presence>>,
}

/// Whether a checkout has the changes of a commit.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Presence {
    Included,
    Lacking,
    Unknown,
}

struct Status {
    has_modified_files: bool,
    untracked: Vec<PathBuf>,
}

impl CommitLookup {
    /// Starts inspecting the repository that contains a playbook, if there is one.
    pub(crate) fn start(playbook: &Path) -> CommitLookup {
        let playbook = playbook.canonicalize().unwrap_or_else(|_| playbook.to_owned());
        let root = playbook
            .parent()
            .and_then(language::files::checkout::repository_root)
            .map(Path::to_path_buf);
        let Some((id, root)) = root.as_deref().and_then(project::head_commit).zip(root) else {
            return CommitLookup::default();
        };
        CommitLookup {
            id: Some(id),
            root: root.clone(),
            status: Mutex::new(Some(std::thread::spawn(move || git_status(&root)))),
            ..CommitLookup::default()
        }
    }

    /// Returns true if the checkout is known to lack this commit's changes.
    pub(crate) fn lacks(&self, commit: &Commit) -> bool {
        self.presence(commit) == Presence::Lacking
    }

    /// Like `lacks`, but also true if a shallow clone cannot tell.
    pub(crate) fn may_lack(&self, commit: &Commit) -> bool {
        self.presence(commit) != Presence::Included
    }

    fn presence(&self, commit: &Commit) -> Presence {
        let Some(head) = self.id.as_deref().filter(|head| **head != commit.id) else {
            return Presence::Included;
        };
        *lock(&self.presences).entry((commit.id.clone(), commit.date)).or_insert_with(|| {
            if is_ancestor(&self.root, &commit.id, head) == Some(true) {
                return Presence::Included;
            }
            let is_shallow = git(&self.root, &["rev-parse", "--is-shallow-repository"]);
            match is_shallow.as_ref().map(|output| output.stdout.trim_ascii()) {
                Some(b"false") if rewritten::has_copy_of(&self.root, head, commit) => {
                    Presence::Included
                }
                Some(b"false") => Presence::Lacking,
                // Pipelines have no history, and deploy the newest commit.
                Some(b"true") => match commit_date(&self.root, head).zip(commit.date) {
                    Some((own, other)) if own > other => Presence::Included,
                    Some((own, other)) if own < other => Presence::Lacking,
                    _ => Presence::Unknown,
                },
                _ => Presence::Unknown,
            }
        })
    }

    /// Returns true if a commit is certainly in the checkout's history.
    pub(crate) fn has(&self, commit: &Commit) -> bool {
        self.id
            .as_deref()
            .is_some_and(|head| is_ancestor(&self.root, &commit.id, head) == Some(true))
    }

    pub(crate) fn is_in_repository(&self) -> bool {
        self.id.is_some()
    }

    /// Starts the git commands of `with_content`, so that the end of the run does not wait for them.
    pub(crate) fn prefetch_content(&self) {
        let Some(id) = self.id.clone() else { return };
        let (root, content, date) = (self.root.clone(), self.content.clone(), self.date.clone());
        std::thread::spawn(move || {
            date.get_or_init(|| commit_date(&root, &id));
            content.get_or_init(|| rewritten::describe(&root, &id).map(Box::new));
        });
    }

    /// Like `get`, with what identifies the commit in a clone that has only a rewritten copy,
    /// or no history.
    pub(crate) fn with_content(&self) -> Option<Commit> {
        let mut commit = self.get()?;
        let describe = || rewritten::describe(&self.root, &commit.id).map(Box::new);
        commit.content = self.content.get_or_init(describe).clone();
        commit.date = *self.date.get_or_init(|| commit_date(&self.root, &commit.id));
        Some(commit)
    }

    /// Returns the commit. An untracked file makes the work tree dirty only if the run has read it,
    /// so saving a plan in the repository does not make it dirty.
    pub fn get(&self) -> Option<Commit> {
        let find = || {
            let id = self.id.clone()?;
            let status = lock(&self.status).take().and_then(|thread| thread.join().ok()).flatten();
            let is_dirty = |status: Status| {
                let inputs = || {
                    inputs::recorded_digests()
                        .into_keys()
                        .filter_map(|path| path.canonicalize().ok())
                };
                let is_untracked = |input: PathBuf| {
                    status.untracked.iter().any(|untracked| input.starts_with(untracked))
                };
                status.has_modified_files
                    || !status.untracked.is_empty() && inputs().any(is_untracked)
            };
            Some(Commit::new(id, status.map(is_dirty)))
        };
        self.commit.get_or_init(find).clone()
    }
}

/// Runs git in a directory. Returns `None` if it cannot be started.
fn git(directory: &Path, arguments: &[&str]) -> Option<Output> {
    Command::new("git").args(arguments).current_dir(directory).stdin(Stdio::null()).output().ok()
}

/// Returns the committer's date in seconds since 1970. Unlike the author's, a rebase renews it.
fn commit_date(root: &Path, id: &str) -> Option<i64> {
    let output = git(root, &["log", "-1", "--no-show-signature", "--format=%ct", id])?;
    String::from_utf8_lossy(&output.stdout).trim().parse().ok()
}

/// Returns whether one commit is in the history of another, or `None` if git does not know them.
pub(crate) fn is_ancestor(directory: &Path, ancestor: &str, descendant: &str) -> Option<bool> {
    // The IDs come from hosts, and must not be taken for options.
    if !ancestor.chars().chain(descendant.chars()).all(|c| c.is_ascii_hexdigit()) {
        return None;
    }
    let code =
        git(directory, &["merge-base", "--is-ancestor", ancestor, descendant])?.status.code()?;
    (code <= 1).then_some(code == 0)
}

/// Returns true if any commit in the checkout's history has this path.
pub(super) fn was_ever_tracked(root: &Path, path: &str) -> bool {
    git(root, &["--literal-pathspecs", "rev-list", "-1", "HEAD", "--", path])
        .is_some_and(|output| !output.stdout.is_empty())
}

/// Returns true if git ignores this path, which need not exist.
pub(super) fn is_ignored(root: &Path, path: &str) -> bool {
    git(root, &["check-ignore", "--quiet", "--", path])
        .is_some_and(|output| output.status.success())
}

/// Runs `git status` in a repository. Returns `None` if git fails.
fn git_status(root: &Path) -> Option<Status> {
    let output = git(
        root,
        &[
            "--no-optional-locks",
            "-c",
            "core.fsmonitor=false",
            "status",
            "--porcelain",
            "-z",
            "--no-renames",
            "--untracked-files=normal",
        ],
    );
    let output = output.filter(|output| output.status.success());
    let Some(output) = output else {
        tracing::debug!(root = %root.display(), "git status failed, so it is unknown whether the work tree is dirty");
        return None;
    };
    let entries = || output.stdout.split(|byte| *byte == 0).filter(|entry| !entry.is_empty());
    let untracked = entries()
        .filter_map(|entry| entry.strip_prefix(b"?? "))
        .map(|path| root.join(OsStr::from_bytes(path)))
        .collect();
    Some(Status {
        has_modified_files: entries().any(|entry| !entry.starts_with(b"?? ")),
        untracked,
    })
}

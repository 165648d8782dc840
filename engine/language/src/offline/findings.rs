//! What a tolerant evaluation has found, in a form that can be compared between revisions.

use super::{Cause, CauseKind, checkout};
use crate::confinement::describe_identities;
use crate::diagnostic::Diagnostic;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// Everything that a tolerant process has recorded.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Findings {
    /// The errors in the project, by file and line.
    pub mistakes: Vec<Mistake>,
    /// The warnings, by file and line.
    pub warnings: Vec<Mistake>,
    /// The text of the tasks that run only on request because of the tag `never`, by file. Each has a tag
    /// that selects it.
    pub unselected: BTreeMap<PathBuf, BTreeMap<String, String>>,
    /// The handlers of all plays, and the tasks of roles on placeholder hosts.
    pub expected_tasks: Vec<ExpectedTask>,
    /// The variables that tasks need, each with the mistake that applies unless an unreadable source
    /// defines it.
    pub(super) variables: BTreeMap<String, Option<Mistake>>,
    /// The causes of unknown inputs, by their digests.
    pub causes: BTreeMap<String, Cause>,
    /// The files that were read or may be used, by absolute path with links resolved.
    pub files: BTreeMap<PathBuf, FileUse>,
    /// The tasks that were skipped, wholly or in part, on a guess.
    pub unevaluated: Vec<UnevaluatedTask>,
    /// The directories that were used although nothing in the repository makes Ansible search them.
    pub assumed_directories: BTreeSet<PathBuf>,
    /// The handlers that roles notify, each with the mistake that applies unless a missing role has it.
    pub(super) handlers: BTreeMap<String, Option<Mistake>>,
    /// The names of the tasks that any host has reached.
    pub(super) tasks: BTreeSet<String>,
    /// The hosts that have reached any task.
    pub(super) hosts: BTreeSet<String>,
}

/// A task whose change a diff must mention, even if no host runs it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ExpectedTask {
    /// The absolute path.
    pub file: PathBuf,
    /// Names the task within its file.
    pub description: String,
    /// The task as it is written. It is compared, but never shown.
    pub text: String,
    /// True if a host runs it, or may run it.
    pub is_evaluated: bool,
}

/// An error in the project.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Mistake {
    /// The absolute path.
    pub file: Option<PathBuf>,
    /// The line number, or 0 if there is none.
    pub line: u32,
    /// What is wrong.
    pub summary: String,
    /// The text of the line, or nothing if it may be secret.
    pub source_line: String,
    /// Suggestions for a fix.
    pub hints: Vec<String>,
}

impl Mistake {
    pub(super) fn of(error: &Diagnostic) -> Mistake {
        let location = error.place.as_ref();
        let file = location.map(|location| checkout::resolve(location.source.path()));
        let is_secret = location.is_some_and(|location| location.source.is_secret());
        // Reports are published, and a file that is not in the repository may hold passwords.
        let is_public =
            !is_secret && file.as_ref().is_some_and(|file| file.starts_with(checkout::root()));
        let text =
            location.filter(|_| is_public).and_then(|location| location.source.line(location.line));
        let (summary, hints) = if is_secret {
            ("the encrypted file has an error".to_owned(), Vec::new())
        } else {
            (describe_identities(&error.summary), error.hints.clone())
        };
        let line = location.map_or(0, |location| location.line);
        Mistake {
            file,
            line,
            summary,
            source_line: text.unwrap_or_default().trim().to_owned(),
            hints,
        }
    }

    /// Returns what identifies the mistake in another revision, in which its line may have been
    /// moved or edited. A file may have several mistakes with the same key.
    pub fn key(&self) -> (Option<&Path>, &str) {
        (self.file.as_deref(), &self.summary)
    }
}

/// How far a file was evaluated. If several apply, the greatest counts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum FileUse {
    /// It was read, but applies to no host of any play.
    Loaded,
    /// It was evaluated for a host.
    Used,
    /// A change to it may have effects that the evaluation does not show.
    Partial(Cause),
}

/// A task that was skipped, wholly or in part, on a guess about variables or groups.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct UnevaluatedTask {
    /// The task's name.
    pub name: String,
    /// `file:line`.
    pub place: String,
    /// The module's name.
    pub module: String,
    /// The parts of the task as they are written, if they may be shown.
    pub text: BTreeMap<String, String>,
    /// What may make the guess wrong.
    pub cause: Cause,
    /// A digest of the task and its inputs.
    pub digest: String,
    /// The hosts on which it has that digest.
    pub hosts: BTreeSet<String>,
}

impl Findings {
    /// Returns a mistake for each handler, variable or directory that `base` has found, but that this revision
    /// only assumes.
    pub fn lost_since(&self, base: &Findings) -> Vec<Mistake> {
        let handlers =
            self.handlers.iter().filter(|(name, _)| base.handlers.get(*name) == Some(&None));
        let directories = self.assumed_directories.difference(&base.assumed_directories);
        let directories = directories
            .filter(|directory| base.files.keys().any(|file| file.starts_with(directory)));
        let directories = directories.map(|directory| Mistake {
            file: Some(directory.clone()),
            line: 0,
            summary: "a playbook needs this directory, which is not on its search path".to_owned(),
            source_line: String::new(),
            hints: vec!["set `roles_path`, or keep the playbook beside the directory".to_owned()],
        });
        let may_have_moved = self.may_hide_more_than(base);
        let variables = (self.variables.iter())
            .filter(|(name, _)| !may_have_moved && base.variables.get(*name) == Some(&None));
        let guesses = handlers.chain(variables);
        guesses.filter_map(|(_, mistake)| mistake.clone()).chain(directories).collect()
    }

    /// Returns the variables that only this revision needs, although no readable file defines them and no
    /// unreadable one has changed.
    pub fn guessed_since<'a>(&'a self, base: &'a Findings) -> impl Iterator<Item = &'a str> {
        let may_be_added = self.may_hide_more_than(base);
        let variables = self.variables.iter().filter(move |(name, mistake)| {
            mistake.is_some() && !may_be_added && !base.variables.contains_key(*name)
        });
        variables.map(|(name, _)| name.as_str())
    }

    /// Returns true if an unreadable source of variables may have changed since `base`.
    fn may_hide_more_than(&self, base: &Findings) -> bool {
        // One of a file's digests covers its ciphertext. The others are those of values from it.
        let is_unchanged = |cause: &Cause| {
            let mut digests = base.causes.iter().filter(|(_, other)| *other == cause).peekable();
            digests.peek().is_some() && digests.all(|(digest, _)| self.causes.contains_key(digest))
        };
        self.causes.values().collect::<BTreeSet<_>>().into_iter().any(|cause| match cause.kind {
            CauseKind::Vault | CauseKind::GitCrypt => !is_unchanged(cause),
            kind => matches!(
                kind,
                CauseKind::PrivateFile
                    | CauseKind::Inventory
                    | CauseKind::RoleCaller
                    | CauseKind::VarsPlugin
                    | CauseKind::Role
                    | CauseKind::Mistake
            ),
        })
    }

    /// Returns the unevaluated tasks that have been added, changed or removed since `base`.
    pub fn changed_unevaluated(&self, base: &Findings) -> Vec<UnevaluatedTask> {
        let mut tasks = self.unevaluated_unlike(base);
        let removed = base.unevaluated_unlike(self).into_iter();
        tasks.extend(removed.filter(|task| !self.tasks.contains(&task.name)));
        tasks
    }

    /// Returns each unevaluated task once, with the hosts on which `other` has no equal task. A host
    /// that only one revision has is reported as a whole elsewhere.
    fn unevaluated_unlike(&self, other: &Findings) -> Vec<UnevaluatedTask> {
        let mut known = BTreeSet::new();
        for task in &other.unevaluated {
            known.extend(task.hosts.iter().map(|host| (&task.digest, host)));
        }
        let mut by_place: BTreeMap<&str, UnevaluatedTask> = BTreeMap::new();
        for task in &self.unevaluated {
            for host in task.hosts.intersection(&other.hosts) {
                if !known.contains(&(&task.digest, host)) {
                    let without_hosts =
                        || UnevaluatedTask { hosts: BTreeSet::new(), ..task.clone() };
                    by_place
                        .entry(&task.place)
                        .or_insert_with(without_hosts)
                        .hosts
                        .insert(host.clone());
                }
            }
        }
        by_place.into_values().collect()
    }
}

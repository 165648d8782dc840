//! A resource that is no longer declared, and why it may be kept.

use super::model::{RemovalPolicy, ResourceRecord, TaskRecord, TaskSummary};
use super::source::Stage;
use crate::Host;
use protocol::kind::Kind;
use protocol::model::resource::ResourceId;
use serde::{Deserialize, Serialize};
use std::path::Path;

/// A resource that the run did not declare.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Orphan {
    /// The task that declared it last.
    pub task: TaskSummary,
    /// Its kind and name, for messages.
    pub label: String,
    /// The name used in the change that removes it. It may contain a secret.
    pub change_name: String,
    /// The play and name of each handler that its tasks notified.
    pub handlers: Vec<(String, String)>,
    /// Why it is kept, if that is already certain.
    pub retention: Option<Retention>,
    /// True if it was created along with another resource, as a user's home is.
    pub is_companion: bool,
    /// True if the project created it.
    pub is_created: bool,
    #[serde(with = "super::ids")]
    pub(super) id: ResourceId,
    pub(super) entry: ResourceRecord,
    /// If the orphan is a line or block, the recorded name of the file or crontab that contains it.
    pub(super) container_name: String,
    /// The task's record, without its claims.
    pub(super) record: TaskRecord,
    /// True if its task did not name it.
    #[serde(default)]
    pub(super) is_incidental: bool,
    /// True for the file of a systemd unit that a task still declares.
    pub(super) is_unit_declared: bool,
    /// True if a task may still declare it, so that it waits for `engine project settle`.
    #[serde(default)]
    pub is_undecided: bool,
    /// The tree that it has left, if any.
    #[serde(default)]
    pub tree: Option<Tree>,
}

/// The tree that an orphan has left.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Tree {
    /// The name of its task.
    pub task: String,
    /// The digest of its destination.
    pub(super) destination: Option<String>,
    /// The number of files that stay.
    pub kept: usize,
    /// The number of files that this run adds.
    pub added: usize,
}

/// Why an orphan is kept.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Retention {
    /// The reason, for messages; empty if the orphan is not worth mentioning.
    pub reason: String,
    /// True if no later prune can remove it either.
    pub is_permanent: bool,
    /// True if a skipped task or another owner may still declare it, so it is no leftover.
    #[serde(default)]
    pub is_claimed: bool,
}

impl Retention {
    pub(super) fn temporary(reason: impl Into<String>) -> Retention {
        Retention { reason: reason.into(), is_permanent: false, is_claimed: false }
    }

    pub(super) fn permanent(reason: impl Into<String>) -> Retention {
        Retention { reason: reason.into(), is_permanent: true, is_claimed: false }
    }

    pub(super) fn claimed(reason: impl Into<String>) -> Retention {
        Retention { is_claimed: true, ..Retention::temporary(reason) }
    }
}

impl Orphan {
    /// Returns the kind of resource.
    pub fn kind(&self) -> &str {
        &self.entry.kind
    }

    /// Returns true if it is a system package, which only `--prune-packages` removes.
    pub fn is_package(&self) -> bool {
        self.entry.kind() == Kind::Package
    }

    /// Returns the user's name if the orphan is a user account.
    pub fn user(&self) -> Option<&str> {
        (self.entry.kind() == Kind::User).then_some(&self.change_name)
    }

    /// Returns true if its `change_name` is a secret as a whole.
    pub fn has_secret_name(&self) -> bool {
        !self.id.kind().is_path() && self.entry.has_masked_name(&self.id)
    }

    /// Returns true if removing it revokes access.
    pub fn is_access(&self) -> bool {
        super::access::is_access(&self.id, &self.entry)
    }

    /// Returns true if it is work left for as long as it is kept for this reason. A by-product is not,
    /// nor is a directory, which stays for other people's files.
    pub fn is_work_left(&self, reason: &str) -> bool {
        !reason.is_empty()
            && !self.is_incidental
            && !self.is_companion
            && self.entry.kind() != Kind::Directory
    }

    /// Returns true if prune keeps it only because the project did not create it.
    pub fn is_adoptable(&self) -> bool {
        super::model::is_adoptable(&self.id, &self.entry)
    }

    /// Returns true for a directory that an earlier prune has kept.
    pub fn is_kept_directory(&self) -> bool {
        self.entry.kind() == Kind::Directory && self.entry.is_removal_due
    }

    /// Returns its identity.
    pub fn id(&self) -> &ResourceId {
        &self.id
    }

    /// Returns the position that its task had in the run.
    pub fn stage(&self) -> Option<&Stage> {
        self.record.source.stage.as_ref()
    }

    /// Returns true if it is a systemd unit, or the file of one.
    pub fn is_unit(&self) -> bool {
        self.entry.kind() == Kind::Unit
            || self.id.path().is_some_and(|path| unit_name(&path).is_some())
    }

    /// Returns true for the file of a unit that a task may still declare.
    pub fn is_unit_declared(&self) -> bool {
        self.is_unit_declared
    }

    /// Orders removals so that nothing is removed while another orphan still needs it.
    pub(super) fn removal_order(&self) -> (u8, std::cmp::Reverse<usize>) {
        let depth = |path: &Path| path.components().count();
        let phase = match (self.entry.kind(), self.id.path()) {
            (_, Some(path))
                if unit_name(&path).is_some() && self.entry.kind() != Kind::Directory =>
            {
                1
            }
            // Removing a part first would make its file look changed.
            (Kind::File | Kind::Link, _)
                if self.entry.removal != RemovalPolicy::IfEmpty && self.entry.account.is_none() =>
            {
                2
            }
            _ if self.id.part.is_some() => 3,
            // A firewall is disabled before its rules go.
            (Kind::UfwRule | Kind::Port, _) => 1,
            (Kind::Crontab, _) => 4,
            (Kind::User, _) => 5,
            // A mount follows its content, and precedes its mount point.
            (Kind::Directory, Some(path)) => return (7, std::cmp::Reverse(2 * depth(&path))),
            (Kind::Mount, _) => {
                return (7, std::cmp::Reverse(2 * depth(Path::new(&self.change_name)) + 1));
            }
            (_, Some(_)) => 6,
            (Kind::Group, _) => 8,
            (Kind::Package, _) => 9,
            _ => 0,
        };
        (phase, std::cmp::Reverse(0))
    }
}

/// Returns true if `name` is `path` once the symlinks in its parent directories are resolved.
pub(super) fn resolves_to(host: &mut Host, name: &str, path: &Path) -> bool {
    let name = Path::new(name);
    name == path
        || name.is_absolute()
            && host
                .files()
                .resolve_recording_links(name, false, &mut Vec::new())
                .is_ok_and(|resolved| resolved == path)
}

pub(super) const CHANGED_REASON: &str = "it was changed since the last apply";

const UNIT_DIRECTORIES: [&str; 4] = [
    "/etc/systemd/system",
    "/lib/systemd/system",
    "/usr/lib/systemd/system",
    "/usr/local/lib/systemd/system",
];

/// Returns the name of the system unit that a file defines.
pub(super) fn unit_name(path: &Path) -> Option<String> {
    let name = path.file_name()?.to_str()?;
    let is_unit = [".service", ".socket", ".timer", ".path", ".mount", ".automount", ".target"]
        .iter()
        .any(|suffix| name.ends_with(suffix));
    (is_unit
        && UNIT_DIRECTORIES.iter().any(|directory| path.parent() == Some(Path::new(directory))))
    .then(|| name.to_owned())
}

//! Access is what lets somebody log in or become root: accounts, memberships, SSH keys, passwords and
//! sudo rules. Once it is no longer declared, it is reported until it is removed or accepted.

use super::model::{Deployment, MEMBERSHIP_KIND, RemovalPolicy, ResourceRecord, TaskStatus};
use indexmap::IndexSet;
use protocol::kind::Kind;
use protocol::model::resource::{FilePartKind, ResourceId};
use std::collections::HashSet;
use std::path::Path;

const SUDOERS: &str = "/etc/sudoers";

/// Returns true for a file in which sshd or sudo reads each line as a grant.
pub(super) fn is_grant_list(path: &Path) -> bool {
    let has_keys = |name: &std::ffi::OsStr| name.as_encoded_bytes().starts_with(b"authorized_keys");
    path == Path::new(SUDOERS)
        || path.parent() == Some(Path::new("/etc/sudoers.d"))
        || path.iter().rev().take(2).any(has_keys)
}

/// Returns true if removing the resource revokes access.
pub(super) fn is_access(id: &ResourceId, entry: &ResourceRecord) -> bool {
    let grant_list = id.whole().path().filter(|path| is_grant_list(path));
    match &id.part {
        Some(part) => {
            matches!(part.kind, Some(FilePartKind::SshKey | FilePartKind::Password))
                || grant_list.is_some()
        }
        // sudo stops working without its main file.
        None if id.is_path() => {
            entry.removal == RemovalPolicy::IfUnchanged
                && grant_list.is_some_and(|path| path != Path::new(SUDOERS))
        }
        None => entry.kind() == Kind::User || entry.kind == MEMBERSHIP_KIND,
    }
}

impl Deployment {
    /// Returns the access that a current or skipped task names.
    pub(super) fn declared_access(&self) -> impl Iterator<Item = &ResourceId> {
        self.access_of_tasks(false)
    }

    /// Returns the access that only dropped tasks have named.
    pub(super) fn undeclared_access(&self) -> IndexSet<&ResourceId> {
        let remaining =
            self.tasks.iter().filter(|task| !matches!(task.status, TaskStatus::Dropped(_)));
        let claimed: HashSet<&ResourceId> =
            remaining.flat_map(|task| &task.claims).map(|claim| &claim.id).collect();
        self.access_of_tasks(true).filter(|id| !claimed.contains(id)).collect()
    }

    fn access_of_tasks(&self, is_dropped: bool) -> impl Iterator<Item = &ResourceId> {
        let tasks = self.tasks.iter().filter(move |task| {
            !task.is_delegated() && matches!(task.status, TaskStatus::Dropped(_)) == is_dropped
        });
        tasks.flat_map(|task| task.primary_claims()).map(|claim| &claim.id).filter(|id| {
            self.resources.get(*id).is_some_and(|entry| !entry.absent && is_access(id, entry))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_grants_are_access() {
        for (path, removal, expected) in [
            ("/etc/sudoers.d/ann", RemovalPolicy::IfUnchanged, true),
            ("/home/ann/.ssh/authorized_keys", RemovalPolicy::IfUnchanged, true),
            ("/etc/ssh/authorized_keys/ann", RemovalPolicy::IfUnchanged, true),
            ("/etc/sudoers", RemovalPolicy::IfUnchanged, false),
            ("/etc/ssh/sshd_config", RemovalPolicy::IfUnchanged, false),
            // A task has only set its mode.
            ("/home/ann/.ssh/authorized_keys", RemovalPolicy::Never, false),
        ] {
            let entry = ResourceRecord { removal, ..ResourceRecord::default() };
            assert_eq!(
                is_access(&ResourceId::of_path(Path::new(path)), &entry),
                expected,
                "{path}"
            );
        }
    }
}

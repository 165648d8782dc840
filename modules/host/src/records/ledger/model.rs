//! The data in `ledger.json`, formats 2 to 4.

use super::encoding::{digest, is_default};
use super::skipped::SkipCounts;
use super::source::{InventoryId, TaskSource};
use crate::files::metadata::context::PART_NAMES;
use indexmap::{IndexMap, IndexSet};
use protocol::kind::Kind;
use protocol::ledger::{Resource, Run, TaskOwner};
use protocol::model::resource::ResourceId;
pub(super) use protocol::protection::is_path_kind;
use protocol::value::{Map, private_keys};
use serde::{Deserialize, Serialize};
use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::PathBuf;
use std::sync::Arc;

pub(super) const VERSION: u32 = 2;
/// The version of a ledger with file groups. Any other keeps `VERSION`, which earlier releases read.
pub(super) const VERSION_WITH_GROUPS: u32 = 3;

/// The version of a ledger with keys of TOML or JSON files, which an earlier release would take for damage.
pub(super) const VERSION_WITH_KEYS: u32 = 4;
/// A task with fewer files has no file groups. A record for each file then takes only milliseconds,
/// and earlier releases can read it.
pub const MIN_TREE_FILES: usize = 500;
pub(super) const FILE_NAME: &str = "ledger.json";

/// The kind of the entry that represents an edit which cannot be located in its file, and therefore
/// not undone.
pub(super) const EDIT_KIND: &str = "edit";

/// The kind of a user's membership of a group.
pub(super) const MEMBERSHIP_KIND: &str = "membership";

/// Everything that one user's agent has recorded on a host.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Ledger {
    pub(super) version: u32,
    /// Oldest first.
    #[serde(default)]
    pub(super) runs: Vec<RecordedRun>,
    #[serde(default)]
    pub(super) deployments: Vec<Deployment>,
    /// The content of a format 1 file, until it is migrated.
    #[serde(default, rename = "tasks", skip_serializing_if = "Vec::is_empty")]
    pub(super) version1_tasks: Vec<super::version1::task::Task>,
    /// The names whose undo data is to be moved, or deleted, when the ledger is written.
    #[serde(skip)]
    pub(super) moved_owners: Vec<(TaskOwner, Option<TaskOwner>)>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct RecordedRun {
    #[serde(flatten)]
    pub(super) run: Run,
    /// See `run_numbers`. `None` for a killed run, and for the runs of earlier releases.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) number: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) commit: Option<Commit>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) is_undo: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) is_destroy: bool,
    /// `None` for the runs of earlier releases.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) outcome: Option<RunOutcome>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) has_work_left: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) omits_tasks: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) selection: String,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) inventory: InventoryId,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) playbooks: BTreeSet<String>,
    /// `None` for the runs of earlier releases.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) changes: Option<RunChanges>,
    /// See `Ledger::routine_commands`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) routine_commands: BTreeSet<String>,
}

/// The git commit that a run was started from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Commit {
    /// The full object name.
    pub id: String,
    /// Whether the work tree had uncommitted changes. `None` if git could not be run.
    pub dirty: Option<bool>,
    /// What identifies its changes after it was rewritten.
    #[serde(default, skip_serializing_if = "is_default")]
    pub content: Option<Box<CommitContent>>,
    /// When it was committed, in seconds since 1970. A shallow clone has nothing else to compare.
    #[serde(default, skip_serializing_if = "is_default")]
    pub date: Option<i64>,
}

/// A module and its arguments.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct PublicCheck {
    pub(super) module: String,
    pub(super) args: serde_json::Value,
}

/// Identifies a commit's changes after a squash merge, a rebase or a new message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommitContent {
    /// The commit from which its branch starts.
    pub base: String,
    /// The ID of its tree.
    pub tree: String,
    /// The patch ID of all changes since `base`.
    pub squashed: Option<String>,
    /// The patch ID of each commit since `base`.
    pub patches: Vec<String>,
}

/// What one project manages for one inventory host.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Deployment {
    pub(super) project: String,
    pub(super) host: String,
    /// The `become` users of the project's tasks. Each user has a separate ledger.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) users: BTreeSet<String>,
    /// The `become` users of earlier runs only. Their ledgers may still list resources to prune.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) former_users: BTreeSet<String>,
    /// The names of tasks whose resources are on another host.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) delegated_tasks: BTreeSet<String>,
    /// The machines that those tasks ran on.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) delegates: BTreeSet<String>,
    /// The users that its plays log in as, if there are several.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) logins: BTreeSet<String>,
    /// The playbook files that it uses. Their tasks are with the project that ran them last.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) playbooks: BTreeSet<String>,
    /// A digest of the machine ID, which differs on a clone of the machine.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) machine: Option<String>,
    /// In the file only: the tasks that other hosts have delegated to this one. An earlier release
    /// would prune them if they were in `tasks`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) received_tasks: Vec<TaskRecord>,
    /// What the runs that recorded the tasks have skipped, by `TaskRecord::skips`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) skips: BTreeMap<String, SkipCounts>,
    /// In the order in which they last ran.
    pub(super) tasks: Vec<TaskRecord>,
    #[serde(with = "super::ids")]
    pub(super) resources: IndexMap<ResourceId, ResourceRecord>,
    /// The access that the project has revoked, oldest first.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) revoked: Vec<Revocation>,
}

/// Looks up IDs that are mostly in the order of their map, as the files of a tree are. Trying the
/// next entry first saves hashing them.
#[derive(Default)]
pub(super) struct EntryCursor {
    next: usize,
}

impl EntryCursor {
    /// Returns the index of an entry.
    pub(super) fn find<K: Borrow<ResourceId>, V>(
        &mut self,
        entries: &IndexMap<K, V>,
        id: &ResourceId,
    ) -> Option<usize> {
        let is_next = entries.get_index(self.next).is_some_and(|(next, _)| next.borrow() == id);
        let index = if is_next { self.next } else { entries.get_index_of(id)? };
        self.next = index + 1;
        Some(index)
    }
}

/// The last record of access that is gone, kept to recognise it if it returns.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Revocation {
    #[serde(with = "super::ids")]
    pub(super) id: ResourceId,
    pub(super) entry: ResourceRecord,
    /// The recorded name of the file, for a key or a line.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) container_name: Option<String>,
    /// The task that granted it, without its arguments and other claims.
    pub(super) task: TaskRecord,
    /// The commit of the run that revoked it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) commit: Option<Commit>,
}

/// The record of one resource.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct ResourceRecord {
    pub(super) kind: String,
    /// The name that the last task used, with secrets masked.
    pub(super) name: String,
    pub(super) origin: Origin,
    /// True if an undo has removed it, so that the next apply determines its origin again.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) is_reverted: bool,
    /// The contents that the project wrote earlier, and that an undo may have restored.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) restored_contents: Vec<RecordedContent>,
    /// True if a prune was to remove it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) is_removal_due: bool,
    /// True if the last prune could not tell whether a task still declares it.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) is_undecided: bool,
    /// True if the last task declared that the resource must not exist.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) absent: bool,
    /// True if the content is secret.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) secret: bool,
    /// True if its text has a value from the controller's environment, and is stored only as a digest.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) omits_text: bool,
    /// True if it holds text from a task with `diff: false`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) hides_diff: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) removal: RemovalPolicy,
    /// The account that this path was created with. The path stays as long as the account does.
    #[serde(with = "super::ids", skip_serializing_if = "is_default")]
    pub(super) account: Option<ResourceId>,
    /// The content that the project wrote: of a file, a part, or a link's target.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) content: Option<RecordedContent>,
    /// A file's size and modification time at the end of the last run that declared it.
    #[serde(skip_serializing_if = "is_default")]
    #[serde(rename = "mark")]
    pub(super) file_stamp: Option<String>,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) permissions: Option<Permissions>,
    /// The SELinux context, if a task declares a part of it.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) context: Option<String>,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) profile: Option<UserProfile>,
    /// The components of the path that contain a secret. The file has digests in their place.
    #[serde(skip)]
    pub(super) secret_components: Option<String>,
    /// The files, if this is the entry of a file group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) files: Option<Arc<FileGroup<RecordedFile>>>,
}

/// The origin of a resource.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Origin {
    /// The project created it. No other resource is ever pruned.
    Created,
    #[default]
    Existing,
    /// A line that the project wrote over an existing one.
    Replaced,
    /// A format 1 ledger does not prove who created it.
    Unknown,
}

/// When prune may remove a file or link that the project created.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum RemovalPolicy {
    /// Its module may create data that cannot be generated again, such as a private key.
    #[default]
    Never,
    /// It was created to hold a managed line or block, and is removed once it is empty.
    IfEmpty,
    /// It is removed if it still has the recorded content.
    IfUnchanged,
}

/// Files of one directory. See `file_groups.rs`.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct FileGroup<F> {
    /// The resolved directory, with a trailing slash.
    pub(super) directory: String,
    /// What precedes each file's name in the path that the task has used.
    pub(super) prefix: String,
    pub(super) files: Vec<F>,
}

/// A file's name, stamp, content digest, mode, UID, GID and origin. As a tuple, it is written
/// without field names.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct RecordedFile(
    pub(super) String,
    pub(super) String,
    pub(super) String,
    pub(super) u32,
    pub(super) u32,
    pub(super) u32,
    pub(super) Origin,
);

/// The name and stamp of a file that a task has found unchanged.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct FoundFile(pub(super) String, pub(super) Option<String>);

/// The recorded content of a file, a part of a file, or a link's target.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct RecordedContent {
    /// `None` for files from a format 1 ledger, which has only `mark`.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) digest: Option<String>,
    /// The text of a part or the target of a link, unless it is secret.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) text: Option<String>,
    /// The size and modification time that a file had with this content.
    #[serde(skip_serializing_if = "is_default")]
    #[serde(rename = "mark")]
    pub(super) file_stamp: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Permissions {
    pub(super) mode: u32,
    pub(super) uid: u32,
    pub(super) gid: u32,
}

/// The state of a user account. The password is left out, since users change their own.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct UserProfile {
    /// The digest of the user ID, home, shell and comment.
    pub(super) fields: String,
    /// The digests of the supplementary groups' names.
    pub(super) groups: BTreeSet<String>,
}

/// One task, or one item of its loop.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct TaskRecord {
    pub(super) name: String,
    /// Empty for a task of a play. `None` only until the record of an earlier release is migrated.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) role: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) source: TaskSource,
    /// `file:line`.
    pub(super) place: String,
    pub(super) module: String,
    /// The digest of the module and its arguments, without secrets.
    #[serde(rename = "identity")]
    pub(super) invocation_digest: String,
    /// `None` if they are secret or too large.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) args: Option<serde_json::Value>,
    /// Without `args`: a call that has no secrets, and checks that the resource exists and runs.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) public_check: Option<Box<PublicCheck>>,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) environment: Vec<(String, String)>,
    /// True if the task has `diff: false`.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) hides_diff: bool,
    /// The working directory of a task on the controller.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) directory: Option<PathBuf>,
    /// A stable ID of the task; see `Request::declarer`.
    #[serde(skip_serializing_if = "is_default")]
    #[serde(rename = "declarer")]
    pub(super) task_id: String,
    /// The digest of the task's `path` or `dest`.
    #[serde(skip_serializing_if = "is_default")]
    #[serde(rename = "location")]
    pub(super) path_digest: Option<String>,
    /// The run that first declared it.
    #[serde(rename = "since")]
    pub(super) first_run: String,
    /// The run in which it last changed something.
    #[serde(rename = "set")]
    pub(super) last_changing_run: String,
    /// True if it has ever removed something.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) has_removed: bool,
    pub(super) status: TaskStatus,
    /// The repository clone that the task was applied from; see `Run::clone`.
    #[serde(skip_serializing_if = "is_default")]
    #[serde(rename = "clone")]
    pub(super) clone_id: Option<String>,
    /// The play and name of each handler that it notifies.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) handlers: Vec<(String, String)>,
    /// The key in `Deployment::skips` of what its run has skipped.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) skips: Option<String>,
    /// True if it counts as skipped only because no run could rule that out.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) is_undecided: bool,
    /// The user's answer in that case.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) settlement: Option<Verdict>,
    /// True if it was taken over from a playbook that no longer exists.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) has_lost_playbook: bool,
    /// True if it copies from files on the host, but `args` does not say which.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) has_unrecorded_source: bool,
    /// Only from earlier releases: the digest of the items that its loop skipped.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) skipped_items: Option<String>,
    pub(super) check: DriftCheck,
    /// Digests of the differences that a replay already found at the end of the run.
    #[serde(skip_serializing_if = "is_default")]
    #[serde(rename = "accepted")]
    pub(super) accepted_differences: BTreeSet<String>,
    pub(super) claims: Vec<Claim>,
    /// What a format 1 ledger listed for the task, until the task runs again.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) version1_resources: Option<Vec<Resource>>,
}

/// Whether the project still declares a task. The strings are the ID of the first run that did not.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum TaskStatus {
    #[default]
    Declared,
    /// The task still exists, but this run did not evaluate it.
    Skipped(String),
    /// This run no longer declared it.
    Dropped(String),
}

/// How drift is detected for a task, beyond the recorded state of its paths and parts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum DriftCheck {
    /// Comparing the recorded state is enough.
    #[default]
    StateOnly,
    /// The task is also planned again.
    Replay,
    /// The task cannot be planned by itself.
    Impossible,
}

/// A task's use of a resource.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Claim {
    #[serde(with = "super::ids")]
    pub(super) id: ResourceId,
    /// True if the task does not name the resource, as with a user's home or a package's
    /// dependency. Modules report such a resource only when they change it, so the claim is kept
    /// from one run to the next.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) incidental: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    #[serde(rename = "aspects")]
    pub(super) managed_properties: ManagedProperties,
}

/// The properties of a path that a task sets, beyond its existence.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct ManagedProperties {
    #[serde(skip_serializing_if = "is_default")]
    pub(super) content: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) mode: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) owner: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) group: bool,
    /// The SELinux user, role, type and level.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) context: [bool; 4],
}

/// Identifies a recorded task in reports.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TaskSummary {
    /// The task's name.
    pub name: String,
    /// `file:line`.
    pub place: String,
    /// The module's short name.
    pub module: String,
    /// The digest of the module and its arguments.
    #[serde(rename = "identity")]
    pub invocation_digest: String,
}

impl Default for Ledger {
    fn default() -> Ledger {
        Ledger {
            version: VERSION,
            runs: Vec::new(),
            deployments: Vec::new(),
            version1_tasks: Vec::new(),
            moved_owners: Vec::new(),
        }
    }
}

impl Ledger {
    /// Returns the index of a deployment, which is added if it is missing.
    pub(super) fn find_or_add_deployment(&mut self, project: &str, host: &str) -> usize {
        self.deployments
            .iter()
            .position(|existing| existing.project == project && existing.host == host)
            .unwrap_or_else(|| {
                self.deployments.push(Deployment {
                    project: project.to_owned(),
                    host: host.to_owned(),
                    ..Deployment::default()
                });
                self.deployments.len() - 1
            })
    }

    pub(super) fn find_run(&self, id: &str) -> Option<&Run> {
        self.runs.iter().map(|recorded| &recorded.run).find(|run| run.id == id)
    }
}

impl Commit {
    /// Describes a commit by its object name and the state of the work tree.
    pub fn new(id: String, dirty: Option<bool>) -> Commit {
        Commit { id, dirty, content: None, date: None }
    }
}

impl std::fmt::Display for Commit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let short: String = self.id.chars().take(10).collect();
        write!(f, "{short}{}", if self.dirty == Some(true) { " (dirty)" } else { "" })
    }
}

impl Deployment {
    pub(super) fn owner(&self) -> TaskOwner {
        TaskOwner { project: self.project.clone(), host: self.host.clone() }
    }

    pub(super) fn belongs_to(&self, owner: &TaskOwner) -> bool {
        self.project == owner.project && self.host == owner.host
    }

    /// Returns the tasks that are still in the playbook and were not skipped.
    pub(super) fn declared_tasks(&self) -> impl DoubleEndedIterator<Item = &TaskRecord> + Clone {
        self.tasks.iter().filter(|task| task.status == TaskStatus::Declared)
    }

    pub(super) fn declared_ids(&self) -> HashSet<&ResourceId> {
        self.declared_tasks().flat_map(|task| &task.claims).map(|claim| &claim.id).collect()
    }

    /// Returns the resources that wait for `engine project settle`.
    pub(super) fn undecided_ids(&self) -> HashSet<&ResourceId> {
        let claims =
            self.tasks.iter().filter(|task| task.is_undecided).flat_map(|task| &task.claims);
        claims
            .map(|claim| &claim.id)
            .filter(|id| self.resources.get(*id).is_some_and(|entry| entry.is_undecided))
            .collect()
    }

    /// Returns the resources that a prune was to remove, and that no task declares. They are work left
    /// until they are gone or settled. As in `Orphan::is_work_left`, by-products and directories are not.
    pub(super) fn due_ids(&self) -> IndexSet<&ResourceId> {
        let (dropped, remaining): (Vec<_>, Vec<_>) =
            self.tasks.iter().partition(|task| matches!(task.status, TaskStatus::Dropped(_)));
        let is_due = |id: &&ResourceId| {
            let entry = self.resources.get(*id);
            entry.is_some_and(|it| it.is_removal_due && !it.absent && it.kind() != Kind::Directory)
        };
        let claims = dropped.into_iter().flat_map(TaskRecord::subject_claims);
        let mut due: IndexSet<&ResourceId> = claims.map(|claim| &claim.id).filter(is_due).collect();
        if !due.is_empty() {
            let claims = remaining.into_iter().flat_map(|task| &task.claims);
            let claimed: HashSet<&ResourceId> = claims.map(|claim| &claim.id).collect();
            due.retain(|id| !claimed.contains(id));
        }
        due
    }

    /// Removes resources from the record, and the tasks that are left without any.
    pub(super) fn forget(&mut self, ids: &HashSet<ResourceId>) {
        self.tasks.retain_mut(|task| {
            let had_claims = !task.claims.is_empty();
            task.claims.retain(|claim| !ids.contains(&claim.id));
            !had_claims || !task.claims.is_empty()
        });
        self.remove_unclaimed();
    }

    /// Removes the entries of resources that no task refers to, either directly or by a part of
    /// them.
    pub(super) fn remove_unclaimed(&mut self) {
        let mut is_claimed = vec![false; self.resources.len()];
        let mut cursor = EntryCursor::default();
        for Claim { id, .. } in self.tasks.iter().flat_map(|task| &task.claims) {
            let container =
                id.container().and_then(|container| self.resources.get_index_of(&container));
            for index in cursor.find(&self.resources, id).into_iter().chain(container) {
                is_claimed[index] = true;
            }
        }
        if is_claimed.contains(&false) {
            let mut is_claimed = is_claimed.into_iter();
            self.resources.retain(|_, _| is_claimed.next() == Some(true));
        }
        let used: HashSet<&String> =
            self.tasks.iter().filter_map(|task| task.skips.as_ref()).collect();
        self.skips.retain(|key, _| used.contains(key));
    }

    /// Moves each path for which `new_path` returns a value. If two entries end up with the same
    /// path, the earlier one is kept.
    pub(super) fn move_paths(
        &mut self,
        mut new_path: impl FnMut(&str, &mut ResourceRecord) -> Option<String>,
    ) {
        let mut moves = std::collections::HashMap::new();
        for (id, entry) in &mut self.resources {
            if id.is_path() {
                moves.extend(new_path(&id.name, entry).map(|new| (id.name.clone(), new)));
            }
        }
        if moves.is_empty() {
            return;
        }
        let update = |id: &mut ResourceId| {
            // The parts of a file move with it.
            if id.kind().is_path()
                && let Some(new) = moves.get(&id.name)
            {
                id.name.clone_from(new);
            }
        };
        self.tasks
            .iter_mut()
            .flat_map(|task| &mut task.claims)
            .for_each(|claim| update(&mut claim.id));
        for (mut id, entry) in std::mem::take(&mut self.resources) {
            update(&mut id);
            self.resources.entry(id).or_insert(entry);
        }
    }
}

impl ResourceRecord {
    pub(super) fn kind(&self) -> Kind {
        Kind::of(&self.kind)
    }

    /// Returns true if a secret was removed from the name. `id` has the digest of the real name.
    pub(super) fn has_masked_name(&self, id: &ResourceId) -> bool {
        self.name.contains(super::encoding::MASK) && digest(&self.name) != id.name
    }
}

impl RecordedContent {
    pub(super) fn of_text(text: &str, is_secret: bool) -> RecordedContent {
        RecordedContent {
            digest: Some(digest(text)),
            text: (!is_secret && !private_keys::is_in(text)).then(|| text.to_owned()),
            file_stamp: None,
        }
    }

    /// Returns true if `text` has the recorded digest.
    pub(super) fn matches_text(&self, text: &str) -> bool {
        self.digest.as_ref().is_some_and(|recorded| *recorded == digest(text))
    }
}

impl Claim {
    /// Returns true unless it is a by-product of its task. `has_primary` is true if the task declares anything.
    pub(super) fn is_subject(&self, has_primary: bool) -> bool {
        !self.incidental || !has_primary && self.id.is_named()
    }
}

impl TaskRecord {
    /// Returns true if another host has delegated the task to this one.
    pub(super) fn is_delegated(&self) -> bool {
        self.source.delegator.is_some()
    }

    /// Returns true if the task's play is in one of these playbook files.
    pub(super) fn is_in_any(&self, playbooks: &BTreeSet<String>) -> bool {
        self.source.playbook.as_ref().is_some_and(|playbook| playbooks.contains(playbook))
    }

    pub(super) fn summary(&self) -> TaskSummary {
        TaskSummary {
            name: self.name.clone(),
            place: self.place.clone(),
            module: self.module.clone(),
            invocation_digest: self.invocation_digest.clone(),
        }
    }

    pub(super) fn arguments(&self) -> Option<Map> {
        formats::exact_json::decode(self.args.as_ref()?).as_map().cloned()
    }

    /// Returns a string argument.
    pub(super) fn argument(&self, name: &str) -> Option<&str> {
        self.args.as_ref()?.get(name)?.as_str()
    }

    /// Returns the claims on the resources that the task names.
    pub(super) fn primary_claims(&self) -> impl Iterator<Item = &Claim> {
        self.claims.iter().filter(|claim| !claim.incidental)
    }

    /// Returns the claims that are the task's purpose. Many modules, such as those for database logins,
    /// declare nothing, so their resources are known only from their changes.
    pub(super) fn subject_claims(&self) -> impl Iterator<Item = &Claim> {
        let has_primary = self.primary_claims().next().is_some();
        self.claims.iter().filter(move |claim| claim.is_subject(has_primary))
    }
}

impl std::ops::BitOrAssign for ManagedProperties {
    fn bitor_assign(&mut self, other: ManagedProperties) {
        self.content |= other.content;
        self.mode |= other.mode;
        self.owner |= other.owner;
        self.group |= other.group;
        self.context = std::array::from_fn(|at| self.context[at] || other.context[at]);
    }
}

impl ManagedProperties {
    /// Returns true if a field of a change concerns the path's existence or one of these aspects.
    pub(super) fn includes_field(self, field: &str) -> bool {
        match field {
            "state" => true,
            "content" | "target" => self.content,
            "mode" => self.mode,
            "owner" => self.owner,
            "group" => self.group,
            _ => PART_NAMES.into_iter().zip(self.context).any(|part| part == (field, true)),
        }
    }
}

/// How a run has ended on a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RunOutcome {
    /// It did all that it was asked to do.
    Succeeded,
    /// A task failed or was refused.
    Failed,
    /// It was stopped or killed.
    Interrupted,
    /// The lockout guard or `revert_after` reverted some of its changes.
    RolledBack,
}

/// What has become of a recorded task. If the evidence differs, the later variant wins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// It has left the playbook, so its resources are pruned.
    Dropped,
    /// Only the user can tell. Its resources stay, and count as work left.
    Undecided,
    /// It still exists, so its resources stay.
    Skipped,
}

/// The first tasks of a run that have changed something.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RunChanges {
    /// Each task's name, the labels of its first changed resources, and the number of the others.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub tasks: Vec<(String, Vec<String>, usize)>,
    /// The number of further tasks.
    #[serde(skip_serializing_if = "is_default")]
    pub omitted_tasks: usize,
}

/// Returns false for what prune keeps whoever owns it. Removing a line that replaced another would
/// lose the setting altogether.
pub(super) fn is_adoptable(id: &ResourceId, entry: &ResourceRecord) -> bool {
    matches!(entry.origin, Origin::Existing | Origin::Unknown)
        && !entry.absent
        && !entry.is_reverted
        && !entry.kind().is_service()
        && (!id.is_path() || entry.removal != RemovalPolicy::Never)
}

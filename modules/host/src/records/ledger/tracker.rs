//! Collects the resources that a task declares or changes, while its module runs.

mod private_text;
mod public_check;

use super::encoding::{digest, file_stamp, size_and_mtime};
use super::environment_values::{EnvironmentValues, is_credential_variable};
use super::ids::{named_id, part_id};
use super::model::{
    Claim, DriftCheck, EDIT_KIND, FileGroup, FoundFile, MIN_TREE_FILES, ManagedProperties,
    RemovalPolicy, TaskRecord, is_path_kind,
};
use super::parts::{FilePart, quoted};
use super::policy;
use super::secret_names::TaskSecrets;
use crate::Host;
use crate::files::edit::crontabs::Crontab;
use crate::files::{DesiredPath, Entry, FileKind, display_path};
use crate::traits::ModuleTraits;
use indexmap::{IndexMap, IndexSet};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::ledger::TaskOwner;
use protocol::model::resource::{FilePartKind, ResourceId};
use protocol::outcome::ModuleError;
use protocol::url_passwords;
use protocol::value::{Map, Value, private_keys};
use protocol::wire::Request;
use serde::{Deserialize, Serialize};
use std::hash::{BuildHasher, RandomState};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Larger arguments are not recorded.
const MAX_ARGUMENT_BYTES: usize = 64 << 10;

/// What one request declared and changed.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Declaration {
    /// Identifies it in the journal. `None` if it comes from the journal of an earlier release.
    pub(super) id: Option<u64>,
    /// The project and host. `None` for handlers, removals and commands, whose changes count but
    /// declare nothing.
    pub(super) owner: Option<TaskOwner>,
    /// The task, without its claims and runs.
    pub(super) task: TaskRecord,
    /// Each resource that the task manages, with the state in which it was found.
    pub(super) findings: Vec<Finding>,
    pub(super) has_secrets: bool,
    pub(super) changed: bool,
    pub(super) failed: bool,
    pub(super) ran_command: bool,
    /// The links through which the task reaches its paths.
    #[serde(with = "super::ids")]
    pub(super) links: IndexSet<ResourceId>,
    /// The files that it has read without declaring them.
    #[serde(with = "super::ids")]
    pub(super) reads: IndexSet<ResourceId>,
    /// A copy of `ModuleTraits::writes_companion_files`, because a journal is merged without access
    /// to the module registry.
    #[serde(default)]
    pub(super) writes_companion_files: bool,
    /// True if the text of its file parts must not be recorded, although it is not marked as secret.
    #[serde(default, rename = "has_environment_values")]
    pub(super) omits_text: bool,
}

/// The state in which a task found one resource, and what it changed.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Finding {
    pub(super) claim: Claim,
    pub(super) kind: String,
    pub(super) name: String,
    pub(super) existed: bool,
    pub(super) absent: bool,
    pub(super) changed: bool,
    pub(super) secret: bool,
    /// True if the task has enforced the entire content.
    pub(super) sets_content: bool,
    pub(super) removal: RemovalPolicy,
    /// The file's size and modification time before and after the task.
    #[serde(rename = "marks")]
    pub(super) file_stamps: (Option<String>, Option<String>),
    /// The line that this one has overwritten.
    #[serde(default, with = "super::ids")]
    pub(super) replaces: Option<ResourceId>,
    pub(super) secret_components: Option<String>,
    /// The files, if the resource is a file group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) files: Option<Arc<FileGroup<FoundFile>>>,
}

/// A request whose resources are being collected.
pub struct TrackedTask {
    pub(super) declaration: Declaration,
    /// The declarations of firewall rules that precede this task in the run.
    pub(super) earlier_ports: Vec<Declaration>,
    /// The paths that earlier tasks of the run have changed, and the units that they declare.
    pub(super) earlier_findings: Vec<Finding>,
    secrets: TaskSecrets,
    environment_values: EnvironmentValues,
    is_live: bool,
    pub(super) traits: &'static ModuleTraits,
    /// True if the arguments select an operation that only reads.
    is_query: bool,
    /// True if the task uses an external module that a drift check can run again.
    is_repeatable: bool,
    has_environment: bool,
    /// See [`Host::declare_public_check`].
    public_call: Option<(&'static str, Map)>,
    findings: IndexMap<ResourceId, Finding>,
}

impl Finding {
    pub(super) fn new(id: ResourceId, kind: &str, name: String, existed: bool) -> Finding {
        Finding {
            claim: Claim { id, incidental: true, managed_properties: ManagedProperties::default() },
            kind: kind.to_owned(),
            name,
            existed,
            absent: false,
            changed: false,
            secret: false,
            sets_content: false,
            removal: RemovalPolicy::Never,
            file_stamps: (None, None),
            replaces: None,
            secret_components: None,
            files: None,
        }
    }
}

impl Declaration {
    /// Marks the declaration as unchanged, for a journalled request that a resumed run does not
    /// repeat.
    #[must_use]
    pub fn into_unchanged(mut self) -> Declaration {
        self.changed = false;
        self
    }
}

/// Prepares to track a request. Returns `None` for a plan that records nothing.
pub fn tracked_task(
    request: &Request,
    traits: &'static ModuleTraits,
    secrets: TaskSecrets,
) -> Option<TrackedTask> {
    if request.recording.task.is_none() && !request.is_live() {
        return None;
    }
    // `RandomState` is randomly seeded, so agents with equal request IDs get different values.
    let mut declaration = Declaration {
        id: Some(RandomState::new().hash_one(request.id)),
        writes_companion_files: traits.writes_companion_files,
        ..Declaration::default()
    };
    declaration.task.module.clone_from(&request.module);
    if let Some(name) = &request.recording.handler {
        declaration.task.name = url_passwords::redact(name).into_owned();
    }
    if let Some(record) = &request.recording.task {
        declaration.owner =
            Some(TaskOwner { project: record.project.clone(), host: record.host.clone() });
        let has_key = request
            .process
            .environment
            .iter()
            .any(|(name, value)| private_keys::is_in(value) || is_credential_variable(name));
        declaration.has_secrets = record.secret || has_key;
        declaration.task = TaskRecord {
            name: url_passwords::redact(&record.name).into_owned(),
            role: Some(request.recording.role.clone().unwrap_or_default()),
            source: request
                .recording
                .source
                .as_ref()
                .and_then(|source| source.decode().ok())
                .unwrap_or_default(),
            place: record.place.clone(),
            invocation_digest: record.identity.clone(),
            hides_diff: secrets.hides_diff(),
            environment: if declaration.has_secrets {
                Vec::new()
            } else {
                request.process.environment.clone()
            },
            directory: request.process.directory.clone(),
            task_id: request.recording.task_id.clone(),
            handlers: request
                .notifications
                .handlers
                .iter()
                .map(|pending| (pending.play.clone(), pending.handler.clone()))
                .collect(),
            ..declaration.task
        };
    }
    Some(TrackedTask {
        environment_values: std::mem::take(&mut declaration.task.source.environment_values),
        declaration,
        earlier_ports: Vec::new(),
        earlier_findings: Vec::new(),
        secrets,
        is_live: request.is_live(),
        traits,
        is_query: false,
        is_repeatable: false,
        has_environment: !request.process.environment.is_empty(),
        public_call: None,
        findings: IndexMap::new(),
    })
}

impl TrackedTask {
    /// Returns the task's record of a path, adding it on first use. `name` is the path as written.
    fn path_finding(
        &mut self,
        resolved_path: &Path,
        kind: &str,
        name: &Path,
        existed: bool,
        stamp: impl FnOnce() -> Option<String>,
    ) -> &mut Finding {
        let id = ResourceId::of_path(resolved_path);
        let is_live = self.is_live;
        self.findings.entry(id).or_insert_with_key(|id| {
            let mut finding = Finding::new(
                id.clone(),
                kind,
                display_path(&crate::without_redundant_parts(name)),
                existed,
            );
            finding.file_stamps.0 = (is_live && existed).then(stamp).flatten();
            finding
        })
    }

    /// Returns the task's record of a resource other than a path, adding it on first use.
    fn named_finding(&mut self, kind: &str, name: &str, existed: bool) -> &mut Finding {
        let name = &*url_passwords::redact(name);
        let id = named_id(kind, name);
        self.findings
            .entry(id.clone())
            .or_insert_with(|| Finding::new(id, kind, name.to_owned(), existed))
    }

    /// Records that the task manages a part, such as a line, of a file or crontab whose previous
    /// content was `before`.
    fn record_part(
        &mut self,
        container: ResourceId,
        before: &str,
        part: &FilePart,
        is_secret: bool,
    ) {
        let Some(container_entry) = self.findings.get_mut(&container) else { return };
        container_entry.removal = RemovalPolicy::IfEmpty;
        let container_name = if container.is_path() {
            container_entry.name.clone()
        } else {
            format!("the crontab of {}", container_entry.name)
        };
        // The text of a line is its name.
        let is_name_secret = (is_secret || self.secrets.hides_diff())
            && matches!(part.kind, FilePartKind::Lines(_))
            || private_keys::is_in(&part.label.1)
            || self.environment_values.occur_in(&Value::str(&part.label.1))
            || self.secrets.any_contains(&part.label.1);
        let name = if is_name_secret {
            super::encoding::MASK.to_owned()
        } else {
            quoted(&self.secrets.mask(&part.label.1))
        };
        let id = part_id(&container, &part.kind, &part.key);
        let finding = Finding::new(
            id.clone(),
            part.label.0,
            format!("{name} in {container_name}"),
            part.is_in(before),
        );
        let finding = self.findings.entry(id).or_insert(finding);
        finding.claim.incidental = false;
        finding.secret = is_secret || part.kind == FilePartKind::Password;
        finding.replaces =
            part.replaces.as_ref().map(|line| part_id(&container, &FilePartKind::Lines(1), line));
    }

    /// Completes the declaration once the module has returned. `is_read_only` is true for modules
    /// that declare nothing.
    pub fn finish(
        mut self,
        host: &mut Host,
        args: &Map,
        is_read_only: bool,
        failed: bool,
    ) -> Option<Declaration> {
        let has_private_text = self.hide_private_text(host, args);
        let public_check = self.public_check(args);
        let TrackedTask {
            mut declaration,
            mut environment_values,
            secrets,
            is_live,
            traits,
            is_query,
            is_repeatable,
            findings,
            ..
        } = self;
        let keeps_content = policy::keeps_content(traits, args);
        let may_remove_paths = traits.owns_files || traits.writes_companion_files;
        declaration.failed = failed;
        declaration.reads.retain(|id| !findings.contains_key(id));
        declaration.findings.reserve_exact(findings.len());
        for mut finding in findings.into_values().filter(|finding| finding.changed || !failed) {
            if let Some(path) = finding.claim.id.path() {
                finding.secret_components = secrets.secret_components_in(&finding.claim.id.name);
                finding.file_stamps.1 = if is_live && finding.changed {
                    size_and_mtime(&path)
                } else {
                    finding.file_stamps.0.clone()
                };
                if finding.removal == RemovalPolicy::Never && may_remove_paths {
                    finding.removal = RemovalPolicy::IfUnchanged;
                }
                // Any other module writes a whole file to change only a part of it.
                finding.sets_content &= traits.owns_files
                    || finding.claim.managed_properties.content
                    || Kind::of(&finding.kind) == Kind::Link;
                let is_file = Kind::of(&finding.kind) == Kind::File && !finding.absent;
                finding.claim.managed_properties.content = finding.sets_content
                    && !(is_file && keeps_content)
                    || is_file && traits.downloads_content;
            }
            let is_part = finding.claim.id.part.is_some();
            finding.secret |=
                (is_part || finding.sets_content) && environment_values.has_credential();
            if !is_part {
                environment_values.remove_revealed_by(&finding.name);
            }
            finding.name = secrets.mask_name(&finding.name);
            declaration.findings.push(finding);
        }
        let declares_nothing = is_read_only
            || is_query
            || traits.declares_nothing
            || declaration.ran_command && !traits.runs_external_module;
        if declaration.findings.is_empty() && (declares_nothing || failed) {
            declaration.owner = None;
        }
        if declaration.owner.is_none() {
            return (is_live && (declaration.changed || declaration.ran_command))
                .then_some(declaration);
        }
        declaration.add_unlocated_edits(args);
        declaration.task.check = if is_repeatable {
            DriftCheck::Replay
        } else {
            declaration.drift_check_method(traits, args)
        };
        declaration.task.path_digest = ["path", "dest"]
            .iter()
            .find_map(|name| args.get(*name))
            .map(|path| digest(path.to_string()));
        declaration.task.args = declaration
            .public_arguments(args, &environment_values, has_private_text)
            .and_then(|args| recorded_arguments(&declaration, args, &secrets));
        declaration.task.public_check = public_check.filter(|_| declaration.task.args.is_none());
        declaration.task.has_unrecorded_source = traits.sets_whole_content
            && policy::bool_argument(args, "remote_src") == Some(true)
            && declaration.task.argument("src").is_none();
        declaration.fold(MIN_TREE_FILES);
        Some(declaration)
    }
}

impl Declaration {
    /// Adds an entry for each file that the task has edited without declaring which line or block
    /// it manages, so that prune can report the edit.
    fn add_unlocated_edits(&mut self, args: &Map) {
        if policy::state_argument(args) == Some("absent")
            || self.findings.iter().any(|finding| !finding.claim.incidental)
        {
            return;
        }
        let edited = self.findings.iter().filter(|finding| {
            finding.changed
                && finding.existed
                && !finding.absent
                && Kind::of(&finding.kind) == Kind::File
        });
        let edit = |file: &Finding| {
            Finding::new(
                edit_id(&self.task, &file.name),
                EDIT_KIND,
                format!("of {}", file.name),
                false,
            )
        };
        let edits: Vec<Finding> = edited.map(edit).collect();
        self.findings.extend(edits);
    }

    /// Chooses how drift is detected for this task: from the recorded state alone, by planning the
    /// task again, or not at all.
    fn drift_check_method(&self, traits: &ModuleTraits, args: &Map) -> DriftCheck {
        let has_only_paths = !self.findings.is_empty()
            && self.findings.iter().all(|finding| finding.claim.id.is_path());
        let is_recorded_whole =
            traits.owns_files && has_only_paths && !policy::sets_unrecorded_state(args);
        if traits.runs_external_module {
            DriftCheck::Impossible
        } else if is_recorded_whole || traits.declares_nothing {
            DriftCheck::StateOnly
        } else {
            DriftCheck::Replay
        }
    }
}

/// Returns the ID of a task's edit to `file`, for an edit whose position in the file is unknown.
pub(super) fn edit_id(task: &TaskRecord, file: &str) -> ResourceId {
    named_id(EDIT_KIND, &format!("{} {file}", task.invocation_digest))
}

/// Returns the arguments to store in the ledger; `None` if they are secret, too large, or of no use
/// to a drift check.
fn recorded_arguments(
    declaration: &Declaration,
    mut args: Map,
    secrets: &TaskSecrets,
) -> Option<serde_json::Value> {
    if declaration.has_secrets {
        // An account can be checked without its password. No other task keeps its meaning without
        // an argument.
        args.retain(|name, _| !matches!(name.as_str(), Some("password" | "ssh_key_passphrase")));
        if declaration.task.module != "user" || !args.values().all(|value| secrets.is_public(value))
        {
            return None;
        }
    }
    let json = formats::exact_json::encode(&Value::from(args));
    let text = json.to_string();
    (declaration.task.check != DriftCheck::Impossible
        && text.len() <= MAX_ARGUMENT_BYTES
        && !private_keys::is_in(&text))
    .then_some(json)
}

impl Host {
    /// Starts collecting the resources of the current module run. Call it after `begin_module_run`.
    pub fn track(&mut self, task: TrackedTask) {
        self.memory.module_run.set(task);
    }

    /// Declares the whole content of a file that the task writes, although its module does not
    /// always own its files. Drift then compares the file with its recorded digest.
    pub fn declare_content(&mut self, path: &Path) -> Result<(), ModuleError> {
        let resolved_path = self.files().resolve_recording_links(path, true, &mut Vec::new())?;
        let id = ResourceId::of_path(&resolved_path);
        if let Some(finding) = self.tracker().and_then(|tracker| tracker.findings.get_mut(&id)) {
            finding.claim.incidental = false;
            finding.claim.managed_properties.content = true;
        }
        Ok(())
    }

    /// Returns true if the ledger records the current task.
    pub(crate) fn is_task_recorded(&self) -> bool {
        self.memory
            .module_run
            .get::<TrackedTask>()
            .is_some_and(|task| task.declaration.owner.is_some())
    }

    /// Stops collecting resources.
    pub fn take_tracked(&mut self) -> Option<TrackedTask> {
        self.memory.module_run.take()
    }

    fn tracker(&mut self) -> Option<&mut TrackedTask> {
        // During an apply, a module may first be run as a plan. That dry run must not be tracked.
        let is_live = self.live;
        self.memory.module_run.get_mut::<TrackedTask>().filter(|tracker| tracker.is_live == is_live)
    }

    /// Runs `work` without recording the paths that it visits, for a task that sets attributes
    /// throughout a tree.
    pub fn untracked<T>(&mut self, work: impl FnOnce(&mut Host) -> T) -> T {
        let (tracker, changes) = (self.take_tracked(), self.count_changes());
        let result = work(self);
        if let Some(mut tracker) = tracker {
            tracker.declaration.changed |= self.count_changes() > changes;
            self.track(tracker);
        }
        result
    }

    /// Marks the task as a query, so that the ledger does not record it and `drift` does not repeat
    /// it. Modules that only read with certain arguments call this.
    pub fn declare_nothing(&mut self) {
        self.tracker().into_iter().for_each(|tracker| tracker.is_query = true);
    }

    /// Marks a task of an external module as one that a drift check can run again. Returns false if
    /// the ledger does not store the task's arguments.
    pub(crate) fn record_as_repeatable(&mut self) -> bool {
        let Some(tracker) = self.tracker() else { return false };
        tracker.is_repeatable =
            tracker.declaration.owner.is_some() && !tracker.declaration.has_secrets;
        tracker.is_repeatable
    }

    /// Declares a path that exists, and that the task leaves as it is.
    pub fn declare_path(&mut self, path: &Path) -> Result<(), ModuleError> {
        self.track_path(path, &DesiredPath::default())
    }

    /// Declares a part of a file. Call it before the file is written; `before` is its current text.
    pub fn declare_part(
        &mut self,
        path: &Path,
        before: &str,
        part: &FilePart,
    ) -> Result<(), ModuleError> {
        if self.tracker().is_none() {
            return Ok(());
        }
        self.track_path(path, &DesiredPath { follow: true, ..DesiredPath::default() })?;
        let container = ResourceId::of_path(&self.files().resolve_symlinks(path)?);
        let is_secret = self.writes_secret || self.holds_secret(path);
        self.tracker()
            .into_iter()
            .for_each(|tracker| tracker.record_part(container.clone(), before, part, is_secret));
        Ok(())
    }

    /// Declares a job or variable of a crontab, like `declare_part`.
    pub fn declare_cron_part(
        &mut self,
        crontab: &Crontab,
        before: &str,
        part: &FilePart,
    ) -> Result<(), ModuleError> {
        let user = match crontab {
            Crontab::File(path) => return self.declare_part(path, before, part),
            Crontab::User(user) => user.as_deref(),
        };
        let account = user.map_or_else(
            || self.account_lookup().user_name(rustix::process::geteuid().as_raw()),
            |user| Ok(user.to_owned()),
        )?;
        let (id, is_secret) = (named_id(Kind::Crontab.name(), &account), self.writes_secret);
        if let Some(tracker) = self.tracker() {
            tracker.findings.entry(id.clone()).or_insert_with(|| {
                Finding::new(
                    id.clone(),
                    Kind::Crontab.name(),
                    Crontab::resource_name(user),
                    !before.is_empty(),
                )
            });
            tracker.record_part(id, before, part, is_secret);
        }
        Ok(())
    }

    /// Records a path that is about to be converged.
    pub(crate) fn track_path(
        &mut self,
        path: &Path,
        desired: &DesiredPath,
    ) -> Result<(), ModuleError> {
        if matches!(desired.entry, Some(Entry::Absent)) {
            self.forget_chains_at(path)?;
        }
        if self.tracker().is_none() {
            return Ok(());
        }
        let is_link = matches!(desired.entry, Some(Entry::Link(_)));
        let follow = desired.follow
            && !is_link
            && !matches!(desired.entry, Some(Entry::Absent | Entry::Hard(_)));
        let mut links = Vec::new();
        let resolved_path = self.files().resolve_recording_links(path, follow, &mut links)?;
        // The module may have followed a link itself.
        if let Some(requested_path) = self.task.requested_paths.get(path).cloned() {
            self.files().resolve_recording_links(&requested_path, true, &mut links)?;
        }
        let found = self.files().stat_resolved(&resolved_path)?.map(|stat| stat.kind);
        let kind = match desired.entry {
            Some(Entry::File(_) | Entry::Hard(_)) => FileKind::File,
            Some(Entry::Directory) => FileKind::Directory,
            Some(Entry::Link(_)) => FileKind::Link,
            Some(Entry::Absent) | None => found.unwrap_or(FileKind::File),
        };
        let is_secret = desired.secret || self.writes_secret;
        let context = self.metadata().context.mask();
        let metadata =
            (self.live && found.is_some()).then(|| self.files().metadata_on_disk(&resolved_path));
        let stamp = || file_stamp(&metadata?.ok()??);
        let Some(tracker) = self.tracker() else { return Ok(()) };
        tracker.declaration.links.extend(links.iter().map(|(link, _)| ResourceId::of_path(link)));
        let owns_files = tracker.traits.owns_files;
        let finding =
            tracker.path_finding(&resolved_path, kind.as_str(), path, found.is_some(), stamp);
        kind.as_str().clone_into(&mut finding.kind);
        finding.claim.incidental = !owns_files;
        finding.absent = matches!(desired.entry, Some(Entry::Absent));
        if matches!(desired.entry, Some(Entry::File(_) | Entry::Link(_))) {
            finding.sets_content = true;
            finding.secret |= is_secret;
        }
        // With `follow`, the attributes of a link are those of its target.
        if !(is_link && desired.follow) {
            let mode = desired.mode.is_some() && kind != FileKind::Link;
            finding.claim.managed_properties |= ManagedProperties {
                content: false,
                mode,
                owner: desired.owner.is_some(),
                group: desired.group.is_some(),
                context,
            };
        }
        Ok(())
    }

    /// Records a change to a path whose links are resolved.
    pub(crate) fn track_path_change(&mut self, resolved_path: &Path, change: &Change) {
        if let Some(tracker) = self.tracker() {
            let finding = tracker.path_finding(
                resolved_path,
                &change.kind,
                Path::new(&change.name),
                change.action != Action::Create,
                || size_and_mtime(resolved_path),
            );
            (finding.changed, finding.absent) = (true, change.action == Action::Delete);
        }
    }

    /// Records a change to a path that a module makes without `Files::converge`.
    pub(crate) fn track_external_path_change(&mut self, change: &Change) {
        if is_path_kind(&change.kind)
            && change.action != Action::Run
            && let Ok(resolved_path) = self.files().resolve_recording_links(
                Path::new(&change.name),
                false,
                &mut Vec::new(),
            )
        {
            self.track_path_change(&resolved_path, change);
        }
    }

    /// Records a directory tree that a program has just created for the task.
    pub(crate) fn track_created_tree(&mut self, path: &Path) {
        let Ok(stat) = std::fs::symlink_metadata(path) else { return };
        let kind = if stat.is_dir() {
            "directory"
        } else if stat.is_symlink() {
            "link"
        } else {
            "file"
        };
        self.track_external_path_change(&Change::new(Action::Create, kind, display_path(path)));
        if stat.is_dir() {
            let mut children: Vec<PathBuf> = std::fs::read_dir(path)
                .into_iter()
                .flatten()
                .flatten()
                .map(|entry| entry.path())
                .collect();
            children.sort();
            children.iter().for_each(|child| self.track_created_tree(child));
        }
    }

    /// Records that the task has read a file, so that prune can check whether the task needs it.
    pub(crate) fn track_read(&mut self, resolved_path: &Path) {
        if let Some(tracker) = self
            .tracker()
            .filter(|tracker| !tracker.traits.owns_files && tracker.declaration.owner.is_some())
        {
            tracker.declaration.reads.insert(ResourceId::of_path(resolved_path));
        }
    }

    /// Records that the task declares a resource other than a path.
    pub(crate) fn track_declared(&mut self, kind: &str, name: &str, absent: bool) {
        if let Some(tracker) = self.tracker().filter(|_| !is_path_kind(kind)) {
            let finding = tracker.named_finding(kind, name, !absent);
            (finding.claim.incidental, finding.absent) = (false, absent);
        }
    }

    /// Returns true if the task has declared a resource other than a path, as present or as absent.
    pub(crate) fn has_declared(&mut self, kind: &str, name: &str) -> bool {
        self.tracker().is_some_and(|tracker| tracker.findings.contains_key(&named_id(kind, name)))
    }

    /// Records whether a resource existed before the task, if its changes do not show that.
    pub(crate) fn track_existence(&mut self, kind: &str, name: &str, existed: bool) {
        if let Some(tracker) = self.tracker() {
            tracker.named_finding(kind, name, existed).existed = existed;
        }
    }

    /// Records that the task has run a command or made a change. Paths are recorded separately, by
    /// `track_path_change`.
    pub(crate) fn track_change(&mut self, change: &Change) {
        let Some(tracker) = self.tracker() else { return };
        if change.action == Action::Run {
            tracker.declaration.ran_command = true;
            return;
        }
        tracker.declaration.changed = true;
        let kind = change.kind.get();
        // A project owns the state of a unit that it has started first.
        let is_start = kind == Kind::Unit
            && change.fields.iter().any(|field| {
                field.name == "state"
                    && field.before.as_str() == Some("inactive")
                    && field.after.as_str() != Some("stopped")
            });
        let existed = change.action != Action::Create && !is_start;
        if kind == Kind::Crontab {
            tracker
                .findings
                .values_mut()
                .filter(|finding| finding.claim.id.named_kind() == Some(Kind::Crontab))
                .for_each(|finding| finding.changed = true);
        } else if !kind.is_path() && kind != Kind::PackageLists {
            let finding = tracker.named_finding(&change.kind, &change.name, existed);
            if !finding.changed {
                finding.existed = existed;
            }
            (finding.changed, finding.absent) = (true, change.action == Action::Delete);
        }
    }
}

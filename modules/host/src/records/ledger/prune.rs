//! Finds the resources that a project no longer declares, and decides which of them may be removed.
//!
//! Whether a resource has changed since it was recorded is checked later, immediately before its
//! removal.

use super::compare::{self, PartIndexCache};
use super::ids::named_id;
use super::membership;
use super::model::{
    Claim, Deployment, EDIT_KIND, Ledger, Origin, RemovalPolicy, ResourceRecord, TaskRecord,
    TaskStatus, TaskSummary,
};
use super::owners::OtherOwners;
use super::queries::RunReport;
use super::replay::{self, ModuleRegistry};
use super::source::Stage;
use super::tracker::Declaration;
use crate::Host;
use crate::files::display_path;
use indexmap::IndexMap;
use protocol::ledger::Run;
use protocol::model::kind::{Kind, Mechanism};
use protocol::model::resource::{FilePartKind, ResourceId};
use serde::{Deserialize, Serialize};
use std::collections::{HashMap, HashSet};
use std::ffi::OsString;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// A resource that the run did not declare.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[non_exhaustive]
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
    /// True for the file of a systemd unit that a task still declares.
    pub(super) is_unit_declared: bool,
    /// True if it is kept only because the run cannot tell whether a task still declares it.
    #[doc(hidden)]
    #[serde(default)]
    pub is_undecided: bool,
}

/// Why an orphan is kept.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Retention {
    /// The reason, for messages; empty if the orphan is not worth mentioning.
    pub reason: String,
    /// True if it can never be pruned, so the ledger forgets it after reporting it once.
    pub is_permanent: bool,
}

impl Retention {
    pub(super) fn temporary(reason: impl Into<String>) -> Retention {
        Retention { reason: reason.into(), is_permanent: false }
    }

    pub(super) fn permanent(reason: impl Into<String>) -> Retention {
        Retention { reason: reason.into(), is_permanent: true }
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

    /// Returns true for a user, a membership, an SSH key or a password.
    #[doc(hidden)]
    pub fn is_login(&self) -> bool {
        self.user().is_some()
            || self.kind() == membership::KIND
            || self.id.part.as_ref().is_some_and(|part| {
                matches!(part.kind, Some(FilePartKind::SshKey | FilePartKind::Password))
            })
    }

    /// Returns its identity.
    #[doc(hidden)]
    pub fn id(&self) -> &ResourceId {
        &self.id
    }

    /// Returns the position that its task had in the run.
    #[doc(hidden)]
    pub fn stage(&self) -> Option<&Stage> {
        self.record.source.stage.as_ref()
    }

    /// Returns true if it is a systemd unit, or the file of one.
    #[doc(hidden)]
    pub fn is_unit(&self) -> bool {
        self.entry.kind() == Kind::Unit
            || self.id.path().is_some_and(|path| super::removal::unit_name(&path).is_some())
    }

    /// Returns true for the file of a unit that a task may still declare.
    #[doc(hidden)]
    pub fn is_unit_declared(&self) -> bool {
        self.is_unit_declared
    }

    /// Orders removals so that nothing is removed while another orphan still needs it.
    fn removal_order(&self) -> (u8, std::cmp::Reverse<usize>) {
        let depth = |path: &Path| path.components().count();
        let phase = match (self.entry.kind(), self.id.path()) {
            (_, Some(path))
                if super::removal::unit_name(&path).is_some()
                    && self.entry.kind() != Kind::Directory =>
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

/// What the tasks of one deployment need on the host, directly or indirectly.
pub(super) struct RequiredResources<'a> {
    pub(super) deployment: &'a Deployment,
    pub(super) ids: HashSet<&'a ResourceId>,
    whole_files: HashSet<&'a ResourceId>,
    parent_directories: HashSet<PathBuf>,
    paths_by_name: HashMap<OsString, Vec<PathBuf>>,
    pub(super) parts: HashMap<ResourceId, Vec<&'a ResourceId>>,
    /// The line numbers that the required parts of each file or crontab occupy, computed on demand.
    occupied_lines: HashMap<ResourceId, HashSet<usize>>,
}

impl<'a> RequiredResources<'a> {
    pub(super) fn new(
        deployment: &'a Deployment,
        tasks: impl Iterator<Item = &'a TaskRecord>,
    ) -> RequiredResources<'a> {
        let mut required = RequiredResources {
            deployment,
            ids: HashSet::new(),
            whole_files: HashSet::new(),
            parent_directories: HashSet::new(),
            paths_by_name: HashMap::new(),
            parts: HashMap::new(),
            occupied_lines: HashMap::new(),
        };
        let is_present =
            |claim: &&Claim| deployment.resources.get(&claim.id).is_some_and(|entry| !entry.absent);
        for claim in tasks.flat_map(|task| &task.claims).filter(is_present) {
            required.whole_files.extend(claim.managed_properties.content.then_some(&claim.id));
            if !required.ids.insert(&claim.id) {
                continue;
            }
            if let Some(container) = claim.id.container() {
                required.parts.entry(container).or_default().push(&claim.id);
            } else if let Some(path) = claim.id.path() {
                let new_parents = path
                    .ancestors()
                    .skip(1)
                    .take_while(|parent| !required.parent_directories.contains(*parent));
                required
                    .parent_directories
                    .extend(new_parents.map(Path::to_path_buf).collect::<Vec<_>>());
                required
                    .paths_by_name
                    .entry(path.file_name().unwrap_or_default().to_owned())
                    .or_default()
                    .push(path);
            }
        }
        required
    }

    /// Returns what the current and the skipped tasks of a deployment need.
    pub(super) fn of_remaining_tasks(deployment: &'a Deployment) -> RequiredResources<'a> {
        RequiredResources::new(
            deployment,
            deployment.tasks.iter().filter(|task| !matches!(task.status, TaskStatus::Dropped(_))),
        )
    }

    /// Returns true if these tasks need the resource `id`, which the deployment `owner` has
    /// recorded. `containers` caches the files and crontabs in which lines and blocks are looked
    /// up.
    pub(super) fn requires(
        &mut self,
        host: &mut Host,
        containers: &mut PartIndexCache,
        owner: &Deployment,
        id: &ResourceId,
    ) -> bool {
        if self.ids.contains(id) {
            return true;
        }
        if let Some(path) = id.path() {
            // A bind mount gives a directory a second path that no link reveals.
            let parent_id = |path: &Path| {
                std::fs::metadata(path.parent()?).ok().map(|stat| (stat.dev(), stat.ino()))
            };
            let mut same_name_paths = self
                .paths_by_name
                .get(path.file_name().unwrap_or_default())
                .into_iter()
                .flatten()
                .peekable();
            let parent_inode = same_name_paths.peek().and_then(|_| parent_id(&path));
            return self.parent_directories.contains(&path)
                || parent_inode.is_some()
                    && same_name_paths.any(|other| parent_id(other) == parent_inode);
        }
        let Some(container) = id.container() else { return false };
        let Some(parts) =
            self.parts.get(&container).filter(|_| !self.whole_files.contains(&container))
        else {
            return self.whole_files.contains(&container);
        };
        // The same text may now be declared by another module, or inside a block.
        let mut lines = |deployment, id| {
            containers
                .find(host, deployment, id)
                .ok()
                .flatten()
                .map(|found| found.ranges)
                .unwrap_or_default()
        };
        let occupied = self.occupied_lines.entry(container).or_insert_with(|| {
            parts.iter().flat_map(|part| lines(self.deployment, part)).flatten().collect()
        });
        lines(owner, id).into_iter().flatten().any(|line| occupied.contains(&line))
    }
}

/// A claim of a task that the run did not declare.
struct FormerClaim<'a> {
    task: &'a TaskRecord,
    is_incidental: bool,
    /// True if the resource is a by-product of another that the task names.
    is_companion: bool,
}

/// The search for the orphans of one deployment.
struct OrphanSearch<'a> {
    ledger: &'a Ledger,
    run: &'a Run,
    deployment: &'a Deployment,
    file_users: HashMap<&'a ResourceId, Vec<&'a Declaration>>,
    containers: PartIndexCache,
    declared: RequiredResources<'a>,
    skipped: RequiredResources<'a>,
    other_owners: OtherOwners<'a>,
    /// The links that declared paths resolve through, and the targets of declared links.
    link_targets: HashSet<ResourceId>,
}

impl Ledger {
    /// Returns the orphans of the deployment at `index`, in the order in which to remove them.
    /// The run must already be merged into the ledger.
    pub(super) fn orphans(
        &self,
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        index: usize,
        report: &RunReport,
        declarations: &[Declaration],
    ) -> Vec<Orphan> {
        let deployment = &self.deployments[index];
        let mut claimants: IndexMap<&ResourceId, Vec<FormerClaim<'_>>> = IndexMap::new();
        let own_tasks = || {
            deployment
                .tasks
                .iter()
                .filter(|task| report.scope.covers_inventory(&task.source.inventory))
        };
        for task in own_tasks()
            .rev()
            .filter(|task| task.status != TaskStatus::Declared && !task.is_delegated())
        {
            let has_primary = task.primary_claims().next().is_some();
            for claim in task.claims.iter().rev() {
                claimants.entry(&claim.id).or_default().push(FormerClaim {
                    task,
                    is_incidental: claim.incidental,
                    is_companion: claim.incidental && has_primary,
                });
            }
        }
        if claimants.is_empty() {
            return Vec::new();
        }
        let mut search = OrphanSearch {
            ledger: self,
            run: &report.run,
            deployment,
            file_users: file_users(declarations),
            containers: PartIndexCache::default(),
            declared: RequiredResources::new(
                deployment,
                own_tasks().filter(|task| task.status == TaskStatus::Declared),
            ),
            skipped: RequiredResources::new(
                deployment,
                own_tasks().filter(|task| matches!(task.status, TaskStatus::Skipped(_))),
            ),
            other_owners: OtherOwners::new(self, &deployment.owner(), &report.scope.inventory),
            link_targets: link_targets(host, deployment, declarations),
        };
        let mut orphans: Vec<Orphan> = claimants
            .iter()
            .filter_map(|(id, claims)| search.describe_orphan(host, modules, id, claims))
            .collect();
        super::references::keep_referenced(host, deployment, &report.scope, &mut orphans);
        let unit_files = orphans
            .iter()
            .filter(|orphan| orphan.retention.is_none())
            .filter_map(|orphan| orphan.id.path());
        let units: HashSet<String> =
            unit_files.filter_map(|path| super::removal::unit_name(&path)).collect();
        for orphan in orphans.iter_mut().filter(|orphan| {
            orphan.entry.kind() == Kind::Unit && units.contains(&orphan.entry.name)
        }) {
            // The unit is removed with its file.
            orphan.retention = Some(Retention::permanent(""));
        }
        // Removing a template does not stop its instances.
        for orphan in orphans.iter_mut().filter(|orphan| orphan.entry.kind() == Kind::Unit) {
            if let Some((prefix, instance)) = orphan.entry.name.split_once('@')
                && let Some((instance, suffix)) = instance.rsplit_once('.')
                && !instance.is_empty()
                && units.contains(&format!("{prefix}@.{suffix}"))
            {
                orphan.retention.take_if(|kept| kept.is_permanent);
            }
        }
        // A user's memberships are removed first, because a modified or busy user stays.
        let users: HashSet<String> = orphans
            .iter()
            .filter(|orphan| orphan.retention.is_none())
            .filter_map(Orphan::user)
            .map(str::to_owned)
            .collect();
        orphans.retain_mut(|orphan| {
            let is_of_leaver =
                orphan.kind() == membership::KIND && users.contains(&orphan.change_name);
            orphan.is_companion |= is_of_leaver;
            !is_of_leaver || orphan.retention.is_none()
        });
        orphans.sort_by_cached_key(Orphan::removal_order);
        orphans
    }
}

/// Returns the tasks that read or edit each file without declaring a part of it, in the run's order.
fn file_users(declarations: &[Declaration]) -> HashMap<&ResourceId, Vec<&Declaration>> {
    let mut users: HashMap<_, Vec<_>> = HashMap::new();
    for declaration in declarations.iter().filter(|declaration| declaration.owner.is_some()) {
        let claims = || declaration.findings.iter().map(|finding| &finding.claim);
        if claims().any(|claim| claim.id.part.is_some()) {
            continue;
        }
        let edited = claims()
            .filter(|claim| claim.incidental && !declaration.reads.contains(&claim.id))
            .map(|claim| &claim.id);
        for file in declaration.reads.iter().chain(edited) {
            users.entry(file).or_default().push(declaration);
        }
    }
    users
}

/// Returns the symlinks that declared paths resolve through, and the targets of declared symlinks.
fn link_targets(
    host: &mut Host,
    deployment: &Deployment,
    declarations: &[Declaration],
) -> HashSet<ResourceId> {
    let mut ids: HashSet<ResourceId> =
        declarations.iter().flat_map(|declaration| declaration.links.iter().cloned()).collect();
    let is_link = |id: &&ResourceId| {
        deployment
            .resources
            .get(*id)
            .is_some_and(|entry| entry.kind() == Kind::Link && !entry.absent)
    };
    for link in deployment.declared_ids().into_iter().filter(is_link).filter_map(ResourceId::path) {
        let mut chain = Vec::new();
        let target = host.files().resolve_recording_links(&link, true, &mut chain).ok();
        ids.extend(
            chain.iter().map(|(link, _)| link).chain(&target).map(|path| ResourceId::of_path(path)),
        );
    }
    ids
}

impl OrphanSearch<'_> {
    /// Describes a resource that the run did not declare. Returns `None` if it no longer exists, a
    /// current task needs it, or it is not worth reporting.
    fn describe_orphan(
        &mut self,
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        id: &ResourceId,
        claims: &[FormerClaim<'_>],
    ) -> Option<Orphan> {
        let deployment = self.deployment;
        let entry = deployment.resources.get(id).filter(|entry| !entry.absent)?;
        let &FormerClaim { task, is_incidental, is_companion } = claims.first()?;
        let tasks = || claims.iter().map(|claim| claim.task);
        if self.declared.requires(host, &mut self.containers, deployment, id)
            || !self.containers.may_exist(host, deployment, id, entry)
        {
            return None;
        }
        let mut is_undecided = false;
        let retention = if self.skipped.requires(host, &mut self.containers, deployment, id) {
            if entry.origin != Origin::Created || is_companion {
                return None;
            }
            // The answer matters only for what prune would then remove.
            is_undecided = tasks().any(|task| task.is_undecided)
                && !tasks().any(|task| {
                    matches!(task.status, TaskStatus::Skipped(_)) && !task.is_undecided
                })
                && !is_incidental
                && self.retention(host, modules, id, entry, task).is_none();
            Some(Retention::temporary("its task still exists, but this run did not evaluate it"))
        } else {
            self.retention(host, modules, id, entry, task)
        };
        let container =
            id.container().and_then(|container| deployment.resources.get_key_value(&container));
        let handlers: indexmap::IndexSet<&(String, String)> =
            tasks().flat_map(|task| &task.handlers).collect();
        let unit = id
            .path()
            .and_then(|path| super::removal::unit_name(&path))
            .map(|unit| named_id(Kind::Unit.name(), &unit));
        // Only the removal of a named resource, a unit or a copy needs the task's arguments.
        let needs_arguments =
            id.is_named() || unit.is_some() || super::removal_check::copy_source(task).is_some();
        Some(Orphan {
            task: task.summary(),
            label: format!("{} {}", entry.kind, entry.name),
            change_name: change_name(host, container.unwrap_or((id, entry))),
            handlers: handlers.into_iter().cloned().collect(),
            retention,
            is_undecided,
            is_companion,
            is_created: entry.origin == Origin::Created && entry.kind != EDIT_KIND,
            id: id.clone(),
            entry: entry.clone(),
            container_name: container.map(|(_, entry)| entry.name.clone()).unwrap_or_default(),
            record: TaskRecord {
                role: task.role.clone(),
                source: task.source.clone(),
                module: task.module.clone(),
                args: task
                    .args
                    .clone()
                    .filter(|_| needs_arguments && entry.kind() != Kind::Package),
                has_unrecorded_source: task.has_unrecorded_source,
                environment: task.environment.clone(),
                directory: task.directory.clone(),
                task_id: task.task_id.clone(),
                accepted_differences: task
                    .accepted_differences
                    .iter()
                    .filter(|_| needs_arguments)
                    .cloned()
                    .collect(),
                ..TaskRecord::default()
            },
            is_unit_declared: unit.is_some_and(|unit| {
                self.declared.ids.contains(&unit) || self.skipped.ids.contains(&unit)
            }),
        })
    }

    /// Returns why an undeclared resource must be kept, or `None` if it may be pruned.
    fn retention(
        &mut self,
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        id: &ResourceId,
        entry: &ResourceRecord,
        task: &TaskRecord,
    ) -> Option<Retention> {
        if self.is_from_other_clone(task) {
            let reason = "another repository in a directory of the same name may declare it; name this project with `--project`";
            return Some(Retention::temporary(reason));
        }
        // A directory that contains another project's files is kept because it is not empty.
        let other = if entry.kind() == Kind::Directory {
            self.other_owners.naming(id)
        } else {
            self.other_owners.declaring(host, id)
        };
        if let Some(other) = other {
            return Some(Retention::temporary(format!("{other} declares it too")));
        }
        let cannot_undo = || {
            Some(Retention::permanent(format!("prune cannot undo the module `{}`", task.module)))
        };
        match entry.origin {
            _ if entry.kind().is_service() => {
                return Some(Retention::permanent(
                    "prune only stops a service whose unit file this project created",
                ));
            }
            Origin::Existing if self.is_left_by_creator(id) => {}
            Origin::Unknown => {
                return Some(Retention::permanent(
                    "the record from an earlier release does not prove that this project created it",
                ));
            }
            Origin::Existing => {
                return Some(Retention::permanent(
                    "it already existed before this project managed it",
                ));
            }
            Origin::Replaced => {
                return Some(Retention::permanent("it replaced a line that already existed"));
            }
            Origin::Created => {}
        }
        let traits = (modules.traits)(&task.module);
        match entry.kind().mechanism() {
            Mechanism::User | Mechanism::Group => {
                let argument = if entry.kind() == Kind::User { "owner" } else { "group" };
                self.deployment
                    .declared_tasks()
                    .find(|task| {
                        task.argument(argument) == Some(entry.name.as_str())
                            && task.argument("state") != Some("absent")
                    })
                    .map(|task| {
                        Retention::temporary(format!("the task `{}` relies on it", task.name))
                    })
            }
            Mechanism::Crontab => None,
            _ if entry.kind == membership::KIND => None,
            Mechanism::Package if traits.installs_packages => {
                package_retention(host, id, entry, task)
            }
            Mechanism::Mount if task.module == "mount" && task.args.is_some() => {
                let mut deployments = self.ledger.deployments.iter();
                deployments
                    .find_map(|other| super::mount_removal::task_that_uses(other, &entry.name))
                    .map(|name| Retention::temporary(format!("the task `{name}` relies on it")))
            }
            _ if id.is_named() && traits.prune_argument.is_none() => cannot_undo(),
            _ if id.is_named() => task.args.is_none().then(|| {
                Retention::permanent("its arguments are secret, so they were not recorded")
            }),
            _ if id.is_path() && entry.removal == RemovalPolicy::Never => cannot_undo(),
            _ if self.link_targets.contains(id) => {
                Some(Retention::temporary("a declared path depends on it through a symlink"))
            }
            _ => self
                .task_that_needs(host, modules, id)
                .map(|name| Retention::temporary(format!("the task `{name}` relies on it"))),
        }
    }

    /// Returns true if another project created the resource, and a prune or destroy of that project
    /// kept it only for its other owners. The last of them removes it.
    fn is_left_by_creator(&self, id: &ResourceId) -> bool {
        let mut entries =
            self.ledger.deployments.iter().filter_map(|other| other.resources.get(id));
        entries.any(|entry| entry.is_owned() && entry.is_removal_due)
    }

    /// Returns true if the task was recorded from another repository clone, and so may belong to
    /// another project of the same name.
    fn is_from_other_clone(&self, task: &TaskRecord) -> bool {
        let Some(current_clone) = &self.run.clone else { return false };
        match &task.clone_id {
            Some(clone) => !clone.is_empty() && clone != current_clone,
            // The first release recorded only the user.
            None => self
                .ledger
                .find_run(&task.last_changing_run)
                .is_some_and(|past| past.by != self.run.by),
        }
    }

    /// Returns a current task that would restore a file or part, such as a `mount` task for its
    /// line in `/etc/fstab`. A module with nothing to change may not report the file, so the tasks
    /// that used the file are planned again without the resource.
    fn task_that_needs(
        &self,
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        id: &ResourceId,
    ) -> Option<String> {
        let file = &*id.whole();
        let users = self.file_users.get(file)?.iter().copied();
        // A task that merely edits a file needs its parts, but not the file.
        let mut users = users.filter(|declaration| id != file || declaration.reads.contains(file));
        let (path, entry) = file.path().zip(self.deployment.resources.get(id))?;
        let restores = |declaration: &&Declaration| {
            let Some(args) = declaration.task.arguments() else { return id == file };
            let overlay = host.overlay.clone();
            host.begin_module_run(false, Vec::new());
            let is_restored = super::removal::delete(host, id, &path, "").is_ok()
                && replay::plan(host, modules, &declaration.task, &declaration.task.module, &args)
                    .is_ok()
                && PartIndexCache::default().may_exist(host, self.deployment, id, entry);
            host.overlay = overlay;
            is_restored
        };
        users.find(restores).map(|declaration| declaration.task.name.clone())
    }
}

/// Returns why a package must be kept, if the ledger does not identify it reliably.
fn package_retention(
    host: &mut Host,
    id: &ResourceId,
    entry: &ResourceRecord,
    task: &TaskRecord,
) -> Option<Retention> {
    if entry.has_masked_name(id) {
        return Some(Retention::permanent("its name is secret, so it was not recorded"));
    }
    let ambiguous =
        host.packages().ambiguous_architecture_resources(task.version1_resources.as_deref()?);
    let is_ambiguous = ambiguous.iter().any(|resource| resource.name == entry.name);
    is_ambiguous.then(|| Retention::permanent("the ledger does not record its architecture"))
}

/// Returns the name to remove a resource by: the name in its task, unless that now resolves
/// elsewhere or was masked.
fn change_name(host: &mut Host, (id, entry): (&ResourceId, &ResourceRecord)) -> String {
    match id.path() {
        Some(path) if resolves_to(host, &entry.name, &path) => entry.name.clone(),
        Some(path) => display_path(&path),
        None if entry.kind == membership::KIND => {
            membership::parse(&entry.name).map_or(&*entry.name, |(user, _)| user).to_owned()
        }
        None if entry.has_masked_name(id) => compare::account_name(host, id, &entry.name)
            .ok()
            .flatten()
            .unwrap_or_else(|| entry.name.clone()),
        None => entry.name.clone(),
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

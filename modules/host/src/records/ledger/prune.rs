//! Finds the resources that a project no longer declares, and decides which of them may be removed.
//!
//! Whether a resource has changed since it was recorded is checked later, immediately before its
//! removal.

use super::compare::{self, PartIndexCache};
use super::ids::named_id;
use super::membership;
use super::model::{
    Deployment, EDIT_KIND, Ledger, MEMBERSHIP_KIND, Origin, RemovalPolicy, ResourceRecord,
    TaskRecord, TaskStatus,
};
use super::orphan::{Orphan, Retention, resolves_to};
use super::owners::OtherOwners;
use super::replay::{self, ModuleRegistry};
use super::report::RunReport;
use super::required_resources::RequiredResources;
use super::service_removal;
use super::tracker::Declaration;
use crate::files::display_path;
use crate::{Host, ModuleRun};
use indexmap::IndexMap;
use protocol::kind::{Kind, Mechanism};
use protocol::ledger::Run;
use protocol::model::resource::ResourceId;
use std::collections::{HashMap, HashSet};
use std::path::Path;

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
                    is_incidental: !claim.is_subject(has_primary),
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
        let unread_files = service_removal::decide(host, (self, deployment), &mut orphans);
        super::references::keep_needed(
            host,
            deployment,
            &report.scope,
            &unread_files,
            &mut orphans,
        );
        let unit_files = orphans
            .iter()
            .filter(|orphan| orphan.retention.is_none())
            .filter_map(|orphan| orphan.id.path());
        let units: HashSet<String> =
            unit_files.filter_map(|path| super::orphan::unit_name(&path)).collect();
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
                orphan.kind() == MEMBERSHIP_KIND && users.contains(&orphan.change_name);
            orphan.is_companion |= is_of_leaver;
            !is_of_leaver || orphan.retention.is_none()
        });

        super::trees::describe(modules, &mut orphans, declarations);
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
            if is_companion {
                return None;
            }
            // The answer matters only if the resource would otherwise be work left.
            is_undecided = tasks().any(|task| task.is_undecided)
                && !tasks().any(|task| {
                    matches!(task.status, TaskStatus::Skipped(_)) && !task.is_undecided
                })
                && !is_incidental
                && self
                    .retention(host, modules, id, entry, task)
                    .is_none_or(|kept| kept.is_permanent && entry.kind() != Kind::Directory);
            if entry.origin != Origin::Created && !is_undecided {
                return None;
            }
            Some(Retention::claimed("its task still exists, but this run did not evaluate it"))
        } else {
            self.retention(host, modules, id, entry, task)
        };
        let container =
            id.container().and_then(|container| deployment.resources.get_key_value(&container));
        let handlers: indexmap::IndexSet<&(String, String)> =
            tasks().flat_map(|task| &task.handlers).collect();
        let unit = id
            .path()
            .and_then(|path| super::orphan::unit_name(&path))
            .map(|unit| named_id(Kind::Unit.name(), &unit));
        // Only the removal of a named resource, a unit or a copy needs the task's arguments.
        let needs_arguments = id.is_named()
            || unit.is_some()
            || super::removal_check::copy_source(task)
                .is_some_and(|it| !self.is_download(modules, it));
        Some(Orphan {
            task: task.summary(),
            label: format!("{} {}", entry.kind, entry.name),
            change_name: change_name(host, container.unwrap_or((id, entry))),
            handlers: handlers.into_iter().cloned().collect(),
            retention,
            is_undecided,
            is_companion,
            is_incidental: claims.iter().all(|claim| claim.is_incidental),
            tree: None,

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
                path_digest: task.path_digest.clone(),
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
            return Some(Retention::claimed(reason));
        }
        // A directory that contains another project's files is kept because it is not empty.
        let other = if entry.kind() == Kind::Directory {
            self.other_owners.naming(id)
        } else {
            self.other_owners.declaring(host, id)
        };
        if let Some(other) = other {
            return Some(Retention::claimed(format!("{other} declares it too")));
        }
        let cannot_undo = || {
            Some(Retention::permanent(format!("prune cannot undo the module `{}`", task.module)))
        };
        match entry.origin {
            _ if entry.kind().is_service() => {
                return Some(Retention::permanent(if entry.kind() == Kind::Unit {
                    service_removal::NOT_STARTED_REASON
                } else {
                    "prune stops only the services of systemd"
                }));
            }
            Origin::Existing if self.is_left_by_creator(id) => {}
            Origin::Unknown => {
                return Some(Retention::permanent(
                    "the record does not prove that this project created it",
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
            _ if entry.kind == MEMBERSHIP_KIND => None,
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

    /// Returns true if a task has downloaded or unpacked this path, so that a copy of it is no loss.
    fn is_download(&self, modules: ModuleRegistry<'_>, path: &str) -> bool {
        let id = ResourceId::of_path(Path::new(path));
        self.deployment.resources.get(&id).is_some_and(|entry| entry.origin == Origin::Created)
            && self.deployment.tasks.iter().any(|task| {
                let traits = (modules.traits)(&task.module);
                (traits.downloads_content || traits.fills_directory && !traits.sets_whole_content)
                    && task.claims.iter().any(|claim| claim.id == id)
            })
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
            host.begin_module_run(ModuleRun::default());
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
        None if entry.kind == MEMBERSHIP_KIND => {
            membership::parse(&entry.name).map_or(&*entry.name, |(user, _)| user).to_owned()
        }
        None if entry.has_masked_name(id) => compare::account_name(host, id, &entry.name)
            .ok()
            .flatten()
            .unwrap_or_else(|| entry.name.clone()),
        None => entry.name.clone(),
    }
}

//! Enters the declarations of a run in the ledger. Nothing here looks at the host.

use super::ids::is_file_group;
use super::loop_item::short_digest;
use super::model::Verdict;
use super::model::{
    Claim, Deployment, EDIT_KIND, EntryCursor, Ledger, MEMBERSHIP_KIND, ManagedProperties, Origin,
    RemovalPolicy, ResourceRecord, TaskRecord, TaskStatus,
};
use super::report::RunReport;
use super::scope::RunScope;
use super::skipped::{RecordedTask, file_of};
use super::source::may_be_same_inventory;
use super::tracker::{Declaration, Finding};
use super::verdict::Evidence;
use indexmap::IndexMap;
use protocol::kind::Kind;
use protocol::ledger::{OwnerOverlap, TaskOwner};
use protocol::model::resource::ResourceId;
use std::cell::{LazyCell, OnceCell};
use std::collections::{HashMap, HashSet};

/// For each task that a run has declared, its index in the deployment and the index of its last
/// declaration.
pub(super) type TaskPositions = Vec<(usize, usize)>;

impl Ledger {
    /// Merges a run into the deployments that it concerns. Returns the index of each, with the
    /// positions of the run's tasks. Call `take_over` and `unfold_differences` first.
    pub(super) fn merge(
        &mut self,
        report: &RunReport,
        declarations: &[Declaration],
    ) -> Vec<(usize, TaskPositions)> {
        let run = &report.run;
        let mut owners: IndexMap<TaskOwner, Vec<(usize, &Declaration)>> = IndexMap::new();
        for host in &run.hosts {
            let name = TaskOwner { project: run.project.clone(), host: host.host.clone() };
            owners.entry(name).or_default();
        }
        for (position, declaration) in declarations.iter().enumerate() {
            if let Some(owner) = &declaration.owner {
                owners.entry(owner.clone()).or_default().push((position, declaration));
            }
        }
        let merge = |(name, declarations): (TaskOwner, Vec<(usize, &Declaration)>)| {
            let index = self.find_or_add_deployment(&name.project, &name.host);
            (index, self.deployments[index].merge(report, &declarations))
        };
        owners.into_iter().map(merge).collect()
    }

    /// Returns the deployments that differ from `our_name` in only the project or only the host,
    /// and share tasks with this run.
    pub(super) fn similar_deployments(
        &self,
        our_name: &TaskOwner,
        scope: &RunScope,
        declarations: &[Declaration],
    ) -> Vec<OwnerOverlap> {
        let ours: Vec<&Declaration> = declarations
            .iter()
            .filter(|declaration| {
                declaration.owner.as_ref() == Some(our_name)
                    && !declaration.task.is_delegated()
                    && !declaration.findings.is_empty()
            })
            .collect();
        let compare_with = |other: &Deployment| {
            let theirs: Vec<&TaskRecord> = other
                .declared_tasks()
                .filter(|task| {
                    !task.claims.is_empty()
                        && !task.is_delegated()
                        && scope.covers_inventory(&task.source.inventory)
                })
                .collect();
            let their_tasks: HashSet<&str> =
                theirs.iter().map(|task| task.invocation_digest.as_str()).collect();
            let our_tasks: HashSet<&str> = ours
                .iter()
                .map(|declaration| declaration.task.invocation_digest.as_str())
                .collect();
            let our_ids: HashSet<&ResourceId> = ours
                .iter()
                .flat_map(|declaration| &declaration.findings)
                .map(|finding| &finding.claim.id)
                .collect();
            let their_ids = other.declared_ids();
            let is_ours = |task: &&&TaskRecord| {
                our_tasks.contains(&*task.invocation_digest)
                    || task.claims.iter().any(|c| our_ids.contains(&c.id))
            };
            let is_theirs = |declaration: &&&Declaration| {
                their_tasks.contains(&*declaration.task.invocation_digest)
                    || declaration
                        .findings
                        .iter()
                        .any(|finding| their_ids.contains(&finding.claim.id))
            };
            let runs = self.runs.iter().rev().map(|recorded| &recorded.run);
            let mut runs = runs.filter(|run| {
                run.project == other.project && run.hosts.iter().any(|host| host.host == other.host)
            });
            OwnerOverlap {
                name: TaskOwner { project: other.project.clone(), host: other.host.clone() },
                tasks: theirs.len(),
                same: theirs.iter().filter(is_ours).count(),
                missing: ours.len() - ours.iter().filter(is_theirs).count(),
                last: runs.next().map(|run| run.began.clone()).unwrap_or_default(),
            }
        };
        let candidates = self
            .deployments
            .iter()
            .filter(|other| (other.project == our_name.project) != (other.host == our_name.host));
        candidates.map(compare_with).filter(|overlap| overlap.same > 0).collect()
    }
}

impl Deployment {
    /// Records the tasks that the run declared, and marks earlier records as skipped or dropped if
    /// the run replaced or no longer declared them.
    fn merge(
        &mut self,
        report: &RunReport,
        declarations: &[(usize, &Declaration)],
    ) -> TaskPositions {
        let run = &report.run;
        let host_run =
            run.hosts.iter().find(|host| host.host == self.host && run.project == self.project);
        let is_complete = host_run.is_some_and(|host| host.complete);
        let skips =
            Some(report.skipped.counts()).filter(|counts| is_complete && !counts.is_empty());
        let skips_key = skips.as_ref().map(|counts| short_digest(&format!("{counts:?}")));
        self.skips.extend(skips_key.clone().zip(skips));
        let mut predecessors = Predecessors::new(&self.tasks, &report.scope, declarations);
        // The same task may run several times, as with `until`. Its record is at its last position.
        let mut tasks: IndexMap<(&str, &str, usize), (TaskRecord, usize)> = IndexMap::new();
        let (mut is_updated, mut cursor) =
            (vec![false; self.resources.len()], EntryCursor::default());
        for &(position, declaration) in declarations {
            let predecessor = predecessors.find(declaration);
            let is_migrated = predecessor.is_some_and(|task| task.version1_resources.is_some());
            for finding in &declaration.findings {
                let id = &finding.claim.id;
                let index = cursor.find(&self.resources, id);
                let is_first = match index {
                    Some(index) => !std::mem::replace(&mut is_updated[index], true),
                    None => {
                        is_updated.push(true);
                        true
                    }
                };
                update_entry(
                    &mut self.resources,
                    index,
                    declaration,
                    finding,
                    is_first,
                    is_migrated,
                );
            }
            let key = (
                &*declaration.task.invocation_digest,
                &*declaration.task.place,
                if declaration.has_secrets { position } else { 0 },
            );
            let repeated = tasks.shift_remove(&key).map(|(task, _)| task);
            let mut task =
                build_task_record(declaration, repeated.as_ref().or(predecessor), &run.id);
            task.clone_id.clone_from(&run.clone);
            task.skips = if is_complete {
                skips_key.clone()
            } else {
                predecessor
                    .filter(|old| {
                        old.status == TaskStatus::Declared
                            && old.source.definition == task.source.definition
                    })
                    .and_then(|old| old.skips.clone())
            };
            tasks.insert(key, (task, position));
        }
        let (tasks, positions): (Vec<TaskRecord>, Vec<usize>) = tasks.into_values().unzip();
        let replaced = Replacements::new(&tasks);
        let evidence = Evidence::new(&report.skipped, &tasks);
        update_delegated_tasks(&mut self.tasks, &tasks, report);
        for task in
            self.tasks.iter_mut().filter(|task| report.covers_task(task) && !task.is_delegated())
        {
            let since = match &task.status {
                TaskStatus::Declared => run.id.clone(),
                TaskStatus::Skipped(since) | TaskStatus::Dropped(since) => since.clone(),
            };
            let is_rerun = replaced.identities.contains(&(&*task.module, &*task.invocation_digest))
                && task.args.is_some();
            if is_rerun
                || is_complete
                || task.status == TaskStatus::Declared && replaced.contains(task)
            {
                let is_superseded = is_rerun || replaced.has_all_claims_of(task);
                let verdict = if is_superseded || report.scope.is_destroy {
                    Verdict::Dropped
                } else {
                    let grants_access = task.primary_claims().any(|claim| {
                        let entry = self.resources.get(&claim.id).filter(|entry| !entry.absent);
                        entry.is_some_and(|entry| super::access::is_access(&claim.id, entry))
                    });
                    let resource_names = task
                        .primary_claims()
                        .filter_map(|claim| self.resources.get(&claim.id))
                        .flat_map(ResourceRecord::names)
                        .collect();
                    let recorded = RecordedTask {
                        name: &task.name,
                        role: task.role(),
                        location: &task.place,
                        module: Some(&task.module),
                        resource_names,
                    };
                    let earlier = task.skips.as_ref().and_then(|key| self.skips.get(key));
                    evidence.judge(task, &recorded, earlier, grants_access)
                };
                task.is_undecided = verdict == Verdict::Undecided;
                task.status = if verdict == Verdict::Dropped {
                    TaskStatus::Dropped(since)
                } else {
                    TaskStatus::Skipped(since)
                };
            }
            if task.version1_resources.is_some() && is_rerun {
                // The task now reports the lines or blocks that it manages, so its placeholder
                // claim is obsolete.
                task.claims.retain(|claim| !is_unlocated_edit(claim));
            }
        }
        let count = tasks.len();
        self.tasks.extend(tasks);
        self.release_dropped_claims();
        if host_run.is_some() {
            self.merge_users(report, is_complete);
        }
        (self.tasks.len() - count..).zip(positions).collect()
    }

    /// Releases the claims of dropped tasks that a current task also holds, or that are irrelevant
    /// to prune.
    pub(super) fn release_dropped_claims(&mut self) {
        self.remove_repeated_tasks();
        let has_dropped_tasks =
            self.tasks.iter().any(|task| matches!(task.status, TaskStatus::Dropped(_)));
        let mut declared: HashMap<Vec<String>, HashSet<ResourceId>> = HashMap::new();
        for task in self.declared_tasks().filter(|_| has_dropped_tasks) {
            let ids = declared.entry(task.source.inventory.clone()).or_default();
            ids.extend(task.claims.iter().map(|claim| claim.id.clone()));
        }
        self.tasks.retain_mut(|task| {
            if !matches!(task.status, TaskStatus::Dropped(_)) {
                return true;
            }
            task.claims.retain(|claim| {
                let is_only_visited = |entry: &ResourceRecord| {
                    claim.incidental
                        && entry.origin != Origin::Created
                        && (is_container(&claim.id, entry) || entry.kind == MEMBERSHIP_KIND)
                };
                !declared.iter().any(|(inventory, ids)| {
                    may_be_same_inventory(inventory, &task.source.inventory)
                        && ids.contains(&claim.id)
                }) && self
                    .resources
                    .get(&claim.id)
                    .is_some_and(|entry| !entry.absent && !is_only_visited(entry))
            });
            !task.claims.is_empty()
        });
        self.remove_unclaimed();
        if self.unfold_undeclared() {
            self.release_dropped_claims();
        }
    }

    /// Removes the dropped tasks whose claims a current task has taken over as a whole. That is the
    /// usual case, and needs no index of a tree's files.
    fn remove_repeated_tasks(&mut self) {
        let by_last_claim: HashMap<&ResourceId, &TaskRecord> = self
            .declared_tasks()
            .filter_map(|task| Some((&task.claims.last()?.id, task)))
            .collect();
        let is_repeated = |old: &TaskRecord| {
            matches!(old.status, TaskStatus::Dropped(_))
                && old.claims.last().is_none_or(|last| {
                    by_last_claim.get(&last.id).is_some_and(|new| {
                        may_be_same_inventory(&new.source.inventory, &old.source.inventory)
                            && new.claims == old.claims
                    })
                })
        };
        let repeated: Vec<bool> = self.tasks.iter().map(is_repeated).collect();
        let mut repeated = repeated.into_iter();
        self.tasks.retain(|_| repeated.next() != Some(true));
    }

    /// Records the run's `become` users and delegated tasks. A complete run replaces the previous
    /// lists; a partial run adds to them.
    fn merge_users(&mut self, report: &RunReport, is_complete: bool) {
        if is_complete {
            self.former_users.append(&mut self.users);
            self.delegated_tasks.clear();
            self.delegates.clear();
            if !report.scope.is_destroy {
                self.playbooks.clear();
            }
        }
        self.users.extend(report.users.iter().cloned());
        self.former_users.retain(|user| !self.users.contains(user));
        self.delegated_tasks.extend(report.delegated_tasks.iter().cloned());
        self.delegates.extend(report.scope.delegates.iter().cloned());
        self.logins.extend(report.scope.logins.iter().cloned());
        self.playbooks.extend(report.scope.playbooks.iter().cloned());
    }
}

/// Updates the records of the tasks that other hosts have delegated to this one. Their resources are
/// never pruned, so a record is only replaced, or excluded from drift checks.
fn update_delegated_tasks(recorded: &mut Vec<TaskRecord>, new: &[TaskRecord], report: &RunReport) {
    let new = || new.iter().filter(|task| task.is_delegated());
    let digests: HashSet<&String> = new().map(|task| &task.invocation_digest).collect();
    let task_ids: HashSet<&String> = new().map(|task| &task.task_id).collect();
    recorded.retain_mut(|task| {
        if !task.is_delegated() || !report.covers_task(task) {
            return true;
        }
        if report.scope.is_complete_everywhere && task.status == TaskStatus::Declared {
            task.status = TaskStatus::Skipped(report.run.id.clone());
        }
        !digests.contains(&task.invocation_digest) && !task_ids.contains(&task.task_id)
    });
}

/// Returns true for a path or crontab, which can contain managed parts such as lines.
fn is_container(id: &ResourceId, entry: &ResourceRecord) -> bool {
    id.is_path() || entry.kind() == Kind::Crontab
}

/// Returns true for a claim on an edit that cannot be located in its file.
fn is_unlocated_edit(claim: &Claim) -> bool {
    claim.id.kind_name() == EDIT_KIND
}

/// Updates a resource's entry. Only the run's first finding shows whether the resource existed
/// before. The entry is added if it has no `index`.
fn update_entry(
    resources: &mut IndexMap<ResourceId, ResourceRecord>,
    index: Option<usize>,
    declaration: &Declaration,
    finding: &Finding,
    is_first: bool,
    is_migrated: bool,
) {
    let id = &finding.claim.id;
    let replaced = finding
        .replaces
        .as_ref()
        .map(|old| resources.get(old).map_or(Origin::Replaced, |old| old.origin));
    let origin = match replaced {
        _ if finding.existed && is_migrated && id.part.is_some() => Origin::Unknown,
        _ if finding.existed => Origin::Existing,
        Some(Origin::Existing) => Origin::Replaced,
        Some(origin) => origin,
        None => Origin::Created,
    };
    let index = index.unwrap_or_else(|| {
        resources
            .insert_full(id.clone(), ResourceRecord { absent: true, ..ResourceRecord::default() })
            .0
    });
    let entry = &mut resources[index];
    if is_first && entry.absent {
        *entry = ResourceRecord { origin, ..ResourceRecord::default() };
    }
    if std::mem::take(&mut entry.is_reverted) {
        entry.origin = origin;
    }
    (entry.is_removal_due, entry.is_undecided) = (false, false);
    if finding.sets_content || id.part.is_some() {
        entry.restored_contents.clear();
    }
    if !finding.existed && !finding.absent && Kind::of(&finding.kind).is_always_declared() {
        entry.origin = Origin::Created;
    }
    if finding.sets_content || !finding.existed {
        // A task that only visits a file does not make it removable.
        entry.removal = finding.removal;
    }
    if !finding.existed && declaration.task.module == "user" && id.is_path() {
        entry.account = declaration
            .findings
            .iter()
            .find(|other| Kind::of(&other.kind) == Kind::User)
            .map(|user| user.claim.id.clone());
    }
    if finding.sets_content || !finding.existed || entry.kind.is_empty() || !id.is_path() {
        entry.kind.clone_from(&finding.kind);
    }
    entry.secret = finding.secret || entry.secret && !finding.sets_content;
    entry.hides_diff =
        declaration.task.hides_diff || entry.hides_diff && id.is_path() && !finding.sets_content;
    entry.omits_text = declaration.omits_text && id.part.is_some();
    entry.absent = finding.absent;
    if finding.secret_components.is_some() || entry.secret_components.is_none() {
        entry.name.clone_from(&finding.name);
        entry.secret_components.clone_from(&finding.secret_components);
    }
    if entry.kind() == Kind::Directory {
        entry.removal = RemovalPolicy::IfEmpty;
    }
}

/// Builds the record of a task that has run, with the claims that it keeps from its earlier record.
fn build_task_record(
    declaration: &Declaration,
    predecessor: Option<&TaskRecord>,
    run: &str,
) -> TaskRecord {
    let mut task = declaration.task.clone();
    task.claims = declaration.findings.iter().map(|finding| finding.claim.clone()).collect();
    (task.first_run, task.last_changing_run) = (run.to_owned(), run.to_owned());
    if declaration.failed {
        task.status = TaskStatus::Skipped(run.to_owned());
    }
    task.has_removed = declaration.changed && declaration.findings.iter().any(|it| it.absent)
        || predecessor.is_some_and(|it| it.has_removed);
    let Some(predecessor) = predecessor else { return task };
    task.first_run.clone_from(&predecessor.first_run);
    if task.source.stage.is_none() {
        task.source.stage.clone_from(&predecessor.source.stage);
    }
    if !declaration.changed {
        task.last_changing_run.clone_from(&predecessor.last_changing_run);
    }
    // A task that reports nothing, such as `unarchive` with `creates`, still declares what it
    // created earlier.
    let has_no_claims = task.primary_claims().next().is_none();
    let is_same =
        predecessor.invocation_digest == task.invocation_digest && !declaration.has_secrets;
    let reported = LazyCell::new(|| {
        declaration.findings.iter().map(|finding| &finding.claim.id).collect::<HashSet<_>>()
    });
    let is_placeholder = |claim: &Claim| {
        is_unlocated_edit(claim) && predecessor.version1_resources.is_some() && !has_no_claims
    };
    let is_withdrawn = |claim: &Claim| {
        !declaration.failed
            && (claim.id.named_kind().is_some_and(Kind::is_always_declared)
                || claim.id.kind_name() == MEMBERSHIP_KIND)
    };
    let is_kept = |claim: &&Claim| {
        let is_named = claim.id.is_named() && !is_file_group(&claim.id);
        (claim.incidental || has_no_claims || is_same && is_named)
            && claim.id.part.is_none()
            && !is_placeholder(claim)
            && !is_withdrawn(claim)
    };
    let inherited_claims =
        predecessor.claims.iter().filter(is_kept).filter(|claim| !reported.contains(&claim.id));
    task.claims.extend(inherited_claims.map(|claim| Claim {
        id: claim.id.clone(),
        incidental: true,
        managed_properties: ManagedProperties::default(),
    }));
    task
}

/// Finds the earlier record of a task, whose arguments, name or line may have changed.
struct Predecessors<'t> {
    by_identity: HashMap<(&'t str, &'t str), Vec<&'t TaskRecord>>,
    /// The records, with the best predecessors last.
    candidates: Vec<&'t TaskRecord>,
    /// Built on first use, because a tree has a claim for each file.
    by_claim: OnceCell<HashMap<(&'t str, &'t ResourceId), &'t TaskRecord>>,
    /// The records that no task of the run matches exactly, by `similarity_keys`.
    unmatched: HashMap<String, Vec<&'t TaskRecord>>,
}

/// Returns what a task shares with its earlier version: its path if it has one, otherwise its name
/// or its line.
fn similarity_keys(task: &TaskRecord) -> Vec<String> {
    let TaskRecord { module, name, place: location, .. } = task;
    match &task.path_digest {
        Some(location) => vec![format!("{module} at {location}")],
        None => vec![
            format!("{module} named {name} in {}", file_of(location)),
            format!("{module} on {location}"),
        ],
    }
}

fn index_by_claim<'t>(
    tasks: &[&'t TaskRecord],
) -> HashMap<(&'t str, &'t ResourceId), &'t TaskRecord> {
    let claims = |task: &'t TaskRecord| {
        task.primary_claims().map(move |claim| ((task.module.as_str(), &claim.id), task))
    };
    tasks.iter().copied().flat_map(claims).collect()
}

impl<'t> Predecessors<'t> {
    fn new(
        tasks: &'t [TaskRecord],
        scope: &RunScope,
        declarations: &[(usize, &Declaration)],
    ) -> Predecessors<'t> {
        let rerun: HashSet<&str> = declarations
            .iter()
            .map(|(_, declaration)| declaration.task.invocation_digest.as_str())
            .collect();
        let mut index = Predecessors {
            by_identity: HashMap::new(),
            candidates: Vec::new(),
            by_claim: OnceCell::new(),
            unmatched: HashMap::new(),
        };
        // Records are taken from the end of each list, so current ones come before dropped ones,
        // each in order.
        let (dropped, current): (Vec<_>, Vec<_>) =
            tasks.iter().rev().partition(|task| matches!(task.status, TaskStatus::Dropped(_)));
        for task in dropped.into_iter().chain(current) {
            index
                .by_identity
                .entry((&task.module, &task.invocation_digest))
                .or_default()
                .push(task);
            index.candidates.push(task);
            if !rerun.contains(task.invocation_digest.as_str())
                && scope.covers_inventory(&task.source.inventory)
                && !matches!(task.status, TaskStatus::Dropped(_))
            {
                similarity_keys(task)
                    .into_iter()
                    .for_each(|key| index.unmatched.entry(key).or_default().push(task));
            }
        }
        index
    }

    /// Returns the earlier record of a task: the record with the same arguments, else with a common
    /// resource, else with the same path, name or line.
    fn find(&mut self, declaration: &'t Declaration) -> Option<&'t TaskRecord> {
        let task = &declaration.task;
        let mut primary =
            declaration.findings.iter().filter(|finding| !finding.claim.incidental).peekable();
        let has_no_claims = primary.peek().is_none();
        let by_claim = LazyCell::new(|| {
            primary.find_map(|finding| {
                let index = self.by_claim.get_or_init(|| index_by_claim(&self.candidates));
                index.get(&(task.module.as_str(), &finding.claim.id)).copied()
            })
        });
        // Tasks that differ only in a secret have the same identity.
        if declaration.has_secrets && by_claim.is_some() {
            return *by_claim;
        }
        let same_identity =
            self.by_identity.get_mut(&(task.module.as_str(), task.invocation_digest.as_str()));
        let same_identity = same_identity.and_then(|records| {
            if records.len() > 1 { records.pop() } else { records.first().copied() }
        });
        same_identity.or_else(|| *by_claim).or_else(|| {
            let is_reworded = has_no_claims
                && (!declaration.changed || task.path_digest.is_some())
                && task.argument("state") != Some("absent");
            let may_write_elsewhere = declaration.writes_companion_files;
            let mut keys =
                similarity_keys(task).into_iter().filter(|_| is_reworded && !may_write_elsewhere);
            keys.find_map(|key| self.unmatched.get_mut(&key)?.pop())
        })
    }
}

/// The tasks of a run, indexed to find the records that they replace.
struct Replacements<'t> {
    identities: HashSet<(&'t str, &'t str)>,
    places: HashMap<(&'t str, &'t str), &'t TaskRecord>,
    tasks: Vec<&'t TaskRecord>,
    /// Built on first use, because a tree has a claim for each file.
    claims: OnceCell<HashSet<(&'t str, &'t str, &'t ResourceId)>>,
}

impl<'t> Replacements<'t> {
    fn new(tasks: &'t [TaskRecord]) -> Replacements<'t> {
        let tasks = || tasks.iter().filter(|task| task.status == TaskStatus::Declared);
        Replacements {
            identities: tasks()
                .map(|task| (task.module.as_str(), task.invocation_digest.as_str()))
                .collect(),
            places: tasks().map(|task| ((task.name.as_str(), task.place.as_str()), task)).collect(),
            tasks: tasks().collect(),
            claims: OnceCell::new(),
        }
    }

    /// Returns true if the run's tasks with the same module and name declare every resource of
    /// `old`.
    fn has_all_claims_of(&self, old: &TaskRecord) -> bool {
        let claims = |task: &'t TaskRecord| {
            task.claims.iter().map(|claim| (task.module.as_str(), task.name.as_str(), &claim.id))
        };
        let is_declared = |claim: &Claim| {
            let all =
                self.claims.get_or_init(|| self.tasks.iter().copied().flat_map(claims).collect());
            all.contains(&(old.module.as_str(), old.name.as_str(), &claim.id))
        };
        let is_repeated = self
            .places
            .get(&(old.name.as_str(), old.place.as_str()))
            .is_some_and(|new| new.module == old.module && new.claims == old.claims);
        !old.claims.is_empty() && (is_repeated || old.claims.iter().all(is_declared))
    }

    /// Returns true if even a partial run has evaluated the task behind this record.
    fn contains(&self, old: &TaskRecord) -> bool {
        self.places.contains_key(&(&old.name, &old.place)) || self.has_all_claims_of(old)
    }
}

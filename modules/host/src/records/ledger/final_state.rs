//! Records the state in which a run has left its resources, after all tasks and handlers.

use super::compare::{self, PartIndexCache};
use super::encoding::{file_stamp, size_and_mtime};
use super::merge::TaskPositions;
use super::model::{
    Deployment, DriftCheck, EntryCursor, ManagedProperties, Origin, Permissions, RecordedContent,
    RemovalPolicy, ResourceRecord, TaskRecord, TaskStatus,
};
use super::policy;
use super::replay::{self, ModuleRegistry};
use super::tracker::Declaration;
use crate::Host;
use crate::files::FileKind;
use crate::files::metadata::context::SecurityContext;
use indexmap::IndexMap;
use protocol::kind::Kind;
use protocol::model::resource::ResourceId;
use protocol::outcome::ModuleError;
use std::collections::{HashMap, HashSet};
use std::path::Path;

/// What a run did to one resource.
#[derive(Default)]
struct ResourceActivity {
    is_declared: bool,
    is_created: bool,
    sets_content: bool,
    aspects: ManagedProperties,
    /// The position of the last declaration that changed it.
    last_change: Option<usize>,
    /// The file's size and modification time before the first task that used it.
    stamp_before: Option<String>,
    /// The file's size and modification time after the last task that used it.
    stamp_after: Option<String>,
}

/// What a run did on this host.
pub(super) struct RunActivity<'r> {
    declarations: &'r [Declaration],
    resources: IndexMap<&'r ResourceId, ResourceActivity>,
    /// The position of the last command or package change, which may have altered anything.
    last_side_effect: Option<usize>,
    last_change: Option<usize>,
    /// True if the run was interrupted earlier, so that somebody may have changed its files since.
    is_past_run: bool,
}

impl<'r> RunActivity<'r> {
    /// Summarises a run's declarations by resource. `changed_tasks` is the controller's count for
    /// this host, which includes the tasks that ran as other users.
    pub(super) fn new(
        declarations: &'r [Declaration],
        changed_tasks: usize,
        is_past_run: bool,
    ) -> RunActivity<'r> {
        let mut resources: IndexMap<&ResourceId, ResourceActivity> = IndexMap::with_capacity(
            declarations.iter().map(|declaration| declaration.findings.len()).sum(),
        );
        for (position, declaration) in declarations.iter().enumerate() {
            for finding in &declaration.findings {
                let new_activity = || ResourceActivity {
                    stamp_before: finding.file_stamps.0.clone(),
                    ..ResourceActivity::default()
                };
                let activity = resources.entry(&finding.claim.id).or_insert_with(new_activity);
                activity.is_declared |= declaration.owner.is_some();
                activity.is_created |= !finding.existed;
                activity.sets_content |= finding.sets_content;
                activity.aspects |= finding.claim.managed_properties;
                activity.last_change =
                    if finding.changed { Some(position) } else { activity.last_change };
                activity.stamp_after.clone_from(&finding.file_stamps.1);
            }
        }
        let changed_or_ran =
            |declaration: &Declaration| declaration.changed || declaration.ran_command;
        let has_side_effects = |candidate: &Declaration| {
            let changes_packages = candidate
                .findings
                .iter()
                .any(|finding| finding.changed && Kind::of(&finding.kind) == Kind::Package);
            candidate.ran_command || changes_packages
        };
        let mut run = RunActivity {
            last_side_effect: declarations.iter().rposition(has_side_effects),
            last_change: declarations.iter().rposition(changed_or_ran),
            declarations,
            resources,
            is_past_run,
        };
        if changed_tasks
            > declarations.iter().filter(|declaration| changed_or_ran(declaration)).count()
        {
            (run.last_side_effect, run.last_change) = (Some(usize::MAX), Some(usize::MAX));
        }
        run
    }

    /// Updates the entries of the resources that the run has visited, and forgets those that no
    /// longer exist. Returns the files that the run has changed, and that nobody else had changed
    /// since the previous run.
    pub(super) fn record_state(
        &self,
        host: &mut Host,
        deployment: &mut Deployment,
        is_complete: bool,
    ) -> HashSet<ResourceId> {
        let is_own_edit = |(id, activity): &(&&ResourceId, &ResourceActivity)| {
            activity.last_change.is_some()
                && deployment
                    .resources
                    .get(**id)
                    .is_some_and(|entry| !id.is_path() || entry.file_stamp == activity.stamp_before)
        };
        let edited: HashSet<ResourceId> =
            self.resources.iter().filter(is_own_edit).map(|(id, _)| (*id).clone()).collect();
        let (mut is_declared, mut cursor) =
            (vec![false; deployment.resources.len()], EntryCursor::default());
        for claim in deployment.declared_tasks().flat_map(|task| &task.claims) {
            if let Some(index) = cursor.find(&deployment.resources, &claim.id) {
                is_declared[index] = true;
            }
        }
        let (mut containers, mut missing, mut unverified) =
            (PartIndexCache::default(), HashSet::new(), HashSet::new());
        for (index, is_declared) in is_declared.into_iter().enumerate() {
            let Some((id, entry)) = deployment.resources.get_index_mut(index) else { break };
            let activity = cursor.find(&self.resources, id).map(|found| &self.resources[found]);
            if let Some(activity) = activity
                && let Some(path) = id.path()
            {
                match self.observe_path(host, &path, entry, activity, is_complete) {
                    Ok(PathState::Gone) => {
                        missing.insert(id.clone());
                    }
                    Ok(PathState::ForeignContent) => {
                        unverified.insert(id.clone());
                    }
                    // Drift reports the error.
                    Ok(PathState::Recorded) | Err(_) => {}
                }
                continue;
            }
            let Some((id, entry)) = deployment.resources.get_index(index) else { break };
            let is_in_edited_file = id
                .container()
                .is_some_and(|container| container.is_path() && edited.contains(&container));
            if activity.is_none() && is_declared && !is_in_edited_file {
                continue;
            }
            let mut entry = entry.clone();
            let exists = match activity {
                Some(activity) if activity.is_declared && id.part.is_some() => {
                    containers.find(host, deployment, id).map(|found| {
                        entry.content = found.and_then(|found| found.text()).map(|text| {
                            RecordedContent::of_text(
                                &text,
                                entry.secret
                                    || entry.omits_text
                                    || protocol::url_passwords::is_in(&text),
                            )
                        });
                        entry.content.is_some()
                    })
                }
                Some(activity) if id.is_named() && is_declared => {
                    observe_named(host, id, &mut entry, activity)
                }
                _ => Ok(entry.absent || containers.may_exist(host, deployment, id, &entry)),
            };
            // A resource that cannot be inspected keeps its entry, so that drift reports the error.
            if exists.is_ok_and(|exists| !exists) {
                missing.insert(id.clone());
            }
            deployment.resources[index] = entry;
        }
        for claim in deployment
            .tasks
            .iter_mut()
            .flat_map(|task| &mut task.claims)
            .filter(|claim| unverified.contains(&claim.id))
        {
            claim.managed_properties.content = false;
        }
        deployment.forget(&missing);
        edited
    }

    /// Updates a ledger entry with the current kind, permissions and content of its path.
    fn observe_path(
        &self,
        host: &mut Host,
        path: &Path,
        entry: &mut ResourceRecord,
        activity: &ResourceActivity,
        is_complete: bool,
    ) -> Result<PathState, ModuleError> {
        let found = match compare::stat(host, path)? {
            // A command or handler has reversed the task.
            found if found.is_some() == entry.absent => return Ok(PathState::Gone),
            None => return Ok(PathState::Recorded),
            Some(found) => found,
        };
        if found.kind.as_str() != entry.kind {
            if !activity.is_declared {
                return Ok(PathState::Recorded);
            }
            (entry.kind, entry.origin, entry.content) =
                (found.kind.as_str().to_owned(), Origin::Existing, None);
        }
        // A run that did not set an attribute must not hide a change that somebody made to it.
        let current = Permissions { mode: found.mode, uid: found.uid, gid: found.gid };
        let (old, declared_aspects) =
            (entry.permissions.filter(|_| !is_complete).unwrap_or(current), activity.aspects);
        let choose = |is_set: bool, current: u32, old: u32| if is_set { current } else { old };
        entry.permissions = Some(Permissions {
            mode: choose(declared_aspects.mode, current.mode, old.mode),
            uid: choose(declared_aspects.owner, current.uid, old.uid),
            gid: choose(declared_aspects.group, current.gid, old.gid),
        });
        if declared_aspects.context.contains(&true) {
            let current = host.files().context_of(path, &found);
            let old =
                entry.context.as_deref().map_or_else(|| current.clone(), SecurityContext::parse);
            entry.context = current.select(declared_aspects.context).or(&old).to_text();
        }
        match found.kind {
            FileKind::Link if activity.sets_content || activity.is_created => {
                entry.content =
                    Some(RecordedContent::of_text(&compare::link_target(&found), entry.secret));
            }
            FileKind::File => return self.observe_content(host, path, entry, activity),
            _ => {}
        }
        Ok(PathState::Recorded)
    }

    /// Records a file's content, unless it may include data from somebody else. Prune would then
    /// remove that data as unchanged. Outside edits are detected by size and modification time
    /// (`file_stamp`).
    fn observe_content(
        &self,
        host: &mut Host,
        path: &Path,
        entry: &mut ResourceRecord,
        activity: &ResourceActivity,
    ) -> Result<PathState, ModuleError> {
        entry.file_stamp =
            host.files().metadata_on_disk(path).ok().flatten().as_ref().and_then(file_stamp);
        if entry.removal != RemovalPolicy::IfUnchanged && !activity.aspects.content {
            return Ok(PathState::Recorded);
        }
        let unrecorded = RecordedContent::default();
        let recorded = entry.content.as_ref().unwrap_or(&unrecorded);
        if recorded.digest.is_some()
            && recorded.file_stamp == entry.file_stamp
            && activity.last_change.is_none()
        {
            return Ok(PathState::Recorded);
        }
        let is_declared_whole =
            activity.sets_content && activity.aspects.content && !self.is_past_run;
        let was_ours = activity.sets_content
            || activity.is_created
            || recorded.file_stamp.is_some() && recorded.file_stamp == activity.stamp_before;
        let is_adopted =
            entry.content.is_none() && entry.origin != Origin::Created && activity.aspects.content;
        let is_ours = is_declared_whole
            || (was_ours || is_adopted) && entry.file_stamp == activity.stamp_after;
        if !is_ours && !activity.aspects.content {
            return Ok(PathState::Recorded);
        }
        let current_digest = host.files().content_hash(path)?;
        if !is_ours && current_digest != recorded.digest {
            return Ok(PathState::ForeignContent);
        }
        entry.content = Some(RecordedContent {
            digest: current_digest,
            text: None,
            file_stamp: entry.file_stamp.clone(),
        });
        Ok(PathState::Recorded)
    }

    /// Replans the tasks whose result the rest of the run may have altered, and records the
    /// differences so that they are not reported as drift. `edited` is the result of
    /// `record_state`.
    pub(super) fn record_baselines(
        &self,
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        deployment: &mut Deployment,
        positions: &HashMap<(String, String), usize>,
        edited: &HashSet<ResourceId>,
    ) {
        for task in deployment
            .tasks
            .iter_mut()
            .filter(|task| task.status == TaskStatus::Declared && task.check == DriftCheck::Replay)
        {
            let position =
                positions.get(&(task.invocation_digest.clone(), task.place.clone())).copied();
            let is_needed = match position {
                Some(position) => self.may_have_altered(task, position),
                None => task.claims.iter().any(|claim| edited.contains(&claim.id)),
            };
            match is_needed.then(|| replay::baseline(host, modules, task)).flatten() {
                Some(Ok(accepted)) => task.accepted_differences = accepted,
                Some(Err(_)) if position.is_some() => task.check = DriftCheck::Impossible,
                _ => {}
            }
        }
    }

    /// Returns true if the task at `position` may find something to change after this run.
    fn may_have_altered(&self, task: &TaskRecord, position: usize) -> bool {
        let declaration = &self.declarations[position];
        let is_later = |other: Option<usize>| other.is_some_and(|other| other > position);
        let is_altered = |id: &ResourceId| {
            id.named_kind().is_some_and(Kind::is_prone_to_side_effects)
                && is_later(self.last_side_effect)
                || self.resources.get(id).is_some_and(|activity| is_later(activity.last_change))
        };
        let is_rewritten = |(id, mark_after_task): (&ResourceId, &Option<String>)| {
            id.path().is_some_and(|path| size_and_mtime(&path) != *mark_after_task)
        };
        let marks =
            declaration.findings.iter().map(|finding| (&finding.claim.id, &finding.file_stamps.1));
        let arguments = task
            .args
            .iter()
            .filter_map(serde_json::Value::as_object)
            .flat_map(|args| args.values());
        let mut paths =
            arguments.filter_map(serde_json::Value::as_str).filter(|text| text.starts_with('/'));
        let covers_tree = task.arguments().is_some_and(|args| policy::sets_unrecorded_state(&args));
        // A task that has changed something may not be idempotent.
        declaration.changed
            || task.claims.iter().map(|claim| &claim.id).chain(&declaration.reads).any(is_altered)
            || marks.into_iter().any(is_rewritten)
            || is_later(self.last_change)
                && (covers_tree || paths.any(|path| std::fs::symlink_metadata(path).is_err()))
    }
}

#[derive(PartialEq, Eq)]
enum PathState {
    Recorded,
    /// The task has accepted content that the project did not write.
    ForeignContent,
    Gone,
}

/// Records the state of an account. Returns false if the resource is certainly gone.
fn observe_named(
    host: &mut Host,
    id: &ResourceId,
    entry: &mut ResourceRecord,
    activity: &ResourceActivity,
) -> Result<bool, ModuleError> {
    if entry.kind() == Kind::User
        && !entry.absent
        && (activity.last_change.is_some() || entry.profile.is_none())
    {
        entry.profile = compare::account_name(host, id, &entry.name)?
            .map(|user| compare::user_profile(host, &user))
            .transpose()?
            .flatten();
    }
    // A later step may have deleted a checkout, for example after a build.
    let is_removed_path = entry.kind() == Kind::Checkout
        && !entry.absent
        && entry.name.starts_with('/')
        && !Path::new(&entry.name).exists();
    Ok(!is_removed_path)
}

/// Indexes the positions of a run's tasks by argument digest and `file:line`, which stay valid when
/// other tasks are forgotten.
pub(super) fn positions_by_task(
    deployment: &Deployment,
    positions: &TaskPositions,
) -> HashMap<(String, String), usize> {
    let key = |task: &TaskRecord| (task.invocation_digest.clone(), task.place.clone());
    positions.iter().map(|&(index, position)| (key(&deployment.tasks[index]), position)).collect()
}

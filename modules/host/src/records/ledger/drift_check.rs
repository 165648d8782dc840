//! Compares the resources of one task with their recorded state.

use super::compare::{self, PartIndexCache};
use super::ids::named_id;
use super::model::{Deployment, DriftCheck, ManagedProperties, TaskRecord, is_path_kind};
use super::replay::{self, ModuleRegistry};
use crate::Host;
use crate::files::private_text::TextSource;
use crate::overlay::OverlayEntry;
use protocol::change::{Action, Change};
use protocol::model::resource::ResourceId;
use protocol::outcome::{Failure, ModuleError};
use protocol::withheld::withhold_content;
use std::collections::{HashMap, HashSet};
use std::path::Path;

const NO_ARGUMENTS: &str = "secret or large arguments are not recorded";

const NEEDS_PLAYBOOK: &str = "cannot be checked without the playbook";

/// The result of checking one task.
#[derive(Default)]
pub(super) struct TaskCheck {
    pub(super) differences: Vec<(ResourceId, Change)>,
    pub(super) failure: Option<Failure>,
    pub(super) unchecked_reason: Option<&'static str>,
}

/// Checks the tasks of one deployment.
pub(super) struct DriftChecker<'a> {
    deployment: &'a Deployment,
    /// For each declared path: the aspects that tasks declare, and the last of those tasks.
    paths: HashMap<&'a ResourceId, (ManagedProperties, &'a TaskRecord)>,
    containers: PartIndexCache,
    /// Several tasks may declare the same resource, which is reported once.
    reported: HashSet<(ResourceId, String)>,
}

impl<'a> DriftChecker<'a> {
    pub(super) fn new(deployment: &'a Deployment) -> DriftChecker<'a> {
        let mut paths: HashMap<&ResourceId, (ManagedProperties, &TaskRecord)> = HashMap::new();
        for task in deployment.declared_tasks() {
            for claim in task.primary_claims().filter(|claim| claim.id.is_path()) {
                let (aspects, last) =
                    paths.entry(&claim.id).or_insert((claim.managed_properties, task));
                // Prefer the task that declares the content, because it can show a diff.
                if claim.managed_properties.content || !aspects.content {
                    *last = task;
                }
                *aspects |= claim.managed_properties;
            }
        }
        DriftChecker {
            deployment,
            paths,
            containers: PartIndexCache::default(),
            reported: HashSet::new(),
        }
    }

    /// Checks one task for drift: compares its paths and file parts with the ledger, and plans the
    /// task again if it has other state. Differences that were already reported are omitted.
    pub(super) fn check(
        &mut self,
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        task: &'a TaskRecord,
    ) -> TaskCheck {
        let mut result = TaskCheck::default();
        for claim in task.primary_claims() {
            match self.compare_with_record(host, task, &claim.id) {
                Ok(change) => {
                    result.differences.extend(change.map(|change| (claim.id.clone(), change)))
                }
                Err(error) => result.failure = Some(failure_of(error)),
            }
        }
        let has_named_resources = task.primary_claims().any(|claim| claim.id.is_named());
        let is_compared = !has_named_resources
            && task.primary_claims().next().is_some()
            && task.version1_resources.is_none();
        host.set_text_source(
            TextSource::Arguments(task.arguments().unwrap_or_default()),
            task.hides_diff,
        );
        host.has_missed_content = false;
        match task.check {
            DriftCheck::StateOnly => {}
            DriftCheck::Impossible => {
                result.unchecked_reason = (!is_compared).then_some(NEEDS_PLAYBOOK)
            }
            // A replay would report the same file again, or fail because it is missing.
            DriftCheck::Replay
                if !has_named_resources
                    && (!result.differences.is_empty() || self.has_missing_path(host, task)) => {}
            DriftCheck::Replay => match replay::differences(host, modules, task) {
                None => result.unchecked_reason = (!is_compared).then_some(NO_ARGUMENTS),
                Some(Ok(changes)) => result.differences.extend(
                    changes
                        .into_iter()
                        .filter_map(|change| self.without_compared_fields(host, change)),
                ),
                // A module from a collection or role may fail in check mode although nothing has
                // drifted.
                Some(Err(ModuleError::Unknown(_)))
                    if host.has_missed_content
                        || (modules.traits)(&task.module).runs_external_module
                        || task.claims.is_empty() =>
                {
                    result.unchecked_reason = Some(NEEDS_PLAYBOOK);
                }
                Some(Err(error)) if result.differences.is_empty() => {
                    result.failure = Some(failure_of(error))
                }
                Some(Err(_)) => {}
            },
        }
        if task.hides_diff {
            result.differences.iter_mut().for_each(|(_, change)| withhold_content(change));
        }
        result.differences.retain(|(id, change)| {
            let id =
                if change.action == Action::Create { id.whole().into_owned() } else { id.clone() };
            let fields = if change.action == Action::Update {
                format!("{:?}", change.fields)
            } else {
                String::new()
            };
            self.reported.insert((id, super::encoding::digest(fields)))
        });
        result
    }

    /// Returns the change that would restore a path or file part to its recorded state. A path that
    /// several tasks declare is compared for only one of them.
    fn compare_with_record(
        &mut self,
        host: &mut Host,
        task: &TaskRecord,
        id: &ResourceId,
    ) -> Result<Option<Change>, ModuleError> {
        if let Some(container) = id.container() {
            let is_compared_whole =
                self.paths.get(&container).is_some_and(|(aspects, _)| aspects.content);
            return if is_compared_whole {
                Ok(None)
            } else {
                self.containers.part_difference(host, self.deployment, id)
            };
        }
        match (id.path(), self.deployment.resources.get(id), self.paths.get(id)) {
            (Some(path), Some(entry), Some(&(aspects, last))) if std::ptr::eq(last, task) => {
                compare::path_difference(host, &path, entry, aspects, task)
            }
            _ => Ok(None),
        }
    }

    /// Returns true if a path of the task is missing, and is reported as such.
    fn has_missing_path(&self, host: &mut Host, task: &TaskRecord) -> bool {
        let compared = task.claims.iter().filter(|claim| self.paths.contains_key(&claim.id));
        let mut present = compared.filter(|claim| {
            self.deployment.resources.get(&claim.id).is_some_and(|entry| !entry.absent)
        });
        present.any(|claim| {
            claim.id.path().is_some_and(|path| matches!(compare::stat(host, &path), Ok(None)))
        })
    }

    /// Takes a change from planning a task again, and drops the fields that `compare_with_record`
    /// already checks. Returns `None` if nothing is left.
    fn without_compared_fields(
        &self,
        host: &mut Host,
        mut change: Change,
    ) -> Option<(ResourceId, Change)> {
        if !is_path_kind(&change.kind) {
            return Some((named_id(&change.kind, &change.name), change));
        }
        let path = Path::new(&change.name);
        let path = host
            .files()
            .resolve_recording_links(path, false, &mut Vec::new())
            .unwrap_or_else(|_| path.to_owned());
        let id = ResourceId::of_path(&path);
        if self.paths.contains_key(&id) && change.action != Action::Update {
            return None;
        }
        let aspects = self.paths.get(&id).map(|(aspects, _)| *aspects);
        // A format 1 ledger does not record which differences remained when the run ended. If the
        // file is as the run left it, the difference means that a later task overrode this one.
        let entry = self
            .deployment
            .resources
            .get(&id)
            .filter(|_| matches!(host.overlay.lookup(&path), OverlayEntry::Untracked));
        let is_untouched = entry.is_some_and(|entry| {
            entry.file_stamp.is_some() && entry.file_stamp == super::encoding::size_and_mtime(&path)
        });
        let has_fields = !change.fields.is_empty();
        let is_covered = |field: &str| {
            aspects.is_some_and(|aspects| aspects.includes_field(field))
                || is_untouched && field == "content"
        };
        change.fields.retain(|field| !is_covered(&field.name));
        (!has_fields || !change.fields.is_empty()).then_some((id, change))
    }
}

fn failure_of(error: ModuleError) -> Failure {
    match error {
        ModuleError::Failed(failure) => {
            Failure { returns: protocol::value::Map::default(), ..*failure }
        }
        ModuleError::Unknown(why) => Failure::new(format!("cannot be checked: {why}")),
    }
}

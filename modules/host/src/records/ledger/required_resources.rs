//! Decides whether the remaining tasks of a deployment still need a resource.

use super::compare::PartIndexCache;
use super::model::{Claim, Deployment, TaskRecord, TaskStatus};
use crate::Host;
use protocol::model::resource::ResourceId;
use std::collections::{HashMap, HashSet};
use std::ffi::OsString;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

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

    /// Like `of_remaining_tasks`, without the tasks that may have left the playbook.
    pub(super) fn of_decided_tasks(deployment: &'a Deployment) -> RequiredResources<'a> {
        let remains = |task: &&TaskRecord| {
            !task.is_undecided && !matches!(task.status, TaskStatus::Dropped(_))
        };
        RequiredResources::new(deployment, deployment.tasks.iter().filter(remains))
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
                .map(|found| found.location.into_lines())
                .unwrap_or_default()
        };
        let occupied = self.occupied_lines.entry(container).or_insert_with(|| {
            parts.iter().flat_map(|part| lines(self.deployment, part)).flatten().collect()
        });
        lines(owner, id).into_iter().flatten().any(|line| occupied.contains(&line))
    }
}

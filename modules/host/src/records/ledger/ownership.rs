//! Returns ownership to its earlier state when runs are undone.
//!
//! Each run saves, beside its undo data, the records of the resources that the project owned before
//! the run and has lost or rewritten. An undo may be partial, so the host decides which records return.

use super::compare::PartIndexCache;
use super::model::{Deployment, Ledger, Origin, ResourceRecord, TaskStatus};
use crate::Host;
use crate::state_files::store;
use protocol::model::resource::ResourceId;
use std::collections::HashSet;
use std::path::{Path, PathBuf};

const FILE_NAME: &str = "ownership.json";

impl ResourceRecord {
    /// Returns true if the project created or adopted the resource, and has not removed it.
    pub(super) fn is_owned(&self) -> bool {
        self.origin == Origin::Created && !self.absent
    }
}

impl Deployment {
    /// Reduces the deployment to the claims on these resources.
    fn restrict_to(&mut self, ids: &HashSet<ResourceId>) {
        self.revoked.clear();
        self.tasks.retain_mut(|task| {
            task.claims.retain(|claim| ids.contains(&claim.id));
            !task.claims.is_empty()
        });
        self.remove_unclaimed();
    }

    /// Returns the owned resources that exist, or those that do not.
    fn owned_ids(&self, host: &mut Host, exists: bool) -> HashSet<ResourceId> {
        let mut containers = PartIndexCache::default();
        self.resources
            .iter()
            .filter(|(id, entry)| {
                entry.is_owned() && containers.may_exist(host, self, id, entry) == exists
            })
            .map(|(id, _)| id.clone())
            .collect()
    }
}

/// Saves what a run has given up in its undo `directory`.
pub(super) fn save(
    directory: &Path,
    mut before: Deployment,
    after: &Deployment,
) -> Result<(), String> {
    before.unfold(|id, _| !after.resources.contains_key(id));
    let lost: HashSet<ResourceId> = before
        .resources
        .iter()
        .filter(|(id, entry)| {
            entry.is_owned()
                && !after.resources.get(*id).is_some_and(|now| {
                    now.is_owned()
                        && now.content == entry.content
                        && now.restored_contents.len() >= entry.restored_contents.len()
                })
        })
        .map(|(id, _)| id.clone())
        .collect();
    if lost.is_empty() {
        return Ok(());
    }
    before.restrict_to(&lost);
    let add = |saved: &mut Ledger| {
        saved.deployments.push(before);
        saved.hide_secret_paths();
    };
    store::edit(&directory.join(FILE_NAME), add, |_| false)
}

/// Updates ownership after `undo_run` has reverted the runs with these undo `directories`.
pub(super) fn restore(
    host: &mut Host,
    deployment: &mut Deployment,
    directories: &[PathBuf],
    undo_run: &str,
) -> Result<(), String> {
    // Whoever creates these next owns them.
    for id in deployment.owned_ids(host, false) {
        let entry = &mut deployment.resources[&id];
        (entry.origin, entry.is_reverted) = (Origin::Existing, true);
    }
    for directory in directories {
        let mut saved: Ledger = store::read(&directory.join(FILE_NAME))?;
        saved.reveal_secret_paths();
        for mut earlier in saved.deployments {
            let restored = earlier.owned_ids(host, true);
            earlier.restrict_to(&restored);
            earlier
                .tasks
                .iter_mut()
                .for_each(|task| task.status = TaskStatus::Dropped(undo_run.to_owned()));
            earlier.resources.values_mut().for_each(|entry| entry.is_removal_due = true);
            for (id, entry) in earlier.resources.iter().filter(|(id, _)| restored.contains(*id)) {
                if let Some(current) = deployment.resources.get_mut(id) {
                    let contents = entry.content.iter().chain(&entry.restored_contents);
                    let new: Vec<_> = contents
                        .filter(|content| !current.restored_contents.contains(content))
                        .cloned()
                        .collect();
                    current.restored_contents.extend(new);
                }
            }
            deployment.absorb(earlier);
        }
    }
    Ok(())
}

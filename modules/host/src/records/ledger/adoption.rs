//! Records what only the user can decide: that a project owns resources that it did not create
//! (`engine project adopt`), or whether it still declares them (`engine project settle`).

use super::encoding::digest;
use super::model::Verdict;
use super::model::{Ledger, Origin, TaskRecord, TaskStatus, is_adoptable};
use super::scope::RunScope;
use super::unfinished_tasks;
use super::{gaps, storage};
use crate::Host;
use protocol::change::ResourcePattern;
use protocol::ledger::TaskOwner;
use protocol::model::resource::ResourceId;
use protocol::wildcard::matches;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, HashSet};

/// A request to list or adopt resources.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Adoption {
    /// The project and the inventory host.
    pub owner: TaskOwner,
    /// The inventory and the playbooks.
    pub scope: RunScope,
    /// Selects resources among those that the project's tasks name.
    pub patterns: Vec<ResourcePattern>,
    /// If set, undecided resources are settled with this verdict, and nothing is adopted.
    pub settlement: Option<Verdict>,
    /// The keys of the resources to adopt. With `None`, the candidates are only listed.
    pub reviewed: Option<BTreeSet<String>>,
}

/// Returns true if a pattern matches a kind and name. A kind such as `SSH key` has several words, so
/// the two are not matched separately.
pub fn matches_label(pattern: &ResourcePattern, label: &str) -> bool {
    matches(&format!("{} {}", pattern.kind, pattern.name), label)
}

impl Adoption {
    /// Returns the kind and name of each resource that is or would be adopted, by an opaque key.
    pub(super) fn run(&self, host: &mut Host) -> Result<BTreeMap<String, String>, String> {
        let mut selected = if self.reviewed.is_none() {
            self.adopt(host, &mut storage::read_copy()?)
        } else {
            // A user without a ledger has nothing to adopt.
            storage::update(|ledger| self.adopt(host, ledger))?.unwrap_or_default()
        };
        if self.settlement != Some(Verdict::Skipped) {
            return Ok(selected);
        }
        for gap in gaps::find() {
            let (key, label) = (digest(&gap.path), gap.label());
            if self.selects(&key, &label) {
                self.reviewed.iter().try_for_each(|_| gap.accept())?;
                selected.insert(key, label);
            }
        }
        let mut tasks = unfinished_tasks::labels()?;
        tasks.retain(|key, label| self.selects(key, label));
        if self.reviewed.is_some() {
            unfinished_tasks::forget(|key, _| tasks.contains_key(key))?;
        }
        selected.extend(tasks);
        Ok(selected)
    }

    fn selects(&self, key: &str, label: &str) -> bool {
        self.patterns.iter().any(|pattern| matches_label(pattern, label))
            && self.reviewed.as_ref().is_none_or(|keys| keys.contains(key))
    }

    fn adopt(&self, host: &mut Host, ledger: &mut Ledger) -> BTreeMap<String, String> {
        ledger.track_returned_access(host);
        let mut adopted = BTreeMap::new();
        for deployment in
            ledger.deployments.iter_mut().filter(|other| other.host == self.owner.host)
        {
            let undecided: HashSet<ResourceId> =
                deployment.undecided_ids().into_iter().cloned().collect();
            let access: HashSet<ResourceId> =
                deployment.undeclared_access().into_iter().cloned().collect();
            let due: HashSet<ResourceId> = deployment.due_ids().into_iter().cloned().collect();
            let is_own = |task: &TaskRecord| {
                (deployment.project == self.owner.project || task.is_in_any(&self.scope.playbooks))
                    && !task.is_delegated()
                    && self.scope.covers_inventory(&task.source.inventory)
            };
            let named: HashSet<&ResourceId> = deployment
                .tasks
                .iter()
                .filter(|task| is_own(task))
                .flat_map(|task| task.subject_claims().map(|claim| &claim.id))
                .collect();
            let mut selected = HashSet::new();
            for (id, entry) in &mut deployment.resources {
                let key = digest(format!("{id:?}"));
                let label = format!("{} {}", entry.kind, entry.name);
                let is_open = undecided.contains(id) || access.contains(id);
                let is_candidate = match self.settlement {
                    Some(Verdict::Skipped) => is_open || due.contains(id),
                    Some(_) => is_open || due.contains(id) && is_adoptable(id, entry),
                    None => is_adoptable(id, entry),
                };
                if named.contains(id) && is_candidate && self.selects(&key, &label) {
                    if self.settlement != Some(Verdict::Skipped)
                        && (is_adoptable(id, entry) || super::access::is_access(id, entry))
                    {
                        entry.origin = Origin::Created;
                    }
                    adopted.insert(key, label);
                    selected.insert(id.clone());
                }
            }
            if let Some(verdict) = self.settlement {
                let mut settled = Vec::new();
                for task in
                    deployment.tasks.iter_mut().filter(|task| task.is_undecided && is_own(task))
                {
                    settled.extend(split_off_settled(task, &selected, &undecided, verdict));
                }
                deployment.tasks.retain(|task| !task.is_undecided || !task.claims.is_empty());
                deployment.tasks.extend(settled);
                if verdict == Verdict::Skipped {
                    deployment.forget(&(&selected & &(&access | &due)));
                }
            }
        }
        adopted
    }
}

/// Moves a task's `selected` resources to a settled copy of the task. Its by-products, such as a
/// user's home, follow the last of its `undecided` resources.
fn split_off_settled(
    task: &mut TaskRecord,
    selected: &HashSet<ResourceId>,
    undecided: &HashSet<ResourceId>,
    verdict: Verdict,
) -> Option<TaskRecord> {
    let mut claims: Vec<_> =
        task.claims.extract_if(.., |claim| selected.contains(&claim.id)).collect();
    if claims.is_empty() {
        return None;
    }
    if !task.claims.iter().any(|claim| undecided.contains(&claim.id)) {
        claims.splice(..0, std::mem::take(&mut task.claims));
    }
    let status = match task.status.clone() {
        TaskStatus::Skipped(since) if verdict == Verdict::Dropped => TaskStatus::Dropped(since),
        status => status,
    };
    Some(TaskRecord {
        claims,
        status,
        is_undecided: false,
        settlement: Some(verdict),
        ..task.clone()
    })
}

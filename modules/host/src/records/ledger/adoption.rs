//! `engine project adopt`: makes a project the owner of resources that existed before it managed
//! them.

use super::model::{Ledger, Origin, RemovalPolicy, ResourceRecord, digest};
use super::source::RunScope;
use super::storage;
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
    /// The keys of the resources to adopt. With `None`, the candidates are only listed.
    pub reviewed: Option<BTreeSet<String>>,
}

/// Returns false for what prune keeps whoever owns it. Removing a line that replaced another would
/// lose the setting altogether.
fn is_adoptable(id: &ResourceId, entry: &ResourceRecord) -> bool {
    matches!(entry.origin, Origin::Existing | Origin::Unknown)
        && !entry.absent
        && !entry.is_reverted
        && !entry.kind().is_service()
        && (!id.is_path() || entry.removal != RemovalPolicy::Never)
}

impl Adoption {
    /// Returns the kind and name of each resource that is or would be adopted, by an opaque key.
    pub(super) fn run(&self) -> Result<BTreeMap<String, String>, String> {
        if self.reviewed.is_none() {
            return Ok(self.adopt(&mut storage::read()?));
        }
        // A user without a ledger has nothing to adopt.
        Ok(storage::update(|ledger| self.adopt(ledger))?.unwrap_or_default())
    }

    fn adopt(&self, ledger: &mut Ledger) -> BTreeMap<String, String> {
        let mut adopted = BTreeMap::new();
        for deployment in
            ledger.deployments.iter_mut().filter(|other| other.host == self.owner.host)
        {
            let named: HashSet<&ResourceId> = deployment
                .tasks
                .iter()
                .filter(|task| {
                    deployment.project == self.owner.project
                        || task.is_in_any(&self.scope.playbooks)
                })
                .filter(|task| {
                    !task.is_delegated() && self.scope.covers_inventory(&task.source.inventory)
                })
                .flat_map(|task| task.primary_claims().map(|claim| &claim.id))
                .collect();
            for (id, entry) in &mut deployment.resources {
                let key = digest(format!("{id:?}"));
                // A kind such as `SSH key` has several words.
                let label = format!("{} {}", entry.kind, entry.name);
                if named.contains(id)
                    && is_adoptable(id, entry)
                    && self
                        .patterns
                        .iter()
                        .any(|rule| matches(&format!("{} {}", rule.kind, rule.name), &label))
                    && self.reviewed.as_ref().is_none_or(|keys| keys.contains(&key))
                {
                    entry.origin = Origin::Created;
                    adopted.insert(key, label);
                }
            }
        }
        adopted
    }
}

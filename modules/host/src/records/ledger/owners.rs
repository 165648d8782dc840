//! Finds the other owners that need a resource: other projects, host names and inventories.

use super::compare::PartIndexCache;
use super::model::{Deployment, Ledger, TaskRecord, TaskStatus};
use super::required_resources::RequiredResources;
use super::source::may_be_same_inventory;
use crate::Host;
use indexmap::IndexMap;
use protocol::ledger::TaskOwner;
use protocol::model::resource::ResourceId;

/// What everybody but one owner needs.
pub(super) struct OtherOwners<'a> {
    /// Each owner's description, with its needs.
    owners: Vec<(String, RequiredResources<'a>)>,
    own: Option<&'a Deployment>,
    containers: PartIndexCache,
}

impl<'a> OtherOwners<'a> {
    /// Returns the owners other than a project on a host with this inventory.
    pub(super) fn new(
        ledger: &'a Ledger,
        owner: &TaskOwner,
        inventory: &[String],
    ) -> OtherOwners<'a> {
        OtherOwners::excluding(ledger, owner, |deployment, task| {
            deployment.belongs_to(owner) && may_be_same_inventory(&task.source.inventory, inventory)
        })
    }

    /// Returns the owners other than the one that made these runs.
    pub(super) fn of_runs(
        ledger: &'a Ledger,
        owner: &TaskOwner,
        runs: &[String],
    ) -> OtherOwners<'a> {
        let run = ledger.runs.iter().find(|past| !past.is_undo && runs.contains(&past.run.id));
        let Some(run) = run else { return OtherOwners::new(ledger, owner, &[]) };
        OtherOwners::excluding(ledger, owner, |deployment, task| {
            let is_shared = deployment.host == owner.host && task.is_in_any(&run.playbooks);
            // One run may reach a machine under several host names.
            (deployment.belongs_to(owner) || is_shared || runs.contains(&task.first_run))
                && may_be_same_inventory(&task.source.inventory, &run.inventory)
        })
    }

    fn excluding(
        ledger: &'a Ledger,
        owner: &TaskOwner,
        is_own: impl Fn(&Deployment, &TaskRecord) -> bool,
    ) -> OtherOwners<'a> {
        let mut owners = Vec::new();
        for deployment in &ledger.deployments {
            let mut by_inventory: IndexMap<&[String], Vec<&TaskRecord>> = IndexMap::new();
            for task in &deployment.tasks {
                if !matches!(task.status, TaskStatus::Dropped(_)) && !is_own(deployment, task) {
                    by_inventory.entry(&task.source.inventory).or_default().push(task);
                }
            }
            for (inventory, tasks) in by_inventory {
                let description = if deployment.project != owner.project {
                    format!("the project {}", deployment.project)
                } else if deployment.host != owner.host {
                    format!("the host {}", deployment.host)
                } else {
                    format!("the inventory {}", inventory.join(", "))
                };
                owners.push((description, RequiredResources::new(deployment, tasks.into_iter())));
            }
        }
        let own = ledger.deployments.iter().find(|deployment| deployment.belongs_to(owner));
        OtherOwners { owners, own, containers: PartIndexCache::default() }
    }

    /// Describes an owner that declares the resource, or something inside it.
    pub(super) fn declaring(&mut self, host: &mut Host, id: &ResourceId) -> Option<String> {
        let unknown = Deployment::default();
        let own = self.own.unwrap_or(&unknown);
        self.owners.iter_mut().find_map(|(description, needs)| {
            needs.requires(host, &mut self.containers, own, id).then(|| description.clone())
        })
    }

    /// Describes an owner that declares a line or block in a file, which `text` does not contain.
    pub(super) fn with_part_missing_from(&self, file: &ResourceId, text: &str) -> Option<String> {
        let owner = self.owners.iter().find(|(_, needs)| {
            let parts = needs.parts.get(file).into_iter().flatten();
            parts
                .filter_map(|id| {
                    needs.deployment.resources.get(*id)?.content.as_ref()?.text.as_ref()
                })
                .any(|part| !text.contains(part.trim_end()))
        });
        owner.map(|(description, _)| description.clone())
    }

    /// Describes an owner that declares the resource itself.
    pub(super) fn naming(&self, id: &ResourceId) -> Option<String> {
        let owner = self.owners.iter().find(|(_, needs)| needs.ids.contains(id));
        owner.map(|(description, _)| description.clone())
    }
}

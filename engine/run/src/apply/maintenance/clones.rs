//! Recognises a machine that was cloned from another inventory host, along with that host's records.
//! Several inventory hosts may also share one machine, and then share one ledger.

use super::record::MachineRecord;
use crate::apply::run::Run;
use host::ledger::PartSummary;
use language::locks::{lock, read};
use protocol::ledger::TaskOwner;
use transport::ConnectionKind;

impl Run {
    /// Returns the deployments in a host's record that were copied from other machines of the inventory.
    pub(super) async fn cloned_deployments(&self, record: &MachineRecord) -> Vec<TaskOwner> {
        let Some(own) = record.summaries().find(|part| part.location.is_some()) else {
            return Vec::new();
        };
        let is_local = |host: &str| {
            self.connection_and_user(host).is_ok_and(|(to, _)| to.kind == ConnectionKind::Local)
        };
        let mut cloned = Vec::new();
        for owner in own.deployments.iter().map(|deployment| &deployment.owner) {
            if owner.host != record.host
                && read(&self.fleet.inventory).hosts.contains_key(&owner.host)
                && !(is_local(&owner.host) && is_local(&record.host))
                && self.is_copy_of(own, &owner.host).await
            {
                cloned.push(owner.clone());
            }
        }
        cloned
    }

    /// Returns true if another host has a ledger of its own with the same history. A host that has
    /// merely moved to a new machine has not, and one that cannot be read counts as no original.
    async fn is_copy_of(&self, own: &PartSummary, host: &str) -> bool {
        let cell = lock(&self.records.originals).entry(host.to_owned()).or_default().clone();
        let read_root = async || {
            let parts = self.read_record(host).await.ok()?.parts.into_iter();
            parts.map(|part| part.summary).find(|part| part.location.is_some())
        };
        let last_run = own.generations.iter().rfind(|run| run.host == host);
        cell.get_or_init(read_root).await.as_ref().zip(last_run).is_some_and(|(other, last_run)| {
            other.location != own.location
                && other.generations.iter().any(|run| run.id == last_run.id)
        })
    }
}

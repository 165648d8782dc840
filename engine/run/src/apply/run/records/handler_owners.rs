//! Decides whether a pending handler on a host belongs to this run.

use crate::apply::run::Run;
use protocol::wire::HandlerOwner;

/// How the owner of a pending handler relates to the current play.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ownership {
    Own,
    /// The project may be this one: its playbook was deleted or renamed, or it is a directory with
    /// the same name.
    Possible,
    Foreign,
}

impl Run {
    /// Returns the owner of the handlers that the current play notifies.
    pub(crate) fn handler_owner(&self) -> Option<Box<HandlerOwner>> {
        Some(Box::new(HandlerOwner {
            project: self.options.project.clone()?,
            clone_id: self.options.clone_id.clone(),
            playbook: self.records.source.shared_file_of_play(),
            inventory: self.inventory_id().clone(),
        }))
    }

    /// Compares the owner of a handler on `host` with that of the current play.
    pub(crate) async fn ownership_of(&self, host: &str, owner: &HandlerOwner) -> Ownership {
        let Some(own) = self.handler_owner() else { return Ownership::Foreign };
        let is_same_project = owner.project == own.project
            || self.options.former_project_names.contains(&owner.project);
        let is_same_playbook = owner.playbook.is_some() && owner.playbook == own.playbook;
        let is_other_clone =
            owner.clone_id.as_ref().zip(own.clone_id.as_ref()).is_some_and(|(a, b)| a != b);
        let ownership = if is_same_project || is_same_playbook {
            if is_other_clone { Ownership::Possible } else { Ownership::Own }
        } else if self.is_deleted_project(&owner.project) {
            Ownership::Possible
        } else {
            return Ownership::Foreign;
        };
        if self.is_own_inventory(host, &owner.inventory).await {
            ownership
        } else {
            Ownership::Foreign
        }
    }
}

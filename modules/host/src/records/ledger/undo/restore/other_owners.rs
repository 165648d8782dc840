//! Keeps an undo from removing what another project, inventory or host name declares.

use super::{Obstacle, RestoreResult};
use crate::records::ledger::ids::named_id;
use crate::records::ledger::owners::OtherOwners;
use crate::records::ledger::storage;
use crate::records::ledger::undo::holds::{Assessment, Item};
use crate::records::ledger::undo::messages::StepRequest;
use crate::records::ledger::undo::resource::Resource;
use protocol::outcome::ModuleError;

/// Checks the removals of all users against this user's ledger.
pub(super) fn objections(request: &StepRequest) -> Result<Assessment, ModuleError> {
    let ledger = storage::read().map_err(ModuleError::failed)?;
    let owners = OtherOwners::of_runs(&ledger, &request.owner, &request.runs);
    let mut items = Vec::new();
    for resource in &request.context.removals {
        if let Err(Obstacle::Reason(reason)) = owners.check_removal(resource) {
            items.push((resource.clone(), Item { objection: Some(reason), ..Item::default() }));
        }
    }
    Ok(Assessment { items, has_missing_data: false })
}

fn require_none(owner: Option<String>) -> RestoreResult {
    owner.map_or(Ok(()), |owner| Err(Obstacle::Reason(format!("{owner} declares it too"))))
}

impl OtherOwners<'_> {
    /// Fails if another owner declares a resource.
    pub(super) fn check_removal(&self, resource: &Resource) -> RestoreResult {
        let id = &resource.id;
        let id = if id.is_path() { id.clone() } else { named_id(id.kind_name(), &id.name) };
        require_none(self.naming(&id))
    }

    /// Fails if restoring a file's content removes another owner's line or block.
    pub(super) fn check_overwrite(&self, file: &Resource, restored: &[u8]) -> RestoreResult {
        require_none(self.with_part_missing_from(&file.id, &String::from_utf8_lossy(restored)))
    }
}

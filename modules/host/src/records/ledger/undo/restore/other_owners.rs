//! Keeps an undo from removing what another project, inventory or host name declares.

use super::{Obstacle, RestoreResult};
use crate::records::ledger::ids::named_id;
use crate::records::ledger::owners::OtherOwners;
use crate::records::ledger::undo::resource::Resource;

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

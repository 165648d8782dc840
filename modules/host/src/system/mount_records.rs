//! Records in the ledger whether a task has created a mount. A mount exists while it is mounted or has a
//! line in fstab, which the changes of a task do not show.

use super::mounts::{FstabEntry, KIND, Mounts};
use protocol::outcome::ModuleError;
use std::path::Path;

impl Mounts<'_> {
    /// Returns true if something is mounted at the line's path, or fstab has a line for it.
    pub fn exists(&mut self, line: &FstabEntry, fstab: &Path) -> Result<bool, ModuleError> {
        if self.active_mount_at(Path::new(&line.path))?.is_some() {
            return Ok(true);
        }
        match self.find_fstab_entry(fstab, line) {
            // Only a plan lacks the content of fstab, and a plan does not write the ledger.
            Err(ModuleError::Unknown(_)) => Ok(true),
            found => Ok(found?.is_some()),
        }
    }

    /// Declares a mount, with whether it existed before the task and exists after it.
    pub fn declare(&mut self, line: &FstabEntry, existed: bool, exists: bool) {
        self.host.declare_resource(KIND, &*line.path, !exists);
        self.host.track_existence(KIND, &line.path, existed);
    }
}

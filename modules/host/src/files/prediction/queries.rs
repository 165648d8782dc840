//! Checks that the apply will find what a plan reads, for the results that later tasks rely on.

use crate::files::Files;
use crate::overlay::creators::HostObject;
use crate::overlay::footprint::Read;
use protocol::outcome::ModuleError;
use std::path::Path;

/// The files that identify the system, on which whole plays may depend.
const SYSTEM_IDENTITY: [&str; 6] = [
    "/etc/debian_version",
    "/etc/os-release",
    "/etc/redhat-release",
    "/proc/1",
    "/proc/cpuinfo",
    "/usr/lib/os-release",
];

impl Files<'_> {
    /// Records that a task sets a file's whole content, whatever earlier programs have written there.
    pub(in crate::files) fn settle_content(&mut self, path: &Path) -> Result<(), ModuleError> {
        let overlay = &self.host.overlay;
        let follows_program =
            !overlay.pending.undeclared_writes.is_empty() || overlay.last_opaque_step().is_some();
        if follows_program && !self.host.edits_files() {
            let resolved = self.resolve(path, false)?;
            self.host.overlay.settled.insert(resolved);
        }
        Ok(())
    }

    /// Checks that the apply finds the same content in a file.
    ///
    /// # Errors
    /// Returns `ModuleError::Unknown` if an earlier step may rewrite the file.
    pub fn require_lasting_content(&mut self, path: &Path) -> Result<(), ModuleError> {
        if !self.host.run.follows_planned_programs
            || SYSTEM_IDENTITY.iter().any(|known| path.starts_with(known))
        {
            return Ok(());
        }
        let resolved = self.resolve(path, true)?;
        let reason = || format!("the content of {} depends on", path.display());
        // Under an assumption, a read would return only the known part of such a file.
        if let Some(cause) = self.host.overlay.unknown_content.get(&resolved)
            && !self.host.live
        {
            return Err(ModuleError::Unknown(format!("{} {cause}", reason())));
        }
        self.require_unaffected(Read::Content(&resolved), reason)
    }

    /// Checks that a missing path will still be missing.
    ///
    /// # Errors
    /// Returns `ModuleError::Unknown` if an earlier step may create it.
    pub fn require_certain_absence(&mut self, path: &Path) -> Result<(), ModuleError> {
        let resolved = self.resolve(path, false)?;
        self.require_unaffected(Read::Existence(HostObject::Path(&resolved)), || {
            format!("{} may be created by", resolved.display())
        })
    }

    /// Checks that a plan knows all entries of a directory.
    ///
    /// # Errors
    /// Returns `ModuleError::Unknown` if an earlier task may add entries.
    pub fn require_known_entries(&mut self, directory: &Path) -> Result<(), ModuleError> {
        self.read_packages_for(&directory.join("*"));
        let resolved = self.resolve(directory, true)?;
        self.require_unaffected(Read::Entries(&resolved), || {
            format!("the entries of {} depend on", directory.display())
        })
    }

    /// Returns true in a plan if a path does not exist, and no step is expected to create it: none
    /// names it, and no package may install its directory. Its removal is then only a possible one.
    pub fn remains_missing(&mut self, path: &Path) -> Result<bool, ModuleError> {
        self.read_packages_for(path);
        let resolved = self.resolve(path, false)?;
        let overlay = &self.host.overlay;
        let is_expected = overlay.may_affect(Read::Target(&resolved)).is_some_and(|cause| {
            cause.is_specific || cause.is_package && !resolved.parent().is_some_and(Path::is_dir)
        });
        Ok(!self.host.live
            && self.stat_resolved(&resolved)?.is_none()
            && !overlay.unknown_content.contains_key(&resolved)
            && !is_expected)
    }

    /// Returns `ModuleError::Unknown` if an earlier step may affect a read. The step's description
    /// completes the `reason`.
    fn require_unaffected(
        &self,
        read: Read<'_>,
        reason: impl FnOnce() -> String,
    ) -> Result<(), ModuleError> {
        match self.host.overlay.may_affect(read).filter(|_| !self.host.live) {
            Some(cause) => Err(ModuleError::Unknown(format!("{} {}", reason(), cause.description))),
            None => Ok(()),
        }
    }
}

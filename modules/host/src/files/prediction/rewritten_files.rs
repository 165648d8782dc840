//! Files that an earlier program of the plan may rewrite. The apply is held to the arguments that
//! later tasks derive from a file, so its present content must not count as known.

use crate::Host;
use crate::files::Files;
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

/// Marks a module run before which the apply runs all planned programs.
#[derive(Default)]
struct FollowsPlannedPrograms;

impl Host {
    /// Declares that the planned programs really run before this task, unlike with `--target`.
    #[doc(hidden)]
    pub fn expect_planned_programs(&mut self) {
        self.memory.module_run.get_or_default::<FollowsPlannedPrograms>();
    }
}

impl Files<'_> {
    /// Records that a task sets a file's whole content, whatever earlier programs have written there.
    pub(in crate::files) fn settle_content(&mut self, path: &Path) -> Result<(), ModuleError> {
        if !self.host.edits_files() && self.host.overlay.arbitrary_commands().next().is_some() {
            let resolved = self.resolve(path, false)?;
            self.host.overlay.settled.insert(resolved);
        }
        Ok(())
    }

    /// Checks that the apply finds the same content in a file, for a result that later tasks rely on.
    ///
    /// # Errors
    /// Returns `ModuleError::Unknown` in a plan, after a program that may change anything.
    #[doc(hidden)]
    pub fn require_lasting_content(&mut self, path: &Path) -> Result<(), ModuleError> {
        if self.host.memory.module_run.get_mut::<FollowsPlannedPrograms>().is_none()
            || SYSTEM_IDENTITY.iter().any(|known| path.starts_with(known))
        {
            return Ok(());
        }
        let resolved = self.resolve(path, true)?;
        let overlay = &self.host.overlay;
        match overlay.arbitrary_commands().last().filter(|_| !overlay.settled.contains(&resolved)) {
            Some(program) => Err(ModuleError::Unknown(format!(
                "the content of {} depends on {program}",
                path.display()
            ))),
            None => Ok(()),
        }
    }
}

//! Stages a program that is not installed yet, so that it can be tried.

use crate::files::Files;
use crate::files::system::io_failure;
use crate::state_files::private_directory::{PrivateDirectory, write_private_executable};
use protocol::outcome::ModuleError;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

/// A private copy of a program. It is removed on drop.
pub struct StagedProgram {
    _directory: PrivateDirectory,
    path: PathBuf,
}

impl StagedProgram {
    /// Returns the path at which the copy can be run.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Files<'_> {
    /// Writes a private copy of the program that is meant for `destination`. The copy has the same
    /// name. Links around it lead to the destination's neighbours, because programs look for their
    /// libraries in their own directory and in `../lib`.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn stage_program(
        &mut self,
        destination: &Path,
        content: &[u8],
    ) -> Result<StagedProgram, ModuleError> {
        let destination = self.resolve_recording_links(destination, false, &mut Vec::new())?;
        let directory = PrivateDirectory::for_programs()?;
        let mut path = directory.path().to_path_buf();
        let levels: Vec<&Path> = destination.ancestors().take(2).collect();
        for level in levels.into_iter().rev() {
            if let (Some(parent), Some(name)) = (level.parent(), level.file_name()) {
                std::fs::create_dir_all(&path).map_err(|e| io_failure("create", &path, &e))?;
                link_entries(parent, &path, name)?;
                path.push(name);
            }
        }
        write_private_executable(&path, content)?;
        Ok(StagedProgram { _directory: directory, path })
    }
}

/// Links every entry of the directory `real` into `staged`, apart from `except`.
fn link_entries(real: &Path, staged: &Path, except: &OsStr) -> Result<(), ModuleError> {
    // A directory that does not exist yet, or cannot be listed, has nothing to offer.
    let Ok(entries) = std::fs::read_dir(real) else { return Ok(()) };
    for entry in entries.flatten().filter(|entry| entry.file_name() != except) {
        let link = staged.join(entry.file_name());
        std::os::unix::fs::symlink(entry.path(), &link)
            .map_err(|e| io_failure("create", &link, &e))?;
    }
    Ok(())
}

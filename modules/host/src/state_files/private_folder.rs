//! Temporary directories that only the current user can access.

use crate::calls::allows_exec;
use protocol::outcome::ModuleError;
use std::path::{Path, PathBuf};

/// A private temporary directory, removed with its content on drop.
pub struct PrivateFolder(PathBuf);

impl PrivateFolder {
    /// Returns its path.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Creates a temporary directory with mode 0700, which is removed on drop.
    ///
    /// # Errors
    /// The directory cannot be created.
    pub fn new() -> Result<PrivateFolder, ModuleError> {
        PrivateFolder::create_in(&std::env::temp_dir())
    }

    /// Creates a private temporary directory, if possible on a file system that allows executing
    /// programs.
    ///
    /// # Errors
    /// The directory cannot be created.
    pub(crate) fn for_programs() -> Result<PrivateFolder, ModuleError> {
        let temp_dir = std::env::temp_dir();
        let directories = super::leftovers::temp_directories();
        PrivateFolder::create_in(
            directories.iter().find(|directory| allows_exec(directory)).unwrap_or(&temp_dir),
        )
    }

    fn create_in(base: &Path) -> Result<PrivateFolder, ModuleError> {
        use std::os::unix::fs::DirBuilderExt;
        let directory = base.join(super::leftovers::name());
        std::fs::DirBuilder::new().mode(0o700).create(&directory).map_err(|e| {
            ModuleError::failed(format!("cannot create the directory {}: {e}", directory.display()))
        })?;
        Ok(PrivateFolder(directory))
    }
}

impl Drop for PrivateFolder {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

/// Writes a file that only this user can read and run.
pub(crate) fn write_program(file: &Path, content: &[u8]) -> Result<(), ModuleError> {
    use std::io::Write;
    use std::os::unix::fs::OpenOptionsExt;
    let written = std::fs::OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o700)
        .open(file)
        .and_then(|mut f| f.write_all(content));
    written.map_err(|e| ModuleError::failed(format!("cannot write {}: {e}", file.display())))
}

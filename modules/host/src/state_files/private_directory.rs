//! Temporary directories that only the current user can access.

use crate::calls::allows_exec;
use protocol::outcome::ModuleError;
use std::path::{Path, PathBuf};

/// A private temporary directory, removed with its content on drop.
pub struct PrivateDirectory(PathBuf);

impl PrivateDirectory {
    /// Returns its path.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Creates a temporary directory with mode 0700, which is removed on drop.
    ///
    /// # Errors
    /// The directory cannot be created.
    pub fn new() -> Result<PrivateDirectory, ModuleError> {
        PrivateDirectory::create_in(&std::env::temp_dir())
    }

    /// Like [`PrivateDirectory::new`], for large files. It prefers `/var/tmp`, because `/tmp` is often
    /// in memory.
    pub(crate) fn on_disk() -> Result<PrivateDirectory, ModuleError> {
        PrivateDirectory::create_in(Path::new("/var/tmp")).or_else(|_| PrivateDirectory::new())
    }

    /// Creates a private temporary directory, if possible on a file system that allows executing
    /// programs.
    ///
    /// # Errors
    /// The directory cannot be created.
    pub(crate) fn for_programs() -> Result<PrivateDirectory, ModuleError> {
        let temp_dir = std::env::temp_dir();
        let directories = super::leftovers::temp_directories();
        PrivateDirectory::create_in(
            directories.iter().find(|directory| allows_exec(directory)).unwrap_or(&temp_dir),
        )
    }

    fn create_in(base: &Path) -> Result<PrivateDirectory, ModuleError> {
        use std::os::unix::fs::DirBuilderExt;
        let directory = base.join(super::leftovers::unique_temp_name());
        std::fs::DirBuilder::new().mode(0o700).create(&directory).map_err(|e| {
            ModuleError::failed(format!("cannot create the directory {}: {e}", directory.display()))
        })?;
        Ok(PrivateDirectory(directory))
    }
}

impl Drop for PrivateDirectory {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

/// Writes a file that only this user can read and run.
pub(crate) fn write_private_executable(file: &Path, content: &[u8]) -> Result<(), ModuleError> {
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

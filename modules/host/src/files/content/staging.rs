//! Stages files as a plan would leave them, so that read-only external programs can inspect them.

use crate::files::system::io_failure;
use crate::files::{FileKind, Files};
use crate::state_files::private_directory::PrivateDirectory;
use protocol::outcome::ModuleError;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

/// Temporary copies of directories in their planned state. They are removed on drop.
pub struct StagedFiles {
    _directory: Option<PrivateDirectory>,
    /// Pairs of a real directory and its staged copy.
    staged_directories: Vec<(PathBuf, PathBuf)>,
}

impl StagedFiles {
    /// Returns the path at which a program can read `file`: its staged copy, or the file itself if
    /// its directory is not staged.
    pub fn readable_path(&self, file: &Path) -> PathBuf {
        let found = self
            .staged_directories
            .iter()
            .find_map(|(real, staged)| Some(staged.join(file.strip_prefix(real).ok()?)));
        found.unwrap_or_else(|| file.to_path_buf())
    }

    /// Replaces the staged paths in a program's output with the real ones.
    pub fn restore_real_paths(&self, message: &str) -> String {
        let name = |path: &Path| path.display().to_string();
        self.staged_directories.iter().fold(message.to_string(), |message, (real, staged)| {
            message.replace(&name(staged), &name(real))
        })
    }
}

impl Files<'_> {
    /// Recreates the parent directories of these files, as the plan would leave them, in a
    /// temporary directory where external programs can read them. Directories that the plan does
    /// not change are not staged.
    pub fn stage(&mut self, files: &[PathBuf]) -> Result<StagedFiles, ModuleError> {
        let mut directories: Vec<PathBuf> = Vec::new();
        for file in files {
            let directory = file.parent().unwrap_or(Path::new("/")).to_path_buf();
            if !directories.contains(&directory) && self.is_changed_by_plan(&directory)? {
                directories.push(directory);
            }
        }
        if directories.is_empty() {
            return Ok(StagedFiles { _directory: None, staged_directories: Vec::new() });
        }
        let staging_root = PrivateDirectory::new()?;
        let staged_directories = directories
            .into_iter()
            .enumerate()
            .map(|(index, real)| (real, staging_root.path().join(index.to_string())));
        let staged_directories: Vec<(PathBuf, PathBuf)> = staged_directories.collect();
        for (real, staged) in &staged_directories {
            self.stage_directory(real, staged)?;
        }
        Ok(StagedFiles { _directory: Some(staging_root), staged_directories })
    }

    /// Returns true if the plan's overlay has an entry at, below or above the path. Always false in
    /// an apply.
    fn is_changed_by_plan(&mut self, path: &Path) -> Result<bool, ModuleError> {
        if self.host.live {
            return Ok(false);
        }
        let resolved = self.resolve(path, true)?;
        let nodes = &self.host.overlay.nodes;
        Ok(nodes
            .range(resolved.clone()..)
            .next()
            .is_some_and(|(node, _)| node.starts_with(&resolved))
            || resolved.ancestors().any(|a| nodes.contains_key(a)))
    }

    /// Recreates the directory `real` at `staged`. Planned files and directories are written out,
    /// and everything else is symlinked.
    fn stage_directory(&mut self, real: &Path, staged: &Path) -> Result<(), ModuleError> {
        std::fs::create_dir(staged).map_err(|e| io_failure("create", staged, &e))?;
        for name in self.entry_names(real)?.unwrap_or_default() {
            let (from, to) = (real.join(&name), staged.join(&name));
            let kind = self.stat(&from)?.map(|stat| stat.kind);
            let created = match kind {
                Some(kind)
                    if !self.is_changed_by_plan(&from)?
                        || !matches!(kind, FileKind::File | FileKind::Directory) =>
                {
                    symlink(&from, &to)
                }
                Some(FileKind::Directory) => {
                    self.stage_directory(&from, &to)?;
                    Ok(())
                }
                Some(_) => std::fs::write(&to, self.read(&from)?.unwrap_or_default()),
                None => Ok(()),
            };
            created.map_err(|e| io_failure("create", &to, &e))?;
        }
        Ok(())
    }
}

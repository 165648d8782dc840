//! A copy of the base revision from which playbooks can be applied.

use super::comparison::Revisions;
use super::tree::{RevisionTree, contains_dependencies};
use formats::paths::normalize;
use serde::{Deserialize, Serialize};
use std::io;
use std::path::{Path, PathBuf};

/// The locations of the work tree and of the copy.
#[derive(Clone, Serialize, Deserialize)]
pub(in crate::cli) struct Checkout {
    pub(in crate::cli) work_tree: PathBuf,
    pub(in crate::cli) root: PathBuf,
    /// The user's working directory, relative to both.
    directory: PathBuf,
}

impl Checkout {
    /// Copies the base revision to `root`. Installed dependencies and ignored files, such as build
    /// results, belong to no revision, so the copy links to them.
    pub(in crate::cli) fn create(revisions: &Revisions, root: PathBuf) -> io::Result<Checkout> {
        let (repository, work_tree) = (&revisions.repository, revisions.root().to_owned());
        let (mut shared, new) = (repository.untracked(true)?, repository.untracked(false)?);
        shared.retain(|path| !new.contains(path) || contains_dependencies(&work_tree.join(path)));
        let (mut tree, empty) = (RevisionTree::new(root), RevisionTree::new(PathBuf::new()));
        repository.export_commit(&revisions.base().commit, Path::new(""), &empty, &mut tree)?;
        if let Some(path) = tree.missing_submodules.first() {
            let path = path.display();
            return Err(io::Error::other(format!(
                "the clone lacks its commit of the submodule {path}"
            )));
        }
        tree.finish(&work_tree, &shared)?;
        Ok(Checkout { work_tree, root: tree.root, directory: revisions.directory.clone() })
    }

    /// Returns the absolute form of a path from the command line.
    pub(in crate::cli) fn in_work_tree(&self, path: &Path) -> PathBuf {
        normalize(&self.work_tree.join(&self.directory).join(path))
    }

    /// Returns the place of such a path in the copy. Returns `None` if it is outside the
    /// repository, or if its directory is a link that leaves the copy.
    pub(in crate::cli) fn in_copy(&self, path: &Path) -> Option<PathBuf> {
        let path = self.root.join(self.in_work_tree(path).strip_prefix(&self.work_tree).ok()?);
        let directory = path.ancestors().skip(1).find_map(|parent| parent.canonicalize().ok())?;
        (path == self.root || directory.starts_with(&self.root)).then_some(path)
    }

    /// Returns the copy of the user's working directory.
    pub(in crate::cli) fn working_directory(&self) -> PathBuf {
        self.root.join(&self.directory)
    }
}

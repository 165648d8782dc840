//! Relates the paths that a project names to the checkout that is evaluated.

use super::{ignore_rules, is_tolerant};
use crate::confinement::{self, resolve_missing};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// The top directory of the repository that is evaluated.
static ROOT: OnceLock<PathBuf> = OnceLock::new();
/// The checkout of which `ROOT` is a copy.
static ORIGINAL: OnceLock<PathBuf> = OnceLock::new();
/// The path at which the project expects to be, and the directory in which it is.
static DEPLOYMENT: OnceLock<(PathBuf, PathBuf)> = OnceLock::new();

/// States that the repository at `copy` stands for the checkout at `original`.
pub fn set_checkout(original: PathBuf, copy: PathBuf) {
    ORIGINAL.get_or_init(|| original);
    ROOT.get_or_init(|| copy);
}

pub(super) fn root() -> &'static Path {
    ROOT.get_or_init(|| {
        let current = working_directory();
        current
            .ancestors()
            .find(|directory| directory.join(".git").exists())
            .unwrap_or(&current)
            .to_owned()
    })
}

/// Returns true if a path leads to a file of the repository, which its reviewers can read.
pub fn is_in_repository(path: &Path) -> bool {
    path.canonicalize().is_ok_and(|path| path.starts_with(root()))
}

pub(super) fn working_directory() -> PathBuf {
    resolve_missing(Path::new(""))
}

/// Returns the absolute form of a path, with links resolved if it exists.
pub(super) fn resolve(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| resolve_missing(path))
}

/// Returns one form for all the ways to write a path: relative to the working directory if the path
/// is in the repository.
pub(super) fn display_path(path: &Path) -> PathBuf {
    let (path, current) = (resolve_missing(path), working_directory());
    let mut levels_up = PathBuf::new();
    for directory in current.ancestors().take_while(|directory| directory.starts_with(root())) {
        if let Ok(relative) = path.strip_prefix(directory) {
            return levels_up.join(relative);
        }
        levels_up.push("..");
    }
    path
}

/// Maps an absolute path into the project to the files that are evaluated. Any other path, and every
/// path in a strict process, is returned unchanged.
pub fn relocate(path: PathBuf) -> PathBuf {
    let deployment = DEPLOYMENT.get().map(|(from, to)| (from, to));
    let mut moves = deployment.into_iter().chain(ORIGINAL.get().zip(ROOT.get()));
    let moved = moves.find_map(|(from, to)| Some(to.join(path.strip_prefix(from).ok()?)));
    moved.filter(|_| !path.starts_with(root())).unwrap_or(path)
}

/// Like [`relocate`], for a playbook or variables file. If its absolute path cannot be read but ends
/// in a path of the project, concludes that the project is deployed at the start of that path.
pub fn locate_project_file(path: PathBuf) -> PathBuf {
    let is_foreign =
        || !(path.starts_with(root()) || confinement::may_read(&path) && path.exists());
    if is_tolerant() && path.is_absolute() && DEPLOYMENT.get().is_none() && is_foreign() {
        // A file name alone would often match by chance.
        let prefixes = path.ancestors().skip(2).filter(|prefix| prefix.parent().is_some());
        let matches = prefixes.filter_map(|prefix| {
            let rest = path.strip_prefix(prefix).ok()?;
            let mut directories = [working_directory(), root().to_owned()].into_iter();
            Some((prefix.to_owned(), directories.find(|directory| directory.join(rest).is_file())?))
        });
        if let Some(longest_match) = matches.last() {
            DEPLOYMENT.get_or_init(|| longest_match);
        }
    }
    relocate(path)
}

/// Returns the project's directory if [`locate_project_file`] has found that it is deployed
/// elsewhere. The `ansible.cfg` that locates its roles and plugins is then usually there too.
pub fn deployed_root() -> Option<&'static Path> {
    DEPLOYMENT.get().map(|(_, directory)| directory.as_path())
}

/// In a tolerant process, returns true if a fresh clone is expected to lack this missing path: it is
/// outside the repository, ignored by git, in an empty submodule, or behind a dangling link.
pub fn is_private(path: &Path) -> bool {
    if !is_tolerant() {
        return false;
    }
    let resolved = resolve_missing(path);
    if !resolved.starts_with(root()) {
        // The directories of an installed role are searched too, and hold nothing private.
        return !resolved.exists()
            && !resolved.ancestors().any(|directory| directory.join("tasks").is_dir());
    }
    let mut missing_parts = resolved.ancestors().take_while(|part| !part.exists());
    missing_parts.any(|part| part.is_symlink() || ignore_rules::is_ignored(root(), part))
        || is_in_empty_submodule(&resolved)
}

fn is_in_empty_submodule(path: &Path) -> bool {
    static SUBMODULES: OnceLock<Vec<PathBuf>> = OnceLock::new();
    let submodules = SUBMODULES.get_or_init(|| {
        let lines = ignore_rules::lines_of(&root().join(".gitmodules"));
        let settings = lines.iter().filter_map(|line| line.split_once('='));
        let paths = settings
            .filter(|(key, _)| key.trim() == "path")
            .map(|(_, path)| root().join(path.trim()));
        paths.filter(|path| path.read_dir().into_iter().flatten().next().is_none()).collect()
    });
    submodules.iter().any(|submodule| path.starts_with(submodule))
}

//! An overlay of the changes that a plan's tasks would make to controller files. All local file
//! reads see the overlay.
//!
//! The state is process-wide, like [`super::inputs`]. It is empty during apply.

use crate::confinement;
use crate::offline::{self, Cause, CauseKind};
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

#[doc(hidden)]
pub use crate::compat::files_planned::*;

/// The planned changes to controller files.
#[derive(Default)]
struct PlannedChanges {
    paths: BTreeMap<PathBuf, State>,
    /// Tasks that ran, or would run, and may create files.
    creators: Vec<PossibleCreator>,
    /// Their files are still read as they are now, but are no fixed inputs of the apply.
    rewritten_trees: Vec<PathBuf>,
}

/// Produces the content of a planned file on demand.
type ContentLoader = Box<dyn Fn() -> io::Result<Vec<u8>> + Send + Sync>;

enum State {
    File {
        content: ContentLoader,
        secret: bool,
        mode: Option<u32>,
    },
    Directory,
    /// Removed. Holds the length of `creators` at the time of removal.
    Removed(usize),
    /// Unknown until apply. Holds a noun phrase for what the path depends on.
    Unknown(String),
}

/// A task that may create arbitrary files.
struct PossibleCreator {
    /// A noun phrase that describes the task in messages.
    name: String,
    /// The task's arguments, which often mention the files that it creates.
    arguments_text: String,
}

/// The result of looking up a path, or the first of several paths.
#[derive(Debug, PartialEq, Eq)]
pub enum PathLookup {
    /// The path exists.
    There(PathBuf),
    /// The path does not exist, and no task can have created it.
    Missing,
    /// Unknown until apply. Describes the file and what may create it.
    Open(String),
}

static PLANNED: RwLock<PlannedChanges> = RwLock::new(PlannedChanges {
    paths: BTreeMap::new(),
    creators: Vec::new(),
    rewritten_trees: Vec::new(),
});

// A poisoned lock is safe to use, because every change is a single insertion.
fn read_planned() -> RwLockReadGuard<'static, PlannedChanges> {
    PLANNED.read().unwrap_or_else(PoisonError::into_inner)
}

fn write_planned() -> RwLockWriteGuard<'static, PlannedChanges> {
    PLANNED.write().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the path absolute and normalised, without resolving links.
fn absolute_path(path: &Path) -> PathBuf {
    std::path::absolute(path)
        .map_or_else(|_| path.to_path_buf(), |path| path.components().collect())
}

/// Describes a path that a tolerant process lacks or may not read.
fn private_file(path: &Path) -> String {
    Cause::of_file(CauseKind::PrivateFile, path).label()
}

/// Clears all planned changes of local files, for a new run.
pub fn clear() {
    *write_planned() = PlannedChanges::default();
}

/// Records that a task creates a file with this content.
pub fn record_file(path: &Path, content: Vec<u8>, secret: bool) {
    record_lazy_file(path, move || Ok(content.clone()), secret);
}

/// Records that a task creates a file whose content is stored elsewhere. Most such files are never
/// read, so `content` is called lazily.
pub fn record_lazy_file(
    path: &Path,
    content: impl Fn() -> io::Result<Vec<u8>> + Send + Sync + 'static,
    secret: bool,
) {
    write_planned().paths.insert(
        absolute_path(path),
        State::File { content: Box::new(content), secret, mode: None },
    );
}

/// Items for this project's other crates. They may change in any release.
#[doc(hidden)]
pub mod unstable {
    use super::{State, absolute_path, read_planned, write_planned};
    use std::path::Path;

    /// Records that a task rewrites unknown files below a directory, as a checkout does.
    pub fn record_rewritten_tree(path: &Path) {
        write_planned().rewritten_trees.push(absolute_path(path));
    }

    /// Returns true if the plan changes a path, a directory above it, or anything below it.
    pub fn is_changed(path: &Path) -> bool {
        read_planned().is_changed(path)
    }

    /// Returns a function that answers like `is_changed` does now.
    pub(crate) fn freeze_is_changed() -> impl Fn(&Path) -> bool + Send + use<> {
        let planned = read_planned();
        let without_content = |(path, state): (&std::path::PathBuf, &State)| match state {
            State::Directory => (path.clone(), State::Directory),
            _ => (path.clone(), State::Unknown(String::new())),
        };
        let frozen = super::PlannedChanges {
            paths: planned.paths.iter().map(without_content).collect(),
            rewritten_trees: planned.rewritten_trees.clone(),
            creators: Vec::new(),
        };
        move |path| frozen.is_changed(path)
    }

    /// Sets the mode of a file that [`super::record_file`] has recorded.
    pub fn record_mode(path: &Path, new_mode: u32) {
        if let Some(State::File { mode, .. }) = write_planned().paths.get_mut(&absolute_path(path))
        {
            *mode = Some(new_mode);
        }
    }

    /// Returns the mode of a planned file, if it was recorded.
    pub fn mode(path: &Path) -> Option<u32> {
        match read_planned().paths.get(&absolute_path(path))? {
            State::File { mode, .. } => *mode,
            _ => None,
        }
    }
}

/// Records that a task creates a directory.
pub fn record_directory(path: &Path) {
    write_planned().paths.insert(absolute_path(path), State::Directory);
}

/// Records that a task removes a path recursively.
pub fn mark_removed(path: &Path) {
    let (path, mut planned) = (absolute_path(path), write_planned());
    planned.paths.retain(|other, _| !other.starts_with(&path));
    let creators = planned.creators.len();
    planned.paths.insert(path, State::Removed(creators));
}

/// Records that the content of a path is unknown until apply because it depends on `dependency`, a
/// noun phrase.
pub fn mark_content_unknown(path: &Path, dependency: &str) {
    write_planned().paths.insert(absolute_path(path), State::Unknown(dependency.to_owned()));
}

/// Records that a task called `name`, with the arguments `arguments`, would run and may create any
/// local file.
pub fn record_possible_writer(name: &str, arguments: &str) {
    write_planned()
        .creators
        .push(PossibleCreator { name: name.to_owned(), arguments_text: arguments.to_owned() });
}

/// Returns the first of the paths that exists once the planned changes are made, or `Open` if that
/// is unknown until apply. With `files_only`, only regular files count.
pub fn first_existing(paths: impl IntoIterator<Item = PathBuf>, files_only: bool) -> PathLookup {
    let planned = read_planned();
    let mut missing = Vec::new();
    for path in paths.into_iter().map(offline::relocate) {
        match planned.lookup(&path, files_only) {
            PathLookup::Missing => missing.push(path),
            found => return found,
        }
    }
    if let Some(path) = missing.iter().find(|path| offline::is_private(path)) {
        return PathLookup::Open(private_file(path));
    }
    // None of the paths exists. Any earlier task may have created one, unless one was removed after
    // the last such task.
    let last = planned
        .creators
        .last()
        .filter(|_| !missing.is_empty() && !missing.iter().any(|path| planned.is_removed(path)));
    last.map_or(PathLookup::Missing, |creator| {
        PathLookup::Open(format!(
            "{}, which {} may create",
            missing[missing.len() - 1].display(),
            creator.name
        ))
    })
}

/// Returns whether a path exists once the planned changes are made; with `files_only`, only a
/// regular file counts. A missing path is `Open` (unknown until apply) only if the arguments of a
/// task that may create files mention its name.
pub fn lookup(path: &Path, files_only: bool) -> PathLookup {
    read_planned().lookup(path, files_only)
}

/// Returns true if the plan creates a directory or changes anything in it.
pub fn is_changed_below(directory: &Path) -> bool {
    let planned = read_planned();
    if planned.paths.is_empty() {
        return false;
    }
    let directory = absolute_path(directory);
    planned
        .paths
        .range(directory.clone()..)
        .next()
        .is_some_and(|(path, _)| path.starts_with(&directory))
}

/// Returns true if the plan changes or may create a path or anything below it. (`Open` means that
/// the path's existence is unknown until apply.)
pub(crate) fn is_affected(path: &Path) -> bool {
    // Require an extension, because a short name often matches a task's arguments by chance.
    let may_be_created =
        || path.extension().is_some() && matches!(lookup(path, false), PathLookup::Open(_));
    let is_below_a_change = read_planned().nearest_planned_state(&absolute_path(path)).is_some();
    is_below_a_change || is_changed_below(path) || may_be_created()
}

/// Returns the files that match a pattern: those in `on_disk`, minus those that the plan removes,
/// plus those that it creates.
///
/// # Errors
/// The result is unknown until apply. The error gives the reason.
pub fn glob_matches(
    pattern: &Path,
    on_disk: Vec<PathBuf>,
    is_match: &dyn Fn(&str) -> bool,
) -> Result<Vec<PathBuf>, String> {
    if !confinement::may_read(pattern) || !on_disk.iter().all(|path| confinement::may_read(path)) {
        return Err(private_file(pattern));
    }
    let planned = read_planned();
    if planned.paths.is_empty() && planned.creators.is_empty() {
        return Ok(on_disk);
    }
    let mut files: Vec<PathBuf> = on_disk
        .into_iter()
        .filter(|path| !matches!(planned.lookup(path, true), PathLookup::Missing))
        .collect();
    for (path, state) in planned.paths.iter().filter(|(path, _)| is_match(&path.to_string_lossy()))
    {
        match state {
            State::Unknown(dependency) => {
                return Err(format!("{}, which depends on {dependency}", path.display()));
            }
            State::File { .. } if !files.iter().any(|file| absolute_path(file) == *path) => {
                files.push(path.clone())
            }
            _ => {}
        }
    }
    files.sort();
    let directory = absolute_path(pattern)
        .parent()
        .and_then(Path::file_name)
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned();
    match planned
        .creators
        .iter()
        .find(|creator| !directory.is_empty() && creator.arguments_text.contains(&directory))
    {
        Some(creator) if files.is_empty() => {
            Err(format!("{}, which {} may create", pattern.display(), creator.name))
        }
        _ => Ok(files),
    }
}

/// Returns the content that the plan writes to a file, and whether it is secret; `None` if the plan
/// has no content for it.
///
/// # Errors
/// The plan removes the file, or its content can no longer be read.
pub fn content(path: &Path) -> io::Result<Option<(Vec<u8>, bool)>> {
    let planned = read_planned();
    if planned.paths.is_empty() {
        return Ok(None);
    }
    match planned.nearest_planned_state(&absolute_path(path)) {
        Some((true, State::File { content, secret, .. })) => Ok(Some((content()?, *secret))),
        Some((_, State::Removed(_))) => Err(io::ErrorKind::NotFound.into()),
        _ => Ok(None),
    }
}

impl PlannedChanges {
    fn is_changed(&self, path: &Path) -> bool {
        if self.paths.is_empty() && self.rewritten_trees.is_empty() {
            return false;
        }
        let path = absolute_path(path);
        let next = self.paths.range(path.clone()..).next();
        self.nearest_planned_state(&path).is_some()
            || next.is_some_and(|(changed, _)| changed.starts_with(&path))
            || self
                .rewritten_trees
                .iter()
                .any(|tree| path.starts_with(tree) || tree.starts_with(&path))
    }

    /// Returns the planned state of a path, or of its nearest ancestor whose state is not
    /// `Directory`. The flag is true if the state is the path's own.
    fn nearest_planned_state(&self, path: &Path) -> Option<(bool, &State)> {
        path.ancestors().enumerate().find_map(|(depth, ancestor)| {
            match self.paths.get(ancestor)? {
                State::Directory if depth > 0 => None,
                state => Some((depth == 0, state)),
            }
        })
    }

    /// Returns true if the plan removes the path and no later task may have created it again.
    fn is_removed(&self, path: &Path) -> bool {
        matches!(self.nearest_planned_state(&absolute_path(path)), Some((_, State::Removed(creators))) if *creators == self.creators.len())
    }

    /// Returns whether a path exists once the planned changes are made, or `Open` if that is
    /// unknown until apply. With `files_only`, only a regular file counts.
    fn lookup(&self, path: &Path, files_only: bool) -> PathLookup {
        if !confinement::may_read(path) {
            return PathLookup::Open(private_file(path));
        }
        let exists_on_disk = || if files_only { path.is_file() } else { path.exists() };
        if self.paths.is_empty() && self.creators.is_empty() {
            return if exists_on_disk() {
                PathLookup::There(path.to_path_buf())
            } else {
                PathLookup::Missing
            };
        }
        let absolute = absolute_path(path);
        let first_creator = match self.nearest_planned_state(&absolute) {
            Some((true, State::File { .. })) => return PathLookup::There(path.to_path_buf()),
            Some((true, State::Directory)) => {
                return if files_only {
                    PathLookup::Missing
                } else {
                    PathLookup::There(path.to_path_buf())
                };
            }
            Some((_, State::Unknown(dependency))) => {
                return PathLookup::Open(format!(
                    "{}, which depends on {dependency}",
                    path.display()
                ));
            }
            Some((_, State::Removed(creators))) => *creators,
            _ if exists_on_disk() => return PathLookup::There(path.to_path_buf()),
            _ => 0,
        };
        let name = absolute.file_name().unwrap_or_default().to_string_lossy();
        let creator = self
            .creators
            .iter()
            .skip(first_creator)
            .find(|creator| creator.arguments_text.contains(&*name));
        creator.map_or(PathLookup::Missing, |creator| {
            PathLookup::Open(format!("{}, which {} may create", path.display(), creator.name))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_reflect_planned_changes() {
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        std::fs::write(at("old"), "old").unwrap();
        let is_open = |found: PathLookup, by: &str| matches!(&found, PathLookup::Open(why) if why.contains(by));
        assert_eq!(first_existing([at("new"), at("old")], true), PathLookup::There(at("old")));
        assert_eq!(first_existing([at("new")], true), PathLookup::Missing);
        record_file(&at("new"), b"new".to_vec(), false);
        assert_eq!(first_existing([at("new"), at("old")], true), PathLookup::There(at("new")));
        assert_eq!(content(&at("new")).unwrap(), Some((b"new".to_vec(), false)));
        assert_eq!(content(&at("old")).unwrap(), None);
        mark_removed(&at("old"));
        assert!(content(&at("old")).is_err());
        assert_eq!(super::lookup(&at("old"), true), PathLookup::Missing);
        record_possible_writer("the task `Generate`", "generate --to other");
        assert!(
            is_open(super::lookup(&at("other"), true), "Generate")
                && super::lookup(&at("old"), true) == PathLookup::Missing
        );
        assert!(
            is_open(first_existing([at("old")], true), "Generate"),
            "a program may make any file"
        );
        mark_removed(&at("other"));
        assert_eq!(
            first_existing([at("other")], true),
            PathLookup::Missing,
            "it was removed after that"
        );
        mark_content_unknown(&at("key"), "the task `Fetch`");
        assert!(is_open(super::lookup(&at("key"), true), "Fetch"));
        clear();
        assert_eq!(super::lookup(&at("old"), true), PathLookup::There(at("old")));
    }
}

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

/// The planned changes to controller files.
#[derive(Default)]
struct PlannedChanges {
    paths: BTreeMap<PathBuf, State>,
    /// Noun phrases for the steps that may create files which they do not name, in order.
    creators: Vec<String>,
    /// The last of those steps that may also rewrite files, as a build does.
    opaque_step: Option<String>,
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
    opaque_step: None,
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
    super::build_output::forget();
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

/// Records that a task rewrites unknown files below a directory, as a checkout does.
pub fn record_rewritten_tree(path: &Path) {
    write_planned().rewritten_trees.push(absolute_path(path));
}

/// Records that a step may create any file, but changes none that exists. `name` is a noun phrase.
pub fn record_possible_creator(name: &str) {
    write_planned().creators.push(name.to_owned());
}

/// Checks that a file or tree whose content a task uses is not the output of an earlier step.
///
/// # Errors
/// Returns the reason if it may be. That output is then no input of the plan.
pub fn require_unaffected(path: &Path) -> Result<(), String> {
    let (absolute, planned) = (absolute_path(path), read_planned());
    let is_planned = matches!(planned.paths.get(&absolute), Some(State::File { .. }));
    let Some(step) = planned.opaque_step.clone().filter(|_| !is_planned) else { return Ok(()) };
    drop(planned);
    let output = crate::files::build_output::within(&absolute);
    if output.is_empty() {
        return Ok(());
    }
    let trees = &mut write_planned().rewritten_trees;
    for tree in output {
        if !trees.contains(&tree) {
            trees.push(tree);
        }
    }
    Err(format!("{}, which {step} may change", path.display()))
}

/// Returns an earlier step that may have written any file.
pub(crate) fn opaque_step() -> Option<String> {
    read_planned().opaque_step.clone()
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
    let frozen = PlannedChanges {
        paths: planned.paths.iter().map(without_content).collect(),
        rewritten_trees: planned.rewritten_trees.clone(),
        ..Default::default()
    };
    move |path| frozen.is_changed(path)
}

/// Sets the mode of a file that [`super::record_file`] has recorded.
pub fn record_mode(path: &Path, new_mode: u32) {
    if let Some(State::File { mode, .. }) = write_planned().paths.get_mut(&absolute_path(path)) {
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

/// Records that a task called `name` would run, and may write any local file that is not a source of
/// the project. Its arguments make no difference.
pub fn record_possible_writer(name: &str, _arguments: &str) {
    let mut planned = write_planned();
    planned.creators.push(name.to_owned());
    planned.opaque_step = Some(name.to_owned());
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
        let path = missing[missing.len() - 1].display();
        PathLookup::Open(format!("{path}, which {creator} may create"))
    })
}

/// Returns whether a path exists once the planned changes are made; with `files_only`, only a
/// regular file counts. A missing path is `Open` (unknown until apply) only if a step names it, so that
/// the other candidates of a search stay certain.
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
    // Most words of a command line are not meant as files.
    let may_be_created = || {
        path.extension().is_some()
            && (matches!(lookup(path, false), PathLookup::Open(_))
                || opaque_step().is_some() && !path.exists()
                || require_unaffected(path).is_err())
    };
    let is_below_a_change = read_planned().nearest_planned_state(&absolute_path(path)).is_some();
    is_below_a_change || is_changed_below(path) || may_be_created()
}

/// Returns the files that match a pattern: those in `on_disk`, minus those that the plan removes,
/// plus those that it creates.
///
/// # Errors
/// The result is unknown until apply. The error gives the reason.
pub(crate) fn glob_matches(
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
    if let Some((_, State::Unknown(dependency))) =
        planned.nearest_planned_state(&absolute_path(pattern))
    {
        return Err(format!("{}, which depends on {dependency}", pattern.display()));
    }
    drop(planned);
    // A build that has written one match may write more.
    let checked: Vec<_> = files.iter().map(|file| require_unaffected(file)).collect();
    checked.into_iter().collect::<Result<(), String>>().map(|()| files)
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
        let state = (!self.paths.is_empty()).then(|| absolute_path(path));
        let exists = match state.and_then(|absolute| self.nearest_planned_state(&absolute)) {
            Some((true, State::File { .. })) => true,
            Some((true, State::Directory)) => !files_only,
            Some((_, State::Unknown(dependency))) => {
                let reason = format!("{}, which depends on {dependency}", path.display());
                return PathLookup::Open(reason);
            }
            Some((_, State::Removed(_))) => false,
            _ if files_only => path.is_file(),
            _ => path.exists(),
        };
        if exists { PathLookup::There(path.to_path_buf()) } else { PathLookup::Missing }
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
        assert_eq!(
            first_existing([at("other"), at("new")], true),
            PathLookup::There(at("new")),
            "a word of a command is no reason to doubt a search"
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

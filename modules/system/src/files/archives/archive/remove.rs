//! Removes source files once they are safely archived, and nothing else.

use super::create::list_recursively;
use super::{Kind, Member};
use host::Host;
use host::files::{DesiredPath, Entry, FileKind, display_path};
use protocol::outcome::{Failure, ModuleError};
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

/// Removes the archived files and directories. A directory is removed whole if nothing in it was
/// excluded.
///
/// # Errors
/// Fails if a file appeared or changed since it was packed. Nothing is removed then, so the next
/// archive can include it.
pub(super) fn remove_archived(
    sources: &[PathBuf],
    members: &[(PathBuf, Member)],
    skipped: &HashSet<PathBuf>,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let members: HashMap<&Path, &Member> =
        members.iter().map(|(path, member)| (path.as_path(), member)).collect();
    let mut trees = Vec::new();
    for target in sources {
        let target: PathBuf = target.components().collect();
        let is_dir =
            host.files().stat(&target)?.is_some_and(|stat| stat.kind == FileKind::Directory);
        let descendants = if is_dir { list_recursively(&target, host)? } else { Vec::new() };
        trees.push((target, is_dir, descendants));
    }
    for path in trees.iter().flat_map(|(target, is_dir, descendants)| {
        descendants.iter().chain((!is_dir).then_some(target))
    }) {
        if !skipped.contains(path)
            && !is_archived_unchanged(path, members.get(path.as_path()).copied(), host)?
        {
            let failure = Failure::new(format!(
                "{} was created or modified while the archive was being written: nothing was removed",
                display_path(path)
            ));
            return Err(failure.hint("is a process still writing to it?").into());
        }
    }
    // Keep the directories that contain excluded paths.
    let paths_to_keep: HashSet<&Path> = skipped.iter().flat_map(|path| path.ancestors()).collect();
    let absent = DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() };
    for (target, _, descendants) in &trees {
        let mut last_removed: Option<&Path> = None;
        for path in [target].into_iter().chain(descendants) {
            if !paths_to_keep.contains(path.as_path())
                && !last_removed.is_some_and(|last_removed| path.starts_with(last_removed))
            {
                host.files().converge(path, &absent)?;
                last_removed = Some(path);
            }
        }
    }
    Ok(())
}

/// Returns true if the path is a member of the archive and, for a file, still has the size and
/// mtime that were packed.
fn is_archived_unchanged(
    path: &Path,
    member: Option<&Member>,
    host: &mut Host,
) -> Result<bool, ModuleError> {
    let Some(member) = member else { return Ok(false) };
    Ok(match (&member.kind, host.files().stat_followed(path)?) {
        (Kind::File(content), Some(stat)) => {
            stat.size == content.len() as u64 && Some(stat.times.1.floor()) == member.modified
        }
        (Kind::File(_), None) => false,
        _ => true,
    })
}

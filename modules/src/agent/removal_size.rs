//! Counts the files that a planned removal would delete, so that a reviewer sees its size.

use protocol::change::{Action, Change, Field};
use protocol::kind::Kind;
use protocol::protection::{FILE_COUNT_FIELD, MIN_FILE_COUNT_FIELD, removed_home};
use protocol::value::Value;
use std::fs::DirEntry;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// How long one task may spend counting. After that, counts are lower bounds.
const COUNT_TIMEOUT: Duration = Duration::from_secs(2);

/// Adds the number of files to each change that removes a directory with files in it.
pub(super) fn add_file_counts(changes: &mut [Change]) {
    let deadline = Instant::now() + COUNT_TIMEOUT;
    for change in changes {
        let Some(directory) = removed_directory(change) else { continue };
        let mut count: usize = 0;
        let is_complete = visit_files(Path::new(directory), Some(deadline), |_| count += 1);
        if count > 0 {
            let name = if is_complete { FILE_COUNT_FIELD } else { MIN_FILE_COUNT_FIELD }.to_owned();
            change.fields.push(Field {
                name,
                before: count.into(),
                after: Value::Null,
                partial: None,
            });
        }
    }
}

/// Returns the directory that a change removes with its contents.
pub(super) fn removed_directory(change: &Change) -> Option<&str> {
    let is_directory = change.action == Action::Delete && change.kind.get() == Kind::Directory;
    is_directory.then_some(change.name.as_str()).or_else(|| removed_home(change))
}

/// Visits the entries below a directory that are not directories, and returns true if it has
/// reached all of them. Symlinks are not followed.
#[expect(clippy::disallowed_methods, reason = "the count is of real files, not planned ones")]
pub(super) fn visit_files(
    directory: &Path,
    deadline: Option<Instant>,
    mut visit: impl FnMut(&DirEntry),
) -> bool {
    let mut is_complete = true;
    let mut pending: Vec<PathBuf> = vec![directory.to_owned()];
    while let Some(directory) = pending.pop() {
        let Ok(entries) = std::fs::read_dir(directory) else {
            is_complete = false;
            continue;
        };
        for entry in entries {
            match entry.and_then(|entry| Ok((entry.file_type()?, entry))) {
                Ok((kind, entry)) if kind.is_dir() => pending.push(entry.path()),
                Ok((_, entry)) => visit(&entry),
                Err(_) => is_complete = false,
            }
            if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                return false;
            }
        }
    }
    is_complete
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_counted_without_following_symlinks() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path();
        std::fs::create_dir_all(root.join("a/b")).unwrap();
        std::fs::write(root.join("a/b/file"), "").unwrap();
        std::os::unix::fs::symlink("/usr", root.join("link")).unwrap();
        let mut changes = [Change::new(Action::Delete, Kind::Directory, root.to_string_lossy())];
        add_file_counts(&mut changes);
        let field = &changes[0].fields[0];
        assert_eq!((field.name.as_str(), &field.before), (FILE_COUNT_FIELD, &Value::Int(2)));
        assert!(!visit_files(root, Some(Instant::now()), |_| ()), "there was no time to finish");
    }
}

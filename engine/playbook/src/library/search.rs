//! The search paths for files that roles and tasks refer to, nearest directory first.

use std::path::{Path, PathBuf};

/// Returns the search path for one kind of file (`files`, `templates`, `vars`): the enclosing roles
/// (innermost first), the directories of the enclosing task files (`dirs` lists the innermost
/// last), and then the playbook.
pub fn search_path<'a>(
    kind: &str,
    roles: impl IntoIterator<Item = &'a Path>,
    dirs: &'a [PathBuf],
    play: Option<&'a Path>,
) -> Vec<PathBuf> {
    let search_dirs = roles.into_iter().chain(dirs.iter().rev().map(PathBuf::as_path)).chain(play);
    distinct(search_dirs.flat_map(|dir| [dir.join(kind), dir.to_path_buf()]))
}

/// Returns the search path for task files. The directories of the enclosing files come first, so
/// that a name resolves to a sibling file. The role's directories follow, then the playbook's.
pub fn task_search_path(role: Option<&Path>, dirs: &[PathBuf], play: &Path) -> Vec<PathBuf> {
    let enclosing_dirs = dirs.iter().rev().filter(|dir| role.is_none() || *dir != play).cloned();
    let base_dirs =
        role.into_iter().chain([play]).flat_map(|dir| [dir.join("tasks"), dir.to_path_buf()]);
    distinct(enclosing_dirs.chain(base_dirs))
}

fn distinct(paths: impl Iterator<Item = PathBuf>) -> Vec<PathBuf> {
    paths.collect::<indexmap::IndexSet<_>>().into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(paths: &[PathBuf]) -> String {
        paths.iter().map(|path| path.display().to_string()).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn role_files_take_precedence_over_sibling_files() {
        let dirs = [PathBuf::from("/p"), PathBuf::from("/r/tasks")];
        let found = search_path("files", [Path::new("/r")], &dirs, Some(Path::new("/p")));
        assert_eq!(written(&found), "/r/files /r /r/tasks/files /r/tasks /p/files /p");
    }

    #[test]
    fn sibling_tasks_take_precedence_over_role_tasks() {
        let dirs = [PathBuf::from("/p"), PathBuf::from("/r/tasks/deep")];
        let found = task_search_path(Some(Path::new("/r")), &dirs, Path::new("/p"));
        assert_eq!(written(&found), "/r/tasks/deep /r/tasks /r /p/tasks /p");
        let found = task_search_path(None, &dirs[..1], Path::new("/p"));
        assert_eq!(written(&found), "/p /p/tasks");
    }
}

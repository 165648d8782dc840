//! Finds the files that a name in a playbook may refer to, without running the playbook.

use super::walk::{Checker, PlayScope, TaskScope};
use language::diagnostic::Diagnostic;
use language::offline::{self, Cause, CauseKind};
use language::yaml::Node;
use playbook::search;
use std::path::{Path, PathBuf};

impl Checker<'_> {
    /// Reports that the file `name` is in none of `dirs`, unless a clone is expected to lack it.
    pub(super) fn missing_file(&mut self, noun: &str, name: &Node, dirs: &[PathBuf]) {
        if !record_if_private(name.as_str().unwrap_or_default(), dirs) {
            self.error(missing_file_error(noun, name, dirs));
        }
    }

    /// Returns the files that a name may refer to. A templated name matches every file that
    /// contains its literal parts.
    pub(super) fn candidate_files(
        &mut self,
        node: &Node,
        kind: &str,
        task_scope: &TaskScope,
        play_scope: &PlayScope,
    ) -> Vec<PathBuf> {
        let Some(text) = node.as_str() else { return Vec::new() };
        let text = substitute_known_directories(text, task_scope, play_scope);
        if !text.contains("{{") {
            let found = search_directories(task_scope, play_scope, kind)
                .iter()
                .map(|dir| offline::locate_project_file(dir.join(&text)))
                .find(|path| path.exists());
            return found.into_iter().collect();
        }
        let found = literal_parts(&text)
            .map(|parts| self.files_matching(&parts, &dedicated_dirs(kind, task_scope, play_scope)))
            .unwrap_or_default();
        self.variable_usage.has_dynamic_names |= found.is_empty();
        found
    }

    /// Returns the YAML and JSON files in `dirs` whose relative paths consist of `parts` with
    /// anything between them.
    fn files_matching(&self, parts: &[String], dirs: &[PathBuf]) -> Vec<PathBuf> {
        let mut found: Vec<PathBuf> = Vec::new();
        for dir in dirs {
            let is_recursive = parts.iter().any(|part| part.contains('/'));
            let files = data_files_below(dir)
                .into_iter()
                .filter(|path| is_recursive || path.parent() == Some(dir));
            let is_match = |path: &PathBuf| {
                path.strip_prefix(dir)
                    .ok()
                    .and_then(Path::to_str)
                    .is_some_and(|name| matches_parts(name, parts))
            };
            found.extend(files.filter(is_match));
        }
        found
    }
}

/// Substitutes `{{ playbook_dir }}` and `{{ role_path }}`, which are known before the run.
pub(super) fn substitute_known_directories(
    text: &str,
    task_scope: &TaskScope,
    play_scope: &PlayScope,
) -> String {
    let mut text = text.to_owned();
    let role = task_scope.role.as_ref().map(|role| role.path.display().to_string());
    for (name, directory) in
        [("playbook_dir", Some(play_scope.dir.display().to_string())), ("role_path", role)]
    {
        for placeholder in [format!("{{{{ {name} }}}}"), format!("{{{{{name}}}}}")] {
            text = directory.iter().fold(text, |text, directory| {
                text.replace(&placeholder, if directory.is_empty() { "." } else { directory })
            });
        }
    }
    text
}

/// Returns the directories dedicated to files of one kind.
fn dedicated_dirs(kind: &str, task_scope: &TaskScope, play_scope: &PlayScope) -> Vec<PathBuf> {
    let primary_dir = match &task_scope.role {
        Some(role) => role.path.join(kind),
        None => play_scope.dir.join(kind),
    };
    let including_dir =
        task_scope.dirs.last().cloned().filter(|dir| *dir != primary_dir && kind == "tasks");
    std::iter::once(primary_dir).chain(including_dir).collect()
}

/// Returns the parent directory of a file.
pub(super) fn parent_directory(path: &Path) -> PathBuf {
    path.parent().map(Path::to_path_buf).unwrap_or_default()
}

/// Returns the search directories for a kind of file: `vars`, `templates`, `files`, `tasks` or
/// `handlers`.
pub(super) fn search_directories(
    task_scope: &TaskScope,
    play_scope: &PlayScope,
    kind: &str,
) -> Vec<PathBuf> {
    let role = task_scope.role.as_ref().map(|role| role.path.as_path());
    match kind {
        "tasks" | "handlers" => search::task_search_path(role, &task_scope.dirs, &play_scope.dir),
        _ => search::search_path(
            kind,
            role.into_iter().chain(task_scope.outer_roles.iter().rev().map(PathBuf::as_path)),
            &task_scope.dirs,
            Some(&play_scope.dir),
        ),
    }
}

/// Returns true if a missing file is kept out of the repository, and records that it is not checked.
pub(super) fn record_if_private(name: &str, dirs: &[PathBuf]) -> bool {
    let mut paths = dirs.iter().rev().map(|dir| offline::relocate(dir.join(name)));
    paths
        .find(|path| offline::is_private(path))
        .map(|path| Cause::of_file(CauseKind::PrivateFile, &path).record())
        .is_some()
}

/// The error for a file that was not found.
pub(super) fn missing_file_error(noun: &str, node: &Node, dirs: &[PathBuf]) -> Diagnostic {
    let name = node.as_str().unwrap_or_default();
    let error = Diagnostic::input(format!("the {noun} `{name}` does not exist")).at(node.place());
    let similar_name =
        dirs.iter().find_map(|dir| language::files::similar_file_name(&dir.join(name)));
    let error = error.note(format!("looked in {}", language::files::format_path_list(dirs)));
    similar_name
        .into_iter()
        .fold(error, |error, similar_name| error.hint(format!("did you mean `{similar_name}`?")))
}

/// Returns the literal pieces around each `{{ … }}` in a string, or `None` if they contain no
/// letter or digit or a `{{` is not closed.
fn literal_parts(text: &str) -> Option<Vec<String>> {
    let mut parts = Vec::new();
    let mut rest = text;
    while let Some(template_start) = rest.find("{{") {
        parts.push(rest[..template_start].to_owned());
        rest = &rest[template_start + rest[template_start..].find("}}")? + 2..];
    }
    parts.push(rest.to_owned());
    parts.iter().any(|part| part.chars().any(char::is_alphanumeric)).then_some(parts)
}

/// Returns true if a name consists of these parts with anything between them.
fn matches_parts(name: &str, parts: &[String]) -> bool {
    let [first, middle @ .., last] = parts else { return false };
    let Some(mut rest) =
        name.strip_prefix(first.as_str()).and_then(|rest| rest.strip_suffix(last.as_str()))
    else {
        return false;
    };
    for part in middle {
        match rest.find(part.as_str()) {
            Some(at) => rest = &rest[at + part.len()..],
            None => return false,
        }
    }
    true
}

/// Returns the YAML and JSON files in a directory, recursively.
pub(super) fn data_files_below(dir: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(dir).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() {
            found.extend(data_files_below(&path));
        } else if is_data_file(&path) {
            found.push(path);
        }
    }
    found.sort();
    found
}

/// Returns true if a file ends in `.yml`, `.yaml` or `.json` or has no extension, and is neither
/// hidden nor a `~` backup.
fn is_data_file(path: &Path) -> bool {
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or(".");
    let is_visible = !name.starts_with('.') && !name.ends_with('~');
    is_visible
        && (!name.contains('.')
            || [".yml", ".yaml", ".json"].iter().any(|extension| name.ends_with(extension)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_with_templates_match_files() {
        let parts = literal_parts("{{ a }}-x-{{ b | default('}') }}.yml").unwrap();
        assert!(matches_parts("Debian-x-12.yml", &parts));
        assert!(!matches_parts("Debian-12.yml", &parts));
        assert_eq!(literal_parts("{{ a }}"), None);
    }
}

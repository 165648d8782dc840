//! Resolves the playbooks named on the command line, or finds the default playbook.

use super::config::Config;
use language::diagnostic::{Cause, Diagnostic};
use playbook::playbook_file;
use std::path::{Path, PathBuf};

/// Resolves playbook arguments to files. An existing path is kept; any other may name a playbook in
/// a collection.
pub(crate) fn resolve_playbooks(playbooks: &[PathBuf]) -> Vec<PathBuf> {
    // An existing path may also be a directory or a pipe.
    let file = |path: &PathBuf| {
        if path.exists() {
            path.clone()
        } else {
            playbook_file(&path.to_string_lossy(), Path::new(""))
        }
    };
    playbooks.iter().map(file).collect()
}

/// Returns true if the path exists and is not a directory, which includes pipes such as a shell's
/// `<(…)`.
pub(super) fn exists_and_is_not_directory(path: &Path) -> bool {
    path.exists() && !path.is_dir()
}

/// Returns the error for a playbook that does not exist or is a directory, with a suggestion.
pub(super) fn missing_playbook_error(path: &Path) -> Diagnostic {
    let display_path = path.display();
    if path.is_dir() {
        let site_playbook =
            ["site.yaml", "site.yml"].map(|name| path.join(name)).into_iter().find(|p| p.is_file());
        let error = Diagnostic::input(format!("playbook `{display_path}` is a directory"))
            .caused_by(Cause::MissingFile)
            .with_ansible_message(format!(
                "the playbook: {display_path} does not appear to be a file"
            ));
        return match site_playbook {
            Some(site_playbook) => {
                error.hint(format!("did you mean `{}`?", site_playbook.display()))
            }
            None => error.hint("pass the path of a YAML file that contains plays"),
        };
    }
    let error = Diagnostic::input(format!("playbook `{display_path}` does not exist"))
        .caused_by(Cause::MissingFile)
        .with_ansible_message(format!("the playbook: {display_path} could not be found"));
    match language::files::similar_file_name(path) {
        Some(similar_name) => {
            error.hint(format!("did you mean `{}`?", path.with_file_name(similar_name).display()))
        }
        None => error.hint("pass the path of a YAML file that contains plays"),
    }
}

/// Returns the paths at which the default playbook may be, in order.
fn default_playbook_paths(sources: &[String]) -> Vec<PathBuf> {
    let inventory_directories =
        sources.iter().map(Path::new).filter_map(|p| if p.is_dir() { Some(p) } else { p.parent() });
    let directories = std::iter::once(Path::new("")).chain(inventory_directories);
    directories.flat_map(|dir| ["site.yaml", "site.yml"].map(|name| dir.join(name))).collect()
}

/// Returns true if the default playbook exists.
pub(crate) fn has_default_playbook(sources: &[String]) -> bool {
    default_playbook_paths(sources).iter().any(|path| path.is_file())
}

/// Finds the default playbook: `site.yaml` or `site.yml`, in the current directory or next to the
/// inventory.
pub(crate) fn default_playbook(sources: &[String]) -> Result<PathBuf, Vec<Diagnostic>> {
    let searched = default_playbook_paths(sources);
    let playbook = searched.iter().find(|p| p.is_file()).cloned().ok_or_else(|| {
        let error = Diagnostic::input("no playbook given, and there is no `site.yaml`");
        let error =
            error.note(format!("looked for {}", language::files::format_path_list(&searched)));
        vec![error.hint("pass a playbook: `engine apply -i inventory.yaml playbook.yaml`")]
    })?;
    language::files::trust::check_discovered_file(&playbook)?;
    Ok(playbook)
}

/// Returns the directory to use as the playbook directory: the option, then the `playbook_dir`
/// setting, then the current directory. The plugins of the first two become available.
pub(crate) fn playbook_directory(option: Option<&Path>) -> PathBuf {
    let config = Config::read();
    let configured =
        || config.paths("ANSIBLE_PLAYBOOK_DIR", "defaults", "playbook_dir").into_iter().next();
    option
        .map(Path::to_path_buf)
        .or_else(configured)
        .inspect(|directory| language::plugins::add_base_dir(directory))
        .or_else(|| std::env::current_dir().ok())
        .unwrap_or_default()
}

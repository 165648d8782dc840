//! Finds the files of imports and includes.

use crate::graph::Context;
use crate::vars::PlayInstance;
use language::diagnostic::{Cause, Diagnostic, Kind};
use language::files::planned::{self, PathLookup};
use language::source::SourceLocation;
use playbook::search;
use std::path::PathBuf;

/// Finds the file for an import or include: next to the including file, in the role's `tasks`, or
/// next to the playbook.
pub(crate) fn find_task_file(
    name: &str,
    context: &Context,
    play: &PlayInstance,
) -> Option<PathBuf> {
    match planned::first_existing(candidates(name, context, play), true) {
        PathLookup::There(path) => Some(path),
        PathLookup::Missing | PathLookup::Open(_) => None,
    }
}

/// Returns the candidate paths for the task file `name`, in search order.
fn candidates(name: &str, context: &Context, play: &PlayInstance) -> Vec<PathBuf> {
    let role = context.role.as_ref().map(|r| r.role.path.as_path());
    search::task_search_path(role, &context.dirs, &play.dir)
        .iter()
        .map(|dir| dir.join(name))
        .collect()
}

/// Builds the error for a task file that was not found, or that a planned task would create.
pub fn missing_file_error(
    name: &str,
    context: &Context,
    play: &PlayInstance,
    location: &SourceLocation,
) -> Box<Diagnostic> {
    if let PathLookup::Open(reason) = planned::first_existing(candidates(name, context, play), true)
    {
        return Box::new(Diagnostic::new(Kind::Unknown, reason).at(location));
    }
    let mut error = Diagnostic::input(format!("task file `{name}` does not exist")).at(location);
    let paths = candidates(name, context, play);
    let similar_name = paths.iter().find_map(|path| language::files::similar_file_name(path));
    error = error.note(format!("looked for {}", language::files::format_path_list(&paths)));
    error.hints.extend(similar_name.map(|similar_name| format!("did you mean `{similar_name}`?")));
    let last = paths.last().map(|path| {
        std::path::absolute(path).unwrap_or_else(|_| path.clone()).display().to_string()
    });
    Box::new(error.caused_by(Cause::MissingFile).with_ansible_message(format!(
        "Could not find or access '{}' on the Ansible Controller.",
        last.unwrap_or_default()
    )))
}

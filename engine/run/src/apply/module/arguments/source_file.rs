//! Finds a task's source file on the controller, and reads its metadata.

use crate::apply::context::TaskContext;
use crate::vars::HostScope;
use language::diagnostic::{Cause, Diagnostic, Kind, Result};
use language::files::planned::PathLookup;
use language::files::{file_read_error, planned};
use language::template::Scope;
use protocol::home::expand_home;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// Finds a file on the controller. As in Ansible, the role, task file and playbook directories are
/// searched, along with their `subdirectory` (`files` or `templates`).
pub(crate) fn find_source_file(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    subdirectory: &str,
    name: &str,
) -> Result<PathBuf> {
    let requested_path = expand_home(name);
    let directories = scope.search_path(subdirectory);
    let found = match planned::first_existing(
        directories.iter().map(|dir| dir.join(&requested_path)).chain([requested_path.clone()]),
        false,
    ) {
        PathLookup::There(path)
            if planned::content(&path).is_ok_and(|content| content.is_none())
                && planned::is_changed_below(&path) =>
        {
            let reason = format!("the contents of {}, which earlier tasks change", path.display());
            return Err(Box::new(Diagnostic::new(Kind::Unknown, reason)));
        }
        PathLookup::There(path) => {
            if subdirectory != "templates" {
                planned::require_unaffected(&path)
                    .map_err(|reason| Diagnostic::new(Kind::Unknown, reason))?;
            }
            Some(path)
        }
        PathLookup::Missing => None,
        PathLookup::Open(reason) => return Err(Box::new(Diagnostic::new(Kind::Unknown, reason))),
    };
    found.ok_or_else(|| {
        let location = ctx.task.action.args.iter().find(|(k, _)| k == "src").map_or(&ctx.task.action.place, |(_, n)| n.place());
        let noun = if subdirectory == "templates" { "template" } else { "file" };
        let error = Diagnostic::input(format!("{noun} `{name}` does not exist")).at(location);
        let similar_name = directories.iter().find_map(|dir| language::files::similar_file_name(&dir.join(&requested_path)));
        let mut error = error.note(format!("looked on the controller, in {}", language::files::format_path_list(&directories)));
        error.hints.extend(similar_name.map(|similar_name| format!("did you mean `{similar_name}`?")));
        let module = playbook::short_name(&ctx.task.action.module);
        if subdirectory == "files" && crate::apply::outcome::no_log::declared_argument(module, "remote_src").is_some() {
            error = error.hint("if the file is on the host, set `remote_src: true`");
        }
        let remote_src_hint = "If you are using a module and expect the file to exist on the remote, see the remote_src option";
        error.cause = Some(Cause::MissingFile);
error.ansible_message = Some(format!("Could not find or access '{name}' on the Ansible Controller.\n{remote_src_hint}"));
        Box::new(error)
    })
}

/// The mode, owner and modification time of a file on the controller.
pub(super) struct FileMetadata {
    pub(super) mode: u32,
    pub(super) uid: u32,
    pub(super) mtime: i64,
}

impl FileMetadata {
    pub(super) fn of(path: &Path) -> Result<FileMetadata> {
        match std::fs::metadata(path) {
            Ok(metadata) => Ok(FileMetadata {
                mode: planned::mode(path).unwrap_or(metadata.permissions().mode() & 0o7777),
                uid: metadata.uid(),
                mtime: metadata.mtime(),
            }),
            // The file exists only in the plan. It will be owned by the user who runs the plan.
            Err(_) if matches!(planned::content(path), Ok(Some(_))) => {
                let now = std::time::SystemTime::now()
                    .duration_since(std::time::UNIX_EPOCH)
                    .map_or(0, |d| d.as_secs());
                Ok(FileMetadata {
                    mode: planned::mode(path).unwrap_or(0o644),
                    uid: rustix::process::geteuid().as_raw(),
                    mtime: now.cast_signed(),
                })
            }
            Err(error) => Err(file_read_error(path, &error)),
        }
    }
}

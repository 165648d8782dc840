//! What undo, prune and destroy check before they remove a resource: that no installed package or node needs
//! it, and that it is not the last copy of a file. A rollback script can neither ask nor stop, so it
//! saves what may be a last copy.

mod packages;

pub(super) use packages::package_that_needs;

use super::encoding::size_and_mtime;
use super::model::TaskRecord;
use super::orphan::{Orphan, Retention};
use super::policy::bool_argument;
use crate::Host;
use crate::command::quoted;
use crate::state_files::chains::StartedNodes;
use formats::digest::CONTENT_ALGORITHM;
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use std::path::Path;

pub(super) const LAST_COPY_REASON: &str = "it may be the last copy of";

pub(super) fn needed_by(package: &str) -> String {
    format!("the package {package} needs it")
}

pub(super) fn needed_by_data(data: &str) -> String {
    format!("the data in {data} depends on it")
}

/// Returns why an orphan must stay.
pub(super) fn check_orphan(
    host: &mut Host,
    orphan: &Orphan,
    removes_packages: bool,
    started_nodes: &StartedNodes,
) -> Result<Option<Retention>, ModuleError> {
    let kind = orphan.entry.kind();
    let Some(path) = orphan.id.path() else {
        // A removed package keeps its configuration and data, and so needs its accounts.
        let package = package_that_needs(host, kind, &orphan.change_name)?;
        return Ok(package.map(|package| Retention::temporary(needed_by(&package))));
    };
    if !removes_packages && let Some(package) = package_that_needs(host, kind, &orphan.id.name)? {
        return Ok(Some(Retention::permanent(needed_by(&package))));
    }
    if let Some(node) = started_nodes.depending_on(&path) {
        return Ok(Some(Retention::temporary(needed_by_data(&node.data.display().to_string()))));
    }
    match copy_source(&orphan.record) {
        Some(source) if kind == Kind::File && !has_original(host, &path, source) => {
            Ok(Some(Retention::permanent(format!("{LAST_COPY_REASON} {source}"))))
        }
        None if kind == Kind::File && orphan.record.has_unrecorded_source => {
            Ok(Some(Retention::permanent(format!("{LAST_COPY_REASON} its source"))))
        }
        _ => Ok(None),
    }
}

/// Returns the file or directory on the host from which a task copies.
pub(super) fn copy_source(task: &TaskRecord) -> Option<&str> {
    let source = task.argument("src").filter(|_| task.module == "copy")?;
    bool_argument(&task.arguments()?, "remote_src")?.then_some(source)
}

/// Returns true if `source`, or a file below it, still has what was copied to `copy`.
fn has_original(host: &mut Host, copy: &Path, source: &str) -> bool {
    let source = host.expand_home(source);
    let tails = copy.ancestors().skip(1).filter_map(|directory| copy.strip_prefix(directory).ok());
    tails
        .map(|tail| source.join(tail))
        .chain([source.clone()])
        .any(|original| !is_last_copy(host, copy, &original, None))
}

/// Returns true unless `original` is known to still have what was copied to `copy`. `stamp` is its
/// size and modification time at that moment.
pub(super) fn is_last_copy(
    host: &mut Host,
    copy: &Path,
    original: &Path,
    stamp: Option<&str>,
) -> bool {
    // After a move, the old path is often a link to the new one.
    let Some(original) = original.canonicalize().ok().filter(|path| path.is_file() && path != copy)
    else {
        return true;
    };
    if stamp.is_some() && stamp == size_and_mtime(&original).as_deref() {
        return false;
    }
    let [original, copy] =
        [&*original, copy].map(|path| host.files().digest(path, CONTENT_ALGORITHM).ok().flatten());
    original.is_none() || original != copy
}

/// The extension of the directory, beside that of a rollback, with the files that it has saved.
pub(in crate::records) const SAVED_EXTENSION: &str = "saved";

/// Returns the shell commands with which a rollback saves a file before it discards the content.
/// With an `original`, they do so only if `is_last_copy` would be true by then.
pub(in crate::records) fn save_last_copy_commands(path: &str, original: Option<&Path>) -> String {
    let (path, directory) = (quoted(path), format!("{{folder}}.{SAVED_EXTENSION}"));
    let has_original = original.map_or_else(
        || "false".to_owned(),
        |original| {
            let original = quoted(&original.to_string_lossy());
            format!("[ ! {original} -ef {path} ] && cmp -s -- {original} {path}")
        },
    );
    format!(
        "{has_original} || {{ [ -s {path} ] && mkdir -p -m 700 {directory} && to=$(mktemp -d {directory}/XXXXXX) && cp -p -- {path} \"$to\"; }}; "
    )
}

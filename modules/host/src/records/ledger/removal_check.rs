//! What undo, prune and destroy check before they remove a resource: that no installed package needs
//! it, and that it is not the last copy of a file.

mod packages;

pub(super) use packages::package_that_needs;

use super::model::TaskRecord;
use super::policy::bool_argument;
use super::prune::{Orphan, Retention};
use crate::Host;
use formats::digest::CONTENT_ALGORITHM;
use protocol::model::kind::Kind;
use protocol::outcome::ModuleError;
use std::path::{Path, PathBuf};

pub(super) const LAST_COPY_REASON: &str = "it may be the last copy of";

pub(super) fn needed_by(package: &str) -> String {
    format!("the package {package} needs it")
}

/// Returns why an orphan must stay.
pub(super) fn check_orphan(
    host: &mut Host,
    orphan: &Orphan,
    removes_packages: bool,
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
    match copy_source(&orphan.record) {
        Some(source) if kind == Kind::File && !has_original(host, &path, source)? => {
            Ok(Some(Retention::permanent(format!("{LAST_COPY_REASON} {source}"))))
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
fn has_original(host: &mut Host, copy: &Path, source: &str) -> Result<bool, ModuleError> {
    let source = host.expand_home(source);
    let tails = copy.ancestors().skip(1).filter_map(|directory| copy.strip_prefix(directory).ok());
    let candidates: Vec<PathBuf> = tails.map(|tail| source.join(tail)).collect();
    let resolved = candidates.iter().chain([&source]).filter_map(|path| path.canonicalize().ok());
    // After a move, the old path is often a link to the new one.
    for original in resolved.filter(|path| path.is_file() && path != copy) {
        let digest = host.files().digest(&original, CONTENT_ALGORITHM)?;
        if digest == host.files().digest(copy, CONTENT_ALGORITHM)? {
            return Ok(true);
        }
    }
    Ok(false)
}

//! Evaluation of an untrusted project, as `engine diff` does it.
//!
//! A confined process treats everything outside the project's files as unknown: programs, servers,
//! environment variables and other files. This module only decides what evaluates to an unknown
//! value. The caller must also have the kernel refuse such access, so that a path which is not
//! covered here fails instead of succeeding.

mod identity;

use crate::locks::{read, write};
pub use identity::{Identity, IdentityBuilder, describe_identities};
use std::path::{Path, PathBuf};
use std::sync::{OnceLock, RwLock};

/// The files and directories that a confined process may read.
static READABLE: OnceLock<Vec<PathBuf>> = OnceLock::new();

/// The start of the names that `unreadable_source_variable` returns.
pub(crate) const MARKER_PREFIX: &str = "_unreadable_";

/// The names that `unreadable_source_variable` has returned.
static MARKERS: RwLock<Vec<String>> = RwLock::new(Vec::new());

/// Confines this process: restricts it, until it exits, to the files of an untrusted project.
/// `readable` lists their canonical paths. Later calls have no effect.
pub fn confine(readable: Vec<PathBuf>) {
    READABLE.get_or_init(|| readable);
}

/// Returns true if this process is confined to an untrusted project's files, as in `engine diff`.
pub fn is_active() -> bool {
    READABLE.get().is_some()
}

/// Returns false if [`confine`] was called and the path resolves outside the readable paths.
pub fn may_read(path: &Path) -> bool {
    let Some(readable) = READABLE.get() else { return true };
    let resolved = path.canonicalize().unwrap_or_else(|_| resolve_missing(path));
    readable.iter().any(|root| resolved.starts_with(root))
}

/// Returns the absolute form of a path that does not exist, without `..`.
pub(crate) fn resolve_missing(path: &Path) -> PathBuf {
    formats::paths::normalize(&std::env::current_dir().unwrap_or_default().join(path))
}

/// Returns the name of a variable that stands in for the variables of a source that cannot be read,
/// such as an encrypted file. Its value must be the label of the source's [`Identity`]. The usual
/// precedence rules then decide which hosts and tasks the source applies to.
pub fn unreadable_source_variable(source: &Path) -> String {
    // Each of these variables is looked up for every task, so all `host_vars` files share one.
    let is_host_vars = source.components().any(|part| part.as_os_str() == "host_vars");
    let source = resolve_missing(source);
    let key = if is_host_vars { "host_vars".into() } else { source.to_string_lossy() };
    let name = format!("{MARKER_PREFIX}{}", Identity::of_input(&key, key.as_bytes()).digest());
    let mut markers = write(&MARKERS);
    if !markers.contains(&name) {
        markers.push(name.clone());
    }
    name
}

/// Returns the names of all placeholder variables for unreadable sources, such as encrypted files.
pub(crate) fn unreadable_source_variables() -> Vec<String> {
    read(&MARKERS).clone()
}

//! The sandbox in which an untrusted revision is evaluated.
//!
//! This is the one place that enforces the safety of `engine diff`. The evaluator does not attempt
//! what is forbidden here, but a lookup, plugin or module that did would only get an error.

use language::diagnostic::{Diagnostic, Kind, Result};
use std::path::PathBuf;

/// The files that the evaluator itself needs. They contain nothing private.
const SYSTEM_FILES: [&str; 2] = ["/etc/localtime", "/usr/share/zoneinfo"];

/// Irrevocably keeps this process from starting programs, opening sockets, writing files and reading
/// any but the `readable` ones. It must not have other threads yet.
///
/// # Errors
/// Fails if the kernel cannot enforce this, unless the project `is_trusted`.
pub(in crate::cli) fn enter(readable: &[PathBuf], is_trusted: bool) -> Result<()> {
    let mut readable: Vec<PathBuf> =
        readable.iter().filter_map(|path| path.canonicalize().ok()).collect();
    language::confinement::confine(readable.clone());
    readable.extend(SYSTEM_FILES.map(PathBuf::from));
    match ::sandbox::confine(&readable) {
        Err(error) if !is_trusted => {
            let summary = "cannot create the sandbox in which revisions are evaluated";
            let error = Diagnostic::new(Kind::System, summary).note(error.to_string());
            Err(Box::new(error.hint("if you trust both revisions, pass `--trusted`")))
        }
        _ => Ok(()),
    }
}

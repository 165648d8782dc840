//! Secrets that come back through the controller's own files and programs.
//!
//! A value loses its secret marker in a file. A file that the run has produced is therefore searched
//! like text that a host returns. The project's sources are never searched.

use super::Vault;
use crate::locks::lock;
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// A shorter secret would occur by chance.
const MIN_SECRET_BYTES: usize = 8;
/// Larger files are archives or images, whose content no report shows.
const MAX_SEARCHED_BYTES: u64 = 8 << 20;

/// The controller's files that tasks produce.
pub(super) struct Outputs {
    /// Any file that is modified later counts as produced, since a command does not name its files.
    started_at: SystemTime,
    /// The files that tasks declare, changed or not, and whether each is known to be secret.
    declared: HashMap<PathBuf, bool>,
}

impl Default for Outputs {
    fn default() -> Outputs {
        Outputs { started_at: SystemTime::now(), declared: HashMap::new() }
    }
}

impl Vault {
    /// Records that a task produces a file on the controller. A file that does not exist yet is
    /// recognised later by its time.
    pub fn record_output(&self, path: &Path, is_secret: bool) {
        if let Ok(path) = path.canonicalize() {
            *lock(&self.outputs).declared.entry(path).or_default() |= is_secret;
        }
    }

    /// Returns true if text that a program or host has returned contains a secret that the run has
    /// used.
    pub fn is_secret_output(&self, text: &str) -> bool {
        lock(&self.secret_strings)
            .iter()
            .map(|secret| secret.trim())
            .any(|secret| secret.len() >= MIN_SECRET_BYTES && text.contains(secret))
    }

    /// Returns true if the run has produced a file, and it holds a secret.
    pub fn is_secret_output_file(&self, path: &Path) -> bool {
        let has_declared = !lock(&self.outputs).declared.is_empty();
        if !has_declared && lock(&self.secret_strings).is_empty() {
            return false;
        }
        // The caller reports a file that cannot be read.
        let Ok(metadata) = path.metadata() else { return false };
        let resolved = has_declared.then(|| path.canonicalize().ok()).flatten();
        let outputs = lock(&self.outputs);
        let declared = resolved.and_then(|path| outputs.declared.get(&path).copied());
        let is_new = metadata.modified().is_ok_and(|time| time >= outputs.started_at);
        drop(outputs);
        declared == Some(true)
            || (declared.is_some() || is_new)
                && metadata.is_file()
                && metadata.len() <= MAX_SEARCHED_BYTES
                && std::fs::read(path)
                    .is_ok_and(|bytes| self.is_secret_output(&String::from_utf8_lossy(&bytes)))
    }
}

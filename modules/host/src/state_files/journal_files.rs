//! The parts of the journal that are needed by code that changes the host.

use super::store;
use std::fs::{self, File};
use std::io::Write;

/// The suffix of a journal whose run has succeeded.
pub(crate) const DONE_SUFFIX: &str = ".done";

/// The journal entry to write when a module request is about to change something.
pub struct PendingJournalEntry {
    pub(crate) file: File,
    pub(crate) line: Vec<u8>,
}

impl PendingJournalEntry {
    pub(crate) fn write(&self) {
        // Without the entry, a resumed run does not count the interrupted request as a change.
        let _ = (&self.file).write_all(&self.line);
    }
}

/// Returns true if this user has the journal of an interrupted run, of any project.
pub(crate) fn has_interrupted_run() -> bool {
    let names = store::state_file_path("runs")
        .and_then(|directory| fs::read_dir(directory).ok())
        .into_iter()
        .flatten()
        .flatten();
    names.map(|entry| entry.file_name()).any(|name| !name.to_string_lossy().ends_with(DONE_SUFFIX))
}

//! Keeps a replaced program that is too large for the undo data. A hard link needs no copy, so it does not
//! count towards the size limit. Each program has one such predecessor.

use super::{UndoLogWriter, cannot_write, entries, stored_runs};
use crate::large_content::LargeContent;
use crate::records::ledger::encoding::{digest, size_and_mtime};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

/// A program is kept as `CONTENT.PATH.program`, with digests of its identity and its path.
const EXTENSION: &str = "program";

pub(super) fn is_program(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == EXTENSION)
}

impl UndoLogWriter {
    /// Keeps the file at `path`, whose content has this `identity` in the log.
    ///
    /// # Errors
    /// Returns the reason why it was not kept.
    pub(in crate::records::ledger::undo) fn keep_program(
        &mut self,
        path: &Path,
        identity: &str,
    ) -> Result<(), String> {
        let suffix = format!(".{}.{EXTENSION}", digest(path.as_os_str().as_encoded_bytes()));
        // An undo returns to the last success, so it needs what the failed runs since then have kept.
        let runs = stored_runs(&self.recording.owner)?;
        let settled = runs
            .iter()
            .rev()
            .filter(|run| run.id != self.recording.run)
            .skip_while(|run| !run.has_succeeded());
        for entry in settled.flat_map(|run| entries(&self.directory.with_file_name(&run.id))) {
            if entry.file_name().to_string_lossy().ends_with(&suffix) {
                fs::remove_file(entry.path())
                    .map_err(|error| cannot_write(&entry.path(), &error))?;
            }
        }
        let kept = self.directory.join(digest(identity) + &suffix);
        // A link cannot reach another file system.
        let result = fs::hard_link(path, &kept).or_else(|_| copy_with_time(path, &kept));
        result.map_err(|error| cannot_write(&self.directory, &error))
    }
}

fn copy_with_time(from: &Path, to: &Path) -> io::Result<()> {
    // A resumed run has kept it already, and copying a file onto its own link would empty both.
    if to.exists() {
        return Ok(());
    }
    let copied =
        fs::copy(from, to).and_then(|_| File::open(to)?.set_modified(from.metadata()?.modified()?));
    copied.or_else(|error| fs::remove_file(to).and(Err(error)))
}

/// Returns the kept program with this identity, and its modification time, unless it has been altered.
pub(in crate::records::ledger::undo) fn read_program(
    directories: &[PathBuf],
    identity: &str,
) -> Option<(LargeContent, std::time::SystemTime)> {
    let prefix = format!("{}.", digest(identity));
    let files = directories.iter().flat_map(|directory| entries(directory));
    let files = files.filter(|entry| entry.file_name().to_string_lossy().starts_with(&prefix));
    files.map(|entry| entry.path()).filter(|file| is_program(file)).find_map(|file| {
        let content = LargeContent::read(File::open(&file).ok()?).ok()?;
        let is_intact = size_and_mtime(&file).is_some_and(|stamp| stamp == identity)
            || formats::digest::content_hash(&content) == identity;
        is_intact.then_some((content, file.metadata().ok()?.modified().ok()?))
    })
}

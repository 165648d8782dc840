//! Traces of runs that the ledger lacks, because it was damaged or could not be written. Whatever those
//! runs declared is untracked, so a gap is reported until the user accepts it.

use super::encoding::digest;
use super::run_numbers::microseconds;
use crate::calls::io_error_message;
use crate::state_files::pending_handlers;
use crate::state_files::store::{self, DAMAGED_MARKER};
use protocol::ledger::Run;
use serde::{Deserialize, Serialize};
use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Where the marker goes if the state directory cannot take it. The second is rarely on the same disk.
const FALLBACK_DIRECTORIES: [&str; 2] = ["/var/tmp", "/dev/shm"];

/// A gap in one user's ledger.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RecordGap {
    /// The damaged file, or the marker of an unrecorded run.
    pub path: String,
    /// True if the damaged file had the pending handlers.
    pub is_in_handlers: bool,
    /// `None` for a damaged file.
    pub run: Option<UnrecordedRun>,
}

/// The last run that has changed the host and could not be recorded.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct UnrecordedRun {
    /// Its end, comparable with the numbers of the host's runs.
    pub ended: u64,
    /// Its ID and project, unless the disk was too full for them.
    pub id_and_project: Option<(String, String)>,
}

fn marker_paths() -> Vec<PathBuf> {
    let Some(state) = store::state_file_path("") else { return Vec::new() };
    let name = format!("engine-unrecorded-{}", digest(state.as_os_str().as_encoded_bytes()));
    let fallbacks = FALLBACK_DIRECTORIES.map(|directory| Path::new(directory).join(&name));
    [state.join("unrecorded")].into_iter().chain(fallbacks).collect()
}

/// Leaves a marker for a run that is not in the ledger.
pub(super) fn mark_unrecorded(run: &Run) {
    let create = |path: &PathBuf| {
        // Other users can write to the fallback directories, so an existing file is never opened.
        let _ = fs::remove_file(path);
        File::options().write(true).create_new(true).mode(0o600).open(path).ok()
    };
    match marker_paths().iter().find_map(create) {
        // An empty marker works too.
        Some(mut marker) => drop(write!(marker, "{}\n{}", run.id, run.project)),
        None => {
            store::queue_notice("`engine drift` and `engine undo` will not know of this run".into())
        }
    }
}

/// Returns the gaps in this user's ledger.
pub(super) fn find() -> Vec<RecordGap> {
    let files = [(super::model::FILE_NAME, false), (pending_handlers::FILE_NAME, true)];
    let damaged = files.into_iter().flat_map(|(name, is_in_handlers)| {
        store::damaged_copies(name).into_iter().map(move |path| RecordGap {
            path: path.display().to_string(),
            is_in_handlers,
            run: None,
        })
    });
    let unrecorded = marker_paths().into_iter().filter_map(|path| {
        let stat = path.symlink_metadata().ok()?;
        if !stat.is_file() || stat.uid() != rustix::process::geteuid().as_raw() {
            return None;
        }
        let text = fs::read_to_string(&path).unwrap_or_default();
        let run = UnrecordedRun {
            ended: microseconds(stat.modified().ok()?),
            id_and_project: text.split_once('\n').map(|(id, project)| (id.into(), project.into())),
        };
        Some(RecordGap { path: path.display().to_string(), is_in_handlers: false, run: Some(run) })
    });
    damaged.chain(unrecorded).collect()
}

impl RecordGap {
    /// Returns the kind and name by which `engine project settle` selects it.
    pub fn label(&self) -> String {
        format!("record {}", self.path)
    }

    /// Stops reporting the gap. A damaged ledger is kept under another name.
    pub(super) fn accept(&self) -> Result<(), String> {
        let result = match self.path.rsplit_once(DAMAGED_MARKER).filter(|_| self.run.is_none()) {
            Some((ledger, time)) => fs::rename(&self.path, format!("{ledger}.accepted-{time}")),
            None => fs::remove_file(&self.path),
        };
        result.map_err(|error| format!("cannot write {}: {}", self.path, io_error_message(&error)))
    }
}

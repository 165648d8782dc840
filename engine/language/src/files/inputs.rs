//! Tracks the files that a run has read and their digests. A saved plan is valid only while they
//! are unchanged.
//!
//! The state is process-wide because files are read from many places, such as the inventory,
//! templates and lookups.

use formats::digest;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Mutex, PoisonError};
use std::{fs, io};

/// Content digests, keyed by path.
pub type Inputs = BTreeMap<PathBuf, String>;

/// Unsorted, because comparing paths would take longer than hashing a small file.
static INPUTS: LazyLock<Mutex<HashMap<PathBuf, String>>> = LazyLock::new(Mutex::default);

/// The inputs that have been read into memory, as opposed to being only copied to hosts.
static EVALUATED: LazyLock<Mutex<HashSet<PathBuf>>> = LazyLock::new(Mutex::default);

/// Maximum size in bytes of a file that is read into memory: a playbook, variables file, template
/// or lookup source. Files that are only copied to hosts may be larger.
pub const MAX_FILE_BYTES: u64 = 256 << 20;

/// Reads a user's file and records its digest as an input of the plan. For a file that the plan
/// writes, returns the planned content instead.
///
/// # Errors
/// The same as [`fs::read`]. Also fails if the file exceeds [`MAX_FILE_BYTES`], as a device such as
/// `/dev/zero` does.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    if let Some((content, _)) = super::planned::content(path)? {
        // The plan creates this file, so it is not an input.
        return Ok(content);
    }
    if !crate::confinement::may_read(path) {
        return Err(io::Error::other("it is outside the repository"));
    }
    let file = fs::File::open(path)?;
    let length = file.metadata()?.len().min(MAX_FILE_BYTES);
    let mut bytes = Vec::with_capacity(usize::try_from(length).unwrap_or(0) + 1);
    file.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > MAX_FILE_BYTES {
        let error = format!("it exceeds the file size limit of {} MiB", MAX_FILE_BYTES >> 20);
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, error));
    }
    crate::offline::record_read(path);
    EVALUATED.lock().unwrap_or_else(PoisonError::into_inner).insert(path.to_owned());
    record_digest(path, digest::content_hash(&bytes));
    Ok(bytes)
}

/// Records the digest of a file as an input of the plan.
pub fn record_digest(path: &Path, digest: String) {
    super::pinned::check_file(path, &digest);
    INPUTS.lock().unwrap_or_else(PoisonError::into_inner).insert(path.to_path_buf(), digest);
}

/// Returns the digests of the files read so far, by path. Pipes are omitted because they cannot be
/// reread.
pub fn recorded_digests() -> Inputs {
    let read = INPUTS.lock().unwrap_or_else(PoisonError::into_inner);
    // Two spellings of one path must always give the same result.
    let regular_files: BTreeMap<_, _> = read.iter().filter(|(path, _)| path.is_file()).collect();
    // Prefer relative paths, because the plan may be applied in another checkout.
    regular_files
        .into_iter()
        .map(|(path, digest)| (super::checkout::relative_path(path), digest.clone()))
        .collect()
}

pub(super) fn all_digests() -> HashMap<PathBuf, String> {
    INPUTS.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// Returns the resolved paths of the files that [`read`] has returned.
pub(crate) fn evaluated_files() -> HashSet<PathBuf> {
    let paths = EVALUATED.lock().unwrap_or_else(PoisonError::into_inner);
    paths.iter().filter_map(|path| path.canonicalize().ok()).collect()
}

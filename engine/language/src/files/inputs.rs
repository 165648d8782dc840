//! Which of the user's files a run has read, and what was in them: a saved plan holds to it.
//!
//! Kept for the whole program, since a file is read wherever its name is met: by the inventory, a template, a lookup.

use modules::host::digest;
use std::collections::BTreeMap;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::{fs, io};

/// What content is called by path.
pub type Inputs = BTreeMap<PathBuf, String>;

static READ: Mutex<Inputs> = Mutex::new(BTreeMap::new());

/// Bytes of a file that is read as a whole: a playbook, variables, a template, what a lookup reads. Files that are only copied to hosts
/// may be larger.
pub const LIMIT: u64 = 256 << 20;

/// Reads a user's file and records its digest as an input of the plan. For a file that the plan writes, returns the planned content
/// instead.
///
/// # Errors
/// As of [`fs::read`], and for a file of more than [`LIMIT`] bytes, such as a device that never ends.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    if let Some((content, _)) = super::planned::content(path)? {
        // No input yet: the plan makes it.
        return Ok(content);
    }
    let file = fs::File::open(path)?;
    let length = file.metadata()?.len().min(LIMIT);
    let mut bytes = Vec::with_capacity(usize::try_from(length).unwrap_or(0) + 1);
    file.take(LIMIT + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > LIMIT {
        let error = format!("it has more than {} MiB, the most that is read of one file", LIMIT >> 20);
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, error));
    }
    note(path, digest::content(&bytes));
    Ok(bytes)
}

/// Records the digest of a file as an input of the plan.
pub fn note(path: &Path, digest: String) {
    READ.lock().unwrap_or_else(PoisonError::into_inner).insert(path.to_path_buf(), digest);
}

/// Returns the digests of the files read so far, by path. A pipe cannot be read again and is left out.
pub fn so_far() -> Inputs {
    let read = READ.lock().unwrap_or_else(PoisonError::into_inner);
    let lasting = read.iter().filter(|(path, _)| path.is_file());
    // Relative where that is possible: the plan may be applied in another checkout.
    lasting.map(|(path, digest)| (super::checkout::short(path), digest.clone())).collect()
}

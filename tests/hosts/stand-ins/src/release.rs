//! Selects which release of the real program a stand-in imitates.
//!
//! The choice is a marker at the end of the executable. It therefore travels with the file that a
//! playbook installs, and the playbook needs no setting that the real program lacks.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

fn marker(release: &str) -> Vec<u8> {
    format!("\nimitates release {release}\n").into_bytes()
}

/// Copies the stand-in `from` to a file that imitates `release`.
///
/// # Errors
/// Fails if a file cannot be read or written.
pub fn copy_as(release: &str, from: &Path, to: &Path) -> io::Result<()> {
    std::fs::write(to, [std::fs::read(from)?, marker(release)].concat())
}

/// Returns true if the running program was made by [`copy_as`] for `release`.
///
/// # Errors
/// Fails if the program's own file cannot be read.
pub fn imitates(release: &str) -> io::Result<bool> {
    let (marker, mut end) = (marker(release), Vec::new());
    let mut file = File::open("/proc/self/exe")?;
    let start = file.metadata()?.len().saturating_sub(marker.len() as u64);
    file.seek(SeekFrom::Start(start))?;
    file.read_to_end(&mut end)?;
    Ok(end == marker)
}

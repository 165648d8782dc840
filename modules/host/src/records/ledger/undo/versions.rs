//! The versions of installed programs, by their content, so that an undo can name them.

use super::observe::content_identity;
use crate::Host;
use crate::notes::{read_note, write_note};
use protocol::outcome::ModuleError;
use std::path::Path;

/// In an apply, notes which version of a program is at `path` now.
///
/// # Errors
/// The file cannot be read.
pub fn note_version(host: &mut Host, path: &Path, version: &str) -> Result<(), ModuleError> {
    if host.is_live()
        && !host.writes_secret
        && let Some(hash) = content_identity(host, path)?
    {
        write_note(host, &subject(&hash), Some(version.to_owned()));
    }
    Ok(())
}

/// Shows the versions of a restored program, if the content that it returns to has a noted one.
pub(super) fn show_noted_versions(
    host: &mut Host,
    current_hash: Option<&str>,
    restored_hash: &str,
) {
    if let Some(after) = read_note(host, &subject(restored_hash)) {
        let before = current_hash.and_then(|hash| read_note(host, &subject(hash)));
        host.show_versions(before, &after);
    }
}

fn subject(content_hash: &str) -> String {
    format!("version of the program {content_hash}")
}

//! Notes which archive an installed program was extracted from. The task's `checksum` is that of
//! the archive, which every run would otherwise have to download again.

use super::{Args, source_label};
use formats::digest::content_hash;
use host::Host;
use host::unstable::{read_note, write_note};
use protocol::outcome::ModuleError;
use std::path::Path;

/// Returns true if the program at `path` was extracted from a source with the task's checksum.
pub(super) fn is_noted(args: &Args, host: &mut Host, path: &Path) -> Result<bool, ModuleError> {
    let Some(note) = read_note(host, &subject(path)) else { return Ok(false) };
    Ok(note == fingerprint(args, host, path)?)
}

/// In an apply, notes that the program at `path` comes from the task's verified source.
pub(super) fn write(args: &Args, host: &mut Host, path: &Path) -> Result<(), ModuleError> {
    if host.is_live() {
        let note = fingerprint(args, host, path)?;
        write_note(host, &subject(path), Some(note));
    }
    Ok(())
}

fn subject(path: &Path) -> String {
    format!("binary {}", path.display())
}

/// Returns a hash of the installed program and of the arguments that select it.
fn fingerprint(args: &Args, host: &mut Host, path: &Path) -> Result<String, ModuleError> {
    let program = host.files().digest(path, "sha256")?;
    let parts =
        serde_json::json!([program, args.checksum, source_label(args), args.member, args.name]);
    Ok(content_hash(parts.to_string().as_bytes()))
}

//! Notes where an installed program came from: its archive, whose `checksum` every run would
//! otherwise have to download again, and its version, which an edited program still reports.

use super::{Args, source_label};
use formats::digest::content_hash;
use host::{Host, read_note, write_note};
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

/// Returns true if the program has changed since an apply last saw it with the task's version.
pub(super) fn is_edited(args: &Args, host: &mut Host, path: &Path) -> Result<bool, ModuleError> {
    let Some(note) = read_note(host, &version_subject(path)) else { return Ok(false) };
    match note.split_once(' ') {
        Some((version, digest)) if version == version_hash(args) => {
            Ok(host.files().digest(path, "sha256")?.as_deref() != Some(digest))
        }
        _ => Ok(false),
    }
}

/// In an apply, notes that the program at `path` is the task's version. If the program `is_checked`,
/// `is_edited` has just confirmed any note on that version.
pub(super) fn write_version(
    args: &Args,
    host: &mut Host,
    path: &Path,
    is_checked: bool,
) -> Result<(), ModuleError> {
    if !host.is_live() || args.version.is_none() {
        return Ok(());
    }
    let (subject, version) = (version_subject(path), version_hash(args));
    if !(is_checked && read_note(host, &subject).is_some_and(|note| note.starts_with(&version))) {
        let digest = host.files().digest(path, "sha256")?;
        write_note(host, &subject, digest.map(|digest| format!("{version} {digest}")));
    }
    Ok(())
}

fn version_hash(args: &Args) -> String {
    content_hash(args.version.as_deref().unwrap_or_default().as_bytes())
}

fn version_subject(path: &Path) -> String {
    format!("binary version {}", path.display())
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

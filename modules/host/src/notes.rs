//! Observations that a module keeps for its next run, because the host does not show them later.
//! A module must also work without its note.

use crate::Host;
use crate::state_files::store;
use formats::digest::content_hash;
use std::collections::BTreeMap;

const FILE: &str = "notes.json";

/// The notes by the hash of their subject, which may name a secret path.
type Notes = BTreeMap<String, String>;

/// Returns the note on a subject, if there is one.
pub fn read_note(host: &mut Host, subject: &str) -> Option<String> {
    match store::read::<Notes>(&store::state_file_path(FILE)?) {
        Ok(mut notes) => notes.remove(&content_hash(subject.as_bytes())),
        Err(reason) => {
            host.warn(reason);
            None
        }
    }
}

/// Returns every note. [`read_note`] reports a file that cannot be read.
pub(crate) fn read_all_notes() -> impl Iterator<Item = String> {
    let notes = store::state_file_path(FILE).and_then(|file| store::read::<Notes>(&file).ok());
    notes.unwrap_or_default().into_values()
}

/// In an apply, replaces the note on a subject. `None` removes it.
pub fn write_note(host: &mut Host, subject: &str, note: Option<String>) {
    if !host.is_live() || read_note(host, subject) == note {
        return;
    }
    let Some(file) = store::state_file_path(FILE) else { return };
    let key = content_hash(subject.as_bytes());
    let update = |notes: &mut Notes| {
        notes.remove(&key);
        notes.extend(note.map(|note| (key, note)));
    };
    if let Err(reason) = store::edit(&file, update, Notes::is_empty) {
        host.warn(reason);
    }
}

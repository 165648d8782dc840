//! Reverts the keys of a TOML or JSON file in which somebody has changed other keys since the runs.

use crate::Host;
use crate::records::ledger::journal::encryption::RecordKeys;
use crate::records::ledger::undo::history::{History, ResourceHistory};
use crate::records::ledger::undo::model::{CONTENT_FIELD, KeyEdit};
use crate::records::ledger::undo::observe::{Observation, ObserveOptions, observe};
use formats::digest::content_hash;
use formats::key_document::Document;
use std::sync::Arc;

/// Makes the history of each such file lead back to its current text with the runs' keys reverted.
pub(super) fn rebase_key_edits(host: &mut Host, history: &mut Arc<History>, keys: &RecordKeys) {
    let mut rebased = Vec::new();
    for (resource, changes) in &history.resources {
        if changes.key_edits.is_empty() || changes.key_edits.iter().any(Option::is_none) {
            continue;
        }
        // The step that restores the file reports why it cannot be read.
        let Ok(Observation { state, content: Some(content) }) =
            observe(host, resource, ObserveOptions::CONTENT)
        else {
            continue;
        };
        if changes.restore_target(&state).obstacle.is_some()
            && let Some(state) = state
            && let Some(text) = revert_keys(history, changes, &content, keys)
        {
            rebased.push((resource.clone(), state, text.into_bytes()));
        }
    }
    for (resource, state, content) in rebased {
        let (history, digest) = (Arc::make_mut(history), content_hash(&content));
        history.resources[&resource].rebase(state, digest.clone());
        history.merged_contents.insert(digest, content);
    }
}

/// Returns `current` with the keys as they were. `None` if somebody has changed one of those keys too.
fn revert_keys(
    history: &History,
    changes: &ResourceHistory,
    current: &[u8],
    keys: &RecordKeys,
) -> Option<String> {
    let edits: Vec<&KeyEdit> = changes.key_edits.iter().flatten().collect();
    let parse = |bytes: &[u8]| {
        Document::parse(edits.first()?.format, std::str::from_utf8(bytes).ok()?).ok()
    };
    let original = parse(&history.content(changes.original_state()?.get(CONTENT_FIELD)?, keys)?)?;
    let mut document = parse(current)?;
    for (path, written) in edits.iter().rev().flat_map(|edit| &edit.keys) {
        if document.get(path) != original.get(path)
            && KeyEdit::digest_of(&document, path) != *written
        {
            return None;
        }
        document.put(path, original.get(path)).ok()?;
    }
    Some(document.to_text())
}

//! The remarks that accompany an explanation.

use indexmap::IndexSet;
use language::confinement::describe_identities;
use language::locks::lock;
use std::sync::Mutex;

/// Distinct notes, in the order in which they were first added.
#[derive(Default)]
pub(crate) struct Notes(Mutex<IndexSet<String>>);

impl Notes {
    /// Adds a note, with the internal IDs of unknown values replaced by descriptions of their
    /// causes.
    pub(crate) fn add(&self, note: String) {
        lock(&self.0).insert(describe_identities(&note));
    }

    pub(super) fn take(&self) -> Vec<String> {
        lock(&self.0).drain(..).collect()
    }
}

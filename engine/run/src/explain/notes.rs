//! The remarks that accompany an explanation.

use indexmap::IndexSet;
use language::confinement::describe_identities;
use language::locks::lock;
use language::offline::{self, Cause};
use std::collections::BTreeSet;
use std::sync::Mutex;

/// The number of errors in the project that are quoted.
const MAX_MISTAKES: usize = 3;

/// Distinct notes, in the order in which they were first added.
#[derive(Default)]
pub(crate) struct Notes {
    texts: Mutex<IndexSet<String>>,
    causes: Mutex<BTreeSet<Cause>>,
}

impl Notes {
    /// Adds a note, with the internal IDs of unknown values replaced by descriptions of their
    /// causes.
    pub(crate) fn add(&self, note: String) {
        lock(&self.texts).insert(describe_identities(&note));
    }

    /// Adds something that is missing, and may change the answer.
    pub(crate) fn add_cause(&self, cause: &Cause) {
        lock(&self.causes).insert(cause.clone());
    }

    pub(super) fn take(&self) -> Vec<String> {
        let mut notes: Vec<String> = lock(&self.texts).drain(..).collect();
        for (kind, names) in Cause::list_by_kind(&lock(&self.causes)) {
            notes.push(format!(
                "the answer may depend on {} ({names}); {}",
                kind.heading(),
                kind.remedy()
            ));
        }
        let mistakes = offline::mistakes();
        notes.extend(mistakes.iter().take(MAX_MISTAKES).map(|error| {
            let location =
                error.place.as_ref().map(|location| format!(" at {location}")).unwrap_or_default();
            format!("the project has an error{location}: {}", error.summary)
        }));
        if mistakes.len() > MAX_MISTAKES {
            notes.push("`engine check` lists the project's other errors".to_owned());
        }
        notes
    }
}

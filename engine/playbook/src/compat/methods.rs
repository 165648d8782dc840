//! Methods under the names that released versions had. Do not use them here.

use crate::{Item, Loader, PlayItem};
use language::diagnostic::Diagnostic;
use std::path::Path;

#[doc(hidden)]
impl Loader {
    /// Alias for `parse_playbook_lenient`.
    pub fn survey(&self, path: &Path) -> (Vec<PlayItem>, Vec<Diagnostic>) {
        self.parse_playbook_lenient(path)
    }

    /// Alias for `parse_tasks_lenient`.
    pub fn survey_tasks(&self, path: &Path) -> (Vec<Item>, Vec<Diagnostic>) {
        self.parse_tasks_lenient(path)
    }
}

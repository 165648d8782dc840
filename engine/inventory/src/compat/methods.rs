//! Methods under the names that released versions had. Do not use them here.

use crate::{Format, Inventory, PlaybookVars, Vars};
use language::diagnostic::Diagnostic;
use std::sync::Arc;

#[doc(hidden)]
impl Inventory {
    /// Alias for `export`.
    pub fn exported(self, format: Format) -> (String, Vec<Diagnostic>) {
        self.export(format)
    }

    /// Alias for `variable_layers`.
    pub fn variables(&self, host: &str, playbook_vars: Option<&PlaybookVars>) -> Vec<Arc<Vars>> {
        self.variable_layers(host, playbook_vars)
    }

    /// Alias for `unmatched_pattern_warnings`.
    pub fn warnings_for(&self, pattern: &str) -> Vec<Diagnostic> {
        self.unmatched_pattern_warnings(pattern)
    }

    /// Alias for `with_playbook_vars`.
    #[must_use]
    pub fn beside(self, playbook_vars: PlaybookVars) -> Inventory {
        self.with_playbook_vars(playbook_vars)
    }
}

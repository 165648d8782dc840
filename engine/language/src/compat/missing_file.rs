//! Recognises missing files. The released [`Diagnostic`] cannot gain a field, nor its `Kind` a
//! variant.

use crate::diagnostic::Diagnostic;

/// Ansible's wording, which never changes because playbooks match on it.
const PHRASES: [&str; 4] = [
    "was not found in",
    "Could not find or access",
    "could not be found",
    "does not appear to be a file",
];

impl Diagnostic {
    /// Returns true for a missing playbook, role, file or handler, which Ansible does not treat as a
    /// parser error.
    #[doc(hidden)]
    pub fn is_missing_file(&self) -> bool {
        self.said.as_ref().is_some_and(|said| PHRASES.iter().any(|phrase| said.contains(phrase)))
    }
}

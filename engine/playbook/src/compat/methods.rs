//! Methods under the names that released versions had. Do not use them here.

use crate::{DuplicateKeyPolicy, Item, Keywords, Loader, PlayItem, Playbook, Role, Vars};
use language::diagnostic::Diagnostic;
use language::vault::Vault;
use language::yaml::Node;
use std::path::{Path, PathBuf};
use std::sync::Arc;

#[doc(hidden)]
impl Loader {
    /// Alias for `with_vault`.
    #[must_use]
    pub fn decrypting(self, vault: Arc<Vault>) -> Loader {
        self.with_vault(vault)
    }

    /// Alias for `with_read_options`.
    #[must_use]
    pub fn reading(self, vault: Arc<Vault>, duplicates: DuplicateKeyPolicy) -> Loader {
        self.with_read_options(vault, duplicates)
    }

    /// Alias for `load_playbook`.
    pub fn playbook(&self, path: &Path) -> language::diagnostic::Result<Playbook, Vec<Diagnostic>> {
        self.load_playbook(path)
    }

    /// Alias for `load_tasks`.
    pub fn tasks(&self, path: &Path) -> language::diagnostic::Result<Vec<Item>> {
        self.load_tasks(path)
    }

    /// Alias for `load_variables`.
    pub fn variables(&self, path: &Path) -> language::diagnostic::Result<Vars> {
        self.load_variables(path)
    }

    /// Alias for `load_role`.
    pub fn role(
        &self,
        name: &str,
        playbook_dir: &Path,
        calling_role_parent: Option<&Path>,
    ) -> language::diagnostic::Result<Arc<Role>> {
        self.load_role(name, playbook_dir, calling_role_parent)
    }

    /// Alias for `any_file_contains`.
    pub fn has_read(&self, text: &str) -> bool {
        self.any_file_contains(text)
    }

    /// Alias for `add_virtual_file`.
    pub fn provide(&self, path: &Path, text: &str) -> language::diagnostic::Result<()> {
        self.add_virtual_file(path, text)
    }

    /// Alias for `take_warnings`.
    pub fn warnings(&self) -> Vec<Diagnostic> {
        self.take_warnings()
    }

    /// Alias for `file_digests`.
    pub fn files(&self) -> Vec<(PathBuf, String)> {
        self.file_digests()
    }

    /// Alias for `parse_playbook_lenient`.
    pub fn survey(&self, path: &Path) -> (Vec<PlayItem>, Vec<Diagnostic>) {
        self.parse_playbook_lenient(path)
    }

    /// Alias for `parse_tasks_lenient`.
    pub fn survey_tasks(&self, path: &Path) -> (Vec<Item>, Vec<Diagnostic>) {
        self.parse_tasks_lenient(path)
    }
}

#[doc(hidden)]
impl Keywords {
    /// Alias for `get`.
    pub fn other(&self, name: &str) -> Option<&Node> {
        self.get(name)
    }
}

#[doc(hidden)]
impl Role {
    /// Alias for `find_file`.
    pub fn file(&self, kind: &str, from: &str) -> language::diagnostic::Result<Option<PathBuf>> {
        self.find_file(kind, from)
    }
}

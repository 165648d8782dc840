//! Methods under the names that released versions had. Do not use them here.

use crate::diagnostic::{Diagnostic, Result};
use crate::files::file_cache::FileCache;
use crate::files::project::Project;
use crate::plugins::callbacks::{CallbackOutput, Callbacks};
use crate::plugins::{Kind, PluginRequest};
use crate::source::{Source, SourceLocation};
use crate::template::{
    Condition, NonBooleanCondition, NonBooleanType, Scope, TemplateReferences, Templates,
};
use crate::vault::{PasswordSource, Redaction, Vault, VaultPassword};
use crate::yaml::Node;
use protocol::value::Value;
use serde_json::{Map, Value as Json};
use std::path::{Path, PathBuf};
use std::sync::Arc;

#[doc(hidden)]
impl Diagnostic {
    /// Alias for `suggest_similar`.
    #[must_use]
    pub fn nearest<'a>(
        self,
        misspelled: &str,
        candidates: impl IntoIterator<Item = &'a str>,
    ) -> Diagnostic {
        self.suggest_similar(misspelled, candidates)
    }

    /// Alias for `with_ansible_message`.
    #[must_use]
    pub fn said(self, words: impl Into<String>) -> Diagnostic {
        self.with_ansible_message(words)
    }

    /// Alias for `with_ansible_context`.
    #[must_use]
    pub fn said_while(self, activity: &str) -> Diagnostic {
        self.with_ansible_context(activity)
    }

    /// Alias for `ansible_message`.
    pub fn words(&self) -> &str {
        self.ansible_message()
    }
}

#[doc(hidden)]
impl Callbacks {
    /// Alias for `send_event`.
    pub fn tell(
        &mut self,
        event: &str,
        data: &Map<String, Json>,
        on_output: &mut dyn FnMut(CallbackOutput<'_>),
    ) -> Result<()> {
        self.send_event(event, data, on_output)
    }
}

#[doc(hidden)]
impl Vault {
    /// Alias for `passwords`.
    pub fn secrets(&self) -> &[VaultPassword] {
        self.passwords()
    }

    /// Alias for `decrypt`.
    pub fn open(&self, ciphertext: &str, place: &SourceLocation) -> Result<Arc<[u8]>> {
        self.decrypt(ciphertext, place)
    }

    /// Alias for `decrypt_string`.
    pub fn text(&self, text: &str, place: &SourceLocation) -> Result<Arc<str>> {
        self.decrypt_string(text, place)
    }

    /// Alias for `ciphertext_of`.
    pub fn sealed(&self, plain: &str) -> Option<Arc<str>> {
        self.ciphertext_of(plain)
    }

    /// Alias for `record_secret`.
    pub fn remember(&self, text: Arc<str>) {
        self.record_secret(text);
    }

    /// Alias for `secrets_in`.
    pub fn within(&self, text: &str) -> Vec<Arc<str>> {
        self.secrets_in(text)
    }

    /// Alias for `read_source`.
    pub fn source(&self, path: impl AsRef<Path>) -> Result<Source> {
        self.read_source(path)
    }

    /// Alias for `decrypt_source`.
    pub fn plain(&self, source: Source) -> Result<Source> {
        self.decrypt_source(source)
    }

    /// Alias for `decrypt_if_encrypted`.
    pub fn content(&self, path: &Path, bytes: &[u8]) -> Result<Option<Arc<[u8]>>> {
        self.decrypt_if_encrypted(path, bytes)
    }

    /// Alias for `decrypt_and_identify`.
    pub fn opened_by(
        &self,
        text: &str,
        place: &SourceLocation,
    ) -> Result<(Arc<[u8]>, &VaultPassword)> {
        self.decrypt_and_identify(text, place)
    }

    /// Alias for `with_vault_id_match`.
    #[must_use]
    pub fn only_own(self, match_vault_id: bool) -> Vault {
        self.with_vault_id_match(match_vault_id)
    }
}

#[doc(hidden)]
impl Templates {
    /// Alias for `with_vault`.
    pub fn decrypting(vault: Arc<Vault>) -> Templates {
        Self::with_vault(vault)
    }

    /// Alias for `render_value`.
    pub fn value(&self, node: &Node, scope: &Arc<dyn Scope>) -> Result<Value> {
        self.render_value(node, scope)
    }

    /// Alias for `evaluate_condition`.
    pub fn condition(&self, node: &Node, scope: &Arc<dyn Scope>) -> Result<Condition> {
        self.evaluate_condition(node, scope)
    }

    /// Alias for `check_syntax`.
    pub fn readable(&self, node: &Node) -> Result<()> {
        self.check_syntax(node)
    }

    /// Alias for `check_condition_syntax`.
    pub fn readable_condition(&self, node: &Node) -> Result<()> {
        self.check_condition_syntax(node)
    }

    /// Alias for `variables_read`.
    pub fn names(
        &self,
        text: &str,
        place: &SourceLocation,
        is_condition: bool,
    ) -> Result<TemplateReferences> {
        self.variables_read(text, place, is_condition)
    }

    /// Alias for `render_text`.
    pub fn text(
        &self,
        text: &str,
        place: &SourceLocation,
        scope: &Arc<dyn Scope>,
    ) -> Result<Value> {
        self.render_text(text, place, scope)
    }

    /// Alias for `render_file`.
    pub fn file(
        &self,
        file: &Source,
        options: &[(&'static str, String)],
        scope: &Arc<dyn Scope>,
    ) -> Result<Value> {
        self.render_file(file, options, scope)
    }

    /// Alias for `handle_plugin_request`.
    pub fn answer(&self, request: PluginRequest, scope: &Arc<dyn Scope>) -> Result<Option<Value>> {
        self.handle_plugin_request(request, scope)
    }

    /// Alias for `render_partial`.
    pub fn sketch(&self, node: &Node, scope: &Arc<dyn Scope>) -> Option<String> {
        self.render_partial(node, scope)
    }

    /// Alias for `render_file_partial`.
    pub fn sketch_file(
        &self,
        file: &Source,
        options: &[(&'static str, String)],
        scope: &Arc<dyn Scope>,
    ) -> Option<String> {
        self.render_file_partial(file, options, scope)
    }

    /// Alias for `non_boolean_reason`.
    pub fn no_truth_value(
        &self,
        condition: &str,
        variable: &dyn Fn(&str) -> Option<NonBooleanType>,
    ) -> Option<NonBooleanCondition> {
        self.non_boolean_reason(condition, variable)
    }
}

#[doc(hidden)]
impl Redaction {
    /// Alias for `contains_secret`.
    pub fn repeats(&self, text: &str) -> bool {
        self.contains_secret(text)
    }

    /// Alias for `redact`.
    pub fn text(&self, text: &str) -> String {
        self.redact(text)
    }

    /// Alias for `redact_diagnostic`.
    pub fn diagnostic(&self, error: Diagnostic) -> Diagnostic {
        self.redact_diagnostic(error)
    }

    /// Alias for `with_long_secrets`.
    pub fn with_long(&self, additional: &Redaction) -> Option<Redaction> {
        self.with_long_secrets(additional)
    }
}

#[doc(hidden)]
impl SourceLocation {
    /// Alias for `synthetic`.
    pub fn nowhere(name: &str) -> SourceLocation {
        Self::synthetic(name)
    }
}

#[doc(hidden)]
impl<T: Clone> FileCache<T> {
    /// Alias for `get_or_compute`.
    pub fn of(&self, path: &Path, compute: impl FnOnce() -> Result<T>) -> Result<T> {
        self.get_or_compute(path, compute)
    }
}

#[doc(hidden)]
impl Project {
    /// Alias for `legacy_name`.
    pub fn by_folder(playbooks: &[PathBuf]) -> String {
        Self::legacy_name(playbooks)
    }
}

#[doc(hidden)]
impl Source {
    /// Alias for `decode`.
    pub fn decoded(path: &Path, bytes: Vec<u8>) -> Result<Source> {
        Self::decode(path, bytes)
    }

    /// Alias for `ptr_eq`.
    pub fn is(&self, other: &Source) -> bool {
        self.ptr_eq(other)
    }
}

#[doc(hidden)]
impl Kind {
    /// Alias for `as_str`.
    pub fn word(self) -> &'static str {
        self.as_str()
    }
}

#[doc(hidden)]
impl PasswordSource {
    /// Alias for `with_default_id`.
    pub fn unnamed(source: impl Into<String>) -> PasswordSource {
        Self::with_default_id(source)
    }
}

#[doc(hidden)]
impl Node {
    /// Alias for `contains_string`.
    pub fn holds(&self, text: &str) -> bool {
        self.contains_string(text)
    }

    /// Alias for `ptr_eq`.
    pub fn is(&self, other: &Node) -> bool {
        self.ptr_eq(other)
    }

    /// Alias for `raw_value`.
    pub fn raw(&self) -> Value {
        self.raw_value()
    }
}

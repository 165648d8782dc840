//! Methods under the names that released versions had. Do not use them here.

use crate::diagnostic::{Diagnostic, Result};
use crate::plugins::callbacks::{CallbackOutput, Callbacks};
use crate::source::Place;
use crate::source::Source;
use crate::template::{Kind, NoTruthValue, Scope, Templates};
use crate::vault::Redaction;
use crate::vault::{Secret, Vault};
use crate::yaml::Node;
use serde_json::{Map, Value as Json};
use std::sync::Arc;

#[doc(hidden)]
impl Diagnostic {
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
    /// Alias for `decrypt_and_identify`.
    pub fn opened_by(&self, text: &str, place: &Place) -> Result<(Arc<[u8]>, &Secret)> {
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
        variable: &dyn Fn(&str) -> Option<Kind>,
    ) -> Option<NoTruthValue> {
        self.non_boolean_reason(condition, variable)
    }
}

#[doc(hidden)]
impl Redaction {
    /// Alias for `with_long_secrets`.
    pub fn with_long(&self, additional: &Redaction) -> Option<Redaction> {
        self.with_long_secrets(additional)
    }
}

#[doc(hidden)]
impl Place {
    /// Alias for `synthetic`.
    pub fn nowhere(name: &str) -> Place {
        Self::synthetic(name)
    }
}

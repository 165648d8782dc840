//! Methods under the names that released versions had. Do not use them here.

use crate::diagnostic::{Diagnostic, Result};
use crate::plugins::callbacks::{CallbackOutput, Callbacks};
use crate::source::Place;
use crate::vault::{Secret, Vault};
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
}

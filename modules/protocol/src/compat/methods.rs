//! Methods under the names that released versions had. Do not use them here.

use crate::arguments::{
    Argument, ArgumentError, ArgumentParser, ArgumentType, PathExpansionContext,
};
use crate::change::{Change, ResourcePattern};
use crate::ledger::{ExecutedTask, Ledger, OwnerOverlap, Resource, Run, Task, UndoneTask};
use crate::listing::{Entries, Listing};
use crate::messages::RunIdentity;
use crate::outcome::ModuleError;
use crate::value::{SecretValue, Value};
use std::sync::Arc;

#[doc(hidden)]
impl Change {
    /// Alias for `edit_may_match_nothing`.
    pub fn may_find_nothing(&self) -> bool {
        self.edit_may_match_nothing()
    }

    /// Alias for `starts_service`.
    pub fn starts(&self) -> bool {
        self.starts_service()
    }

    /// Alias for `may_be_no_op`.
    pub fn may_be_none(&self) -> bool {
        self.may_be_no_op()
    }

    /// Alias for `is_certain`.
    pub fn is_sure(&self) -> bool {
        self.is_certain()
    }

    /// Alias for `is_persistent`.
    pub fn lasts(&self) -> bool {
        self.is_persistent()
    }
}

#[doc(hidden)]
impl Resource {
    /// Alias for `is_same_resource`.
    pub fn is(&self, other: &Resource) -> bool {
        self.is_same_resource(other)
    }

    /// Alias for `mark_as_edited`.
    pub fn gets_a_part(&mut self) {
        self.mark_as_edited();
    }
}

#[doc(hidden)]
impl ModuleError {
    /// Alias for `with_msg`.
    #[must_use]
    pub fn returning(self, msg: impl Into<String>) -> ModuleError {
        self.with_msg(msg)
    }

    /// Alias for `with_return_value`.
    #[must_use]
    pub fn telling(self, name: &str, value: impl Into<Value>) -> ModuleError {
        self.with_return_value(name, value)
    }

    /// Alias for `mark_not_started`.
    pub fn before_anything(self) -> ModuleError {
        self.mark_not_started()
    }
}

#[doc(hidden)]
impl Ledger {
    /// Alias for `record_run`.
    pub fn close(&mut self, run: Run, executed: Vec<ExecutedTask>) {
        self.record_run(run, executed);
    }

    /// Alias for `find_undeclared`.
    pub fn undeclared(
        self,
        run: &Run,
        executed: Vec<ExecutedTask>,
    ) -> (Vec<Task>, Vec<(Resource, String)>) {
        self.find_undeclared(run, executed)
    }

    /// Alias for `record_undone`.
    pub fn forget(&mut self, undone: &UndoneTask) {
        self.record_undone(undone);
    }

    /// Alias for `rename_project`.
    pub fn rename(&mut self, project: &str, to: Option<&str>) -> usize {
        self.rename_project(project, to)
    }

    /// Alias for `may_belong_to_other_project`.
    pub fn is_doubtful(&self, run: &Run, task: &Task) -> bool {
        self.may_belong_to_other_project(run, task)
    }

    /// Alias for `overlapping_owners`.
    pub fn known_as(&self, run: &Run, seen: &[ExecutedTask]) -> Vec<OwnerOverlap> {
        self.overlapping_owners(run, seen)
    }
}

#[doc(hidden)]
impl ResourcePattern {
    /// Alias for `matches_resource`.
    pub fn covers(&self, kind: &str, name: &str) -> bool {
        self.matches_resource(kind, name)
    }

    /// Alias for `matches_change_or_parent`.
    pub fn needs(&self, change: &Change) -> bool {
        self.matches_change_or_parent(change)
    }

    /// Alias for `matches_name`.
    pub fn is_called(&self, name: &str) -> bool {
        self.matches_name(name)
    }
}

#[doc(hidden)]
impl Listing {
    /// Alias for `entries_in_tail`.
    pub fn last(&self, left: usize) -> Entries<'_> {
        self.entries_in_tail(left)
    }
}

#[doc(hidden)]
impl ArgumentType {
    /// Alias for `into_list`.
    pub const fn listed(self) -> ArgumentType {
        self.into_list()
    }

    /// Alias for `with_options`.
    pub const fn with(self, options: &'static [Argument]) -> ArgumentType {
        self.with_options(options)
    }
}

#[doc(hidden)]
impl<'a> ArgumentParser<'a> {
    /// Alias for `finish`.
    pub fn end<T>(self, parsed: T) -> Result<T, ArgumentError> {
        self.finish(parsed)
    }
}

#[doc(hidden)]
impl PathExpansionContext {
    /// Alias for `in_scope`.
    pub fn during<T>(self, work: impl FnOnce() -> T) -> T {
        self.in_scope(work)
    }
}

#[doc(hidden)]
impl ExecutedTask {
    /// Alias for `without_unrecorded_data`.
    #[must_use]
    pub fn trimmed(self) -> ExecutedTask {
        self.without_unrecorded_data()
    }
}

#[doc(hidden)]
impl<'a> Entries<'a> {
    /// Alias for `bytes_left`.
    pub fn left(&self) -> usize {
        self.bytes_left()
    }
}

#[doc(hidden)]
impl RunIdentity {
    /// Alias for `encode`.
    pub fn to_word(&self) -> String {
        self.encode()
    }

    /// Alias for `decode`.
    pub fn of_word(encoded: &str) -> Option<RunIdentity> {
        Self::decode(encoded)
    }
}

#[doc(hidden)]
impl SecretValue {
    /// Alias for `ciphertext`.
    pub fn sealed(&self) -> Option<&Arc<str>> {
        self.ciphertext()
    }

    /// Alias for `redacted_form`.
    pub fn shown(&self) -> Option<&Arc<str>> {
        self.redacted_form()
    }
}

#[doc(hidden)]
impl Value {
    /// Alias for `into_secret_with_ciphertext`.
    pub fn into_sealed(self, text: Arc<str>) -> Value {
        self.into_secret_with_ciphertext(text)
    }

    /// Alias for `reveal_deep`.
    pub fn revealed(&self) -> Value {
        self.reveal_deep()
    }
}

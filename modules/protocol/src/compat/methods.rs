//! Methods under the names that released versions had. Do not use them here.

use crate::change::Change;
use crate::change::Named;
use crate::ledger::Resource;
use crate::ledger::{Known, Ledger, Run, Seen, Task};
use crate::listing::{Entries, Listing};
use crate::outcome::ModuleError;
use crate::value::Value;

#[doc(hidden)]
impl Change {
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
    /// Alias for `mark_as_edited`.
    pub fn gets_a_part(&mut self) {
        self.mark_as_edited();
    }
}

#[doc(hidden)]
impl ModuleError {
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
    /// Alias for `may_belong_to_other_project`.
    pub fn is_doubtful(&self, run: &Run, task: &Task) -> bool {
        self.may_belong_to_other_project(run, task)
    }

    /// Alias for `other_names`.
    pub fn known_as(&self, run: &Run, seen: &[Seen]) -> Vec<Known> {
        self.other_names(run, seen)
    }
}

#[doc(hidden)]
impl Named {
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

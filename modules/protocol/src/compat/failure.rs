//! The causes of a [`Failure`]. That released type cannot gain a field, so only its message has them.

use crate::outcome::{Failure, NON_ZERO_EXIT};

impl Failure {
    /// Returns true if a command ran and exited with a non-zero code. Ansible's modules report that
    /// only by including [`NON_ZERO_EXIT`] in their `msg`, so the built-in modules do the same.
    pub fn is_non_zero_exit(&self) -> bool {
        self.message.contains(NON_ZERO_EXIT)
    }
}

//! Keeps a failed query from being read as "absent" or "empty".

use crate::{Host, Output};
use protocol::outcome::ModuleError;

impl Host {
    /// Returns the output of a query that succeeded.
    ///
    /// # Errors
    /// The query failed. In a plan, the result is unknown instead if an earlier task may fix the
    /// cause, for example by starting a service.
    pub fn require_answer(
        &self,
        output: Output,
        error_context: &str,
    ) -> Result<Output, ModuleError> {
        output.require_success(error_context).map_err(|error| match error {
            ModuleError::Failed(failure) => self.defer_failure(*failure),
            unknown => unknown,
        })
    }

    /// Like `require_answer`, for a program that also exits with an error to report that it found
    /// nothing. `means_none` recognises that output.
    pub fn require_answer_or_none(
        &self,
        output: Output,
        error_context: &str,
        means_none: fn(&Output) -> bool,
    ) -> Result<Output, ModuleError> {
        if means_none(&output) { Ok(output) } else { self.require_answer(output, error_context) }
    }
}

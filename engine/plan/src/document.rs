//! A saved plan's file as a whole.

use crate::annotations::Annotations;
use crate::saved::{DIGEST_SEPARATOR, Extras, SavedPlan, damaged_plan_error, rest_digest};
use language::diagnostic::Result;
use std::path::Path;

/// Everything in the file of a saved plan.
#[derive(Debug, Clone)]
pub struct PlanDocument {
    /// The changes, with the options and inputs that they were planned with.
    pub saved: SavedPlan,
    /// The unreported commands, and the commits.
    pub extras: Extras,
    /// The verdicts of rules, the grants of tasks, and the other annotations.
    pub annotations: Annotations,
}

impl PlanDocument {
    /// Reads a plan. The file is read once, so that all parts are from the same content.
    ///
    /// # Errors
    /// As for [`SavedPlan::read`].
    pub fn read(path: &Path) -> Result<PlanDocument> {
        let bytes = std::fs::read(path).map_err(|e| language::files::file_read_error(path, &e))?;
        let damaged = |error| damaged_plan_error(path, &error);
        Ok(PlanDocument {
            saved: SavedPlan::parse(path, &bytes)?,
            extras: serde_json::from_slice(&bytes).map_err(damaged)?,
            annotations: serde_json::from_slice(&bytes).map_err(damaged)?,
        })
    }

    /// Returns true if any part of the file was edited after it was written.
    pub fn is_edited(&self) -> bool {
        let parts = self.saved.digest.as_ref().and_then(|text| text.split_once(DIGEST_SEPARATOR));
        self.saved.is_edited()
            || parts.is_some_and(|(_, rest)| rest != rest_digest(&self.extras, &self.annotations))
    }
}

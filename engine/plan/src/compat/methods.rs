//! Methods under the names that released versions had. Do not use them here.

use crate::Plan;
use crate::record::Recorder;
use crate::saved::Saved;
use crate::{PlannedChange, PlannedField, Row};
use language::diagnostic::Diagnostic;

#[doc(hidden)]
impl PlannedChange {
    /// Alias for `uncertainty_note`.
    pub fn doubt(&self) -> Option<&'static str> {
        self.uncertainty_note()
    }

    /// Alias for `notable_fields`.
    pub fn telling(&self) -> impl Iterator<Item = &PlannedField> {
        self.notable_fields()
    }
}

#[doc(hidden)]
impl Row {
    /// Alias for `is_tolerated_failure`.
    pub fn is_forgiven(&self) -> bool {
        self.is_tolerated_failure()
    }

    /// Alias for `is_worth_showing`.
    pub fn says_anything(&self) -> bool {
        self.is_worth_showing()
    }
}

#[doc(hidden)]
impl Recorder {
    /// Alias for `conflict_warnings`.
    pub fn contests(&self) -> Vec<Diagnostic> {
        self.conflict_warnings()
    }
}

#[doc(hidden)]
impl Saved {
    /// Alias for `relocated_to_clone`.
    pub fn here(&self, current: &Plan) -> Plan {
        self.relocated_to_clone(current)
    }
}

//! Methods under the names that released versions had. Do not use them here.

use crate::compare::{Deviation, Guard, GuardedRun};
use crate::event::{Fingerprint, Status, TaskResult};
use crate::fingerprint::Fingerprinter;
use crate::record::Recorder;
use crate::saved::SavedPlan;
use crate::{Plan, PlannedChange, PlannedField, PlannedResult, PlannedTask, Totals};
use language::diagnostic::Diagnostic;
use protocol::change::Change;
use std::path::Path;

#[doc(hidden)]
impl PlannedChange {
    /// Alias for `origin_note`.
    pub fn mark(&self) -> Option<String> {
        self.origin_note()
    }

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
impl PlannedResult {
    /// Alias for `is_tolerated_failure`.
    pub fn is_forgiven(&self) -> bool {
        self.is_tolerated_failure()
    }

    /// Alias for `is_reportable`.
    pub fn says_anything(&self) -> bool {
        self.is_reportable()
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
impl SavedPlan {
    /// Alias for `to_json`.
    pub fn text(&self) -> String {
        self.to_json()
    }

    /// Alias for `write_fully_applied`.
    pub fn write_done(&self, path: &Path) -> language::diagnostic::Result<()> {
        self.write_fully_applied(path)
    }

    /// Alias for `is_fully_applied`.
    pub fn is_done(path: &Path) -> bool {
        Self::is_fully_applied(path)
    }

    /// Alias for `relocated_to_clone`.
    pub fn here(&self, current: &Plan) -> Plan {
        self.relocated_to_clone(current)
    }
}

#[doc(hidden)]
impl Guard {
    /// Alias for `attach_to`.
    pub fn watch(&self, run: &std::sync::Arc<impl GuardedRun>) {
        self.attach_to(run);
    }

    /// Alias for `deviations`.
    pub fn found(&self) -> Vec<Deviation> {
        self.deviations()
    }
}

#[doc(hidden)]
impl TaskResult {
    /// Alias for `without_changes`.
    pub fn plain(status: Status, message: Option<String>) -> TaskResult {
        Self::without_changes(status, message)
    }
}

#[doc(hidden)]
impl Fingerprinter {
    /// Alias for `with_clone_root`.
    #[must_use]
    pub fn in_clone(self, root: Option<String>) -> Fingerprinter {
        self.with_clone_root(root)
    }

    /// Alias for `fingerprint_changes`.
    pub fn seals(&self, changes: &[Change], hidden: bool) -> Vec<Vec<Fingerprint>> {
        self.fingerprint_changes(changes, hidden)
    }

    /// Alias for `fingerprint_secret`.
    pub fn secret(&self, bytes: Vec<u8>) -> String {
        self.fingerprint_secret(bytes)
    }
}

#[doc(hidden)]
impl Totals {
    /// Alias for `has_work`.
    pub fn any(&self) -> bool {
        self.has_work()
    }
}

#[doc(hidden)]
impl Plan {
    /// Alias for `host_results`.
    pub fn of_host<'a>(
        &'a self,
        host: &'a str,
    ) -> impl Iterator<Item = (&'a PlannedTask, &'a PlannedResult)> {
        self.host_results(host)
    }

    /// Alias for `host_results_by_play`.
    pub fn plays_of<'a>(
        &'a self,
        host: &'a str,
    ) -> impl Iterator<Item = (bool, Vec<(&'a PlannedTask, &'a PlannedResult)>)> {
        self.host_results_by_play(host)
    }
}

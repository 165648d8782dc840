//! An agent's response to a request. Journals also store `Status`, so it must remain readable.

use super::{Encoded, Resolution, Subject};
use crate::change::{Change, ResourcePattern};
use crate::outcome::Failure;
use crate::outcome::FailureCause;
use crate::value::Map;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The response to a [`Request`](super::Request).
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Response {
    /// The request ID.
    pub id: u64,
    /// The outcome.
    pub status: Status,
    /// Return values, with Ansible's names.
    pub returns: Map,
    /// What changed, or would change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<Change>,
    /// Warnings for the user.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// True if something that affects login access has changed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub affects_access: bool,
    /// True if the host will roll back the changes unless the timer is disarmed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_guarded: bool,
    /// The requested resources (`Request::targets`) that this task manages.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub matched_targets: Vec<ResourcePattern>,
    /// Set if the step had finished or started before its run was interrupted. `changes` then lists
    /// only what was done now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interrupted_state: Option<InterruptedStepState>,
    /// The answer to a [`LedgerQuery`](super::LedgerQuery). A query that has failed may have a partial answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answer: Option<Encoded>,
    /// Why no undo data was kept, although the request asked for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undo_failure: Option<String>,
    /// Why the handlers that the request notifies could not be stored as pending.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notification_failure: Option<String>,
    /// True if only the agent's memory has what the request has declared, so a reboot would lose it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unjournalled: bool,
    /// True if the response rests on changes that earlier tasks have only planned.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub uses_planned_state: bool,
    /// True if the sandbox has seen the task's command try to change the host.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_observed_write: bool,
    /// In a plan, the removals that the task declares, but whose targets are missing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub idle_removals: Vec<Change>,
    /// See `Planning::reports_present_changes`. `None` if the module fails on the host as it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub present_changes: Option<Vec<Change>>,
    /// See `Planning::reports_resolutions`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub resolutions: Vec<(Subject, Resolution)>,
}

/// In `Response::present_changes`, the kind of a change that stands for the result of a query.
pub const RESULT_KIND: &str = "result";

impl Response {
    /// Returns true if the request was not started, because the operator has to decide about it.
    pub fn needs_decision(&self) -> bool {
        matches!(&self.status, Status::Failed(failure) if failure.cause == Some(FailureCause::NeedsDecision))
    }

    /// Returns the answer to a ledger query.
    ///
    /// # Errors
    /// The ledger cannot be read, or a removal has failed.
    pub fn ledger_answer<T: DeserializeOwned>(&self) -> Result<T, String> {
        match (&self.status, &self.answer) {
            (Status::Failed(failure), _) => Err(failure.message.clone()),
            (Status::Unknown(why), _) => Err(why.clone()),
            (_, Some(answer)) => answer.decode(),
            (_, None) => Err("the agent did not answer a query about the ledger".to_owned()),
        }
    }
}

/// The outcome of a module run.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub enum Status {
    /// It succeeded.
    #[default]
    Done,
    /// It succeeded, and its own conditions meant that there was nothing to do.
    Skipped,
    /// It failed.
    Failed(Failure),
    /// The result is unknown until apply. The string describes what it depends on.
    Unknown(String),
    /// It was not started, because an earlier step failed.
    Refused,
}

/// The state of a journalled module request when its run was interrupted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct InterruptedStepState {
    /// True if it had finished; false if it had only started a change.
    pub finished: bool,
    /// True if it had changed something.
    pub changed: bool,
    /// True if the run continued although the step failed.
    pub is_failure_final: bool,
}

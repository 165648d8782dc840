//! The result of an action or module, before `changed_when` and `failed_when` are applied.

use language::diagnostic::{Diagnostic, Kind};
use plan::event::{Changed, Status};
use protocol::change::Change;
use protocol::outcome::FailureCause;
use protocol::value::{Map, Value};
use protocol::wire::{InterruptedStepState, Response, Status as WireStatus};
use std::sync::Arc;

/// The host that the facts in a result belong to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum FactOwner {
    /// The task's host.
    TaskHost,
    /// The host that the task is delegated to (`delegate_facts`).
    Delegate(String),
    /// No host, because the values are already set as variables.
    Nobody,
}

/// The result of an action or module, before `changed_when` and `failed_when`.
#[derive(Debug, Clone)]
pub(crate) struct ActionResult {
    pub(crate) status: Status,
    pub(crate) changed: Changed,
    pub(crate) returns: Map,
    pub(crate) changes: Vec<Change>,
    pub(crate) warnings: Vec<String>,
    pub(crate) message: Option<String>,
    pub(crate) hint: Option<String>,
    pub(crate) cause: Option<FailureCause>,
    pub(crate) fact_owner: FactOwner,
    /// The variables that `set_fact` assigns.
    pub(crate) assignments: Vec<(String, Value)>,
    pub(crate) delegate: Option<String>,
    pub(crate) is_task_error: bool,
    /// The error that caused a failure, if it has more detail than the message.
    pub(crate) problem: Option<Arc<Diagnostic>>,
    /// Set if the interrupted run that is being resumed had already completed the step.
    pub(crate) resumed_step: Option<InterruptedStepState>,
}

impl ActionResult {
    /// Success without a change.
    pub(crate) fn ok(returns: Map) -> ActionResult {
        ActionResult {
            status: Status::Ok,
            changed: Changed::No,
            returns,
            changes: Vec::new(),
            warnings: Vec::new(),
            message: None,
            hint: None,
            cause: None,
            fact_owner: FactOwner::TaskHost,
            assignments: Vec::new(),
            delegate: None,
            is_task_error: false,
            problem: None,
            resumed_step: None,
        }
    }

    /// A failure with this message.
    pub(crate) fn failed(message: impl Into<String>) -> ActionResult {
        ActionResult {
            status: Status::Failed,
            message: Some(message.into()),
            ..ActionResult::ok(Map::default())
        }
    }

    /// Returns a result that is known only after apply, with the reason as its message.
    pub(crate) fn unknown(reason: impl Into<String>) -> ActionResult {
        ActionResult {
            status: Status::Unknown,
            changed: Changed::Unknown,
            message: Some(reason.into()),
            ..ActionResult::ok(Map::default())
        }
    }

    /// Returns the result for an error in the task itself, which `failed_when` cannot override. An
    /// error of the kind `Unknown` gives an unknown result.
    pub(crate) fn task_error(error: &Diagnostic) -> ActionResult {
        if error.kind == Kind::Unknown {
            return ActionResult::unknown(error.summary.clone());
        }
        let message = format!("Task failed: {}", error_message(error));
        let (hint, problem) = (error.hints.first().cloned(), Some(Arc::new(error.clone())));
        let returns = Map::from_iter([("exception".into(), error.render(false).into())]);
        ActionResult {
            is_task_error: true,
            hint,
            problem,
            returns,
            ..ActionResult::failed(message)
        }
    }

    /// Adds Ansible's `timedout` and `msg` return values to the result of a task that was stopped
    /// by its `timeout`.
    pub(crate) fn timed_out(mut self, limit: std::time::Duration) -> ActionResult {
        let seconds = limit.as_secs();
        let timeout_message = format!("Timed out after {seconds} second(s).");
        let mut timeout_details = Map::default();
        timeout_details.insert("period".into(), Value::Int(seconds.cast_signed()));
        self.returns.insert("timedout".into(), timeout_details.into());
        self.returns.insert("msg".into(), timeout_message.as_str().into());
        let message = self.message.take().filter(|m| !m.is_empty()).unwrap_or(timeout_message);
        ActionResult { message: Some(message), ..self }
    }

    /// Returns the result for an unreachable host.
    pub(crate) fn unreachable(error: &Diagnostic) -> ActionResult {
        ActionResult {
            status: Status::Unreachable,
            message: Some(error_message(error)),
            ..ActionResult::task_error(error)
        }
    }
}

/// Returns an error's message for results: Ansible's wording if it has one, or else its summary and
/// notes.
fn error_message(error: &Diagnostic) -> String {
    match &error.ansible_message {
        Some(ansible_message) => ansible_message.clone(),
        None => {
            error.notes.iter().fold(error.summary.clone(), |text, note| format!("{text}\n{note}"))
        }
    }
}

/// Converts an agent's response to an action result. `delegate` names the host that the task was
/// delegated to.
pub(crate) fn result_from_response(response: Response, delegate: Option<String>) -> ActionResult {
    // With `--resume`, this is the result that the step had in the interrupted run.
    let resumed_step = response.interrupted_state;
    let changed = match response.changes.as_slice() {
        [] if !resumed_step.is_some_and(|earlier| earlier.changed) => Changed::No,
        [_, ..] if !response.changes.iter().any(Change::is_certain) => Changed::Unknown,
        _ => Changed::Yes,
    };
    let Response { changes, warnings, returns, .. } = response;
    let result = ActionResult {
        changed,
        changes,
        warnings,
        delegate,
        resumed_step,
        ..ActionResult::ok(returns)
    };
    match response.status {
        WireStatus::Done | WireStatus::Skipped => result,
        WireStatus::Failed(failure) => {
            let mut returns = result.returns;
            returns.extend(failure.returns);
            // Keep the module's own `msg`, which may use Ansible's wording because playbooks match
            // on it.
            returns.entry("msg".into()).or_insert_with(|| failure.message.as_str().into());
            let message = match returns.get("rc").and_then(Value::as_int) {
                Some(code) if failure.cause == Some(FailureCause::NonZeroExit) => {
                    format!("the command exited with code {code}")
                }
                _ => failure.message,
            };
            ActionResult {
                status: Status::Failed,
                message: Some(message),
                hint: failure.hint.map(Into::into),
                cause: failure.cause,
                returns,
                ..result
            }
        }
        WireStatus::Unknown(cause) => ActionResult {
            changes: result.changes,
            delegate: result.delegate,
            ..ActionResult::unknown(cause)
        },
        WireStatus::Refused => ActionResult::unknown("the host refused to start the task"),
    }
}

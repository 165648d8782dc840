//! Enforces the reviewed plan on each attempt of a task.

use super::{TaskContext, calls};
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::run::redaction::Redactor;
use crate::apply::run::review::{REFUSED_MESSAGE, Reviewer};
use crate::vars::HostScope;
use protocol::change::Change;
use std::sync::Arc;

/// State shared by every request that one attempt of a task sends, including requests from nested
/// actions and plugins.
#[derive(Clone)]
pub(crate) struct Attempt {
    /// What the attempt acts on: a path, a name or a command line.
    pub(crate) subject: String,
    /// Redacts the secrets in the task's arguments.
    redactor: Arc<Redactor>,
}

tokio::task_local! {
    static ATTEMPT: Attempt;
}

impl Attempt {
    /// Returns the attempt that the calling future belongs to, if the run enforces a plan.
    pub(crate) fn current() -> Option<Attempt> {
        ATTEMPT.try_with(Attempt::clone).ok()
    }
}

impl TaskContext<'_> {
    /// Runs one attempt of the task, which acts on `subject`, under the reviewed plan.
    pub(crate) async fn run_reviewed<T>(
        &self,
        subject: String,
        redactor: Arc<Redactor>,
        attempt: impl Future<Output = T>,
    ) -> T {
        ATTEMPT.scope(Attempt { subject, redactor }, attempt).await
    }

    /// Returns the reviewer of the task's changes, or `None` if they need no approval.
    pub(crate) fn reviewer(&self, scope: &HostScope) -> Option<Reviewer<'_>> {
        // The interrupted run has made the same calls, which `journal::build_step` verifies.
        if self.is_repeated_check {
            return None;
        }
        let mut reviewer = self.run.reviewer(&self.task_info, self.host)?;
        if let Some(attempt) = Attempt::current() {
            reviewer.redactors.push(attempt.redactor);
        }
        reviewer.call = calls::current();
        if reviewer.is_call_unrestricted() {
            return None;
        }
        reviewer.hidden = scope.hidden;
        reviewer.diff = self.evaluate_diff(scope);
        Some(reviewer)
    }

    /// Checks a change that the controller is about to make itself. Returns the task's result if
    /// the change is refused.
    pub(crate) async fn review_controller_change(
        &self,
        scope: &HostScope,
        change: &Change,
    ) -> Option<ActionResult> {
        let is_approved = self.reviewer(scope)?.approve(vec![change.clone()]).await;
        (!is_approved).then(|| ActionResult::failed(REFUSED_MESSAGE))
    }
}

//! Checks requests against the reviewed plan, approving or refusing changes before hosts make them.

use super::Run;
use super::progress::HostExit;
use super::redaction::Redactor;
use crate::apply::outcome::TaskOutcome;
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::outcome::disclosure::apply_diff_keyword;
use language::diagnostic::Diagnostic;
use plan::PlannedResult;
use plan::calls::{Call, Grant};
use plan::compare::{CallStatus, Guard, TaskReview};
use plan::event::{Changed, TaskInfo};
use plan::staleness::{describe_skipped_play, skipped_prerequisites};
use protocol::change::Change;
use protocol::model::task_permit::TaskPermit;
use protocol::wire::{Operation, Permission, Request};
use std::sync::Arc;
use std::time::Duration;

/// The message of a task whose change was refused.
pub(crate) const REFUSED_MESSAGE: &str = "refused: the change is not in the reviewed plan";

/// Checks the changes of one task on one host against the reviewed plan.
pub(crate) struct Reviewer<'a> {
    run: &'a Run,
    guard: &'a Guard,
    task: &'a TaskInfo,
    host: &'a str,
    /// True if `no_log` hides the task's changes.
    pub(crate) hidden: bool,
    /// The task's `diff` keyword.
    pub(crate) diff: Option<bool>,
    /// The host that the task is delegated to, if any.
    pub(crate) delegate: Option<String>,
    /// Redact changes in the same way as the plan did.
    pub(crate) redactors: Vec<Arc<Redactor>>,
    /// The call that makes the changes.
    pub(crate) call: Option<Call>,
}

impl Run {
    /// Returns the reviewer for a task on a host, or `None` if the run does not enforce a plan.
    pub(crate) fn reviewer<'a>(
        &'a self,
        task: &'a TaskInfo,
        host: &'a str,
    ) -> Option<Reviewer<'a>> {
        let guard = self.rules.reviewed_plan.get()?;
        Some(Reviewer {
            run: self,
            guard,
            task,
            host,
            hidden: false,
            diff: None,
            delegate: None,
            redactors: Vec::new(),
            call: None,
        })
    }

    /// Call this after a play. If stale hosts have left it with no host, ends the run, as if they had
    /// all failed in it.
    pub(crate) fn stop_if_play_was_skipped(&self, number: usize, name: &str, hosts: &[String]) {
        let Some(guard) = self.rules.reviewed_plan.get() else { return };
        let is_lost = |host: &str| self.progress.has_failed(host);
        let is_stale = |host: &String| self.progress.exit_reason(host) == Some(HostExit::Stale);
        if self.is_stopped() || !hosts.iter().any(is_stale) || !hosts.iter().all(|it| is_lost(it)) {
            return;
        }
        let path_prefix = format!("{number}/");
        let mut skipped_tasks =
            skipped_prerequisites(guard.saved_plan(), is_lost).flatten().flat_map(|it| &it.tasks);
        if skipped_tasks.any(|task| task.path.starts_with(&path_prefix)) {
            self.warn(Diagnostic::input(format!("the run stops: {}", describe_skipped_play(name))));
            self.stop_after_failures();
        }
    }

    /// Returns true if the host was stopped because it deviated from the reviewed plan, broke a
    /// rule or cannot safely continue.
    pub(crate) fn has_deviated(&self, host: &str) -> bool {
        self.rules.reviewed_plan.get().is_some_and(|guard| guard.has_stopped(host))
            || self.rules.has_refused(host)
            || self.is_halted(host)
            || self.resumed_run().is_some() && self.replayed_checks.has_failed(host)
    }
}

impl Reviewer<'_> {
    /// Returns what the plan permits the task to do.
    pub(crate) fn review(&self) -> Arc<TaskReview> {
        self.guard.task_review(self.task, self.host)
    }

    /// Returns false if the plan permits the task no change at all.
    pub(crate) fn may_permit_changes(&self) -> bool {
        self.guard.may_permit_changes(self.task, self.host)
    }

    /// Returns true if the task was planned for another machine or user.
    fn has_other_target(&self) -> bool {
        let call = self.call.as_ref().zip(self.run.options.fingerprinter.as_deref());
        call.is_some_and(|(call, fingerprinter)| {
            self.review().calls().has_other_target(call, fingerprinter)
        })
    }

    /// Compares the call with those that the plan has for the task.
    fn call_status(&self) -> CallStatus {
        if self.has_other_target() || self.guard.distrusts(self.host) {
            return CallStatus::Differs;
        }
        let review = self.review();
        let call = self.call.as_ref().filter(|_| review.calls().highest_grant().is_some());
        let Some((call, fingerprinter)) = call.zip(self.run.options.fingerprinter.as_deref())
        else {
            return CallStatus::NotRecorded;
        };
        match review.calls().grant(call, fingerprinter) {
            Some(grant) => CallStatus::Granted(grant),
            None if review.calls().is_binding() => CallStatus::Differs,
            None => CallStatus::NotRecorded,
        }
    }

    /// Returns true if the task is bound to other calls than this one.
    pub(crate) fn is_call_unreviewed(&self) -> bool {
        if self.review().calls().is_binding() || self.guard.distrusts(self.host) {
            self.call_status() == CallStatus::Differs
        } else {
            self.has_other_target()
        }
    }

    /// Returns true if the plan shows the call's arguments instead of changes, so that its changes
    /// need no approval.
    pub(crate) fn is_call_unrestricted(&self) -> bool {
        self.review().calls().highest_grant() == Some(Grant::Arguments)
            && self.call_status() == CallStatus::Granted(Grant::Arguments)
    }

    /// Returns true if the task may make these changes. Otherwise the host is stopped.
    pub(crate) async fn approve(&self, changes: Vec<Change>) -> bool {
        let (found, call) = (self.to_plan_row(changes), self.call_status());
        self.guard.approve_call(self.task, self.host, found, call).await
    }

    /// Stops the host, because somebody else has changed the resources of these changes. Returns them
    /// without secrets.
    pub(crate) fn reject_foreign_changes(&self, changes: Vec<Change>) -> PlannedResult {
        let found = self.to_plan_row(changes);
        self.guard.reject_foreign_changes(self.task, self.host, &found);
        found
    }

    /// Records that somebody else has changed what the task reads.
    pub(crate) fn report_foreign_result(&self) {
        self.guard.report_foreign_result(self.host);
    }

    /// Converts changes to the form in which a plan holds them: redacted, and with fingerprints.
    pub(crate) fn to_plan_row(&self, mut changes: Vec<Change>) -> PlannedResult {
        for redactor in &self.redactors {
            changes.iter_mut().for_each(|change| redactor.redact_change(change));
        }
        apply_diff_keyword(&mut changes, self.diff);
        let result = ActionResult {
            delegate: self.delegate.clone(),
            changed: Changed::Yes,
            changes,
            ..ActionResult::ok(protocol::value::Map::default())
        };
        let outcome = TaskOutcome { hidden: self.hidden, ..TaskOutcome::of(result, "") };
        let mut result = outcome.to_task_result(self.run.templates.vault(), Duration::ZERO, None);
        result.seals = self
            .run
            .options
            .fingerprinter
            .as_ref()
            .map(|fingerprinter| fingerprinter.fingerprint_changes(&outcome.changes, self.hidden))
            .unwrap_or_default();
        PlannedResult::of(&result)
    }

    /// Restricts a request to the reviewed changes. `loop_subject` is what the request acts on, if
    /// it is one item of a loop.
    pub(crate) fn restrict(&self, request: &mut Request, loop_subject: Option<&str>) {
        let review = self.review();
        let key =
            self.run.options.fingerprinter.as_ref().map_or("", |fingerprinter| fingerprinter.key());
        // An async job cannot ask the controller about the changes that an excerpt leaves out.
        let subject = loop_subject.filter(|_| !matches!(request.operation, Operation::StartJob(_)));
        // The agent cannot compare arguments, so it must ask about a call whose arguments differ.
        let permit = if self.is_call_unreviewed() {
            TaskPermit::default()
        } else {
            review.permit().excerpt(subject)
        };
        request.permission = Permission::Reviewed { key: key.to_owned(), permit };
    }

    /// Awaits the `response` to request `id`, and meanwhile approves or refuses the changes that
    /// its agent submits. `wait_for_start` must wait until the host's earlier tasks have finished,
    /// and return false if the task was rolled back.
    pub(crate) async fn await_with_review<T, F>(
        &self,
        id: u64,
        response: impl Future<Output = T>,
        wait_for_start: impl Fn() -> F,
    ) -> T
    where
        F: Future<Output = bool>,
    {
        let mut approver = self.run.remotes.register_approver(id);
        let decide = async {
            while let Some(request) = approver.requests.recv().await {
                let is_approved = wait_for_start().await && self.approve(request.changes).await;
                // If the connection has closed in the meantime, the response reports that.
                let _ = request.verdict.send(is_approved);
            }
            std::future::pending().await
        };
        tokio::select! {
            response = response => response,
            never = decide => never,
        }
    }
}

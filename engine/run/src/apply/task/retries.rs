//! Retries a task until it succeeds, with a timeout for each attempt, and evaluates `until`,
//! `changed_when` and `failed_when`.

mod last_result;

use crate::apply::action;
use crate::apply::context::TaskContext;
use crate::apply::context::duration::checked_duration;
use crate::apply::context::keywords::condition_list;
use crate::apply::outcome::TaskOutcome;
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::outcome::diff::diff;
use crate::apply::run::redaction::Redactor;
use crate::vars::HostScope;
use language::diagnostic::{Kind, Result};
use language::locks::lock;
use language::template::Condition;
use plan::event::{Event, Status};
use protocol::outcome::FailureCause;
use protocol::value::Value;
use std::time::{Duration, Instant};

/// How long a plan keeps retrying a read-only task. For example, a cluster may be electing a
/// leader, which an apply would also wait for.
const PLAN_RETRY_TIMEOUT: Duration = Duration::from_secs(10);

impl TaskContext<'_> {
    /// Runs the task once or, with `until` or `retries`, until it succeeds or the retries run out.
    /// If `until` is set, it defines success. A plan retries only briefly, and only tasks that
    /// change nothing.
    pub(crate) async fn run_with_retries(&self, scope: &HostScope) -> Result<TaskOutcome> {
        let retries = self.numeric_keyword(self.task.retries.as_ref(), "retries", scope);
        let retries = self.unset_if_unknown(retries)?;
        let max_attempts = match (&self.task.until, retries) {
            (None, None) => 1,
            (_, retries) => retries.unwrap_or(3.0).max(0.0) as i64 + 1,
        };
        let delay = self.numeric_keyword(self.task.delay.as_ref(), "delay", scope);
        let delay = self.unset_if_unknown(delay)?.unwrap_or(5.0).max(0.0);
        let (mut attempt, step_count, started_at) =
            (1, self.run.records.journal.finished_step_count(self.host), Instant::now());
        loop {
            // If loop items were pipelined, other items may have finished in the meantime.
            if attempt == 1 || scope.pending.is_none() {
                self.run.records.journal.discard_attempt(self.host, step_count);
            }
            let mut result = self.run_attempt(scope).await;
            let is_final = result.cause == Some(FailureCause::DeadService);
            if self.is_speculation_invalid(scope) {
                return self.apply_result_conditions(scope, result);
            }
            if result.status == Status::Failed && self.run.has_deviated(self.host) {
                // Neither `failed_when` nor a retry can override a refusal.
                return Ok(TaskOutcome::of(result, self.register_name()));
            }
            let (replayed, was_read_only) = (result.resumed_step, result.changes.is_empty());
            // The conditions below may use the number of attempts.
            if max_attempts > 1 && result.status != Status::Unknown {
                result.returns.insert("attempts".into(), Value::Int(attempt));
            }
            let mut outcome = self.apply_result_conditions(scope, result)?;
            let has_succeeded = match &self.task.until {
                Some(node) if max_attempts > 1 => {
                    let result_scope = self.scope_with_result(scope, &outcome);
                    match self
                        .evaluate_conditions(&condition_list(node), &result_scope)
                        .map_err(|error| {
                            error.with_ansible_context("An 'until' expression failed")
                        })?
                        .0
                    {
                        Condition::True => true,
                        Condition::False => false,
                        Condition::Unknown(_) => return Ok(outcome),
                    }
                }
                _ => outcome.status != Status::Failed,
            };
            // `stands` is true if the interrupted run continued although the step failed.
            if !has_succeeded
                && replayed.is_some_and(|earlier| earlier.finished && !earlier.is_failure_final)
            {
                // This result was replayed from the interrupted run, which had not finished
                // retrying. Continue with the next attempt.
                continue;
            }
            if has_succeeded || max_attempts == 1 || outcome.status == Status::Unreachable {
                return Ok(outcome);
            }
            // Waiting does not help if a change is pending, because a plan does not make it.
            let may_retry_help = || {
                was_read_only
                    && attempt < max_attempts
                    && started_at.elapsed() < PLAN_RETRY_TIMEOUT
                    && self.run.progress.has_no_known_changes()
            };
            if self.is_observed(&outcome) {
                // The apply repeats the command until something else changes its result.
                (outcome.status, outcome.message, outcome.problem) = (Status::Ok, None, None);
                outcome.value = Value::unknown(self.register_name());
                return Ok(outcome);
            }
            if !self.run.mode.is_apply() && !may_retry_help() {
                // The apply either gets another result or fails.
                if self.run.mode.is_plan() && outcome.status == Status::Ok {
                    outcome.value = Value::unknown(self.register_name());
                }
                return Ok(outcome);
            }
            if attempt >= max_attempts || is_final || self.run.has_lost_machine() {
                // As in Ansible, the first attempt does not count as a retry.
                outcome.set_result_entry("attempts", Value::Int(attempt - 1));
                outcome.set_result_entry("failed", Value::Bool(true));
                // `failed_when` takes precedence.
                if outcome.status != Status::Failed && self.task.failed_when.is_none() {
                    outcome.status = Status::Failed;
                    outcome.message.get_or_insert_with(|| {
                        format!("gave up after {max_attempts} tries: the `until` condition was never true")
                    });
                }
                // Ansible's output format prints the whole result anyway.
                if outcome.status == Status::Failed
                    && !outcome.is_task_error
                    && !self.run.options.uses_ansible_behaviour
                {
                    outcome.last_result = self.describe_last_result(&outcome);
                }
                return Ok(outcome);
            }
            let left = max_attempts - attempt;
            self.run.observer.observe(&Event::Retry {
                task: self.task_info.clone(),
                host: self.host.to_string(),
                left,
            });
            let pause = checked_duration("delay", delay)?;
            tokio::time::sleep(if self.run.mode.is_apply() {
                pause
            } else {
                pause.min(PLAN_RETRY_TIMEOUT / 10)
            })
            .await;
            attempt += 1;
        }
    }

    fn describe_last_result(&self, outcome: &TaskOutcome) -> Option<String> {
        let redactor = Redactor::of(lock(&self.scope.secrets).iter(), self.run.templates.vault());
        let message = outcome.message.as_deref().unwrap_or_default();
        let lines = last_result::describe(outcome.value.as_map()?, message, &redactor);
        (!lines.is_empty()).then(|| format!("last result:\n{lines}"))
    }

    /// Runs the task's action once under its `timeout`. Errors become results.
    async fn run_attempt(&self, scope: &HostScope) -> ActionResult {
        let limit = match self.timeout(scope) {
            Ok(limit) => limit,
            Err(error) => return ActionResult::task_error(&error),
        };
        let started = Instant::now();
        let result = match limit {
            // The agent enforces the timeout on the host. This one limits waiting on the
            // controller.
            Some(limit) => {
                Box::pin(tokio::time::timeout(
                    limit + Duration::from_secs(15),
                    action::run_action(self, scope),
                ))
                .await
            }
            // A task that is skipped, or only waits for its turn, then holds much less memory.
            None => Ok(Box::pin(action::run_action(self, scope)).await),
        };
        match (result, limit) {
            (Ok(Ok(result)), Some(limit))
                if result.status == Status::Failed && started.elapsed() >= limit =>
            {
                result.timed_out(limit)
            }
            (Ok(result), _) => self.build_task_result(result),
            (Err(_), limit) => ActionResult::failed("").timed_out(limit.unwrap_or_default()),
        }
    }

    /// Adds `diff` to an action's result if requested, or converts its error to an unreachable,
    /// failed or unknown result.
    fn build_task_result(&self, attempt_result: Result<ActionResult>) -> ActionResult {
        match attempt_result {
            Ok(result) => self.with_diff(result),
            Err(error) if error.kind == Kind::Unreachable => ActionResult::unreachable(&error),
            Err(error) => ActionResult::task_error(&error),
        }
    }

    /// Adds `diff` to the result if `--diff` or the `diff` keyword is set.
    fn with_diff(&self, mut result: ActionResult) -> ActionResult {
        let wants_diff = self.wants_diff();
        // A module may return this only for `--diff`.
        let module_diff = result.returns.shift_remove(&Value::str("_diff"));
        if !wants_diff || result.status == Status::Unknown || result.returns.contains_key("diff") {
            return result;
        }
        let module = playbook::short_name(&self.task.action.module);
        let computed_diff = || (!result.changes.is_empty()).then(|| diff(module, &result.changes));
        if let Some(diff) = module_diff.or_else(computed_diff) {
            result.returns.insert("diff".into(), diff);
        }
        result
    }
}

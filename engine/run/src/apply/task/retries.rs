//! Retries a task until it succeeds, with a timeout for each attempt, and evaluates `until`,
//! `changed_when` and `failed_when`.

use crate::apply::action;
use crate::apply::context::TaskContext;
use crate::apply::context::keywords::{condition_source, conditions_of};
use crate::apply::outcome::TaskOutcome;
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::outcome::diff::diff;
use crate::vars::HostScope;
use language::diagnostic::{Kind, Result};
use language::template::Condition;
use plan::event::{Changed, Event, Status};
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
        let retries = self.number(self.task.retries.as_ref(), "retries", scope)?;
        let tries = match (&self.task.until, retries) {
            (None, None) => 1,
            (_, retries) => retries.unwrap_or(3.0).max(0.0) as i64 + 1,
        };
        let delay = self.number(self.task.delay.as_ref(), "delay", scope)?.unwrap_or(5.0).max(0.0);
        let (mut attempt, taken, started_at) =
            (1, self.run.records.journal.taken(self.host), Instant::now());
        loop {
            // If loop items were pipelined, other items may have finished in the meantime.
            if attempt == 1 || scope.pending.is_none() {
                self.run.records.journal.discard_attempt(self.host, taken);
            }
            let mut performed = self.attempt(scope).await;
            if self.is_speculation_invalid(scope) {
                return self.apply_result_conditions(scope, performed);
            }
            if performed.status == Status::Failed && self.run.has_deviated(self.host) {
                // Neither `failed_when` nor a retry can override a refusal.
                return Ok(TaskOutcome::of(performed, self.register_name()));
            }
            let (before, was_read_only) = (performed.earlier, performed.changes.is_empty());
            // The conditions below may use the number of attempts.
            if tries > 1 && performed.status != Status::Unknown {
                performed.returns.insert("attempts".into(), Value::Int(attempt));
            }
            let mut outcome = self.apply_result_conditions(scope, performed)?;
            let is_expected = match &self.task.until {
                Some(node) if tries > 1 => {
                    let seen = self.scope_with_result(scope, &outcome);
                    match self
                        .evaluate_conditions(&conditions_of(node), &seen)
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
            if !is_expected && before.is_some_and(|earlier| earlier.finished && !earlier.stands) {
                // This result was replayed from the interrupted run, which had not finished
                // retrying. Continue with the next attempt.
                continue;
            }
            if is_expected || tries == 1 || outcome.status == Status::Unreachable {
                return Ok(outcome);
            }
            // Waiting does not help if a change is pending, because a plan does not make it.
            let may_help = || {
                was_read_only
                    && attempt < tries
                    && started_at.elapsed() < PLAN_RETRY_TIMEOUT
                    && self.run.progress.is_untouched()
            };
            if !self.run.live && !may_help() {
                return Ok(outcome);
            }
            if attempt >= tries {
                // As in Ansible, the first attempt does not count as a retry.
                outcome.set_value("attempts", Value::Int(tries - 1));
                outcome.set_value("failed", Value::Bool(true));
                // `failed_when` takes precedence.
                if outcome.status != Status::Failed && self.task.failed_when.is_none() {
                    outcome.status = Status::Failed;
                    outcome.message.get_or_insert_with(|| {
                        format!("gave up after {tries} tries: the `until` condition was never true")
                    });
                }
                return Ok(outcome);
            }
            let left = tries - attempt;
            self.run.observer.observe(&Event::Retry {
                task: self.name.clone(),
                host: self.host.to_string(),
                left,
            });
            let pause = Duration::from_secs_f64(delay);
            tokio::time::sleep(if self.run.live {
                pause
            } else {
                pause.min(PLAN_RETRY_TIMEOUT / 10)
            })
            .await;
            attempt += 1;
        }
    }

    /// Runs the task's action once under its `timeout`. Errors become results.
    async fn attempt(&self, scope: &HostScope) -> ActionResult {
        let limit = match self.time_limit(scope) {
            Ok(limit) => limit,
            Err(error) => return ActionResult::task_error(&error),
        };
        let started = Instant::now();
        let done = match limit {
            // The agent enforces the timeout on the host. This one limits waiting on the
            // controller.
            Some(limit) => {
                Box::pin(tokio::time::timeout(
                    limit + Duration::from_secs(15),
                    action::perform(self, scope),
                ))
                .await
            }
            None => Ok(action::perform(self, scope).await),
        };
        match (done, limit) {
            (Ok(Ok(done)), Some(limit))
                if done.status == Status::Failed && started.elapsed() >= limit =>
            {
                done.timed_out(limit)
            }
            (Ok(done), _) => self.result_of(done),
            (Err(_), limit) => ActionResult::failed("").timed_out(limit.unwrap_or_default()),
        }
    }

    /// Adds `diff` to an action's result if requested, or converts its error to an unreachable,
    /// failed or unknown result.
    fn result_of(&self, done: Result<ActionResult>) -> ActionResult {
        match done {
            Ok(performed) => self.with_diff(performed),
            Err(error) if error.kind == Kind::Unreachable => ActionResult::unreachable(&error),
            Err(error) => ActionResult::task_error(&error),
        }
    }

    /// Adds `diff` to the result if `--diff` or the `diff` keyword is set.
    fn with_diff(&self, mut performed: ActionResult) -> ActionResult {
        let asked = match self.inherited.nearest("diff") {
            Some(_) => self.flag("diff").unwrap_or(false),
            None => self.run.fleet.options.diff,
        };
        // A module may return this only for `--diff`.
        let own = performed.returns.shift_remove(&Value::str("_diff"));
        if !asked || performed.status == Status::Unknown || performed.returns.contains_key("diff") {
            return performed;
        }
        let module = playbook::short_name(&self.task.action.module);
        let changed = || (!performed.changes.is_empty()).then(|| diff(module, &performed.changes));
        if let Some(diff) = own.or_else(changed) {
            performed.returns.insert("diff".into(), diff);
        }
        performed
    }

    /// Applies `changed_when` and `failed_when`.
    pub(super) fn apply_result_conditions(
        &self,
        scope: &HostScope,
        performed: ActionResult,
    ) -> Result<TaskOutcome> {
        let mut outcome = TaskOutcome::of(performed, self.register_name());
        if matches!(outcome.status, Status::Unreachable | Status::Skipped) || outcome.broken {
            return Ok(outcome);
        }
        if let Some(node) = &self.task.changed_when {
            match self
                .evaluate_conditions(&conditions_of(node), &self.scope_with_result(scope, &outcome))
            {
                Ok((verdict, _)) => outcome.apply_changed_when(match verdict {
                    Condition::True => Changed::Yes,
                    Condition::False => Changed::No,
                    Condition::Unknown(_) => Changed::Unknown,
                }),
                Err(error) => outcome.fail_condition("changed_when", &error),
            }
        }
        if let Some(node) = &self.task.failed_when {
            match self
                .evaluate_conditions(&conditions_of(node), &self.scope_with_result(scope, &outcome))
            {
                Ok((verdict, _)) => {
                    outcome.set_failed(verdict == Condition::True, &condition_source(node))
                }
                Err(error) => outcome.fail_condition("failed_when", &error),
            }
        }
        Ok(outcome)
    }
}

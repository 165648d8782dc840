//! Repeats the health checks that the restored run has stored on a host.

use super::HostUndo;
use crate::apply::module::wave_checks::OUTSIDE_NAMES;
use crate::apply::outcome::TaskOutcome;
use crate::apply::outcome::action_result::result_from_response;
use crate::apply::run::Run;
use crate::apply::run::records::queries::Login;
use crate::apply::task::own_tasks::{recorded_task_info, report_result};
use crate::apply::task::statistics;
use host::ledger::undo::{CheckAction, CheckQuery, WaveCheck};
use language::diagnostic::{Diagnostic, Result};
use language::locks::read;
use language::source::SourceLocation;
use language::template::{Condition, FixedScope, Scope};
use language::yaml::{Data, Node};
use plan::event::{Event, Status, TaskResult};
use protocol::value::{Map, Value};
use protocol::wire::{Mode, Permission, Request};
use std::sync::Arc;
use std::time::{Duration, Instant};

const INTERRUPT_POLL_INTERVAL: Duration = Duration::from_millis(100);
const CONTROLLER_NAMES: [&str; 2] = ["localhost", "127.0.0.1"];

/// Waits, unless the run is interrupted.
pub(super) async fn wait(run: &Run, duration: Duration) {
    let started = Instant::now();
    while started.elapsed() < duration && !run.is_stopped() {
        tokio::time::sleep(INTERRUPT_POLL_INTERVAL.min(duration)).await;
    }
}

fn failure(message: String) -> Box<Diagnostic> {
    Box::new(Diagnostic::input(message))
}

/// Returns the first condition that is false. The conditions come from a host, so they must not reach lookups.
fn first_false<'c>(
    run: &Run,
    conditions: &'c [String],
    variables: &Map,
) -> Result<Option<&'c str>> {
    let place = SourceLocation::synthetic("undo data");
    let scope: Arc<dyn Scope> = Arc::new(FixedScope(Arc::new(variables.clone())));
    for text in conditions {
        let references = run.templates.variables_read(text, &place, true)?;
        if references.read.iter().any(|(name, ..)| OUTSIDE_NAMES.contains(&name.as_str())) {
            return Err(failure(format!("the stored condition `{text}` is not allowed")));
        }
        let node = Node::new(place.clone(), Data::Str(text.as_str().into()));
        if run.templates.evaluate_condition(&node, &scope)? != Condition::True {
            return Ok(Some(text));
        }
    }
    Ok(None)
}

impl HostUndo<'_> {
    /// Repeats the checks after the host's wave, and fails the host if one does not pass.
    pub(super) async fn repeat_checks(&mut self) {
        let (run, host) = (self.run, &self.history.host);
        let mut results = Map::default();
        for check in self.checks.repeatable.clone() {
            if !run.mode.is_apply() || self.has_stopped_early() || run.is_stopped() {
                return;
            }
            let text = format!("repeating the check `{}`", check.name);
            run.observer.observe(&Event::Message { host: host.clone(), text });
            let Err(error) = self.repeat(&check, &mut results).await else { continue };
            let task = recorded_task_info(&check.name, "undo", "undo", &check.name, false);
            let result = TaskResult {
                hint: Some(
                    "the earlier state does not work here; apply a version that does".into(),
                ),
                ..TaskResult::without_changes(Status::Failed, Some(error.summary))
            };
            statistics::count_result(run, host, &task.module, &result);
            report_result(run, task, host, result);
            self.has_failed = true;
        }
    }

    /// Runs one check. `results` has the variables that the earlier ones have registered.
    async fn repeat(&self, check: &WaveCheck, results: &mut Map) -> Result<()> {
        let stored = check.variables.iter();
        let mut variables: Map =
            stored.map(|(name, json)| (Value::str(name), Value::from_json(json))).collect();
        variables.extend(results.clone());
        match &check.action {
            CheckAction::Pause(milliseconds) => {
                wait(self.run, Duration::from_millis(*milliseconds)).await;
            }
            CheckAction::Assert(all) => {
                if let Some(condition) = first_false(self.run, all, &variables)? {
                    return Err(failure(format!("`{condition}` does not hold")));
                }
            }
            CheckAction::FailIf(all) => {
                if first_false(self.run, all, &variables)?.is_none() {
                    return Err(failure(format!("`{}` holds", all.join(" and "))));
                }
            }
            CheckAction::Query(query) => {
                let result = self.repeat_query(query, variables).await?;
                results.extend(query.register.as_deref().map(|name| (Value::str(name), result)));
            }
        }
        Ok(())
    }

    /// Calls a check's module until it succeeds, and returns its result.
    async fn repeat_query(&self, query: &CheckQuery, mut variables: Map) -> Result<Value> {
        let (run, (connection, user)) = (self.run, self.login_for(query)?);
        let args = query.args.iter();
        let args: Map =
            args.map(|(name, json)| (Value::str(name), Value::from_json(json))).collect();
        let mut retries_left = query.retries;
        loop {
            let (id, module) = (run.new_request_id(), &query.module);
            let request = Request {
                needs_no_lock: query.delegate.is_some(),
                ..Request::for_module(id, module, args.clone(), Mode::Apply, Permission::ReadOnly)
            };
            let response = run.remotes.run_request(&connection, user.as_ref(), request).await?;
            let outcome = TaskOutcome::of(result_from_response(response, None), module);
            variables
                .extend(query.register.as_deref().map(|it| (it.into(), outcome.value.clone())));
            let mut problem = if query.failed_when.is_empty() {
                (outcome.status != Status::Ok).then(|| outcome.message.unwrap_or_default())
            } else {
                let has_failed = first_false(run, &query.failed_when, &variables)?.is_none();
                has_failed.then(|| format!("`{}` holds", query.failed_when.join(" and ")))
            };
            let unmet = first_false(run, &query.until, &variables)?;
            let is_final = unmet.is_none() && !query.until.is_empty();
            // As in an apply, `failed_when` takes precedence over `until`.
            if problem.is_none() && query.failed_when.is_empty() {
                problem = unmet.map(|condition| format!("`{condition}` does not hold"));
            }
            if is_final
                || problem.is_none() && unmet.is_none()
                || retries_left == 0
                || run.is_stopped()
            {
                return problem
                    .filter(|_| !query.ignores_errors)
                    .map_or(Ok(outcome.value), |it| Err(failure(it)));
            }
            retries_left -= 1;
            wait(run, Duration::from_millis(query.delay_ms)).await;
        }
    }

    fn login_for(&self, query: &CheckQuery) -> Result<Login> {
        let Some(delegate) = query.delegate.as_deref() else {
            // Root is last. Any other user may have been removed by the undo.
            let login = self.history.logins().pop().cloned();
            return login.ok_or_else(|| failure("the host has no records".into()));
        };
        let is_listed = read(&self.run.fleet.inventory).hosts.contains_key(delegate);
        if !is_listed && !CONTROLLER_NAMES.contains(&delegate) {
            return Err(failure(format!("its delegate {delegate} is not in the inventory")));
        }
        Ok((self.run.connection_and_user(delegate)?.0, None))
    }
}

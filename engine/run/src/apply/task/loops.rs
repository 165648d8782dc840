//! Runs a task for each item of its loop, and combines the results.

use super::expected_answers;
use crate::apply::context::TaskContext;
use crate::apply::loop_items::{LoopControl, LoopItems};
use crate::apply::outcome::TaskOutcome;
use crate::apply::outcome::action_result::FactOwner;
use crate::apply::outcome::output_limit::limit_loop_output;
use crate::vars::{ExpectedEffects, HostScope};
use futures::stream;
use futures::stream::StreamExt;
use language::diagnostic::{Kind, Result};
use language::locks::lock;
use language::template::Condition;
use language::yaml::Node;
use plan::event::{Changed, Event, Status};
use playbook::Loop;
use protocol::value::{Map, Value};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// The maximum number of loop items in flight on a host.
const MAX_ITEMS_IN_FLIGHT: usize = 32;

impl TaskContext<'_> {
    /// Runs the task once, or for each item of its loop.
    pub(crate) async fn run_loop(&self) -> TaskOutcome {
        let Some(task_loop) = &self.task.looped else { return self.run_single(&self.scope).await };
        match Box::pin(self.run_items(task_loop)).await {
            Ok(outcome) => outcome,
            Err(error) => {
                // As in Ansible, a false condition suppresses only undefined-variable errors in the
                // loop expression.
                if error.kind == Kind::Undefined
                    && let Ok((Condition::False, condition)) =
                        self.evaluate_conditions(&self.inherited.when, &self.scope)
                {
                    return self.skipped_by_condition(condition);
                }
                TaskOutcome { hidden: self.loop_no_log(), ..TaskOutcome::task_error(&error) }
            }
        }
    }

    /// Runs the task for each item of its loop, pipelined where that is safe, reports each item,
    /// and returns the combined outcome.
    async fn run_items(&self, task_loop: &Loop) -> Result<TaskOutcome> {
        let items =
            match self.loop_items(task_loop).or_else(|error| self.defer_loop_error(error))? {
                LoopItems::Known(items) => items,
                LoopItems::Unknown(cause) => {
                    let scope = self.scope_with_unknown_item(&cause);
                    if let Ok((Condition::False, condition)) =
                        self.evaluate_conditions(&self.inherited.when, &scope)
                    {
                        return Ok(self.skipped_by_condition(condition));
                    }
                    if let Some(outcome) = self.skip_loop_as_expected(task_loop, &scope) {
                        return Ok(outcome);
                    }
                    let outcome = self
                        .plan_possible_run(
                            &scope,
                            self.wait_for_unknown("runs for items that depend on", &cause),
                            true,
                        )
                        .await;
                    return Ok(TaskOutcome {
                        hidden: scope.hidden,
                        ..self.suppress_uncertain_changes(outcome)
                    });
                }
            };
        let control = match self.read_loop_control() {
            Ok(control) => control,
            Err(error) => {
                // The task has not started, so Ansible reports the error without a prefix.
                let mut outcome =
                    TaskOutcome { hidden: self.loop_no_log(), ..TaskOutcome::task_error(&error) };
                outcome.set_result_entry("msg", error.ansible_message().into());
                return Ok(outcome);
            }
        };
        self.items_to_send.store(items.len(), Ordering::Relaxed);
        let max_in_flight = if self.may_send_ahead(&control) { MAX_ITEMS_IN_FLIGHT } else { 1 };
        let (earlier_effects, previous_result) =
            (Arc::new(self.effects_between_items()), Mutex::default());
        // Items are prepared lazily and sent one after another, so that the host receives them in
        // order.
        let mut running = stream::iter(0..items.len())
            .map(|number| {
                self.run_item(&control, &items, number, &earlier_effects, &previous_result)
            })
            .buffered(max_in_flight);
        let (mut outcomes, mut output_bytes) = (Vec::new(), 0);
        // As in ansible-core 2.21 and later, if one item ignores failures, the failures of all
        // items are ignored.
        let mut failure_ignored = false;
        let mut step_count = self.run.records.journal.finished_step_count(self.host);
        while let Some((mut scope, mut outcome, elapsed)) = running.next().await {
            let item = &items[outcomes.len()];
            if !self.start().await {
                break;
            }
            let is_invalid = scope.pending.as_ref().is_some_and(|pending| !pending.is_valid());
            scope = scope.with_pending(None);
            if is_invalid {
                // All earlier items have now finished, and no later one has started.
                self.run.records.journal.discard_steps_after(self.host, step_count);
                scope = self.with_previous_result(scope, &previous_result);
                outcome = self.run_single(&scope).await;
            }
            step_count = self.run.records.journal.finished_step_count(self.host);
            limit_loop_output(&mut outcome, &mut output_bytes, self.task.register.is_some());
            outcome.set_item(item);
            outcome.set_result_entry("ansible_loop_var", Value::str(&control.variable));
            if control.variable != "item" {
                outcome.set_result_entry(&control.variable, item.clone());
            }
            // The next item may need this item's facts.
            super::store_facts(self.run, self.host, &outcome);
            let should_break = self.should_break(&control, &scope, &mut outcome);
            match outcome.status {
                Status::Skipped => {}
                Status::Unreachable => {
                    outcome.ignored =
                        self.bool_keyword_in(&scope, "ignore_unreachable").unwrap_or(false)
                }
                Status::Failed => {
                    outcome.ignored = self.bool_keyword_in(&scope, "ignore_errors").unwrap_or(false)
                }
                _ => {
                    failure_ignored |=
                        self.bool_keyword_in(&scope, "ignore_errors").unwrap_or(false)
                }
            }
            if self.may_notify() && matches!(outcome.status, Status::Ok | Status::Unknown) {
                match self.notified_handlers(&self.scope_with_result(&scope, &outcome)) {
                    Ok(names) => outcome.notified_handlers = Some(names),
                    Err(error) => outcome.fail_with_evaluation_error("notify", &error),
                }
            }
            let label =
                match self.item_label(&control, item, &self.scope_with_result(&scope, &outcome)) {
                    Ok(label) => Some(label),
                    // The label may refer to results that a skipped item does not have.
                    Err(error) if outcome.status == Status::Skipped => {
                        outcome.warn(format!(
                            "Failed to template loop_control label: {}",
                            error.ansible_message()
                        ));
                        None
                    }
                    Err(error) => {
                        outcome.fail_with_label_error(&error);
                        outcome.ignored =
                            self.bool_keyword_in(&scope, "ignore_errors").unwrap_or(false);
                        None
                    }
                };
            failure_ignored |= outcome.ignored && outcome.status == Status::Failed;
            let result = Arc::new(outcome.to_task_result(
                self.run.templates.vault(),
                elapsed,
                Some(label.unwrap_or_else(|| "None".into())),
            ));
            let reported_label = outcome.last_result.as_ref().and_then(|_| result.item.clone());
            if !self.is_repeated_check {
                self.run.observer.observe(&Event::ItemDone {
                    task: self.task_info.clone(),
                    host: self.host.to_string(),
                    result,
                });
            }
            // With `ignore_unreachable`, a later item may still cause it to be ignored.
            let unreachable = outcome.status == Status::Unreachable
                && self.inherited.innermost_keyword("ignore_unreachable").is_none();
            outcome.redact_if_hidden();
            outcome.last_result = outcome.last_result.take().map(|text| {
                format!("item {}, {text}", reported_label.as_deref().unwrap_or_default())
            });
            self.finish_item(&scope, &outcome);
            *lock(&previous_result) = self.task.register.is_some().then_some(outcome.value.clone());
            outcomes.push(outcome);
            if unreachable || should_break || self.run.has_deviated(self.host) {
                break;
            }
        }
        let skipped = items
            .iter()
            .zip(&outcomes)
            .filter(|(_, outcome)| outcome.status == Status::Skipped)
            .map(|(item, _)| item);
        let skipped: Vec<&Value> = skipped.collect();
        if outcomes.len() < items.len() && self.start().await
            || self.filters_registered_result(task_loop)
        {
            self.record_unevaluated();
        } else {
            self.record_skipped_items(&skipped);
        }
        Ok(combine_items(outcomes, failure_ignored))
    }

    /// Returns true if the loop ends after this item. A `break_when` that cannot be evaluated fails
    /// the item, and ends the loop too.
    fn should_break(
        &self,
        control: &LoopControl,
        scope: &HostScope,
        outcome: &mut TaskOutcome,
    ) -> bool {
        if control.break_when.is_empty() {
            return false;
        }
        match self.evaluate_conditions(&control.break_when, &self.scope_with_result(scope, outcome))
        {
            Ok((condition_result, _)) => {
                outcome.set_result_entry(
                    "break_when_result",
                    Value::Bool(condition_result == Condition::True),
                );
                condition_result == Condition::True
            }
            Err(error) => {
                outcome.fail_with_condition_error("break_when", &error);
                true
            }
        }
    }

    /// Runs the task for one item. Returns the scope used, the outcome and the duration.
    async fn run_item(
        &self,
        control: &LoopControl,
        items: &[Value],
        number: usize,
        earlier_effects: &Arc<ExpectedEffects>,
        previous_result: &Mutex<Option<Value>>,
    ) -> (HostScope, TaskOutcome, Duration) {
        if number > 0 && !control.pause.is_zero() && self.run.mode.is_apply() {
            tokio::time::sleep(control.pause).await;
        }
        let started = Instant::now();
        let mut scope = self.scope.with_locals(control.loop_variables(items, number));
        scope = match number > 0 && self.may_speculate {
            true => scope.with_pending_step(earlier_effects.clone()),
            false => self.with_previous_result(scope, previous_result),
        };
        // `run_items` runs the item once the earlier ones have finished.
        if self.items_run_sequentially.load(Ordering::Relaxed)
            && let Some(pending) = &scope.pending
        {
            pending.invalidate();
            return (scope, TaskOutcome::skipped(None), Duration::ZERO);
        }
        let outcome = self.run_single(&scope).await;
        let was_sent = scope.pending.as_ref().is_some_and(|pending| pending.was_sent());
        if outcome.status == Status::Skipped && !was_sent && self.may_send(&scope) {
            self.record_item_sent(self.may_release_next());
        }
        let elapsed = started.elapsed();
        // Await here, where later items still make progress, because the task starts only after
        // their probes have been answered.
        self.start().await;
        (scope, outcome, elapsed)
    }

    /// Adds the previous item's result to the scope, under the task's `register` name.
    fn with_previous_result(
        &self,
        scope: HostScope,
        previous_result: &Mutex<Option<Value>>,
    ) -> HostScope {
        match (&self.task.register, lock(previous_result).clone()) {
            (Some(name), Some(result)) => {
                scope.with_locals([(Value::str(name), result)].into_iter().collect())
            }
            _ => scope,
        }
    }

    /// Returns true if an item may be sent before the previous one has finished.
    fn may_send_ahead(&self, control: &LoopControl) -> bool {
        let is_builtin = modules::registry::find(&self.task.action.module).is_some()
            || self.task.action.module.ends_with("template");
        self.may_speculate && is_builtin && control.pause.is_zero() && control.break_when.is_empty()
    }
}

/// Returns the delegate of a loop's items, unless they have different ones.
pub(super) fn common_delegate(outcomes: &[TaskOutcome]) -> Option<String> {
    let mut delegates =
        outcomes.iter().filter(|o| o.status != Status::Skipped).map(|o| &o.delegate);
    let first = delegates.next()?;
    first.clone().filter(|_| delegates.all(|other| other == first))
}

/// Combines the outcomes of all items into the task's outcome. `failure_ignored` is true if
/// `ignore_errors` was true for any item, which ignores all failures.
pub(super) fn combine_items(outcomes: Vec<TaskOutcome>, failure_ignored: bool) -> TaskOutcome {
    let any_has_status = |status: Status| outcomes.iter().any(|o| o.status == status);
    let ignored = match any_has_status(Status::Unreachable) {
        true => outcomes.iter().any(|o| o.status == Status::Unreachable && o.ignored),
        false => failure_ignored && any_has_status(Status::Failed),
    };
    let all_skipped = outcomes.iter().all(|o| o.status == Status::Skipped);
    let changing = || outcomes.iter().filter(|o| o.changed != Changed::No || !o.changes.is_empty());
    let has_only_certain_changes =
        changing().next().is_some() && changing().all(|o| o.status != Status::Unknown);
    let status = if any_has_status(Status::Unreachable) {
        Status::Unreachable
    } else if any_has_status(Status::Failed) {
        Status::Failed
    } else if all_skipped {
        Status::Skipped
    } else if any_has_status(Status::Unknown) && !has_only_certain_changes {
        Status::Unknown
    } else {
        Status::Ok
    };
    let changed = match () {
        () if outcomes.iter().any(|o| o.changed == Changed::Yes) => Changed::Yes,
        () if outcomes.iter().any(|o| o.changed == Changed::Unknown) => Changed::Unknown,
        () => Changed::No,
    };
    let mut value = Map::default();
    value.insert("results".into(), Value::list(outcomes.iter().map(|o| o.value.clone())));
    let warnings: Vec<Value> = outcomes
        .iter()
        .filter(|o| !o.hidden)
        .filter_map(|o| o.value.get("warnings")?.as_list())
        .flatten()
        .cloned()
        .collect();
    if !warnings.is_empty() {
        value.insert("warnings".into(), warnings.into());
    }
    value.insert(
        "changed".into(),
        match changed {
            Changed::Unknown => Value::unknown("changed"),
            changed => Value::Bool(changed == Changed::Yes),
        },
    );
    let may_fail = status != Status::Failed
        && outcomes.iter().any(|o| matches!(o.value.get("failed"), Some(Value::Unknown(_))));
    value.insert(
        "failed".into(),
        if may_fail { Value::unknown("failed") } else { Value::Bool(status == Status::Failed) },
    );
    let msg = match status {
        Status::Failed => "One or more items failed",
        Status::Skipped if outcomes.is_empty() => "No items in the list",
        Status::Skipped => "All items skipped",
        _ => "All items completed",
    };
    let entry =
        if status == Status::Skipped && outcomes.is_empty() { "skipped_reason" } else { "msg" };
    value.insert(entry.into(), msg.into());
    if status == Status::Skipped {
        value.insert("skipped".into(), Value::Bool(true));
    }
    expected_answers::combine_flags(&mut value, &outcomes);
    let failure =
        outcomes.iter().find(|o| matches!(o.status, Status::Failed | Status::Unreachable));
    let mut facts: Option<Map> = None;
    for item_facts in outcomes.iter().filter_map(|o| o.facts.as_ref()) {
        facts.get_or_insert_default().extend(item_facts.clone());
    }
    let mut notified_handlers: Option<Vec<(String, Node)>> = None;
    for (name, node) in outcomes.iter().filter_map(|o| o.notified_handlers.as_ref()).flatten() {
        let names = notified_handlers.get_or_insert_default();
        if !names.iter().any(|(existing, _)| existing == name) {
            names.push((name.clone(), node.clone()));
        }
    }
    let hidden = !outcomes.is_empty() && outcomes.iter().all(|o| o.hidden);
    TaskOutcome {
        status,
        changed,
        ignored,
        cannot_be_ignored: false,
        needs_decision: false,
        is_loop_result: true,
        notified_handlers,
        quiet: false,
        hidden,
        is_task_error: outcomes.iter().any(|o| o.is_task_error),
        message: failure
            .or_else(|| outcomes.iter().find(|o| o.status == status))
            .and_then(|o| o.message.clone()),
        last_result: outcomes
            .iter()
            .filter_map(|o| o.last_result.clone())
            .reduce(|all, next| all + "\n" + &next),
        hint: failure.and_then(|o| o.hint.clone()),
        problem: failure.and_then(|o| o.problem.clone()),
        delegate: failure.map_or_else(|| common_delegate(&outcomes), |o| o.delegate.clone()),
        is_replayed: !outcomes.is_empty()
            && outcomes.iter().all(|o| o.is_replayed || o.status == Status::Skipped)
            && !all_skipped,
        facts,
        fact_owner: outcomes.last().map_or(FactOwner::TaskHost, |o| o.fact_owner.clone()),
        assignments: outcomes.iter().flat_map(|o| o.assignments.clone()).collect(),
        possibly_set_variables: outcomes
            .iter()
            .flat_map(|o| o.possibly_set_variables.clone())
            .collect(),
        warnings: outcomes.iter().flat_map(|o| o.warnings.clone()).collect(),
        is_certain_to_run: outcomes.iter().any(|o| o.is_certain_to_run && !o.changes.is_empty()),
        unreported: outcomes.iter().flat_map(|o| o.unreported.clone()).collect(),
        calls: outcomes.iter().flat_map(|o| o.calls.clone()).collect(),
        ruled_out: outcomes.iter().flat_map(|o| o.ruled_out.clone()).collect(),
        changes: outcomes.into_iter().flat_map(|o| o.into_loop_changes(hidden)).collect(),
        value: value.into(),
    }
}

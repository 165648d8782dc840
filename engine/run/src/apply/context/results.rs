//! A task's registered variables, and the results visible to its own expressions.

use super::TaskContext;
use super::keywords::{condition_list, condition_source};
use crate::apply::outcome::TaskOutcome;
use crate::apply::outcome::action_result::ActionResult;
use crate::vars::{HostScope, TaskResults, UncertainNames};
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::lock;
use language::template::Condition;
use plan::event::{Changed, Status};
use playbook::controller_actions::{self, Trait};
use protocol::value::{Map, Value};
use std::sync::Arc;

impl TaskContext<'_> {
    /// Applies `changed_when` and `failed_when`.
    pub(crate) fn apply_result_conditions(
        &self,
        scope: &HostScope,
        result: ActionResult,
    ) -> Result<TaskOutcome> {
        let mut outcome = TaskOutcome::of(result, self.register_name());
        if matches!(outcome.status, Status::Unreachable | Status::Skipped) || outcome.is_task_error
        {
            return Ok(outcome);
        }
        if let Some(node) = &self.task.changed_when {
            match self.evaluate_conditions(
                &condition_list(node),
                &self.scope_with_result(scope, &outcome),
            ) {
                Ok((condition_result, _)) => outcome.apply_changed_when(match condition_result {
                    Condition::True => Changed::Yes,
                    Condition::False => Changed::No,
                    Condition::Unknown(_) => Changed::Unknown,
                }),
                Err(error) => outcome.fail_with_condition_error("changed_when", &error),
            }
        }
        if let Some(node) = &self.task.failed_when {
            match self.evaluate_conditions(
                &condition_list(node),
                &self.scope_with_result(scope, &outcome),
            ) {
                Ok((condition_result, _)) => outcome.apply_failed_when(
                    condition_result == Condition::True,
                    &condition_source(node),
                ),
                Err(error) => outcome.fail_with_condition_error("failed_when", &error),
            }
        }
        Ok(outcome)
    }

    /// In a plan with expected answers, runs `evaluate` with them. Its result must not be shown.
    pub(crate) fn expect<T>(&self, evaluate: impl FnOnce() -> T) -> Option<T> {
        self.run.fleet.prediction.as_ref()?.expectations.evaluate(evaluate)
    }

    /// Returns true if the task is read-only, so that a plan need not show it.
    pub(crate) fn changes_nothing(&self) -> bool {
        let name = playbook::short_name(&self.task.action.module);
        // `changed_when` can declare a change even for a read-only module.
        if let Some(changed_when) = &self.task.changed_when {
            return matches!(changed_when.data(), language::yaml::Data::Bool(false));
        }
        modules::registry::is_read_only(name)
            || controller_actions::has_trait(name, Trait::ReadOnly)
    }

    /// Marks these host variables as unknown in the plan, each with its origin, and returns them.
    pub(crate) fn mark_variables_unknown(
        &self,
        may_set: Vec<(UncertainNames, String)>,
    ) -> Vec<(UncertainNames, String)> {
        if self.is_in_unneeded_rescue() {
            return Vec::new();
        }
        for (names, origin) in &may_set {
            self.run.fleet.add_uncertain_variables(self.host, names.clone(), origin.clone());
        }
        may_set
    }

    /// Returns the value to register under `name`: secret if the result is hidden, and with its
    /// unknown entries labelled by that name.
    pub(crate) fn value_to_register(&self, outcome: &TaskOutcome, name: &str) -> Value {
        // An apply has unknown values only if `--target` skips some tasks.
        let is_fully_known = self.run.mode.is_apply() && self.run.options.targets.is_empty();
        let value = if is_fully_known {
            outcome.value.clone()
        } else {
            with_labelled_unknowns(&outcome.value, name)
        };
        if outcome.hidden { value.into_secret() } else { value }
    }

    /// Returns the `register` name, or the task name if there is none.
    pub(crate) fn register_name(&self) -> &str {
        self.task.register.as_deref().unwrap_or(&self.task_info.name)
    }

    /// Returns the scope for `until`, `changed_when` and `failed_when`, in which the result is
    /// available as `_task.result` and under its registered name.
    pub(crate) fn scope_with_result(&self, scope: &HostScope, outcome: &TaskOutcome) -> HostScope {
        let mut locals = Map::default();
        if let Some(register) = &self.task.register {
            locals.insert(Value::str(register), outcome.value.clone());
        }
        scope
            .with_locals(locals)
            .with_results(self.results_for_expressions(Some(outcome.value.clone()), None))
    }

    /// Returns the scope for a loop item's condition, which includes the results of earlier items.
    pub(crate) fn scope_with_earlier_items(&self, scope: &HostScope) -> HostScope {
        if self.task.looped.is_some() {
            scope.with_results(self.results_for_expressions(None, None))
        } else {
            scope.clone()
        }
    }

    /// Returns the task's results so far as `_task` exposes them, or `None` if none of its
    /// expressions read them.
    fn results_for_expressions(
        &self,
        latest: Option<Value>,
        loop_result: Option<Value>,
    ) -> Option<Arc<TaskResults>> {
        let items = self.task.looped.as_ref().map(|_| self.finished_items.clone());
        let results = || {
            Arc::new(TaskResults {
                latest,
                items,
                whole: loop_result,
                projections: self.task.projections.clone(),
            })
        };
        self.task.reads_own_results.then(results)
    }

    /// Stores a finished item's result for the expressions that read it.
    pub(crate) fn finish_item(&self, scope: &HostScope, outcome: &TaskOutcome) {
        if self.task.reads_own_results {
            lock(&self.finished_items).push(outcome.value.clone());
            *lock(&self.last_item_scope) = Some(scope.clone());
        }
    }

    /// Returns the variables that the task registers. An expression that cannot be evaluated fails
    /// the task and leaves its variable undefined.
    pub(crate) fn registered_variables(&self, outcome: &mut TaskOutcome) -> Vec<(String, Value)> {
        let mut registered: Vec<_> = self
            .task
            .register
            .iter()
            .map(|name| (name.clone(), self.value_to_register(outcome, name)))
            .collect();
        if self.task.projections.is_empty() {
            return registered;
        }
        let value = self.value_to_register(outcome, self.register_name());
        let is_loop = self.task.looped.is_some();
        let results = self
            .results_for_expressions((!is_loop).then(|| value.clone()), is_loop.then_some(value));
        let scope = lock(&self.last_item_scope)
            .clone()
            .unwrap_or_else(|| self.scope.clone())
            .with_results(results)
            .template_scope();
        let mut errors: Vec<(&str, Box<Diagnostic>)> = Vec::new();
        for (name, expression) in self.task.projections.iter() {
            match self.run.templates.render_value(expression, &scope) {
                Ok(value) if matches!(value.reveal(), Value::Unknown(_)) => {
                    let expected =
                        self.expect(|| self.run.templates.render_value(expression, &scope));
                    let expected = expected.and_then(Result::ok).unwrap_or(value);
                    registered.push((name.clone(), Value::expected(name, expected)))
                }
                Ok(value) => registered
                    .push((name.clone(), if outcome.hidden { value.into_secret() } else { value })),
                Err(error)
                    if error.kind == Kind::Unknown
                        || !self.run.mode.is_apply() && outcome.status == Status::Unknown =>
                {
                    registered.push((name.clone(), Value::unknown(name)));
                }
                Err(error) => errors.push((name, error)),
            }
        }
        let count = errors.len();
        if let Some((name, error)) = errors.into_iter().next() {
            let total = self.task.projections.len();
            let message = format!(
                "Task failed due to errors in {count} out of {total} register projections."
            );
            outcome.fail_with_register_error(
                &error
                    .note(format!("this is the `register` expression for `{name}`"))
                    .with_ansible_message(message),
            );
        }
        registered
    }
}

/// Prefixes the labels of a result's unknown values with the registered name: `r.stdout` and not
/// `stdout`.
fn with_labelled_unknowns(value: &Value, register: &str) -> Value {
    match value {
        Value::Unknown(label)
            if label.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
                && **label != *register =>
        {
            Value::unknown(format!("{register}.{label}")).expecting(value)
        }
        Value::Map(map) => Value::from(
            map.iter()
                .map(|(k, v)| (k.clone(), with_labelled_unknowns(v, register)))
                .collect::<Map>(),
        ),
        Value::List(list) => Value::list(list.iter().map(|v| with_labelled_unknowns(v, register))),
        Value::Secret(_) if value.first_unknown().is_some() => {
            with_labelled_unknowns(value.reveal(), register).into_secret()
        }
        other => other.clone(),
    }
}

//! A task's registered variables, and the results visible to its own expressions.

use super::TaskContext;
use crate::apply::outcome::TaskOutcome;
use crate::vars::{HostScope, TaskResults};
use language::diagnostic::{Diagnostic, Kind};
use language::locks::lock;
use plan::event::Status;
use protocol::value::{Map, Value};
use std::sync::Arc;

impl TaskContext<'_> {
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
                    registered.push((name.clone(), Value::unknown(name)))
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
            Value::unknown(format!("{register}.{label}"))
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

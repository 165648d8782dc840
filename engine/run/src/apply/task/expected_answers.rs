//! Decides conditions by the answers that a plan only expects. The apply may get other answers, so it
//! may run a task that they rule out, and whatever such a task sets is only expected too.

use super::check_mode_dependence::CONTROL_FLOW_ACTIONS;
use super::loops::combine_items;
use crate::apply::context::TaskContext;
use crate::apply::context::keywords::condition_list;
use crate::apply::loop_items::LoopItems;
use crate::apply::module::target::changed_delegate;
use crate::apply::outcome::TaskOutcome;
use crate::vars::prediction::without_executing;
use crate::vars::{HostScope, UncertainNames};
use language::template::Condition;
use language::yaml::Node;
use plan::event::Status;
use playbook::controller_actions::is_built_in;
use playbook::{Loop, short_name};
use protocol::value::{Map, Value};

/// The built-in actions whose changes no agent simulates.
const UNSEEN_ACTIONS: [&str; 4] = ["fetch", "raw", "reboot", "synchronize"];

impl TaskContext<'_> {
    /// Plans a task whose condition is unknown, if the expected answers decide it.
    pub(super) async fn run_as_expected(&self, scope: &HostScope) -> Option<TaskOutcome> {
        let is_true = self.expected_condition(&self.scope_with_earlier_items(scope))?;
        if !is_true {
            return self.rule_out(scope, TaskOutcome::skipped(None));
        }
        if self.may_not_be_notified || self.settable_names(scope).is_none() {
            return None;
        }
        // With other answers, the task would not run at all.
        let mut outcome = self.run_with_retries(scope).await.ok()?;
        if matches!(outcome.status, Status::Failed | Status::Unreachable) {
            return None;
        }
        self.mark_failure_unknown(scope, &mut outcome);
        outcome.value = Value::expected(self.register_name(), outcome.value);
        for (name, value) in &mut outcome.assignments {
            *value = Value::expected(name.as_str(), value.clone());
        }
        Some(outcome)
    }

    /// Skips a loop over unknown items if it is expected to have none, or to run for none. `scope` has
    /// an unknown item.
    pub(super) fn skip_loop_as_expected(
        &self,
        task_loop: &Loop,
        scope: &HostScope,
    ) -> Option<TaskOutcome> {
        let is_empty = matches!(
            self.expect(|| self.loop_items(task_loop))?,
            Ok(LoopItems::Known(items)) if items.is_empty()
        );
        if !is_empty && self.expected_condition(scope)? {
            return None;
        }
        self.rule_out(
            scope,
            TaskOutcome { hidden: scope.hidden, ..combine_items(Vec::new(), false) },
        )
    }

    /// Returns the expected value of the task's conditions, if it is known.
    pub(super) fn expected_condition(&self, scope: &HostScope) -> Option<bool> {
        let is_true = self.expected_truth(&self.inherited.when, scope)?;
        (!is_true || self.run.inventory.conditional_host(self.host).is_none()).then_some(is_true)
    }

    fn expected_truth(&self, conditions: &[Node], scope: &HostScope) -> Option<bool> {
        match self.expect(|| self.evaluate_conditions(conditions, scope))?.ok()?.0 {
            Condition::Unknown(_) => None,
            condition => Some(condition == Condition::True),
        }
    }

    /// Completes the outcome of a task that is expected to be skipped. Returns `None` if the plan must
    /// list it as one that may run.
    pub(super) fn rule_out(&self, scope: &HostScope, skipped: TaskOutcome) -> Option<TaskOutcome> {
        let origin = self.variable_origin();
        let names = self.settable_names(scope)?.into_iter();
        let ruled_out = without_executing(|| self.describe_ruled_out(scope))?;
        // A prune must not take the task's resources for abandoned.
        self.record_unevaluated();
        Some(TaskOutcome {
            value: Value::expected(self.register_name(), skipped.value.clone()),
            possibly_set_variables: names
                .map(|name| (UncertainNames::Unexpected(name), origin.clone()))
                .collect(),
            ruled_out,
            ..skipped
        })
    }

    /// Returns the variables that the task assigns. Returns `None` if it has results that cannot be
    /// marked as expected, such as facts, files of variables, or the hosts of later tasks.
    fn settable_names(&self, scope: &HostScope) -> Option<Vec<String>> {
        let module = short_name(&self.task.action.module);
        let is_cached = self.task.action.args.iter().any(|(name, _)| name == "cacheable");
        if CONTROL_FLOW_ACTIONS.contains(&module) || is_cached || module.contains("{{") {
            return None;
        }
        let names = without_executing(|| self.assigned_variables(scope, module)).into_iter();
        names.map(|it| if let UncertainNames::Set(name) = it { Some(name) } else { None }).collect()
    }

    /// If a command's answer is only expected, so is whether its task fails. Returns true in that case.
    pub(super) fn expect_failure(&self, scope: &HostScope, outcome: &mut TaskOutcome) -> bool {
        let Some(Value::Unknown(code)) = outcome.value.get("rc") else { return false };
        let Some((code, prediction)) = code.expected().zip(self.run.fleet.prediction.as_ref())
        else {
            return false;
        };
        prediction.expectations.record_use();
        let has_failed = match &self.task.failed_when {
            Some(node) => {
                self.expected_truth(&condition_list(node), &self.scope_with_result(scope, outcome))
            }
            None => Some(*code != Value::Int(0)),
        };
        let has_failed = has_failed.map_or_else(|| Value::unknown("failed"), Value::Bool);
        outcome.set_result_entry("failed", Value::expected("failed", has_failed));
        outcome.set_result_entry("msg", Value::unknown("msg"));
        true
    }

    /// Makes later answers doubtful if the task acts without its host's agent.
    pub(super) async fn record_effect_on_answers(&self, scope: &HostScope, outcome: &TaskOutcome) {
        let module = short_name(&self.task.action.module);
        let acts = !outcome.changes.is_empty()
            || !outcome.unreported.is_empty() && !self.is_query(outcome);
        if acts && (UNSEEN_ACTIONS.contains(&module) || !is_built_in(module)) {
            self.record_unseen_step(scope).await;
        }
    }

    /// Records that the task may change its machine in a way that the agent knows nothing of.
    pub(crate) async fn record_unseen_step(&self, scope: &HostScope) {
        let Some(prediction) = &self.run.fleet.prediction else { return };
        if self.start().await && !self.is_speculation_invalid(scope) {
            let machines = changed_delegate(self, scope).into_iter().chain([self.host.to_owned()]);
            machines.for_each(|machine| prediction.expectations.record_unseen_step(&machine));
        }
    }
}

/// Makes the flags of a loop's result expected, if those of an item are.
pub(super) fn combine_flags(combined: &mut Map, items: &[TaskOutcome]) {
    if !items.iter().any(|item| item.value.has_expectation()) {
        return;
    }
    let results: Vec<Value> = items.iter().map(|item| item.value.as_expected()).collect();
    for flag in ["changed", "failed", "skipped"] {
        let is_certain = |item: &TaskOutcome| {
            item.value.get(flag).unwrap_or(&Value::Null).first_unknown().is_none()
                && !matches!(item.value.reveal(), Value::Unknown(_))
        };
        if items.iter().all(is_certain) {
            continue;
        }
        let expected = |result: &Value| match result.get(flag) {
            _ if matches!(result.reveal(), Value::Unknown(_)) => None,
            Some(value) => value.first_unknown().is_none().then(|| value.truthy()),
            None => Some(false),
        };
        let values: Option<Vec<bool>> = results.iter().map(expected).collect();
        let combine = |values: Vec<bool>| match flag {
            "skipped" => !values.contains(&false),
            _ => values.contains(&true),
        };
        let value = values.map(combine).map_or_else(|| Value::unknown(flag), Value::Bool);
        combined.insert(flag.into(), Value::expected(flag, value));
    }
}

//! Plans a task that may or may not run. If possible, it is planned as if it ran; otherwise the plan
//! shows its arguments.

use crate::apply::action::{add_host, run_action};
use crate::apply::context::{TaskContext, calls};
use crate::apply::loop_items::LoopItems;
use crate::apply::module::arguments::{content, render_known_arguments};
use crate::apply::module::target::changed_delegate;
use crate::apply::module::{http, mark_changes_unknown, placeholder, subject};
use crate::apply::offline;
use crate::apply::outcome::TaskOutcome;
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::outcome::disclosure::apply_diff_keyword;
use crate::apply::run::secret_arguments::with_secrets_marked;
use crate::vars::HostScope;
use crate::vars::prediction::{track_check_mode_dependence, without_executing};
use language::diagnostic::{Diagnostic, Kind, Result};
use language::template::Condition;
use plan::event::{Changed, Status};
use playbook::{controller_actions, short_name};
use protocol::value::Map;
use std::pin::pin;

impl TaskContext<'_> {
    /// Returns the unknown outcome of a task that may or may not run, with the changes that it may
    /// make and the variables that it may set. With `affects_later_tasks`, the plan treats those
    /// changes as possible from then on.
    pub(crate) async fn plan_possible_run(
        &self,
        scope: &HostScope,
        reason: String,
        affects_later_tasks: bool,
    ) -> TaskOutcome {
        if let Some(outcome) = offline::evaluate(self, scope, false) {
            return outcome;
        }
        if self.started.get().is_none() && !self.slot.is_valid(self.snapshot) {
            // The task was prepared too early, so this outcome is discarded.
            return self.possible_outcome(scope, reason);
        }
        let description = format!("the task `{}`", self.task_info.name);
        let affects_later_tasks = affects_later_tasks && !self.run.mode.is_apply();
        let work = async {
            let outcome = self.possible_outcome(scope, reason);
            let module = short_name(&self.task.action.module);
            if affects_later_tasks {
                without_executing(|| add_host::record_if_conditional(self, scope, module));
            }
            if self.may_send_http_write(scope, module) {
                if affects_later_tasks {
                    self.record_unseen_step(scope).await;
                }
                return self.with_arguments(scope, outcome).0;
            }
            if !subject::module_may_change_host(module) {
                return outcome;
            }
            // A `rescue` is approved by its arguments.
            if affects_later_tasks
                && !self.is_approved_with_block()
                && let Some(result) = self.simulate(scope, module).await
            {
                return self.with_simulated_result(scope, outcome, result);
            }
            let (outcome, args) = self.with_arguments(scope, outcome);
            if affects_later_tasks {
                mark_changes_unknown(self, scope, &args, &description).await;
            }
            outcome
        };
        let mut outcome =
            Box::pin(async { self.track_call(Some(description.clone()), pin!(work)).await }).await;
        apply_diff_keyword(&mut outcome.changes, self.evaluate_diff(scope));
        outcome
    }

    /// In a plan, makes undefined items unknown if the task's condition is. The condition may exist
    /// to prevent this very error.
    pub(crate) fn defer_loop_error(&self, error: Box<Diagnostic>) -> Result<LoopItems> {
        if self.run.mode.is_plan()
            && error.kind == Kind::Undefined
            && let Ok((Condition::Unknown(cause), _)) =
                self.evaluate_conditions(&self.inherited.when, &self.scope)
        {
            return Ok(LoopItems::Unknown(cause.to_string()));
        }
        Err(error)
    }

    fn may_send_http_write(&self, scope: &HostScope, module: &str) -> bool {
        modules::registry::traits(module).sends_http_request
            && http::is_write(module, &without_executing(|| render_known_arguments(self, scope)))
    }

    /// Returns an unknown outcome with the variables that the task may set.
    fn possible_outcome(&self, scope: &HostScope, reason: String) -> TaskOutcome {
        let (module, origin) = (short_name(&self.task.action.module), self.variable_origin());
        let variables = without_executing(|| self.assigned_variables(scope, module));
        TaskOutcome {
            is_certain_to_run: false,
            possibly_set_variables: variables.into_iter().map(|v| (v, origin.clone())).collect(),
            ..TaskOutcome::unknown(self.register_name(), reason)
        }
    }

    /// Plans the task as if it ran. Returns `None` if that would execute anything, or if it fails
    /// before it reaches the host.
    async fn simulate(&self, scope: &HostScope, module: &str) -> Option<ActionResult> {
        let traits = modules::registry::traits(module);
        let runs_only_on_host = modules::registry::find(module).is_some()
            && controller_actions::find(module).is_none()
            && !traits.runs_partly_on_controller
            && !traits.runs_external_module;
        let can_simulate = self.run.mode.is_plan()
            && self.run.options.targets.is_empty()
            && (runs_only_on_host || content::may_send_content(module));
        if !can_simulate || !self.start_in_order(scope).await {
            return None;
        }
        // Check mode might not reach the task, so neither its lookups nor `check_mode: false` apply.
        let result = track_check_mode_dependence(true, Box::pin(run_action(self, scope))).await;
        result.ok().filter(|result| matches!(result.status, Status::Ok | Status::Unknown))
    }

    fn with_simulated_result(
        &self,
        scope: &HostScope,
        outcome: TaskOutcome,
        result: ActionResult,
    ) -> TaskOutcome {
        let outcome = TaskOutcome { delegate: changed_delegate(self, scope), ..outcome };
        if result.status == Status::Unknown {
            // The changes describe the call already.
            return TaskOutcome { changes: result.changes, ..outcome };
        }
        let may_report_change = self.task.changed_when.is_some() && !self.changes_nothing();
        if result.changes.is_empty() && !may_report_change {
            return TaskOutcome { changed: Changed::No, ..outcome };
        }
        // These tasks are listed by name if they report no change, which would lose the details.
        let traits = modules::registry::traits(short_name(&self.task.action.module));
        if self.runs_command() || self.task.changed_when.is_some() || traits.returns_temporary_path
        {
            return self.with_arguments(scope, outcome).0;
        }
        TaskOutcome { changes: result.changes, ..outcome }
    }

    /// Adds the task's arguments to an unknown outcome in place of changes, and returns them too.
    fn with_arguments(&self, scope: &HostScope, outcome: TaskOutcome) -> (TaskOutcome, Map) {
        let module = short_name(&self.task.action.module);
        without_executing(|| {
            let args = render_known_arguments(self, scope);
            let mut args = with_secrets_marked(module, args, scope.hidden);
            self.run.host_secrets.mark_registered(self.host, &mut args);
            // A simulation has recorded the call with its content.
            if calls::current().is_none() {
                self.begin_call(scope, module, &args);
                self.predict_implementation(&args);
                content::mark_unknown_in_call(module);
            }
            let changes = vec![placeholder::change(self, scope, module, &args)];
            (TaskOutcome { changes, delegate: changed_delegate(self, scope), ..outcome }, args)
        })
    }

    /// Adds the arguments to an outcome that became unknown before they were rendered, as with an
    /// unknown `delegate_to`.
    pub(super) fn describe_if_unexplained(
        &self,
        scope: &HostScope,
        outcome: TaskOutcome,
    ) -> TaskOutcome {
        let module = short_name(&self.task.action.module);
        let is_unexplained = self.run.mode.is_plan()
            && outcome.status == Status::Unknown
            && outcome.is_certain_to_run
            && outcome.changes.is_empty()
            && outcome.unreported.is_empty()
            && (subject::module_may_change_host(module) || self.may_send_http_write(scope, module));
        if is_unexplained { self.with_arguments(scope, outcome).0 } else { outcome }
    }
}

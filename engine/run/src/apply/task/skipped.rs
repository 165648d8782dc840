//! Records the calls of tasks that a plan skips because of an earlier task's result. After a step
//! with unlisted effects, that result is only an expectation.

use crate::apply::context::keywords::condition_source;
use crate::apply::context::{TaskContext, calls};
use crate::apply::module::arguments::{content, render_arguments};
use crate::apply::module::subject::module_may_change_host;
use crate::apply::outcome::TaskOutcome;
use crate::apply::run::redaction::with_secrets_marked;
use crate::vars::HostScope;
use crate::vars::prediction::without_executing;
use language::locks::read;
use language::template::Condition;
use language::yaml::Node;
use plan::calls::{Caller, Grant};
use plan::event::Status;
use playbook::short_name;
use protocol::value::Value;

impl TaskContext<'_> {
    /// Extends the allowance to the task, or to those of its items, that the plan has skipped.
    pub(super) fn record_skipped_calls(&self, outcome: &TaskOutcome) {
        let Some(log) = self.call_log() else { return };
        let module = short_name(&self.task.action.module);
        let items = outcome.value.get("results").and_then(Value::as_list).unwrap_or_default();
        let has_skipped = outcome.status == Status::Skipped
            || items.iter().any(|item| item.get("skipped").is_some());
        if !has_skipped || !module_may_change_host(module) || !log.grants_declared_state(self.host)
        {
            return;
        }
        let loops_over_results =
            self.task.looped.as_ref().is_some_and(|task_loop| self.names_result(&task_loop.items));
        let (expected, fixed): (Vec<Node>, Vec<Node>) = self
            .inherited
            .when
            .iter()
            .cloned()
            .partition(|node| loops_over_results || self.names_result(node));
        if expected.is_empty() {
            return;
        }
        without_executing(|| {
            for scope in self.possible_item_scopes() {
                let scope = scope.with_pending(None);
                let is_false = |conditions: &[Node]| {
                    matches!(
                        self.evaluate_conditions(conditions, &scope),
                        Ok((Condition::False, _))
                    )
                };
                if is_false(&fixed) || !is_false(&expected) {
                    continue;
                }
                let call = calls::capture(|| self.describe_call(&scope, module));
                if let Some(call) = call.filter(|call| call.is_known_except(&[])) {
                    log.record(
                        Caller::of(&self.task_info),
                        self.host,
                        &call,
                        Grant::IfReached,
                        false,
                    );
                }
            }
        });
    }

    /// Returns true if an expression names a variable from `register` or `set_fact`.
    fn names_result(&self, expression: &Node) -> bool {
        let (source, variables) =
            (condition_source(expression), self.run.fleet.host_variables(self.host));
        let results = read(&variables.set);
        source
            .split(|c: char| !c.is_alphanumeric() && c != '_')
            .any(|name| results.contains_key(name))
    }

    /// Begins the call that the task would make. The condition may exist to prevent an error, which
    /// therefore only leaves the call unknown.
    fn describe_call(&self, scope: &HostScope, module: &str) {
        let Ok(args) = render_arguments(self, scope) else { return };
        let mut args = with_secrets_marked(module, args, scope.hidden);
        self.run.host_secrets.mark_known_secrets(self.host, &mut args);
        self.begin_call(scope, module, &args);
        content::mark_unknown_in_call(module);
        if content::may_send_content(module)
            && let Ok(content::ModuleCall::Ready { args, display, .. }) =
                content::prepare(self, scope, module, args)
        {
            content::add_to_call(&args, &display);
        }
    }
}

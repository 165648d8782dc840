//! After a step with unlisted effects, a task's result is only an expectation. A plan uses it, but
//! must not rule out another task because of it.

use crate::apply::context::TaskContext;
use crate::apply::context::keywords::condition_source;
use crate::apply::outcome::TaskOutcome;
use crate::vars::HostScope;
use language::template::Condition;
use language::yaml::Node;
use plan::calls::Doubt;
use plan::event::Status;
use protocol::value::{Map, Value};

impl TaskContext<'_> {
    /// In a plan, records that the variables which the task sets are only expected, if they are.
    pub(super) fn record_expected_results(&self, outcome: &TaskOutcome) {
        let Some(log) = self.call_log() else { return };
        let is_skipped = outcome.status == Status::Skipped;
        let sets_facts = playbook::short_name(&self.task.action.module) == "set_fact";
        let facts = || self.task.action.args.iter().filter(|_| sets_facts);
        let names: Vec<&String> =
            self.task.registered_names().chain(facts().map(|(name, _)| name)).collect();
        if names.is_empty() {
            return;
        }
        let doubt = if is_skipped || sets_facts {
            let values = facts().map(|(_, node)| node).filter(|_| !is_skipped);
            let items = self.task.looped.iter().map(|task_loop| &task_loop.items);
            let inputs = self.inherited.when.iter().chain(values).chain(items);
            inputs.filter_map(|node| self.doubt_of_names_in(node)).max()
        } else {
            log.doubts.of_machine(self.host)
        };
        let Some(doubt) = doubt else { return };
        let runs_once = self.batch.is_linear() && self.bool_keyword("run_once").unwrap_or(false);
        let others = runs_once.then(|| self.batch.instance.batch.iter().map(String::as_str));
        for host in others.into_iter().flatten().chain([self.host]) {
            names.iter().for_each(|name| log.doubts.mark_variable(host, name, doubt));
        }
    }

    /// Returns the highest doubt about a variable that an expression names directly.
    pub(super) fn doubt_of_names_in(&self, expression: &Node) -> Option<Doubt> {
        let source = condition_source(expression);
        let names = source.split(|c: char| !c.is_alphanumeric() && c != '_');
        self.call_log()?.doubts.of_variables(self.host, names)
    }

    /// Returns a scope in which the results with at least this doubt are unknown, if there are any.
    pub(super) fn without_expected_results(
        &self,
        scope: &HostScope,
        minimum: Doubt,
    ) -> Option<HostScope> {
        let names = self.call_log()?.doubts.variables(self.host, minimum).into_iter();
        let unknown: Map = names.map(|name| (Value::str(&name), Value::unknown(name))).collect();
        (!unknown.is_empty()).then(|| scope.with_locals(unknown).with_pending(None))
    }

    /// Returns the expected result that makes these conditions false in `scope`, if nothing else
    /// does. `doubtful_scope` comes from `without_expected_results`.
    pub(super) fn cause_of_doubt(
        &self,
        conditions: &[Node],
        scope: &HostScope,
        doubtful_scope: &HostScope,
    ) -> Option<String> {
        let Ok((Condition::Unknown(cause), _)) =
            self.evaluate_conditions(conditions, doubtful_scope)
        else {
            return None;
        };
        self.are_false(conditions, scope).then(|| cause.to_string())
    }

    /// Returns true if one of these conditions is known to be false.
    pub(super) fn are_false(&self, conditions: &[Node], scope: &HostScope) -> bool {
        matches!(self.evaluate_conditions(conditions, scope), Ok((Condition::False, _)))
    }
}

//! After a step with unlisted effects, a task's result is only an expectation. A plan uses it, but
//! must not rule out another task because of it.

use crate::apply::context::TaskContext;
use crate::apply::outcome::TaskOutcome;
use crate::vars::HostScope;
use crate::vars::prediction::{DoubtfulRead, without_executing};
use language::template::Condition;
use language::yaml::Node;
use plan::calls::Doubt;
use plan::event::Status;
use protocol::value::{Map, Value};

impl TaskContext<'_> {
    /// In a plan, records that the variables which the task sets are only expected, if they are.
    pub(super) fn record_expected_results(&self, outcome: &TaskOutcome) {
        let Some((log, prediction)) = self.call_log().zip(self.run.fleet.prediction.as_ref())
        else {
            return;
        };
        let is_skipped = outcome.status == Status::Skipped;
        let sets_facts = playbook::short_name(&self.task.action.module) == "set_fact";
        let facts = || self.task.action.args.iter().filter(|_| sets_facts);
        let names: Vec<&String> =
            self.task.registered_names().chain(facts().map(|(name, _)| name)).collect();
        if names.is_empty() {
            return;
        }
        let doubt = if is_skipped || sets_facts {
            let reads = prediction.doubtful_reads(|| {
                for scope in self.possible_item_scopes() {
                    let _ = self.evaluate_conditions(&self.inherited.when, &scope);
                    for (_, node) in facts().filter(|_| !is_skipped) {
                        let _ = self.run.templates.render_value(node, &scope.template_scope());
                    }
                }
            });
            reads.iter().map(|read| read.doubt).max()
        } else {
            let machines = outcome.delegate.as_deref().into_iter().chain([self.host]);
            machines.filter_map(|machine| log.doubts.of_machine(machine)).max()
        };
        let Some(doubt) = doubt else { return };
        let runs_once = self.batch.is_linear() && self.bool_keyword("run_once").unwrap_or(false);
        let others = runs_once.then(|| self.batch.instance.batch.iter().map(String::as_str));
        for host in others.into_iter().flatten().chain([self.host]) {
            names.iter().for_each(|name| prediction.mark_doubtful(host, name, doubt));
        }
    }

    /// Returns the expected results that `evaluate` reads.
    pub(super) fn doubtful_reads(&self, evaluate: impl FnOnce()) -> Vec<DoubtfulRead> {
        let prediction = self.run.fleet.prediction.as_ref();
        prediction.map(|prediction| prediction.doubtful_reads(evaluate)).unwrap_or_default()
    }

    /// If only a result from after a program makes the task's conditions false, returns its name and a
    /// scope in which the host's results of that kind are unknown.
    pub(super) fn doubt_about_skip(&self) -> Option<(String, HostScope)> {
        let conditions = &self.inherited.when;
        let mut is_skipped = false;
        let mut reads =
            self.doubtful_reads(|| is_skipped = self.are_false(conditions, &self.scope));
        reads.retain(|read| is_skipped && read.doubt == Doubt::Program);
        let first = reads.first()?;
        let names = self.run.fleet.prediction.as_ref()?.doubtful_variables(self.host, first.doubt);
        let unknown: Map =
            names.into_iter().map(|name| (Value::str(&name), Value::unknown(name))).collect();
        let scope = self.scope.with_locals(unknown).with_pending(None);
        let cause = match without_executing(|| self.evaluate_conditions(conditions, &scope)) {
            Ok((Condition::Unknown(cause), _)) => cause.to_string(),
            // The scope does not reach into `hostvars`.
            _ => reads.into_iter().find(|read| read.host != self.host)?.name,
        };
        Some((cause, scope))
    }

    /// Returns true if one of these conditions is known to be false.
    pub(super) fn are_false(&self, conditions: &[Node], scope: &HostScope) -> bool {
        matches!(self.evaluate_conditions(conditions, scope), Ok((Condition::False, _)))
    }
}

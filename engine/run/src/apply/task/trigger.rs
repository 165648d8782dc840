//! Finds out why a task runs: in every apply, or because of a result or a change.

use super::unknown::is_in_rescue;
use crate::apply::context::TaskContext;
use crate::apply::outcome::TaskOutcome;
use crate::apply::run::records::routine::Trigger;
use crate::apply::run::records::unfinished_tasks::MARKER_ARGUMENTS;
use crate::graph::Step;
use crate::graph::dependents::awaited_changes;
use plan::event::{Status, TaskResult};
use protocol::kind::Kind;

impl TaskContext<'_> {
    /// Returns true if the task runs because of a change, as a handler does.
    pub(super) fn is_triggered(&self) -> bool {
        let inherited =
            || self.run.records.routine.inherited_trigger(self.host, &self.task_info.path);
        self.task_info.handler
            || !awaited_changes(Some(self.task), &self.inherited.when).is_empty()
            || inherited() == Trigger::Change
    }

    fn trigger(&self, step: &Step) -> Trigger {
        let is_marker = |(name, _): &(String, _)| MARKER_ARGUMENTS.contains(&name.as_str());
        if self.is_triggered() {
            Trigger::Change
        } else if is_in_rescue(step)
            || self.task.action.args.iter().any(is_marker)
            || self.depends_on_results()
        {
            Trigger::Result
        } else {
            self.run.records.routine.inherited_trigger(self.host, &self.task_info.path)
        }
    }

    /// Records the commands of a finished task, if they run in every apply.
    pub(super) fn record_routine(&self, step: &Step, outcome: &TaskOutcome, result: &TaskResult) {
        let (routine, info) = (&self.run.records.routine, &self.task_info);
        if self.run.options.project.is_none() || outcome.status != Status::Ok || outcome.hidden {
            return;
        }
        if step.is_include() {
            return routine.record_include(self.host, &info.path, self.trigger(step));
        }
        // A script may have changed, and its line would not show that.
        if !self.runs_command()
            || step.module() == "script"
            || self.trigger(step) != Trigger::Always
        {
            return;
        }
        let definition = self.run.records.source.definition_digest(self.task);
        let unreported: Vec<_> = outcome.redacted_unreported().map(|it| it.change).collect();
        for change in result.changes.iter().chain(&unreported) {
            if change.resource_kind() == Kind::Command {
                let description = (&info.name, &definition, &result.delegate, &change.name);
                routine.record(self.host, &info.path, &format!("{description:?}"));
            }
        }
    }
}

//! Information that a task provides to the ledger and the lockout guard in addition to its request.

use super::TaskContext;
use crate::apply::run::records::skipped::item_key;
use crate::vars::HostScope;
use language::diagnostic::Result;
use protocol::value::Value;
use transport::Connection;

impl TaskContext<'_> {
    /// Records that this run does not know the task's resources, so that they are not pruned.
    pub(crate) fn record_unevaluated(&self) {
        if self.run.tracks_skipped_tasks() && !self.task_info.handler {
            self.run.progress.record_skipped(
                self.host,
                self.task,
                &self.task_info.name,
                &self.task_info.place,
            );
        }
    }

    /// Records a task whose condition is false. In a looped include, that says nothing about the
    /// other items.
    pub(crate) fn record_false_condition(&self) {
        let locals = &self.inherited.locals;
        let is_include = playbook::short_name(&self.task.action.module).starts_with("include");
        if locals.is_empty()
            || is_include
            || self.task.looped.is_some()
            || locals.values().any(Value::has_secret)
        {
            return self.record_unevaluated();
        }
        // The same items may be used in another play, or with other parameters.
        let play = self.run.records.source.stage(self.host).map(|stage| Value::from(stage.play));
        let parameters = self
            .inherited
            .params
            .iter()
            .flat_map(|vars| vars.iter())
            .map(|(_, node)| node.raw_value());
        self.record_skipped_item(&Value::list(
            locals.values().cloned().chain(play).chain(parameters),
        ));
    }

    /// Returns true if a loop filters a registered result. That is a condition: it typically leaves
    /// out the items that an earlier run has created.
    pub(crate) fn filters_registered_result(&self, task_loop: &playbook::Loop) -> bool {
        let Some(text) = task_loop.items.as_str() else { return false };
        let words = || text.split(|c: char| !c.is_alphanumeric() && c != '_');
        let variables = self.run.fleet.host_variables(self.host);
        let is_registered = |name: &str| {
            language::locks::read(&variables.set)
                .get(name)
                .and_then(Value::as_map)
                .is_some_and(|result| result.contains_key("changed"))
        };
        words().any(|word| {
            matches!(word, "select" | "selectattr" | "reject" | "rejectattr" | "difference")
        }) && words().any(is_registered)
    }

    /// Identifies the current item of a loop that may skip items.
    pub(crate) fn conditional_item_key(&self, scope: &HostScope) -> Option<String> {
        if scope.hidden || self.task.looped.is_none() || self.inherited.when.is_empty() {
            return None;
        }
        item_key(scope.locals.get(scope.locals.get("ansible_loop_var")?)?)
    }

    /// Records a loop item that was skipped while other items ran.
    pub(crate) fn record_skipped_item(&self, item: &Value) {
        if self.run.tracks_skipped_tasks() && !self.task_info.handler {
            self.run.progress.record_skipped_item(self.host, self.task, &self.task_info, item);
        }
    }

    /// Returns the ID under which the host stores the data needed to undo a lockout, or `None` if
    /// the task is not guarded.
    pub(crate) fn lockout_rollback_id(
        &self,
        scope: &HostScope,
        connection: &Connection,
    ) -> Result<Option<String>> {
        let Some(id) = self.run.lockout_rollback_id(connection) else { return Ok(None) };
        if !self.run.allows_lockout(scope)? {
            return Ok(Some(id));
        }
        self.run.access_changes.allow_lockout(&connection.host);
        Ok(None)
    }
}

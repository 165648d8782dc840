//! Information that a task provides to the ledger and the lockout guard in addition to its request.

use super::TaskContext;
use crate::vars::HostScope;
use host::ledger::{EnvironmentValues, LoopItem, TaskSource};
use language::diagnostic::Result;
use language::locks::lock;
use plan::event::{Changed, Status, TaskResult};
use protocol::value::{Map, Value};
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

    /// Makes a task that is known only after apply count as skipped, so that a plan can still list
    /// the removals that do not depend on it.
    pub(crate) fn record_if_unknown(&self, result: &TaskResult) {
        let options = &self.run.options;
        let module = playbook::short_name(&self.task.action.module);
        // These decide which plays the hosts take part in.
        let selects_plays = matches!(module, "add_host" | "group_by");
        // Without a name, an edited task could not be matched with its recorded resources.
        let traits = modules::registry::traits(module);
        let is_recognisable =
            self.task.name.is_some() || traits.declares_nothing || traits.only_runs_program;
        if result.status == Status::Unknown
            && is_recognisable
            && result.changed != Changed::No
            && options.prune.is_some()
            && !selects_plays
        {
            self.record_unevaluated();
            self.run.pruning.with_host(self.host, |state| state.unknown_tasks += 1);
        }
    }

    /// Records a task whose condition is false. In a looped include, that says nothing about the
    /// other items.
    pub(crate) fn record_false_condition(&self) {
        self.record_skips([None].into_iter());
    }

    /// Records the items that the task's loop has skipped.
    pub(crate) fn record_skipped_items(&self, items: &[&Value]) {
        if !items.is_empty() {
            self.record_skips(items.iter().copied().map(Some));
        }
    }

    fn record_skips<'v>(&self, items: impl Iterator<Item = Option<&'v Value>>) {
        if !self.run.tracks_skipped_tasks() || self.task_info.handler {
            return;
        }
        let definition = self.run.records.source.definition_digest(self.task);
        self.run.progress.update_skipped_task(self.host, &definition, |tasks| {
            let skip = tasks.entry(
                definition.clone(),
                self.task,
                &self.task_info.name,
                &self.task_info.place,
            );
            if self.run.options.prune.is_some() {
                let is_switched_off =
                    self.is_switched_off.load(std::sync::atomic::Ordering::Relaxed);
                *skip.is_switched_off.get_or_insert(false) |= is_switched_off;
            }
            for item in items {
                skip.add(self.task_info.id, self.describe_item(item, false));
                item.iter().for_each(|item| skip.add_item_text(&item.redacted().to_string()));
            }
        });
    }

    /// Forgets what the task has skipped, because it was evaluated too early and runs again.
    pub(crate) fn withdraw_skips(&self) {
        if self.run.tracks_skipped_tasks() {
            let definition = self.run.records.source.definition_digest(self.task);
            self.run.progress.update_declared(self.host, |tasks| {
                tasks.0.withdraw(&definition, self.task_info.id)
            });
        }
    }

    /// Describes the items of the enclosing includes, and the task's `own` item.
    fn describe_item(&self, own: Option<&Value>, is_hidden: bool) -> LoopItem {
        let locals = &self.inherited.locals;
        let outer = locals.iter().filter(|(name, _)| {
            !name.as_str().is_some_and(|name| name.starts_with("ansible_"))
                && locals.get("ansible_index_var") != Some(*name)
        });
        LoopItem::new(outer.map(|(_, item)| item).chain(own), is_hidden)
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

    /// Returns the source of a request with these arguments, for the record of `machine`.
    pub(crate) fn task_source(
        &self,
        scope: &HostScope,
        machine: &str,
        args: &Map,
        environment: &[(String, String)],
    ) -> TaskSource {
        let item = scope
            .locals
            .get("ansible_loop_var")
            .and_then(|name| scope.locals.get(name))
            .filter(|_| self.task.looped.is_some() && !self.inherited.when.is_empty());
        let includes = lock(&self.batch.outline).include_chain(self.task_info.id);
        TaskSource {
            definition: Some(self.run.records.source.definition_digest(self.task)),
            is_unnamed: self.task.name.is_none(),
            includes,
            loop_item: self.describe_item(item, scope.hidden),
            environment_values: EnvironmentValues::find(
                language::environment::read_variables(),
                args,
                environment,
            ),
            ..self.run.task_source(self.host, machine)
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

//! The handlers that a task notifies.

use super::TaskContext;
use crate::apply::run::records::open_changes::Dependents;
use crate::vars::HostScope;
use language::diagnostic::Result;
use language::locks::lock;
use language::yaml::{Data, Node};
use protocol::wire::{Notifier, PendingHandler, Request};
use std::sync::Arc;

impl TaskContext<'_> {
    /// Returns true if the task may notify handlers.
    pub(crate) fn may_notify(&self) -> bool {
        self.task.notify.is_some() || !self.inherited.notify.is_empty()
    }

    /// Returns the handler names that the task notifies, evaluated for the task or for one loop
    /// item. Names that are unknown until the task has run are omitted.
    pub(crate) fn notified_handlers(&self, scope: &HostScope) -> Result<Vec<(String, Node)>> {
        let mut names = Vec::new();
        // Like most keywords, a task's `notify` overrides that of the enclosing blocks.
        if let Some(node) = self.task.notify.as_ref().or(self.inherited.notify.last()) {
            let value = self.run.templates.render_value(node, &scope.template_scope())?;
            match value.as_list() {
                _ if value.first_unknown().is_some()
                    || value.as_str() == Some(language::template::OMIT) => {}
                Some(list) => {
                    names.extend(list.iter().map(|v| (v.reveal().to_string(), node.clone())))
                }
                None => names.push((value.reveal().to_string(), node.clone())),
            }
        }
        Ok(names)
    }

    /// Returns true if every handler that the task may notify exists.
    pub(crate) fn handlers_exist(&self) -> bool {
        let all_exist = |names: Vec<(String, Node)>| {
            names
                .iter()
                .all(|(name, _)| !self.batch.handlers_notified_by(self.run, name).is_empty())
        };
        !self.may_notify() || self.notified_handlers(&self.scope).is_ok_and(all_exist)
    }

    /// Returns the key by which a later run finds this task. A handler has no position of its own,
    /// so it passes on the key of the task that notified it.
    pub(crate) fn notifier_key(&self) -> Option<Arc<str>> {
        if self.task_info.handler {
            self.run.progress.current_notifier_key(self.host)
        } else {
            lock(&self.batch.outline).key(self.task_info.id)
        }
    }

    /// Makes the host store this task and its owner with the request's pending handlers.
    pub(crate) fn attach_notifier(&self, request: &mut Request) {
        if request.notifications.is_empty() {
            return;
        }
        request.notifications.owner = self.run.handler_owner();
        if let Some(key) = self.notifier_key() {
            let (task, project) = (self.task_info.name.clone(), self.run.options.project.clone());
            request.notifications.notifier = Some(Notifier { key: key.to_string(), task, project });
        }
    }

    /// Returns the handlers that the host must record as pending before this task changes it, so
    /// that they still run if the connection drops. `is_journalled` is true if the host also
    /// records the step in its journal.
    pub(crate) fn handlers_to_record(
        &self,
        scope: &HostScope,
        is_journalled: bool,
    ) -> Vec<PendingHandler> {
        if !self.records_pending_work() {
            return Vec::new();
        }
        // A name that is still unknown is added after the task has run. If the run is interrupted
        // before then, that notification is lost.
        let names = self.notified_handlers(scope).unwrap_or_default().into_iter();
        names.map(|(name, _)| self.to_pending(name, self.notifying_run(is_journalled))).collect()
    }

    /// Like `handlers_to_record`, for the tasks that depend on a change by this one.
    pub(crate) fn dependents_to_record(&self, is_journalled: bool) -> Option<Box<PendingHandler>> {
        let name = self.dependents().filter(|_| self.records_pending_work())?.name.clone();
        Some(Box::new(self.to_pending(name, self.notifying_run(is_journalled))))
    }

    /// Returns the later tasks that run if this one reports a change.
    pub(crate) fn dependents(&self) -> Option<Arc<Dependents>> {
        let variable =
            self.task.register.as_ref().filter(|_| self.run.options.records_pending_handlers)?;
        self.batch.dependents_of(self.run, self.host, (self.task_info.id, self.task), variable)
    }

    pub(crate) fn to_pending(&self, handler: String, run: String) -> PendingHandler {
        PendingHandler {
            host: self.host.to_owned(),
            play: self.batch.instance.name.clone(),
            handler,
            run,
        }
    }

    fn records_pending_work(&self) -> bool {
        let changed_when = self.task.changed_when.as_ref();
        self.run.mode.is_apply()
            && self.run.options.records_pending_handlers
            && !changed_when.is_some_and(|node| matches!(node.data(), Data::Bool(false)))
    }

    /// A resumed run does not replay a step that is not journalled, so the record must not have the
    /// run's ID. It must still differ from the records of other runs, which may have other owners.
    fn notifying_run(&self, is_journalled: bool) -> String {
        let run = self.run.journal_run_id();
        if is_journalled { run.to_owned() } else { format!("{run}-unjournalled") }
    }
}

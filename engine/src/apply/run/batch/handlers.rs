//! The handlers of a batch: finds them by name, and keeps account of those that hosts have written down.

use super::Batch;
use crate::apply::run::Run;
use crate::apply::run::progress::HostExit;
use crate::error::{Diagnostic, Result};
use crate::graph::compile::Handler;
use crate::graph::{Context, Step, StepKind};
use crate::playbook::{Task, short_name};
use crate::vars::{HostScope, write};
use crate::yaml::Node;
use modules::wire::PendingHandler;
use std::sync::Arc;

impl Batch {
    /// Returns true if a failed host still runs its handlers (`force_handlers`).
    pub(crate) fn is_forced(&self, run: &Run, host: &str) -> bool {
        self.force_handlers && run.progress.gone(host) == Some(HostExit::Failed)
    }

    /// Notifies the handlers that an earlier run had notified but not run.
    pub(crate) fn notify_pending(&self, run: &Run, host: &str) {
        if !run.settings.remembers {
            return;
        }
        // A resumed run repeats the steps up to the first unfinished one, and these notify their handlers again. Later steps start anew:
        // they may find nothing to change, and notify nobody.
        let waiting = run.resumed_run().filter(|_| !run.journal.is_beyond(host));
        for PendingHandler { handler, run: by, .. } in run.remotes.take_owed(host, &self.instance.name, waiting) {
            let found = self.handlers_called(run, &handler);
            if found.is_empty() {
                continue;
            }
            if run.resumed_run() != Some(by.as_str()) {
                run.warn(Diagnostic::input(format!(
                    "{host}: the handler `{handler}` was notified by an earlier run that did not come to it"
                )));
            }
            run.progress.notify(host, &handler, &found, true);
        }
    }

    /// Removes a handler that has run from the host's record of pending handlers. In a resumed run, this waits until the host has reached
    /// new steps: before that, only an earlier run of the handler was found, and it may have been notified again since.
    pub(crate) async fn handled(&self, run: &Run, host: &str, number: usize) {
        let names = run.progress.settle(host, number);
        if run.live && run.settings.remembers && run.journal.is_beyond(host) {
            run.remotes.handled(host, &self.instance.name, &names).await;
        }
    }

    /// Removes the handlers that have run from each host's record of pending handlers, at the end of the batch.
    pub(crate) async fn settle(&self, run: &Run) {
        for host in &self.instance.batch {
            self.settle_host(run, host, true).await;
        }
    }

    /// Removes the handlers that have run from one host's record of pending handlers. `whole` says that the play is over for it.
    pub(crate) async fn settle_host(&self, run: &Run, host: &str, whole: bool) {
        if run.live && run.settings.remembers {
            // A host that failed may not have come to all the steps that notified them.
            let has_failed = run.progress.gone(host).is_some_and(|exit| exit != HostExit::Ended);
            let resumed = run.resumed_run().filter(|_| whole && !has_failed);
            run.remotes.settle(host, &self.instance.name, &run.progress.owed(host), resumed).await;
        }
    }

    /// Adds the handlers of an included role. If the role was included before, they replace the older ones, and run once.
    pub(crate) fn add_handlers(&self, run: &Run, items: &[(crate::playbook::Item, Context)]) -> Result<()> {
        let mut handlers = write(&self.handlers);
        let more = run.compiler.handlers(&run.fleet, &self.instance, items, handlers.len())?;
        for handler in more {
            let Some(task) = handler.step.task().cloned() else { continue };
            let role = |step: &Step| step.context.role.as_ref().map(|r| Arc::as_ptr(&r.role));
            let same = |old: &&mut Handler| {
                let place = |task: &crate::playbook::Task| (task.path.clone(), task.place.line, task.place.column);
                old.step.task().is_some_and(|other| place(other) == place(&task)) && role(&old.step) == role(&handler.step)
            };
            let number = handlers.len();
            let (handlers_before, step) = (&mut *handlers, handler.step.clone());
            match handlers_before.iter_mut().find(same) {
                Some(old) => {
                    let StepKind::Handler(_, number) = old.step.kind else { continue };
                    old.step = Arc::new(Step { kind: StepKind::Handler(task, number), ..(*step).clone() });
                }
                None => {
                    let step = Arc::new(Step { kind: StepKind::Handler(task, number), ..(*step).clone() });
                    handlers_before.push(Handler { step });
                }
            }
        }
        Ok(())
    }

    /// The handlers that a name stands for: the handler of that name that was defined last, and all that listen to it. Of several listening
    /// handlers with the same name, the last one counts.
    pub(crate) fn handlers_called(&self, run: &Run, name: &str) -> Vec<usize> {
        let handlers = crate::vars::read(&self.handlers);
        let mut by_name: Option<(usize, _)> = None;
        // Listening handlers without a name all run.
        let mut listening: Vec<(Option<String>, usize, _)> = Vec::new();
        // Consecutive handlers of one role or block form a group. A later group overrides an earlier one; within a group, the first wins.
        let (mut group, mut previous_parent) = (0, None);
        for (number, handler) in handlers.iter().enumerate() {
            let Some(task) = handler.step.task() else { continue };
            let role = handler.step.context.role.as_ref();
            let parent = (role.map(Arc::as_ptr), handler.step.context.sections.last().map(|section| section.block));
            group += usize::from(previous_parent.replace(parent) != Some(parent));
            let said = |own: &str| {
                let full = |role: &str| name.strip_prefix(role).and_then(|rest| rest.strip_prefix(" : ")) == Some(own);
                own == name || role.is_some_and(|r| full(&r.name) || full(short_name(&r.name)))
            };
            let own = self.own_name(run, task, &handler.step);
            if own.as_ref().is_some_and(|own| said(own)) && by_name.is_none_or(|(_, other)| other != group) {
                by_name = Some((number, group));
            }
            let topics = task.listen.iter().flat_map(|node| node.as_list().map_or_else(|| vec![node.clone()], <[Node]>::to_vec));
            if topics.filter_map(|topic| topic.as_str().map(str::to_string)).any(|topic| said(&topic)) {
                match listening.iter_mut().find(|(name, ..)| own.is_some() && *name == own) {
                    Some((_, _, other)) if *other == group => {}
                    Some(same) => *same = (own, number, group),
                    None => listening.push((own, number, group)),
                }
            }
        }
        by_name.map(|(number, _)| number).into_iter().chain(listening.into_iter().map(|(_, number, _)| number)).collect()
    }

    /// The rendered name of a handler. If it cannot be rendered, the handler can only be notified by a topic that it listens to.
    fn own_name(&self, run: &Run, task: &Task, step: &Step) -> Option<String> {
        let written = task.name.as_ref()?;
        let scope = HostScope::of_run(&run.fleet).in_play(self.instance.clone()).in_context(step.context.clone());
        match run.templates.value(written, &scope.shared()) {
            Ok(name) => Some(name.reveal().to_string()),
            Err(error) => {
                if task.listen.is_none() {
                    let text = written.as_str().unwrap_or_default();
                    let warning =
                        Diagnostic::input(format!("the name of the handler `{text}` cannot be rendered, and it listens to nothing"));
                    let why = "because it has no listen topics and the name could not be templated (host-specific variables are not \
                               supported in handler names). The error";
                    let said = format!("Handler '{text}' is unusable {why}: {}", error.summary);
                    run.warn(warning.at(written.place()).note(error.summary.clone()).said(said));
                }
                None
            }
        }
    }
}

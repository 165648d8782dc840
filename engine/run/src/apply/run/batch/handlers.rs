//! Looks up a batch's handlers by name, and maintains the hosts' records of pending handlers.

use super::Batch;
use crate::apply::run::Run;
use crate::apply::run::progress::HostExit;
use crate::graph::{Context, Step};
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Result};
use language::locks::lock;
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

impl Batch {
    pub(crate) fn is_for_former_host(&self) -> bool {
        self.has_former_host.load(Ordering::Relaxed)
    }

    /// Ends the handlers of a host that has left the play, after one has failed. That handler may need
    /// the variables or programs that the host has lost, so it must not make the removals impossible.
    pub(crate) fn abandon_handlers(&self, run: &Run, host: &str, handler: &str) {
        run.progress.remove_from_play(host, HostExit::Ended);
        run.pruning.has_undecided.store(true, Ordering::Relaxed);
        let play = &self.instance.name;
        let warning = Diagnostic::input(format!(
            "{host} has left the play `{play}`, whose handler `{handler}` no longer works there"
        ));
        run.warn(warning.hint("restart or reload the affected service yourself"));
    }

    /// Returns true if a failed host still runs its handlers (`force_handlers`).
    pub(crate) fn runs_forced_handlers(&self, run: &Run, host: &str) -> bool {
        self.forced_handlers.as_ref().is_some_and(|forced| forced.is_forced(host))
            && run.progress.exit_reason(host) == Some(HostExit::Failed)
    }

    /// Records that a host could not store these notifications, so that only this run knows them.
    pub(crate) fn record_unstored_handlers(
        &self,
        host: &str,
        names: impl Iterator<Item = String>,
        reason: &str,
    ) {
        let entries = names.map(|name| ((host.to_owned(), name), reason.to_owned()));
        lock(&self.unstored_handlers).extend(entries);
    }

    /// Removes a handler that has run from the host's record of pending handlers. A resumed run
    /// does this only once the host is past the replayed steps: until then the handler's result is
    /// merely replayed, and the interrupted run may have notified it again afterwards.
    pub(crate) async fn clear_pending_handler(&self, run: &Run, host: &str, number: usize) {
        let names = run.progress.record_handler_finished(host, number);

        let resumed = run.resumed_run();
        let is_replayed = resumed.is_some() && !run.records.journal.is_past_resume_point(host);
        if run.mode.is_apply() && run.options.records_pending_handlers && !is_replayed {
            Box::pin(run.remotes.mark_own_handlers_run(host, &self.instance.name, &names, resumed))
                .await;
        } else if resumed.is_some() && !is_replayed {
            // A plan clears no record, and must not plan the handler again at the next flush.
            for leftover in run.remotes.leftover_handlers(host, &self.instance.name) {
                let pending = &leftover.pending;
                if resumed == Some(pending.run.as_str()) && names.contains(&pending.handler) {
                    run.remotes.take_over_handler(pending);
                }
            }
        }
    }

    /// Removes the handlers that have run from each host's record of pending handlers, at the end
    /// of the batch.
    pub(crate) async fn clear_finished_handlers(&self, run: &Run) {
        for host in &self.instance.batch {
            self.clear_finished_handlers_on(run, host, true).await;
        }
    }

    /// Removes the handlers that have run from one host's record of pending handlers.
    /// `is_play_finished` is true if the host has finished the play.
    pub(crate) async fn clear_finished_handlers_on(
        &self,
        run: &Run,
        host: &str,
        is_play_finished: bool,
    ) {
        // A failed host may not have reached all the steps that notified them.
        let has_failed = run.progress.exit_reason(host).is_some_and(|exit| exit != HostExit::Ended);
        if is_play_finished && !has_failed && !run.is_stopped() {
            self.close_changes_of_play(run, host).await;
        }
        if run.mode.is_apply() && run.options.records_pending_handlers {
            let resumed = run.resumed_run().filter(|_| is_play_finished && !has_failed);
            let mut remaining = run.progress.pending_notifications(host);
            remaining.extend(run.records.open_changes.names(host));
            run.remotes
                .clear_finished_handlers(host, &self.instance.name, &remaining, resumed)
                .await;
        }
    }

    /// Removes names from the host's record of pending handlers, if `changed_when` kept the task
    /// that recorded them from notifying.
    pub(crate) async fn withdraw_notifications(
        &self,
        run: &Run,
        host: &str,
        mut names: Vec<String>,
    ) {
        if run.mode.is_apply() && run.options.records_pending_handlers {
            names.retain(|name| !run.progress.is_pending(host, name));
            run.remotes.cancel_notifications(host, &self.instance.name, &names).await;
        }
    }

    /// Adds the handlers of an included role. As in Ansible, they also answer earlier notifications
    /// that are still pending.
    pub(crate) fn add_handlers(
        &self,
        run: &Run,
        items: &[(playbook::Item, Context)],
    ) -> Result<()> {
        let handlers = run.compiler.compile_handlers(&run.fleet, &self.instance, items, 0)?;
        if handlers.is_empty() {
            return Ok(());
        }
        let hosts = &self.instance.batch;
        let names: BTreeSet<String> =
            hosts.iter().flat_map(|host| run.progress.pending_notifications(host)).collect();
        let render_name = |step: &Step| self.render_handler_name(run, step, false);
        let notified = || -> Vec<Vec<usize>> {
            names.iter().map(|name| lock(&self.handlers).notified_by(name, &render_name)).collect()
        };
        let before = notified();
        lock(&self.handlers).add_included(handlers, &render_name);
        for (name, (before, after)) in names.iter().zip(before.iter().zip(notified())) {
            for host in hosts.iter().filter(|_| *before != after) {
                run.progress.redirect_notification(host, name, before, &after);
            }
        }
        Ok(())
    }

    /// Returns the numbers of the handlers that a name notifies.
    pub(crate) fn handlers_notified_by(&self, run: &Run, name: &str) -> Vec<usize> {
        lock(&self.handlers).notified_by(name, &|step| self.render_handler_name(run, step, true))
    }

    /// Renders the name of a handler. If that fails, the handler can only be notified by a topic
    /// that it listens to.
    fn render_handler_name(&self, run: &Run, step: &Step, should_warn: bool) -> Option<String> {
        let task = step.task()?;
        let name_node = task.name.as_ref()?;
        let scope = HostScope::of_run(&run.fleet)
            .in_play(self.instance.clone())
            .in_context(step.context.clone());
        match run.templates.render_value(name_node, &scope.template_scope()) {
            Ok(name) => Some(name.reveal().to_string()),
            Err(error) => {
                if should_warn && task.listen.is_none() {
                    let text = name_node.as_str().unwrap_or_default();
                    let warning = Diagnostic::input(format!(
                        "the name of the handler `{text}` cannot be rendered, and the handler has no `listen` topic"
                    ));
                    let reason = "because it has no listen topics and the name could not be templated (host-specific variables are not \
                               supported in handler names). The error";
                    let message =
                        format!("Handler '{text}' is unusable {reason}: {}", error.summary);
                    run.warn(
                        warning
                            .at(name_node.place())
                            .note(error.summary.clone())
                            .with_ansible_message(message),
                    );
                }
                None
            }
        }
    }
}

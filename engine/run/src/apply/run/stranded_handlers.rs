//! Reports the pending handlers that no apply of the playbook will run. Their services may still have
//! old settings, so they are work left until the user discards them.

use super::Run;
use super::records::handler_owners::Ownership;
use super::uncleared_handlers::discard_hint;
use language::diagnostic::Diagnostic;
use language::locks::lock;
use protocol::wire::{Notification, PendingHandler};
use std::sync::atomic::Ordering;

const RENAME_HINT: &str =
    "apply once under the old names of the play and the handler, or do its work yourself";

impl Run {
    /// Reports a pending handler that its play does not have, or dependents that must not run again.
    pub(crate) fn report_missing_handler(&self, handler: &Notification) {
        if self.records.open_changes.inherited(&handler.pending).is_none() {
            return self.report_stranded_handler(handler, "it no longer exists", RENAME_HINT);
        }
        let reason = "an earlier run ended before the tasks with that condition, or was undone. Only a change of a file's content repeats them";
        let hint = "if they are still needed, do their work yourself";
        self.report_stranded_handler(handler, reason, hint);
    }

    fn report_stranded_handler(&self, handler: &Notification, reason: &str, hint: &str) {
        self.pruning.has_undecided.store(true, Ordering::Relaxed);
        lock(&self.records.reported_handlers).insert(handler.pending.clone());
        let PendingHandler { host, handler: name, .. } = &handler.pending;
        let warning =
            Diagnostic::input(format!("{host}: the handler `{name}` stays pending: {reason}"))
                .hint(hint)
                .hint(discard_hint(&handler.pending, handler.owner.as_ref()));
        self.warn(warning);
    }

    /// Reports the handlers that no flush has seen, because their play or all its handlers are gone.
    /// The run must have applied the whole project to the host.
    pub(crate) async fn report_handlers_without_play(&self, host: &str) {
        let leftovers = self.remotes.all_leftover_handlers(host);
        if leftovers.is_empty() {
            return;
        }
        let plays = self.plays_of(host);
        for handler in leftovers
            .iter()
            .filter(|it| !lock(&self.records.reported_handlers).contains(&it.pending))
        {
            if let Some(owner) = &handler.owner
                && Box::pin(self.ownership_of(host, owner)).await == Ownership::Own
            {
                let play = &handler.pending.play;
                if plays.contains(play) {
                    self.report_missing_handler(handler);
                } else {
                    let reason = format!("the host no longer has the play `{play}`");
                    self.report_stranded_handler(handler, &reason, RENAME_HINT);
                }
            }
        }
    }
}

//! Clears the handlers that ran while their host went down, so that the next run does not repeat
//! them. A handler that reboots without waiting is the usual cause.

use super::Run;
use super::progress::HostExit;
use formats::shell::quoted;
use language::diagnostic::{Diagnostic, Kind};
use plan::event::Event;
use protocol::wire::{HandlerOwner, PendingHandler};
use std::collections::{BTreeSet, HashMap};
use std::time::{Duration, Instant};
use transport::is_permission_denied;

/// How long the end of a run waits for such a host.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(120);
const RETRY_INTERVAL: Duration = Duration::from_secs(3);

impl Run {
    /// Reconnects to hosts that still store handlers that have run, and warns if that fails.
    pub(crate) async fn clear_remaining_handlers(&self) {
        let hosts: BTreeSet<String> =
            self.remotes.uncleared_handlers().into_iter().map(|(host, _)| host).collect();
        let errors =
            futures::future::join_all(hosts.iter().map(|host| self.clear_with_retries(host))).await;
        let errors: HashMap<&String, Option<String>> = hosts.iter().zip(errors).collect();
        for (host, handlers) in self.remotes.uncleared_handlers() {
            for pending in handlers {
                let mut warning = Diagnostic::input(format!(
                    "{host} could not record that the handler `{}` has run, so the next apply may run it again",
                    pending.handler
                ));
                warning.notes.extend(errors.get(&host).cloned().flatten());
                self.warn(warning.hint(discard_hint(&pending, self.handler_owner().as_deref())));
            }
        }
    }

    /// Returns the last error if the host's handlers cannot be cleared.
    async fn clear_with_retries(&self, host: &str) -> Option<String> {
        let (started_at, mut is_first_attempt) = (Instant::now(), true);
        loop {
            let error = self.remotes.retry_clearing_handlers(host).await.err()?;
            let may_return = error.kind == Kind::Unreachable
                && !is_permission_denied(&error)
                && self.progress.exit_reason(host) != Some(HostExit::Unreachable);
            if !may_return || self.is_stopped() || started_at.elapsed() >= RECONNECT_TIMEOUT {
                return Some(error.summary.clone());
            }
            if std::mem::take(&mut is_first_attempt) {
                let text = format!(
                    "is down; waiting up to {} s to record that its handlers have run",
                    RECONNECT_TIMEOUT.as_secs()
                );
                self.observer.observe(&Event::Message { host: host.to_owned(), text });
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }
}

/// Returns the hint that names the command to discard a pending handler.
pub(crate) fn discard_hint(pending: &PendingHandler, owner: Option<&HandlerOwner>) -> String {
    let project = owner.map(|owner| format!(" --project {}", quoted(&owner.project)));
    format!(
        "to discard it, run `engine handlers discard -i INVENTORY {} --handler {}{}`",
        quoted(&pending.host),
        quoted(&pending.handler),
        project.unwrap_or_default()
    )
}

//! `[ssh_connection] retries`: connects again, without running a request twice.
//!
//! Ansible repeats the whole task. Here the new agent first collects the results of the lost one, so only
//! the requests that have not run are sent again. If nobody can tell which have, the host is unreachable.

use super::Host;
use crate::Shared;
use crate::agent::Agent;
use crate::agent::interruption::Interruption;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::lock;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::watch;
use transport::Become;

/// The longest pause between two attempts, as in Ansible.
const MAX_PAUSE_SECONDS: u64 = 30;

#[derive(Default)]
pub(super) struct Reconnections {
    progress: watch::Sender<Progress>,
    /// True once the run has stopped starting pipelined requests. A new agent must learn that too.
    pub(super) holds_pipelined_requests: AtomicBool,
}

#[derive(Default, Clone)]
struct Progress {
    unfinished: usize,
    failures: usize,
    last_error: Option<Box<Diagnostic>>,
}

async fn pause_before_retry(attempt: u32) {
    let seconds = 2_u64.saturating_pow(attempt).saturating_sub(1).min(MAX_PAUSE_SECONDS);
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

impl Host {
    pub(super) fn retries(&self, shared: &Shared) -> u32 {
        let retries = self
            .connection
            .kind
            .ssh()
            .and_then(|_| lock(&shared.retries).get(self.name()).copied());
        retries.unwrap_or(0)
    }

    /// Like `agent`, with retries, and only after the requests of a lost connection have been sent again.
    pub(super) async fn reconnected_agent(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        user: Option<&Become>,
        retries: u32,
    ) -> Result<Arc<Agent>> {
        let mut progress = self.reconnections.progress.subscribe();
        let (earlier_failures, mut attempt) = (progress.borrow().failures, 0);
        loop {
            let settled = progress.wait_for(|it| it.unfinished == 0).await.map(|it| it.clone());
            // This request may have been sent ahead of one that has now failed.
            if let Ok(Progress { failures, last_error: Some(error), .. }) = settled
                && failures > earlier_failures
            {
                return Err(error);
            }
            match self.agent(shared, user).await {
                Ok(_) if progress.borrow().unfinished > 0 => {}
                Err(error) if attempt < retries && self.is_worth_retrying(&error) => {
                    tracing::debug!(
                        host = self.name(),
                        attempt,
                        "the host is unreachable; retrying"
                    );
                    pause_before_retry(attempt).await;
                    attempt += 1;
                }
                result => return result,
            }
        }
    }

    /// A host that is locked by another run counts as unreachable too, but has a connection. Repeated
    /// failed logins would look like an attack.
    fn is_worth_retrying(&self, error: &Diagnostic) -> bool {
        error.kind == Kind::Unreachable
            && self.transport.get().is_none()
            && !transport::is_permission_denied(error)
    }

    /// Completes the requests of a lost agent in the background.
    pub(super) fn start_recovery(
        self: Arc<Self>,
        shared: Arc<Shared>,
        user: Option<Become>,
        interruption: Interruption,
    ) {
        let Some(retries) = interruption.retries() else { return };
        self.reconnections.progress.send_modify(|progress| progress.unfinished += 1);
        tokio::spawn(async move {
            shared.emit_warning(format!("{}: the connection was lost; reconnecting", self.name()));
            let error =
                match self.collect_results(&shared, user.as_ref(), &interruption, retries).await {
                    Some((successor, results)) => {
                        if self.reconnections.holds_pipelined_requests.load(Ordering::Relaxed) {
                            successor.hold_pipelined_requests().await;
                        }
                        interruption.complete(results, &successor).await;
                        None
                    }
                    None => {
                        let error = interruption.error.clone();
                        interruption.fail();
                        Some(error)
                    }
                };
            self.reconnections.progress.send_modify(|progress| {
                progress.unfinished -= 1;
                progress.failures += usize::from(error.is_some());
                progress.last_error = error.or(progress.last_error.take());
            });
        });
    }

    async fn collect_results(
        self: &Arc<Self>,
        shared: &Arc<Shared>,
        user: Option<&Become>,
        interruption: &Interruption,
        retries: u32,
    ) -> Option<(Arc<Agent>, Vec<protocol::wire::Response>)> {
        for attempt in 0..retries {
            pause_before_retry(attempt).await;
            let collected = async {
                let successor = self.agent(shared, user).await?;
                let results = successor.collect_results(interruption).await?;
                Ok::<_, Box<Diagnostic>>(results.map(|results| (successor, results)))
            };
            match collected.await {
                Ok(collected) => return collected,
                Err(error) if transport::is_permission_denied(&error) => return None,
                Err(error) => tracing::debug!(
                    host = self.name(),
                    attempt,
                    error = error.summary,
                    "cannot reconnect"
                ),
            }
        }
        None
    }
}

//! Reads and clears the pending handlers that are stored on hosts.

use super::Remotes;
use super::agent::Account;
use super::pending_handlers::ByAccount;
use language::diagnostic::Result;
use protocol::wire::{HandlerQuery, Notification, PendingHandler, ToAgent};
use std::time::Duration;
use transport::{Become, Connection, connection_lost_error};

/// How long an agent may take to confirm a removal. The handler may have cut the connection.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(15);

impl Remotes {
    /// Lists or removes the pending handlers of one user on a host.
    pub async fn query_handlers(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        query: &HandlerQuery,
    ) -> Result<Vec<Notification>> {
        let host = self.host(connection);
        host.agent(&self.shared, host.become_user(user)).await?.query_handlers(query).await
    }

    /// Returns the handlers that earlier runs left for a play on a host, as far as this run has
    /// found them and not taken them over.
    pub fn leftover_handlers(&self, host: &str, play: &str) -> Vec<Notification> {
        self.shared.pending_handlers.leftovers(host, Some(play))
    }

    /// Like `leftover_handlers`, for all plays.
    pub fn all_leftover_handlers(&self, host: &str) -> Vec<Notification> {
        self.shared.pending_handlers.leftovers(host, None)
    }

    /// Returns true if the record of pending handlers was damaged on any host.
    pub fn has_lost_handlers(&self) -> bool {
        self.shared.pending_handlers.has_loss()
    }

    /// Makes this run responsible for clearing a leftover handler.
    pub fn take_over_handler(&self, handler: &PendingHandler) {
        self.shared.pending_handlers.take_over(handler);
    }

    /// Records on a host that the handlers of these names have run. Keeps the leftovers that this run
    /// has not taken over, except those of the run `resumed`.
    pub async fn mark_own_handlers_run(
        &self,
        host: &str,
        play: &str,
        names: &[String],
        resumed: Option<&str>,
    ) {
        self.clear_run_handlers(
            self.shared.pending_handlers.remove_own(host, play, names, resumed),
        )
        .await;
    }

    /// Returns the handlers that have run but may still be stored as pending, each with the host
    /// that stores it.
    pub fn uncleared_handlers(&self) -> Vec<(String, Vec<PendingHandler>)> {
        let uncleared = self.shared.pending_handlers.uncleared().into_iter();
        uncleared.map(|(account, handlers)| (account.host, handlers)).collect()
    }

    /// Clears the `uncleared_handlers` that a host stores, reconnecting if necessary.
    pub async fn retry_clearing_handlers(&self, host: &str) -> Result<()> {
        let mut result = Ok(());
        for (account, handlers) in self.shared.pending_handlers.uncleared() {
            if account.host == host {
                result = result.and(self.remove_and_confirm(&account, handlers).await);
            }
        }
        result
    }

    /// Clears handlers that have run, and waits for that, because the next step may reboot the
    /// host. If the host is down, its next agent clears them.
    pub(crate) async fn clear_run_handlers(&self, finished: ByAccount) {
        for (account, handlers) in finished {
            self.shared.pending_handlers.begin_removal(&account, &handlers, true);
            let is_up = self
                .live_agents(&account.host)
                .iter()
                .any(|agent| agent.is_local() == account.is_local);
            if is_up && let Err(error) = self.remove_and_confirm(&account, handlers).await {
                tracing::debug!(
                    host = account.host,
                    error = error.summary,
                    "handlers are not cleared yet"
                );
            }
        }
    }

    /// Clears handlers without waiting, because most of them were never stored: their tasks changed
    /// nothing. If the message is lost, the account's next agent clears them.
    pub(crate) async fn clear_unneeded_handlers(&self, unneeded: ByAccount) {
        for (account, handlers) in unneeded {
            self.shared.pending_handlers.begin_removal(&account, &handlers, false);
            let message = ToAgent::ClearHandlers(handlers);
            for agent in self.agents_of(&account) {
                if let Err(error) = agent.send(&message).await {
                    tracing::debug!(
                        host = account.host,
                        error = error.summary,
                        "handlers are not cleared"
                    );
                }
            }
        }
    }

    async fn remove_and_confirm(
        &self,
        account: &Account,
        handlers: Vec<PendingHandler>,
    ) -> Result<()> {
        let query = HandlerQuery::Remove(handlers.clone());
        for agent in self.running_or_restarted(account).await? {
            let Ok(result) =
                tokio::time::timeout(REMOVAL_TIMEOUT, agent.query_handlers(&query)).await
            else {
                return Err(Box::new(connection_lost_error(&account.host)));
            };
            result?;
        }
        self.shared.pending_handlers.confirm_removal(account, &handlers);
        Ok(())
    }
}

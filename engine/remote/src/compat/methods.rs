//! Methods under the names that released versions had. Do not use them here.

use crate::Remotes;
use ::host::RollbackState;
use language::diagnostic::{Diagnostic, Result};
use protocol::messages::PendingHandler;
use protocol::{ledger, messages};
use transport::{Become, Connection};

#[doc(hidden)]
impl Remotes {
    /// Alias for `on_warning`.
    pub fn hear(&self, listener: impl Fn(Diagnostic) + Send + Sync + 'static) {
        self.on_warning(listener);
    }

    /// Alias for `take_pending_handlers`.
    pub fn take_owed(&self, host: &str, play: &str, but: Option<&str>) -> Vec<PendingHandler> {
        self.take_pending_handlers(host, play, but)
    }

    /// Alias for `record_run_end`.
    pub async fn write_down(&self, run: &ledger::Run, succeeded: bool) -> Vec<String> {
        self.record_run_end(run, succeeded).await
    }

    /// Alias for `mark_content_unknown`.
    pub async fn leave_open(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        path: Option<String>,
        why: String,
    ) -> Result<()> {
        self.mark_content_unknown(connection, user, path, why).await
    }

    /// Alias for `rollback_timer_state`.
    pub async fn look_at_guard(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        id: &str,
        disarm: bool,
    ) -> Result<RollbackState> {
        self.rollback_timer_state(connection, user, id, disarm).await
    }

    /// Alias for `open_ssh_port`.
    pub async fn let_in(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        run: &str,
    ) -> Result<Option<String>> {
        self.open_ssh_port(connection, user, run).await
    }

    /// Alias for `predicted_lockout`.
    pub async fn would_shut(
        &self,
        connection: &Connection,
        user: Option<&Become>,
    ) -> Result<Option<String>> {
        self.predicted_lockout(connection, user).await
    }

    /// Alias for `roll_back_access`.
    pub async fn put_back(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        run: &str,
    ) -> Result<RollbackState> {
        self.roll_back_access(connection, user, run).await
    }

    /// Alias for `mark_failure_final`.
    pub async fn stand(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        step: Box<messages::Step>,
    ) {
        self.mark_failure_final(connection, user, step).await;
    }

    /// Alias for `agent_targets`.
    pub fn ways(&self, host: &str) -> Vec<(Connection, Option<Become>)> {
        self.agent_targets(host)
    }
}

//! The `Suspend` message.

use super::{Agent, EXIT_TIMEOUT, agent_exited_error};
use language::diagnostic::Result;
use language::locks::lock;
use protocol::wire::{Encoded, FromAgent, ToAgent};

impl Agent {
    pub(crate) fn is_idle(&self) -> bool {
        lock(&self.pending).requests.is_empty()
    }

    /// Ends the agent, and returns the state from which another can resume.
    pub(crate) async fn suspend(&self, lock_holder: Option<u32>) -> Result<Encoded> {
        let reply = self.query_agent(&ToAgent::Suspend { lock_holder }).await?;
        let FromAgent::Suspended { state, overlay } = reply else {
            return Err(agent_exited_error());
        };
        self.final_overlay.get_or_init(|| overlay);
        let mut exited = self.exited.clone();
        if tokio::time::timeout(EXIT_TIMEOUT, exited.wait_for(|exited| *exited)).await.is_err() {
            tracing::debug!(host = self.host, user = self.user, "the agent has not exited yet");
        }
        Ok(state)
    }
}

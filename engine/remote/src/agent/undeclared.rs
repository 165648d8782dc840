//! The `FindUndeclared` message. A ledger's names are prefetched to avoid an extra round trip.

use super::{Agent, agent_exited_error, unreadable_ledger};
use language::diagnostic::Result;
use language::locks::lock;
use protocol::ledger::{Name, Run};
use protocol::messages::{FromAgent, ToAgent, Undeclared};

impl Agent {
    /// Returns the resources in the ledger that would be left undeclared if the run ended now.
    pub(crate) async fn undeclared(&self, host: &str, run: Run) -> Result<Undeclared> {
        match self.query_agent(&ToAgent::FindUndeclared(run)).await? {
            FromAgent::Undeclared(Undeclared { damaged: Some(why), .. }) => {
                Err(unreadable_ledger(host, &why))
            }
            FromAgent::Undeclared(undeclared) => Ok(undeclared),
            _ => Err(agent_exited_error()),
        }
    }

    /// Requests the names under which the ledger has tasks. The host must be locked, so that the
    /// reply stays valid until the run ends.
    pub(crate) async fn request_ledger_names(&self) {
        let reply = self.send_query(&ToAgent::FindUndeclared(Run::default())).await;
        *lock(&self.names) = reply.ok();
    }

    /// Takes the reply to `request_ledger_names`; `None` if there is none.
    pub(crate) async fn take_ledger_names(&self) -> Option<Vec<Name>> {
        let reply = lock(&self.names).take()?;
        let FromAgent::Undeclared(undeclared_reply) = reply.receive().await.ok()? else {
            return None;
        };
        Some(undeclared_reply.names.into_iter().map(|entry| entry.name).collect())
    }
}

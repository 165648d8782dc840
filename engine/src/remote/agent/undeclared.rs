//! Questions about an agent's ledger that are sent ahead of their use, so that they cost no round trip of their own.

use super::{Agent, Reply, gone, lock, unknown};
use crate::error::Result;
use modules::ledger::{Name, Run};
use modules::wire::{FromAgent, ToAgent, Undeclared};

/// What an agent will say is no longer declared. Whatever is sent to it from now on does not change that.
pub(crate) struct PendingUndeclared {
    host: String,
    reply: Result<Reply>,
}

impl PendingUndeclared {
    /// Waits for the answer.
    pub(crate) async fn answer(self) -> Result<Undeclared> {
        match self.reply?.awaited().await? {
            FromAgent::Undeclared(Undeclared { damaged: Some(why), .. }) => Err(unknown(&self.host, &why)),
            FromAgent::Undeclared(said) => Ok(said),
            _ => Err(gone()),
        }
    }
}

impl Agent {
    /// Asks which resources in the ledger would be left undeclared if the run ended now.
    pub(crate) async fn ask_undeclared(&self, host: &str, run: Run) -> PendingUndeclared {
        PendingUndeclared { host: host.to_owned(), reply: self.send_question(&ToAgent::FindUndeclared(run)).await }
    }

    /// Asks under which names the ledger has tasks. The host has to be locked, so that the answer holds until the run ends.
    pub(crate) async fn ask_names(&self) {
        let reply = self.send_question(&ToAgent::FindUndeclared(Run::default())).await;
        *lock(&self.names) = reply.ok();
    }

    /// Takes the answer to `ask_names`; `None` if there is none.
    pub(crate) async fn take_names(&self) -> Option<Vec<Name>> {
        let reply = lock(&self.names).take()?;
        let FromAgent::Undeclared(said) = reply.awaited().await.ok()? else { return None };
        Some(said.names.into_iter().map(|known| known.name).collect())
    }
}

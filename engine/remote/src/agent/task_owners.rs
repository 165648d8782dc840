//! The names under which a ledger has tasks. They are prefetched to avoid an extra round trip.

use super::Agent;
use language::locks::lock;
use protocol::ledger::TaskOwner;
use protocol::wire::{Encoded, FromAgent, ToAgent};

/// The owners that ledgers have tasks of.
#[derive(Default, Clone)]
pub struct TaskOwners {
    /// The project and host names.
    pub names: Vec<TaskOwner>,
    /// The sources of each inventory that they have tasks from.
    pub inventories: Vec<(TaskOwner, Vec<String>)>,
    /// The last runs in each ledger.
    pub last_runs: Vec<Encoded>,
}

impl Agent {
    /// Requests the project and host names under which the ledger has tasks. The host must be
    /// locked, so that the reply stays valid until the run ends.
    pub(crate) async fn request_task_owners(&self) {
        let reply = self.send_query(&ToAgent::FindTaskOwners).await;
        *lock(&self.ledger_names) = reply.ok();
    }

    /// Returns the reply to `request_task_owners`; `None` if there is none.
    pub(crate) async fn task_owners(&self) -> Option<TaskOwners> {
        let mut owners = self.task_owners.lock().await;
        let reply = lock(&self.ledger_names).take();
        if let Some(reply) = reply
            && let Ok(FromAgent::TaskOwners { names, inventories, last_runs }) =
                reply.receive().await
        {
            *owners = Some(TaskOwners { names, inventories, last_runs: vec![last_runs] });
        }
        owners.clone()
    }

    /// Like `task_owners`, but only once, because recording the run outdates the reply.
    pub(crate) async fn take_task_owners(&self) -> Option<TaskOwners> {
        self.task_owners().await?;
        self.task_owners.lock().await.take()
    }
}

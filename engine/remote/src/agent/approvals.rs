//! Routes an agent's request for the approval of changes to the task that sent it the request.

use protocol::change::Change;
use protocol::hash_map::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::{mpsc, oneshot};

/// Changes that an agent is about to make. It waits for the verdict.
pub struct ApprovalRequest {
    pub changes: Vec<Change>,
    /// Send true to approve. Dropping the sender rejects the changes.
    pub verdict: oneshot::Sender<bool>,
}

/// The tasks that approve or reject changes, by request ID.
#[derive(Default)]
pub(crate) struct Approvals(Mutex<HashMap<u64, mpsc::UnboundedSender<ApprovalRequest>>>);

/// Receives the approval requests for one request ID until it is dropped.
pub struct Approver {
    approvals: Arc<Approvals>,
    id: u64,
    pub requests: mpsc::UnboundedReceiver<ApprovalRequest>,
}

impl Approvals {
    /// Makes the caller the approver for the request `id`.
    pub(crate) fn register(self: &Arc<Self>, id: u64) -> Approver {
        let (sender, requests) = mpsc::unbounded_channel();
        self.senders().insert(id, sender);
        Approver { approvals: self.clone(), id, requests }
    }

    /// Returns the verdict on the changes of request `id`. Without an approver, they are rejected.
    pub(super) async fn decide(&self, id: u64, changes: Vec<Change>) -> bool {
        let (verdict, receiver) = oneshot::channel();
        let sender = self.senders().get(&id).cloned();
        sender.is_some_and(|sender| sender.send(ApprovalRequest { changes, verdict }).is_ok())
            && receiver.await == Ok(true)
    }

    fn senders(&self) -> MutexGuard<'_, HashMap<u64, mpsc::UnboundedSender<ApprovalRequest>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Approver {
    fn drop(&mut self) {
        self.approvals.senders().remove(&self.id);
    }
}

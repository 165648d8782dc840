//! The send budget that the tunnels of one NATS connection share. Without it, a slow link queues
//! everything that all tunnels may send, and their keepalives wait behind it.

use async_nats::Client;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::{Mutex, MutexGuard, watch};

/// This is seven seconds at 5 Mbit/s, and allows 80 MB/s at a round trip of 50 ms.
const BUDGET_BYTES: u64 = 4 << 20;
/// Smaller messages are requests and credits, which must not wait for other hosts' files.
const MIN_QUEUED_BYTES: usize = 4 << 10;

/// A connection to NATS. Clones share its budget.
#[derive(Clone)]
pub(in crate::bus) struct Uplink {
    pub(in crate::bus) client: Client,
    budget: Arc<Budget>,
}

/// A position is the number of bytes that were published up to the end of a packet.
#[derive(Default)]
struct Budget {
    sent: AtomicU64,
    /// The last position that any peer has acknowledged. The connection keeps the order, so everything
    /// before it has left the link, even if its own peer is dead.
    delivered: watch::Sender<u64>,
    queue: Mutex<()>,
}

impl Uplink {
    pub(in crate::bus) fn new(client: Client) -> Uplink {
        Uplink { client, budget: Arc::default() }
    }

    /// Waits in turn until a message may be published. Hold the result while publishing it.
    pub(super) async fn wait_for_room(&self, bytes: usize) -> Option<MutexGuard<'_, ()>> {
        if bytes < MIN_QUEUED_BYTES {
            return None;
        }
        let Budget { sent, delivered, queue } = &*self.budget;
        let turn = queue.lock().await;
        let has_room = |delivered: &u64| sent.load(Ordering::Relaxed) < delivered + BUDGET_BYTES;
        // The sender lives as long as this connection.
        let _ = delivered.subscribe().wait_for(has_room).await;
        Some(turn)
    }

    /// Returns the position of a packet that is about to be published.
    pub(super) fn record_sent(&self, bytes: usize) -> u64 {
        self.budget.sent.fetch_add(bytes as u64, Ordering::Relaxed) + bytes as u64
    }

    pub(super) fn record_delivered(&self, position: u64) {
        self.budget.delivered.send_modify(|delivered| *delivered = position.max(*delivered));
    }
}

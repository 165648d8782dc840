//! Tracks the requests that a task sends before its turn. The agent refuses such a probe if it
//! would change anything.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use tokio::sync::Notify;

#[derive(Default)]
pub(crate) struct Probes {
    any_sent: AtomicBool,
    any_refused: AtomicBool,
    unanswered: AtomicUsize,
    answered: Notify,
}

/// A probe that awaits its response. It counts as refused unless `mark_accepted` is called.
pub(crate) struct Probe<'a> {
    probes: &'a Probes,
    was_accepted: bool,
}

impl Probes {
    /// Counts a new read-only request as sent and unanswered.
    pub(crate) fn begin(&self) -> Probe<'_> {
        self.any_sent.store(true, Ordering::Relaxed);
        self.unanswered.fetch_add(1, Ordering::Relaxed);
        Probe { probes: self, was_accepted: false }
    }

    pub(crate) fn any_sent(&self) -> bool {
        self.any_sent.load(Ordering::Relaxed)
    }

    /// Waits for the responses to all probes. Returns false if one was refused, so that the whole
    /// task has to run again.
    pub(crate) async fn all_accepted(&self) -> bool {
        while self.unanswered.load(Ordering::Relaxed) > 0 {
            self.answered.notified().await;
        }
        !self.any_refused.load(Ordering::Relaxed)
    }
}

impl Probe<'_> {
    /// Records that the agent did not refuse the request.
    pub(crate) fn mark_accepted(mut self) {
        self.was_accepted = true;
    }
}

impl Drop for Probe<'_> {
    fn drop(&mut self) {
        self.probes.any_refused.fetch_or(!self.was_accepted, Ordering::Relaxed);
        self.probes.unanswered.fetch_sub(1, Ordering::Relaxed);
        self.probes.answered.notify_one();
    }
}

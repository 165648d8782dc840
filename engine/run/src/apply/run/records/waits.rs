//! Measures how long the waves of a rolling update wait for their services. An undo cannot run the
//! playbook's health checks, so it derives its pauses from this time.

use crate::apply::run::batch::Batch;
use language::locks::lock;
use std::collections::HashMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

#[derive(Default)]
pub(crate) struct WaveWaits {
    /// By the start of the batch, and host.
    totals: Mutex<HashMap<(u64, String), Duration>>,
    longest_ms: AtomicU64,
}

impl WaveWaits {
    /// Adds the duration of a health check or pause.
    pub(crate) fn record(&self, batch: &Batch, host: &str, elapsed: Duration) {
        if batch.has_serial() || batch.is_throttled.load(Ordering::Relaxed) {
            let mut totals = lock(&self.totals);
            let total = totals.entry((batch.started, host.to_owned())).or_default();
            *total += elapsed;
            self.raise_to(total.as_millis() as u64);
        }
    }

    pub(crate) fn raise_to(&self, wait_ms: u64) {
        self.longest_ms.fetch_max(wait_ms, Ordering::Relaxed);
    }

    pub(crate) fn longest_ms(&self) -> u64 {
        self.longest_ms.load(Ordering::Relaxed)
    }
}

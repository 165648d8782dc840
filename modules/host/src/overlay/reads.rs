//! Detects that a module's result rests on the simulated effects of earlier tasks. Ansible's check
//! mode has no such effects, so it may give another result.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Clones share their state, because an overlay may be restored from a clone during a module run.
#[derive(Debug, Clone, Default)]
pub(crate) struct ReadWatch(Arc<State>);

#[derive(Debug, Default)]
struct State {
    has_been_read: AtomicBool,
    is_stopped: AtomicBool,
}

impl ReadWatch {
    pub(super) fn record(&self) {
        if !self.0.is_stopped.load(Ordering::Relaxed) {
            self.0.has_been_read.store(true, Ordering::Relaxed);
        }
    }

    /// Ignores further reads. After its first change, a module reads its own simulated writes.
    pub(crate) fn stop(&self) {
        self.0.is_stopped.store(true, Ordering::Relaxed);
    }

    /// Returns true if a read was recorded, and starts again.
    pub(super) fn take(&self) -> bool {
        self.0.is_stopped.store(false, Ordering::Relaxed);
        self.0.has_been_read.swap(false, Ordering::Relaxed)
    }
}

//! Limits on how much work a run does concurrently.

use language::locks::lock;
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use tokio::sync::Semaphore;

/// The maximum number of concurrent Python action plugins. Each is a process on the controller.
const MAX_PYTHON_ACTIONS: usize = 20;

/// The semaphores that enforce `--forks` and `throttle`.
pub(crate) struct ConcurrencyLimits {
    /// Limits the number of hosts processed in parallel.
    pub(crate) forks: Arc<Semaphore>,
    /// Limits the number of concurrent Python action plugins.
    pub(crate) python_actions: Semaphore,
    /// The semaphores of tasks that set `throttle`, by task ID.
    throttles: Mutex<HashMap<u32, Arc<Semaphore>>>,
}

impl ConcurrencyLimits {
    pub(crate) fn new(forks: usize) -> ConcurrencyLimits {
        ConcurrencyLimits {
            forks: Arc::new(Semaphore::new(forks.max(1))),
            python_actions: Semaphore::new(forks.clamp(1, MAX_PYTHON_ACTIONS)),
            throttles: Mutex::default(),
        }
    }

    /// Returns the semaphore that all hosts share for a task. The first caller sets its size.
    pub(crate) fn throttle(&self, task: u32, max_hosts: usize) -> Arc<Semaphore> {
        let mut throttles = lock(&self.throttles);
        throttles.entry(task).or_insert_with(|| Arc::new(Semaphore::new(max_hosts))).clone()
    }
}

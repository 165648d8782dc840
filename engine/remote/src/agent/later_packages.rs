//! Answers an agent's mid-task query for the packages that later tasks in the plan will install.

use protocol::hash_map::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Computes the package names. It is called only on request, and a host that already has all its
/// packages never asks.
type PackageNamesFn = Arc<dyn Fn() -> Vec<String> + Send + Sync>;

/// The registered callbacks, by the ID of the request that the agent is running.
#[derive(Default)]
pub struct LaterPackages(Mutex<HashMap<u64, PackageNamesFn>>);

/// A guard that unregisters its callback when dropped.
pub struct CallbackGuard(Arc<LaterPackages>, u64);

impl LaterPackages {
    /// Registers a callback for the agent that runs request `id`.
    pub fn register(
        self: &Arc<Self>,
        id: u64,
        names_fn: impl Fn() -> Vec<String> + Send + Sync + 'static,
    ) -> CallbackGuard {
        self.lock_callbacks().insert(id, Arc::new(names_fn));
        CallbackGuard(self.clone(), id)
    }

    /// Returns the packages for the agent that runs request `id`; empty if no callback is
    /// registered.
    pub(super) fn names(&self, id: Option<u64>) -> Vec<String> {
        let callback = id.and_then(|id| self.lock_callbacks().get(&id).cloned());
        callback.map(|guess| guess()).unwrap_or_default()
    }

    fn lock_callbacks(&self) -> MutexGuard<'_, HashMap<u64, PackageNamesFn>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for CallbackGuard {
    fn drop(&mut self) {
        self.0.lock_callbacks().remove(&self.1);
    }
}

//! What an agent is told when it asks, in the middle of a task, which packages later tasks of the plan will install.

use modules::fast::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Works out the packages. It is called only if the agent asks: a host that has all its packages never does.
type Guess = Arc<dyn Fn() -> Vec<String> + Send + Sync>;

/// Who can answer, by the ID of the request that the agent is at.
#[derive(Default)]
pub(crate) struct LaterPackages(Mutex<HashMap<u64, Guess>>);

/// Keeps an answer on offer for as long as it lives.
pub(crate) struct Offered(Arc<LaterPackages>, u64);

impl LaterPackages {
    /// Offers an answer to the agent that runs the request `id`.
    pub(crate) fn offer(self: &Arc<Self>, id: u64, guess: impl Fn() -> Vec<String> + Send + Sync + 'static) -> Offered {
        self.all().insert(id, Arc::new(guess));
        Offered(self.clone(), id)
    }

    /// Returns the packages for the agent that runs the request `id`; none if nothing is on offer.
    pub(super) fn names(&self, id: Option<u64>) -> Vec<String> {
        let guess = id.and_then(|id| self.all().get(&id).cloned());
        guess.map(|guess| guess()).unwrap_or_default()
    }

    fn all(&self) -> MutexGuard<'_, HashMap<u64, Guess>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Offered {
    fn drop(&mut self) {
        self.0.all().remove(&self.1);
    }
}

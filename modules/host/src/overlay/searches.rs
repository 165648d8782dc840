//! Caches file system searches during a plan. A plan writes nothing, so a result stays valid until
//! a task would change something.

use super::Overlay;
use crate::Host;
use crate::command::QUERY_CACHE_TTL;
use protocol::outcome::{ModuleError, Outcome};
use std::time::Instant;

/// The maximum number of cached results. Each may list a very large number of files.
const MAX_CACHED_SEARCHES: usize = 8;

/// A search and its result.
#[derive(Debug, Clone)]
pub(crate) struct CachedSearch {
    cache_key: String,
    /// The [`Overlay::entry_counts`] at the time of the search.
    entry_counts: [usize; 3],
    cached_at: Instant,
    outcome: Outcome,
    warnings: Vec<String>,
}

impl Overlay {
    /// Returns the overlay's size, which detects modifications. A task that may or may not run
    /// grows the overlay without recording a change.
    fn entry_counts(&self) -> [usize; 3] {
        [self.nodes.len(), self.unknown_content.len(), self.steps.len()]
    }
}

impl Host {
    /// Clears the search cache.
    pub fn clear_search_cache(&mut self) {
        self.overlay.searches.clear();
    }

    /// Returns the result of `search`, which must only read files. A plan caches it under
    /// `cache_key` for a few seconds, or until a task would change something.
    ///
    /// # Errors
    /// Returns any error from `search`.
    pub fn cached_search(
        &mut self,
        cache_key: String,
        search: impl FnOnce(&mut Host) -> Result<Outcome, ModuleError>,
    ) -> Result<Outcome, ModuleError> {
        // In `with_assumption`, the search has to run so that its assumptions are recorded.
        if self.live || self.assumptions.is_some() {
            return search(self);
        }
        let entry_counts = self.overlay.entry_counts();
        self.overlay.searches.retain(|cached| {
            cached.entry_counts == entry_counts && cached.cached_at.elapsed() < QUERY_CACHE_TTL
        });
        if let Some(cached) =
            self.overlay.searches.iter().find(|cached| cached.cache_key == cache_key).cloned()
        {
            cached.warnings.into_iter().for_each(|warning| self.warn(warning));
            return Ok(cached.outcome);
        }
        let outcome = search(self)?;
        if self.overlay.searches.len() == MAX_CACHED_SEARCHES {
            self.overlay.searches.remove(0);
        }
        let warnings = self.task.warnings.clone();
        self.overlay.searches.push(CachedSearch {
            cache_key,
            entry_counts,
            cached_at: Instant::now(),
            outcome: outcome.clone(),
            warnings,
        });
        Ok(outcome)
    }
}

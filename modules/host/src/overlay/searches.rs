//! What searches of the disk have found in a plan. Nothing is written there, so the same search finds the same until a task would change
//! something.

use super::Overlay;
use crate::Host;
use crate::command::TRUE_FOR;
use protocol::outcome::{ModuleError, Outcome};
use std::time::Instant;

/// How many results are kept: each may list very many files.
const MOST: usize = 8;

/// A search and its result.
#[derive(Debug, Clone)]
pub(crate) struct Search {
    question: String,
    /// The [`Overlay::extent`] at the time.
    extent: [usize; 3],
    since: Instant,
    outcome: Outcome,
    warnings: Vec<String>,
}

impl Overlay {
    /// How much the plan knows of files and leaves open. A task that only may run adds to it without recording a change.
    fn extent(&self) -> [usize; 3] {
        [self.nodes.len(), self.open.len(), self.makers.len()]
    }
}

impl Host {
    /// Has the next search look at the disk again.
    pub fn forget_searches(&mut self) {
        self.overlay.searches.clear();
    }

    /// Returns what `search` finds, which only reads files. A plan answers the same `question` from memory, for a few seconds and as long as
    /// no task would change anything.
    ///
    /// # Errors
    /// Those of `search`.
    pub fn search_once(
        &mut self,
        question: String,
        search: impl FnOnce(&mut Host) -> Result<Outcome, ModuleError>,
    ) -> Result<Outcome, ModuleError> {
        // What rests on a guess has to be marked as such while it is found.
        if self.live || self.guesses.is_some() {
            return search(self);
        }
        let extent = self.overlay.extent();
        self.overlay.searches.retain(|known| known.extent == extent && known.since.elapsed() < TRUE_FOR);
        if let Some(known) = self.overlay.searches.iter().find(|known| known.question == question).cloned() {
            known.warnings.into_iter().for_each(|warning| self.warn(warning));
            return Ok(known.outcome);
        }
        let outcome = search(self)?;
        if self.overlay.searches.len() == MOST {
            self.overlay.searches.remove(0);
        }
        let warnings = self.warnings.clone();
        self.overlay.searches.push(Search { question, extent, since: Instant::now(), outcome: outcome.clone(), warnings });
        Ok(outcome)
    }
}

//! Lets a tolerant process compile the rest of a play after an error.

use super::{Expansion, MAX_NESTING_DEPTH, PlayExpander};
use crate::graph::{Context, StepKind};
use language::diagnostic::Result;
use language::offline;
use language::source::SourceLocation;
use playbook::{Item, substitute};

impl PlayExpander<'_> {
    /// Calls `expand` for the task or role at `location`. If that fails in a tolerant process, adds a
    /// step that stands for what was not expanded.
    pub(super) fn or_substitute(
        &mut self,
        location: &SourceLocation,
        context: &Context,
        expand: impl FnOnce(&mut Self) -> Result<()>,
    ) -> Result<()> {
        let depth = self.depth;
        let Err(error) = expand(self) else { return Ok(()) };
        // Continuing inside a cycle would take exponential time.
        self.has_cycle |= self.depth > MAX_NESTING_DEPTH;
        if !offline::is_tolerant() || self.has_cycle && depth > 0 {
            return Err(error);
        }
        (self.depth, self.has_cycle) = (depth, false);
        let cause = offline::tolerate(error.at(location), location.source.path())?;
        if let Item::Task(task) = substitute::task(&cause.record(), location) {
            self.push_step(StepKind::Task(task), context.clone(), context);
        }
        Ok(())
    }

    /// Returns the expansion. A tolerant process records its problems, and evaluates their tasks anyway.
    pub(super) fn finish(mut self) -> Expansion {
        if offline::is_tolerant() {
            self.out.problems.drain(..).for_each(offline::record_mistake);
        }
        self.out
    }
}

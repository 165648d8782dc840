//! Records failed applies on the controller, for a later `engine undo`.

use crate::cli::exit::CommandResult;
use crate::cli::setup::session::Session;
use host::{Attempt, AttemptKey};
use language::diagnostic::{EXIT_DONE, EXIT_INTERRUPTED, EXIT_PENDING};
use plan::document::PlanDocument;
use std::path::Path;
use std::time::SystemTime;

pub(in crate::cli) fn key_of_session(session: &Session) -> Option<AttemptKey> {
    Some(AttemptKey::new(
        session.project()?,
        &session.inventory_sources,
        session.inventory_and_limit().1,
    ))
}

/// Returns `None` for the plan of an undo, or if the file cannot be read.
pub(super) fn key_of_plan(path: &Path) -> Option<AttemptKey> {
    let command = PlanDocument::load(path).ok().filter(|document| document.undo.is_none())?.command;
    Some(AttemptKey::new(command.project.as_deref()?, &command.inventory, command.limit.as_deref()))
}

pub(super) fn record(key: AttemptKey, started: SystemTime, outcome: &CommandResult) {
    // The user has declined the plan, or knows that the apply was stopped.
    if matches!(outcome, Ok(EXIT_INTERRUPTED)) {
        return;
    }
    let started =
        started.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_micros() as u64;
    if let Err(why) =
        (Attempt { key, started }).record(!matches!(outcome, Ok(EXIT_DONE | EXIT_PENDING)))
    {
        tracing::debug!(why, "the controller does not record the apply");
    }
}

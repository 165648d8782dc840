//! Answers the controller's queries about pending handlers.

use super::pending_handlers;
use protocol::wire::{HandlerQuery, Notification};

/// Lists or removes the pending handlers of the agent's user.
///
/// # Errors
/// The file of pending handlers cannot be read or written.
pub fn handle_handler_query(query: &HandlerQuery) -> Result<Vec<Notification>, String> {
    let Some(file) = pending_handlers::file_path() else { return Ok(Vec::new()) };
    match query {
        HandlerQuery::List => pending_handlers::read(&file),
        HandlerQuery::Remove(done) => pending_handlers::remove(&file, done).map(|()| Vec::new()),
    }
}

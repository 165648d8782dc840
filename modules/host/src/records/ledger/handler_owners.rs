//! Finds the owners of pending handlers, and answers the controller's queries about those handlers.

use super::model::Ledger;
use super::storage;
use crate::state_files::pending_handlers;
use protocol::wire::{HandlerOwner, HandlerQuery, Notification};

/// Lists or removes the pending handlers of the agent's user.
///
/// # Errors
/// The file of pending handlers cannot be read or written.
pub fn handle_handler_query(query: &HandlerQuery) -> Result<Vec<Notification>, String> {
    let Some(file) = pending_handlers::file_path() else { return Ok(Vec::new()) };
    match query {
        HandlerQuery::List => {
            let mut handlers = pending_handlers::read(&file)?;
            if handlers.iter().any(|handler| handler.owner.is_none()) {
                // A ledger that cannot be read is reported when the run is recorded.
                storage::read_folded().unwrap_or_default().add_missing_owners(&mut handlers);
            }
            Ok(handlers)
        }
        HandlerQuery::Remove(done) => pending_handlers::remove(&file, done).map(|()| Vec::new()),
    }
}

impl Ledger {
    /// Returns the pending handlers of the agent's user, with their owners as far as they are known.
    pub(super) fn pending_handlers(&self) -> Vec<Notification> {
        let mut handlers = pending_handlers::load_notifications(false);
        self.add_missing_owners(&mut handlers);
        handlers
    }

    /// Earlier releases stored no owner. It is that of the notifying run, unless that run was killed
    /// before it was recorded.
    fn add_missing_owners(&self, handlers: &mut [Notification]) {
        for handler in handlers.iter_mut().filter(|handler| handler.owner.is_none()) {
            handler.owner = match self.runs.iter().find(|past| past.run.id == handler.pending.run) {
                Some(past) => Some(HandlerOwner {
                    project: past.run.project.clone(),
                    clone_id: past.run.clone.clone(),
                    playbook: None,
                    inventory: past.inventory.clone(),
                }),
                None => (handler.notifier.as_ref())
                    .and_then(|notifier| notifier.project.clone())
                    .map(|project| HandlerOwner { project, ..HandlerOwner::default() }),
            };
        }
    }
}

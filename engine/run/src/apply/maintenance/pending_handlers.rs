//! Lists and discards the handlers that earlier runs left pending.

use crate::apply::run::Run;
use crate::apply::run::records::queries::Login;
use futures::future::{BoxFuture, join_all};
use language::diagnostic::{Diagnostic, Kind, Result};
use protocol::wire::{HandlerQuery, Notification};

/// The pending handlers that one user stores on a host.
pub struct StoredHandlers {
    /// The user.
    pub user: String,
    /// The handlers. They include those of other hosts that have delegated tasks to this one.
    pub notifications: Vec<Notification>,
    login: Login,
}

impl Run {
    /// Reads the pending handlers of every user that has a ledger on these hosts. Includes an error
    /// for each host or user that cannot be read.
    pub fn read_pending_handlers<'a>(
        &'a self,
        hosts: &'a [String],
    ) -> BoxFuture<'a, Vec<Result<StoredHandlers>>> {
        Box::pin(async move {
            let (mut users, mut results) = (Vec::new(), Vec::new());
            for record in self.read_records(hosts).await {
                let record = match record {
                    Ok(record) => record,
                    Err(error) => {
                        results.push(Err(error));
                        continue;
                    }
                };
                for part in &record.unread {
                    let summary = format!(
                        "cannot read the pending handlers of {} on {}",
                        part.user, record.host
                    );
                    results.push(Err(Box::new(Diagnostic::new(Kind::Failed, summary))));
                }
                users.extend(record.parts.into_iter().map(|part| (part.summary.user, part.login)));
            }
            let reads = users.into_iter().map(|(user, login)| self.read_user_handlers(user, login));
            results.extend(join_all(reads).await);
            results
        })
    }

    /// Removes these handlers from the host that stores them.
    pub fn discard_handlers<'a>(&'a self, stored: &'a StoredHandlers) -> BoxFuture<'a, Result<()>> {
        let query = HandlerQuery::Remove(
            stored.notifications.iter().map(|entry| entry.pending.clone()).collect(),
        );
        Box::pin(async move {
            let (connection, user) = &stored.login;
            self.remotes.query_handlers(connection, user.as_ref(), &query).await.map(drop)
        })
    }

    async fn read_user_handlers(&self, user: String, login: Login) -> Result<StoredHandlers> {
        let notifications =
            self.remotes.query_handlers(&login.0, login.1.as_ref(), &HandlerQuery::List).await?;
        Ok(StoredHandlers { user, notifications, login })
    }
}

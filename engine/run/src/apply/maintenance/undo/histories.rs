//! Reads what the agents of a host have recorded about the project's runs.

use crate::apply::run::Run;
use crate::apply::run::records::queries::Login;
use host::ledger::Query;
use host::ledger::undo::{LedgerRun, StoredRun, UndoHistory};
use host::unstable::RecordKeys;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::read;
use protocol::ledger::TaskOwner;
use std::collections::BTreeSet;

/// The records of all users on one host.
pub(super) struct HostHistory {
    pub(super) host: String,
    /// Root is last.
    users: Vec<(Login, UndoHistory)>,
    /// The `become` users whose records cannot be read.
    unread_users: Vec<String>,
}

impl Run {
    /// Reads the records of the login user, the configured `become` user, and the `become` users of
    /// recorded tasks.
    pub(super) async fn read_undo_history(&self, host: &str) -> Result<HostHistory> {
        let (connection, become_user) = self.connection_and_user(host)?;
        let project = self.options.project.clone().unwrap_or_default();
        let query = Query::UndoHistory(TaskOwner { project, host: host.to_owned() });
        let mut history =
            HostHistory { host: host.to_owned(), users: Vec::new(), unread_users: Vec::new() };
        let mut logins = vec![(connection.clone(), None)];
        if become_user.is_some() {
            logins.push((connection.clone(), become_user));
        }
        for login in logins {
            let user_history = self.query_ledger(&login, &query).await?;
            history.add(login, user_history);
        }
        let mut tried_users = BTreeSet::new();
        // A killed run leaves no record that its tasks became root.
        let is_in_inventory = read(&self.fleet.inventory).hosts.contains_key(host);
        let may_need_root = is_in_inventory
            && history.users.iter().all(|(_, user_history)| user_history.root_has_data);
        while let Some((user, is_needed)) = history.next_user_to_read(&tried_users, may_need_root) {
            let login = self.login_as(&connection, &user)?;
            match self.query_ledger(&login, &query).await {
                Ok(user_history) => history.add(login, user_history),
                // An earlier undo may have removed the user.
                Err(error) if error.kind == Kind::NoUser => {}
                Err(_) if is_needed => history.unread_users.push(user.clone()),
                // Only root's records can show that there is nothing to undo.
                Err(error) if history.has_no_runs() => return Err(error),
                Err(_) => self.warn(
                    Diagnostic::input(format!("root's undo data could not be read on {host}"))
                        .hint("add `-K` if becoming root requires a password"),
                ),
            }
            tried_users.insert(user);
        }
        history.users.sort_by_key(|(_, user_history)| user_history.user == "root");
        Ok(history)
    }
}

impl HostHistory {
    fn add(&mut self, login: Login, user_history: UndoHistory) {
        if self.users.iter().all(|(_, existing)| existing.user != user_history.user) {
            self.users.push((login, user_history));
        }
    }

    fn has_no_runs(&self) -> bool {
        self.users.iter().all(|(_, user)| user.stored.is_empty() && user.recorded.is_empty())
    }

    /// Returns a user whose records are still to be read, and whether a task is known to have become
    /// that user.
    fn next_user_to_read(
        &self,
        tried_users: &BTreeSet<String>,
        may_need_root: bool,
    ) -> Option<(String, bool)> {
        let run_users =
            self.runs_with_undo_data().flat_map(|run| &run.ends).flat_map(|end| &end.users);
        let required_users =
            self.users.iter().flat_map(|(_, user_history)| &user_history.users).chain(run_users);
        let mut candidates = required_users
            .map(|user| (user.clone(), true))
            .chain(may_need_root.then(|| ("root".to_owned(), false)));
        candidates.find(|(user, _)| {
            !tried_users.contains(user)
                && self.users.iter().all(|(_, user_history)| user_history.user != *user)
        })
    }

    /// Returns the runs that have undo data, once for each user.
    pub(super) fn runs_with_undo_data(&self) -> impl Iterator<Item = &StoredRun> {
        self.users.iter().flat_map(|(_, user_history)| &user_history.stored)
    }

    /// Returns the runs that are recorded only in a ledger.
    pub(super) fn ledger_only_runs(&self) -> Vec<&LedgerRun> {
        let finished_run_ids =
            self.runs_with_undo_data().flat_map(|run| &run.ends).map(|end| &end.run);
        let known_ids: BTreeSet<&String> =
            self.runs_with_undo_data().map(|run| &run.id).chain(finished_run_ids).collect();
        let recorded = self.users.iter().flat_map(|(_, user_history)| &user_history.recorded);
        recorded.filter(|run| !known_ids.contains(&run.id)).collect()
    }

    /// Returns the keys with which this host may have encrypted the data of these runs.
    pub(super) fn keys(&self, run: &Run, runs: &[String]) -> RecordKeys {
        let mut keys = RecordKeys::default();
        for stored in self.runs_with_undo_data().filter(|stored| runs.contains(&stored.id)) {
            let Some(host) = stored.host.as_ref().filter(|_| stored.has_changes) else { continue };
            keys.0.extend(run.team_keys(&stored.id, host).0);
            if stored.has_personal_key {
                keys.0.extend(run.personal_key(&stored.id, host).0);
            }
        }
        keys
    }

    /// Returns true if a run has failed on this host, or was refused, rolled back or killed.
    pub(super) fn has_failed(&self, id: &str) -> bool {
        let mut parts = self.runs_with_undo_data().filter(|run| run.id == id).peekable();
        parts.peek().is_some() && !parts.any(StoredRun::has_succeeded)
    }

    /// Returns true if some of the undo data of these runs is unreadable or missing.
    pub(super) fn lacks_data(&self, runs: &[String]) -> bool {
        !self.unread_users.is_empty()
            || self.runs_with_undo_data().any(|run| run.is_expired && runs.contains(&run.id))
    }

    /// Returns true if there is anything to revert or to report.
    pub(super) fn is_affected_by(&self, runs: &[String]) -> bool {
        !self.logins_with_changes(runs).is_empty() || !self.irreversible_changes(runs).is_empty()
    }

    pub(super) fn logins_with_changes(&self, runs: &[String]) -> Vec<(&str, &Login)> {
        let has_changes = |run: &StoredRun| run.has_changes && runs.contains(&run.id);
        let users = self
            .users
            .iter()
            .filter(|(_, user_history)| user_history.stored.iter().any(has_changes));
        users.map(|(login, user_history)| (user_history.user.as_str(), login)).collect()
    }

    /// Returns true if the latest run, ignoring applies that did nothing, is an unfinished undo.
    pub(super) fn ends_with_unfinished_undo(&self) -> bool {
        let significant =
            self.runs_with_undo_data().filter(|run| run.is_undo || run.is_significant());
        significant.max_by_key(|run| run.started).is_some_and(StoredRun::is_unfinished_undo)
    }

    /// Returns what these runs have done without leaving undo data, each with the reason.
    pub(super) fn irreversible_changes(&self, runs: &[String]) -> Vec<(String, String)> {
        let mut irreversible_changes = Vec::new();
        for run in self.runs_with_undo_data().filter(|run| runs.contains(&run.id)) {
            irreversible_changes
                .extend(run.ends.iter().flat_map(|end| end.irreversible.iter().cloned()));
            for task in run.ends.iter().flat_map(|end| &end.unreported) {
                let reason = "these commands reported no change, but undo cannot verify that";
                irreversible_changes.push((task.clone(), reason.to_owned()));
            }
            let same_run = self.runs_with_undo_data().filter(|other| other.id == run.id);
            let has_ended = same_run.flat_map(|other| &other.ends).any(|end| end.run == run.id);
            if run.is_expired {
                let reason = "their undo data has expired (see `undo_runs` and `undo_megabytes`)";
                irreversible_changes
                    .push((format!("changes of the run {}", run.id), reason.to_owned()));
            } else if !has_ended && !run.is_undo {
                let reason = "that run was interrupted before it could list them";
                irreversible_changes
                    .push((format!("any commands of the run {}", run.id), reason.to_owned()));
            }
        }
        for run in self.ledger_only_runs() {
            if run.has_changed && runs.contains(&run.id) {
                let reason = "this host has no undo data for them";
                irreversible_changes
                    .push((format!("changes of the run {}", run.id), reason.to_owned()));
            }
        }
        for user in &self.unread_users {
            let reason = "cannot become that user; add `-K` if that requires a password";
            irreversible_changes.push((format!("any changes made as {user}"), reason.to_owned()));
        }
        irreversible_changes
    }
}

//! Reads what the agents of a host have recorded about the project's runs.

use crate::apply::run::Run;
use crate::apply::run::records::queries::Login;
use host::ledger::Query;
use host::ledger::undo::{LedgerRun, StoredRun, UndoHistory};
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::read;
use protocol::ledger::Name;
use std::collections::BTreeSet;

/// The records of all users on one host.
pub(super) struct HostHistory {
    pub(super) host: String,
    /// Root is last.
    users: Vec<(Login, UndoHistory)>,
    /// The users that tasks became, but whose records cannot be read.
    unread_users: Vec<String>,
}

impl Run {
    /// Reads the records of the login user, the `become` user, and the users that tasks became.
    pub(super) async fn undo_history(&self, host: &str) -> Result<HostHistory> {
        let (connection, requested) = self.connection_and_user(host)?;
        let project = self.settings.project.clone().unwrap_or_default();
        let query = Query::UndoHistory(Name { project, host: host.to_owned() });
        let mut history =
            HostHistory { host: host.to_owned(), users: Vec::new(), unread_users: Vec::new() };
        let mut logins = vec![(connection.clone(), None)];
        if requested.is_some() {
            logins.push((connection.clone(), requested));
        }
        for login in logins {
            let own = self.query(&login, &query).await?;
            history.add(login, own);
        }
        let mut tried = BTreeSet::new();
        // After a killed run, nothing says that its tasks became root.
        let is_listed = read(&self.fleet.inventory).hosts.contains_key(host);
        let may_need_root = is_listed && history.users.iter().all(|(_, own)| own.root_has_data);
        while let Some((user, is_needed)) = history.next_user(&tried, may_need_root) {
            let login = self.login_as(&connection, &user)?;
            match self.query(&login, &query).await {
                Ok(own) => history.add(login, own),
                // An earlier undo may have removed the user.
                Err(error) if error.kind == Kind::NoUser => {}
                Err(_) if is_needed => history.unread_users.push(user.clone()),
                Err(_) => self.warn(
                    Diagnostic::input(format!("root's undo data could not be read on {host}"))
                        .hint("add `-K` if becoming root takes a password"),
                ),
            }
            tried.insert(user);
        }
        history.users.sort_by_key(|(_, own)| own.user == "root");
        Ok(history)
    }
}

impl HostHistory {
    fn add(&mut self, login: Login, own: UndoHistory) {
        if self.users.iter().all(|(_, known)| known.user != own.user) {
            self.users.push((login, own));
        }
    }

    /// Returns a user whose records are still to be read, and whether a task is known to have become
    /// that user.
    fn next_user(&self, tried: &BTreeSet<String>, may_need_root: bool) -> Option<(String, bool)> {
        let of_runs = self.stored().flat_map(|run| &run.ends).flat_map(|end| &end.users);
        let needed = self.users.iter().flat_map(|(_, own)| &own.users).chain(of_runs);
        let mut all = needed
            .map(|user| (user.clone(), true))
            .chain(may_need_root.then(|| ("root".to_owned(), false)));
        all.find(|(user, _)| {
            !tried.contains(user) && self.users.iter().all(|(_, own)| own.user != *user)
        })
    }

    /// Returns the runs that have undo data, once for each user.
    pub(super) fn stored(&self) -> impl Iterator<Item = &StoredRun> {
        self.users.iter().flat_map(|(_, own)| &own.stored)
    }

    /// Returns the runs that only a ledger knows.
    pub(super) fn unrecorded(&self) -> Vec<&LedgerRun> {
        let ends = self.stored().flat_map(|run| &run.ends).map(|end| &end.run);
        let known: BTreeSet<&String> = self.stored().map(|run| &run.id).chain(ends).collect();
        let recorded = self.users.iter().flat_map(|(_, own)| &own.recorded);
        recorded.filter(|run| !known.contains(&run.id)).collect()
    }

    /// Returns true if there is anything to revert or to report.
    pub(super) fn is_affected_by(&self, runs: &[String]) -> bool {
        !self.logins_with_changes(runs).is_empty() || !self.gaps(runs).is_empty()
    }

    pub(super) fn logins_with_changes(&self, runs: &[String]) -> Vec<(&str, &Login)> {
        let has_changes = |run: &StoredRun| run.has_changes && runs.contains(&run.id);
        let users = self.users.iter().filter(|(_, own)| own.stored.iter().any(has_changes));
        users.map(|(login, own)| (own.user.as_str(), login)).collect()
    }

    pub(super) fn ends_with_unfinished_undo(&self) -> bool {
        let significant = self.stored().filter(|run| run.is_undo || run.is_significant());
        significant.max_by_key(|run| run.started).is_some_and(StoredRun::is_unfinished_undo)
    }

    /// Returns what these runs have done without leaving undo data, each with the reason.
    pub(super) fn gaps(&self, runs: &[String]) -> Vec<(String, String)> {
        let mut gaps = Vec::new();
        for run in self.stored().filter(|run| runs.contains(&run.id)) {
            gaps.extend(run.ends.iter().flat_map(|end| end.irreversible.iter().cloned()));
            for task in run.ends.iter().flat_map(|end| &end.unreported) {
                let reason = "these commands reported no change, but undo cannot verify that";
                gaps.push((task.clone(), reason.to_owned()));
            }
            let same_run = self.stored().filter(|other| other.id == run.id);
            let has_ended = same_run.flat_map(|other| &other.ends).any(|end| end.run == run.id);
            if run.is_expired {
                let reason = "their undo data has expired (see `undo_runs` and `undo_megabytes`)";
                gaps.push((format!("changes of the run {}", run.id), reason.to_owned()));
            } else if !has_ended && !run.is_undo {
                let reason = "that run was cut short before it could list them";
                gaps.push((format!("any commands of the run {}", run.id), reason.to_owned()));
            }
        }
        for run in self.unrecorded() {
            if run.has_changed && runs.contains(&run.id) {
                let reason = "this host has no undo data for them";
                gaps.push((format!("changes of the run {}", run.id), reason.to_owned()));
            }
        }
        for user in &self.unread_users {
            let reason = "cannot become that user; add `-K` if that takes a password";
            gaps.push((format!("any changes made as {user}"), reason.to_owned()));
        }
        gaps
    }
}

//! Collects a host's orphans (resources that are no longer declared) from the ledgers of all users
//! that the project has used there.

use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use crate::apply::run::progress::HostExit;
use crate::apply::run::records::queries::Login;
use crate::apply::run::redaction::Redactor;
use host::ledger::{Inspection, Orphan, Query, RunReport};
use indexmap::IndexSet;
use language::diagnostic::{Kind, Result};
use protocol::ledger::TaskOwner;
use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

/// The orphans in one user's ledger.
pub(super) struct LedgerOrphans {
    pub(super) login: Login,
    pub(super) orphans: Vec<Orphan>,
    /// How many resources the project has in this ledger.
    pub(super) managed_count: usize,
    /// Masks the secrets in names.
    pub(super) redactor: Arc<Redactor>,
    /// The other projects and host names that have resources in this ledger.
    pub(super) other_names: Vec<TaskOwner>,
    /// The project's roles that have resources in this ledger.
    pub(super) roles: BTreeSet<String>,
}

impl Run {
    /// Returns a host's orphans. Returns none, with a warning, if the run was incomplete there or a
    /// ledger cannot be read. The latter also fails the host.
    pub(super) async fn find_orphans(
        &self,
        host: &str,
        warnings: &GroupedWarnings,
    ) -> Vec<LedgerOrphans> {
        if !self.records.ledger_usage.has_play(host) {
            warnings.add(host, "nothing is pruned, because no play selected the host".into());
            return Vec::new();
        }
        let Some(report) = self.run_report(host) else { return Vec::new() };
        if self.is_stopped() || report.run.hosts.iter().any(|host_run| !host_run.complete) {
            let has_unknown_tasks = !self.mode.is_apply()
                && self.progress.counts_of(host).is_some_and(|(counts, _)| counts.undecided > 0);
            let warning = if has_unknown_tasks {
                "some tasks are known only after apply, so the plan cannot show what is no longer declared"
            } else {
                "nothing is pruned, because the run did not complete every task"
            };
            warnings.add(host, warning.into());
            return Vec::new();
        }
        self.orphans_in_ledgers(host, &report, warnings).await.unwrap_or_else(|error| {
            let has_failed = error.kind == Kind::Failed;
            self.progress.remove_from_play(
                host,
                if has_failed { HostExit::Failed } else { HostExit::Unreachable },
            );
            self.progress.update_counts(host, |counts| {
                if has_failed { counts.failed += 1 } else { counts.unreachable += 1 }
            });
            warnings.add(host, format!("nothing is pruned: {}", error.summary));
            Vec::new()
        })
    }

    /// Returns the orphans (resources that are no longer declared) in each of a host's ledgers,
    /// except those that tasks of another user still need.
    pub(super) async fn orphans_in_ledgers(
        &self,
        host: &str,
        report: &RunReport,
        warnings: &GroupedWarnings,
    ) -> Result<Vec<LedgerOrphans>> {
        let mut ledgers = self.inspect_ledgers(host, report, warnings).await?;
        // Root is last, because it may remove the other users and the directories that contain
        // their files.
        ledgers.sort_by_key(|(_, inspection)| (inspection.user == "root", inspection.user.clone()));
        // In a plan, an agent sees only the tasks that it planned itself, even if it shares its
        // ledger with another agent.
        let inspected_logins: Vec<Login> = ledgers.iter().map(|(login, _)| login.clone()).collect();
        let is_available = |login: &Login| {
            inspected_logins.contains(login)
                || self
                    .remotes
                    .agent_targets(host)
                    .iter()
                    .any(|(connection, _)| *connection == login.0)
        };
        let logins: IndexSet<Login> = inspected_logins
            .iter()
            .cloned()
            .chain(self.records.ledger_usage.logins(host))
            .filter(is_available)
            .collect();
        let mut results = Vec::new();
        for (login, Inspection { mut orphans, managed_count, secrets, other_names, roles, .. }) in
            ledgers
        {
            for other in logins.iter().filter(|other| **other != login) {
                if !orphans.is_empty() {
                    let needed_indices: HashSet<usize> = self
                        .query_ledger(other, &Query::Needed(report.clone(), orphans.clone()))
                        .await?;
                    // An orphan that is kept for another reason is still reported.
                    let is_orphan = |(index, orphan): &(usize, Orphan)| {
                        !needed_indices.contains(index)
                            || orphan
                                .retention
                                .as_ref()
                                .is_some_and(|retention| !retention.is_permanent)
                    };
                    orphans = orphans
                        .into_iter()
                        .enumerate()
                        .filter(is_orphan)
                        .map(|(_, orphan)| orphan)
                        .collect();
                }
            }
            let secret_names = orphans
                .iter()
                .filter(|orphan| orphan.has_secret_name())
                .map(|orphan| &orphan.change_name);
            let redactor = Arc::new(Redactor::for_names(secrets.iter().chain(secret_names)));
            results.push(LedgerOrphans {
                login,
                orphans,
                managed_count,
                redactor,
                other_names,
                roles,
            });
        }
        Ok(results)
    }

    /// Compares the run's report with the ledger of each user that the project has used on a host.
    async fn inspect_ledgers(
        &self,
        host: &str,
        report: &RunReport,
        warnings: &GroupedWarnings,
    ) -> Result<Vec<(Login, Inspection)>> {
        let (connection, user) = self.connection_and_user(host)?;
        let mut logins = self.remotes.agent_targets(host);
        // The login user and the `become` user may also have ledgers, regardless of which users the
        // plays ran as.
        let connection = logins.first().map_or(connection, |(connection, _)| connection.clone());
        logins.extend([None, user].map(|user| (connection.clone(), user)));
        let query = Query::Inspect(report.clone());
        let mut ledgers: Vec<(Login, Inspection)> = Vec::new();
        for login in logins {
            if !ledgers.iter().any(|(existing, inspection)| {
                *existing == login
                    || login.1.as_ref().is_some_and(|user| user.user == inspection.user)
            }) {
                let inspection: Inspection = self.query_ledger(&login, &query).await?;
                if ledgers.iter().all(|(_, existing)| existing.user != inspection.user) {
                    ledgers.push((login, inspection));
                }
            }
        }
        let mut users: BTreeSet<String> =
            ledgers.iter().flat_map(|(_, inspection)| inspection.users.clone()).collect();
        // A destroy must read the ledger of every `become` user that the project has used.
        let mut required = if self.is_destroy() { users.clone() } else { BTreeSet::new() };
        // These ledgers hold this run's own declarations, which may protect an orphan in another
        // ledger.
        required.extend(report.users.iter().cloned());
        users.extend(report.users.iter().cloned());
        users.extend(
            ledgers
                .iter()
                .all(|(_, inspection)| inspection.root_has_ledger)
                .then(|| "root".to_owned()),
        );
        // If no other ledger has the project, only root's can show that there is nothing to do.
        // The implicit `localhost` is exempt, because its root serves unrelated projects.
        if self.is_destroy()
            && language::locks::read(&self.fleet.inventory).hosts.contains_key(host)
            && ledgers.iter().all(|(_, inspection)| inspection.managed_count == 0)
        {
            required.insert("root".to_owned());
        }
        let mut tried_users = BTreeSet::new();
        while let Some(user) = users.pop_first() {
            if !tried_users.insert(user.clone())
                || ledgers.iter().any(|(_, inspection)| inspection.user == user)
            {
                continue;
            }
            let login = self.login_as(&connection, &user)?;
            match self.query_ledger::<Inspection>(&login, &query).await {
                Ok(inspection)
                    if ledgers.iter().all(|(_, existing)| existing.user != inspection.user) =>
                {
                    users.extend(inspection.users.iter().cloned());
                    if self.is_destroy() {
                        required.extend(inspection.users.iter().cloned());
                    }
                    ledgers.push((login, inspection));
                }
                Ok(_) => {}
                Err(error) if error.kind == Kind::NoUser => {}
                Err(error) if required.contains(&user) => return Err(error),
                Err(error) => warnings.add_with_hints(
                    host,
                    format!("the ledger of {user} could not be read: {}", error.summary),
                    error.hints,
                ),
            }
        }
        Ok(ledgers)
    }
}

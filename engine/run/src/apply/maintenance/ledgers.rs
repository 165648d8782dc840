//! Reads the ledgers on hosts, one per user.

use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use crate::apply::run::records::former_names::apply_host_rename;
use crate::apply::run::records::queries::Login;
use futures::future::BoxFuture;
use host::ledger::{Query, Summary};
use language::diagnostic::{Diagnostic, Kind, Result};
use protocol::ledger::Ledger;
use remote::HostLedger;
use std::collections::BTreeSet;

/// The ledger of one user.
pub struct UserLedger {
    /// The user, and the resources managed as that user.
    pub content: HostLedger,
    /// Additional data from the ledger, such as the commits of runs.
    pub summary: Summary,
    pub(super) login: Login,
}

/// The ledgers of one host.
pub struct HostLedgers {
    /// One ledger for each user whose ledger could be read.
    pub users: Vec<UserLedger>,
    /// The host's name in the ledgers. The host may have been renamed in the inventory since.
    pub(super) recorded_name: String,
    /// The `become` users of recorded tasks whose ledgers could not be read.
    pub(super) unread_users: Vec<String>,
}

impl HostLedgers {
    /// Returns true if the host has, or may have, a ledger that could not be read.
    #[doc(hidden)]
    pub fn is_incomplete(&self) -> bool {
        self.is_root_ledger_unread() || !self.unread_users.is_empty()
    }

    /// Returns true if root may have a ledger on the host that could not be read.
    pub(super) fn is_root_ledger_unread(&self) -> bool {
        // `roots` is set on another user's ledger if root has a ledger of its own.
        self.users.iter().all(|user| user.content.roots)
    }

    /// Returns a user whose ledger is still to be read. Each ledger may name further users.
    fn next_user_to_read(&self, tried_users: &BTreeSet<String>) -> Option<String> {
        let recorded = self.users.iter().flat_map(|user| user.summary.users.values().flatten());
        let root = self.is_root_ledger_unread().then(|| "root".to_owned());
        root.into_iter().chain(recorded.cloned()).find(|name| {
            !tried_users.contains(name) && self.users.iter().all(|user| user.content.user != *name)
        })
    }
}

impl Run {
    /// Returns each host's ledgers, or the error that prevented reading them.
    pub async fn ledgers(&self, hosts: &[String]) -> Vec<(String, Result<Vec<HostLedger>>)> {
        let contents =
            |ledgers: HostLedgers| ledgers.users.into_iter().map(|user| user.content).collect();
        self.read_ledgers(hosts)
            .await
            .into_iter()
            .map(|(host, ledgers)| (host, ledgers.map(contents)))
            .collect()
    }

    /// Reads the ledgers of hosts concurrently. Entries under a host's former name are treated as
    /// its own. Warns about such entries, and about ledgers that could not be read.
    pub fn read_ledgers<'a>(
        &'a self,
        hosts: &'a [String],
    ) -> BoxFuture<'a, Vec<(String, Result<HostLedgers>)>> {
        Box::pin(async move {
            let warnings = GroupedWarnings::default();
            let mut host_ledgers =
                futures::future::join_all(hosts.iter().map(async |host| {
                    (host.clone(), self.read_host_ledgers(host, &warnings).await)
                }))
                .await;
            for (host, ledgers) in host_ledgers
                .iter_mut()
                .filter_map(|(host, ledgers)| Some((host, ledgers.as_mut().ok()?)))
            {
                let mut contents: Vec<&mut Ledger> =
                    ledgers.users.iter_mut().map(|user| &mut user.content.ledger).collect();
                let former_name = apply_host_rename(
                    &mut contents,
                    host,
                    &language::locks::read(&self.fleet.inventory),
                );
                if let Some((name, last_used)) = former_name {
                    let until_suffix = if last_used.is_empty() {
                        last_used
                    } else {
                        format!(" until {last_used}")
                    };
                    self.warn(Diagnostic::input(format!(
                    "{host} was known as {name}{until_suffix}: resources applied under that name belong to this host"
                )));
                    ledgers.recorded_name = name;
                }
            }
            warnings.emit(self);
            host_ledgers
        })
    }

    /// Reads the ledgers of the login user, the `become` user and the `become` users of recorded
    /// tasks. The login user's ledger is required, and so is the `become` user's if `become` was
    /// requested.
    async fn read_host_ledgers(
        &self,
        host: &str,
        warnings: &GroupedWarnings,
    ) -> Result<HostLedgers> {
        let (connection, become_user) = self.connection_and_user(host)?;
        let mut ledgers = HostLedgers {
            users: Vec::new(),
            recorded_name: host.to_owned(),
            unread_users: Vec::new(),
        };
        self.add_ledger(&mut ledgers, (connection.clone(), None)).await?;
        if become_user.is_some() {
            self.add_ledger(&mut ledgers, (connection.clone(), become_user)).await?;
        }
        let mut tried_users = BTreeSet::new();
        let mut configured_user = self
            .configured_become_user(host)
            .ok()
            .map(|configured| configured.user)
            .filter(|_| ledgers.is_root_ledger_unread());
        while let Some(user) =
            configured_user.take().or_else(|| ledgers.next_user_to_read(&tried_users))
        {
            let read =
                async { self.add_ledger(&mut ledgers, self.login_as(&connection, &user)?).await };
            if let Err(error) = read.await
                && error.kind != Kind::NoUser
            {
                let text = format!("{user}'s ledger could not be read: {}", error.summary);
                warnings.add_with_hints(host, text, error.hints);
                ledgers.unread_users.push(user.clone());
            }
            tried_users.insert(user);
        }
        Ok(ledgers)
    }

    /// Reads the ledger of a login, and adds it unless that user's ledger is already listed.
    async fn add_ledger(&self, ledgers: &mut HostLedgers, login: Login) -> Result<()> {
        let permit = self.limits.forks.acquire().await;
        let content = self.remotes.ledger(&login.0, login.1.as_ref()).await?;
        drop(permit);
        if ledgers.users.iter().all(|existing| existing.content.user != content.user) {
            let summary = self.query_ledger(&login, &Query::Summary(login.0.host.clone())).await?;
            ledgers.users.push(UserLedger { content, summary, login });
        }
        Ok(())
    }
}

//! Reads the ledgers on hosts, one per user.

use crate::apply::run::Run;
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
    /// Returns true if root has a ledger on the host that could not be read.
    pub(super) fn is_root_ledger_unread(&self) -> bool {
        // `roots` is set on another user's ledger if root has a ledger of its own.
        self.users.iter().all(|user| user.content.roots)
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
    /// its own. Warns about such entries, and if root's ledger was not read.
    pub fn read_ledgers<'a>(
        &'a self,
        hosts: &'a [String],
    ) -> BoxFuture<'a, Vec<(String, Result<HostLedgers>)>> {
        Box::pin(async move {
            let mut host_ledgers = futures::future::join_all(
                hosts.iter().map(async |host| (host.clone(), self.read_host_ledgers(host).await)),
            )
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
            let hosts_without_root = host_ledgers.iter().filter(|(_, ledgers)| {
                ledgers.as_ref().is_ok_and(HostLedgers::is_root_ledger_unread)
            });
            let hosts_without_root: Vec<&str> =
                hosts_without_root.map(|(host, _)| host.as_str()).collect();
            if !hosts_without_root.is_empty() {
                let warning = Diagnostic::input(format!(
                    "root's ledger could not be read on {}",
                    hosts_without_root.join(", ")
                ));
                self.warn(warning.hint("add `-K` if becoming root requires a password"));
            }
            host_ledgers
        })
    }

    /// Reads the ledgers of the login user, the `become` user and the `become` users of recorded
    /// tasks. The login user's ledger is required, and so is the `become` user's if `become` was
    /// requested.
    async fn read_host_ledgers(&self, host: &str) -> Result<HostLedgers> {
        let (connection, become_user) = self.connection_and_user(host)?;
        let mut ledgers = HostLedgers {
            users: Vec::new(),
            recorded_name: host.to_owned(),
            unread_users: Vec::new(),
        };
        self.add_ledger(&mut ledgers, (connection.clone(), None)).await?;
        if become_user.is_some() {
            self.add_ledger(&mut ledgers, (connection.clone(), become_user)).await?;
        } else if let Some(user) =
            self.configured_become_user(host).ok().filter(|_| ledgers.is_root_ledger_unread())
        {
            // `read_ledgers` warns if this fails.
            let _ = self.add_ledger(&mut ledgers, (connection.clone(), Some(user))).await;
        }
        let recorded_users =
            ledgers.users.iter().flat_map(|user| user.summary.users.values().flatten());
        let mut users: BTreeSet<String> = recorded_users.cloned().collect();
        users.retain(|name| {
            ledgers.users.iter().all(|user| user.content.user != *name)
                && !(name == "root" && ledgers.is_root_ledger_unread())
        });
        for user in users {
            match self.add_ledger(&mut ledgers, self.login_as(&connection, &user)?).await {
                Err(error) if error.kind != Kind::NoUser => ledgers.unread_users.push(user),
                _ => {}
            }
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

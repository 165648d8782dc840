//! Reads the ledgers on hosts, one per user.

use super::record::RecordPart;
use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use crate::apply::run::records::queries::Login;
use futures::future::BoxFuture;
use host::ledger::Summary;
use language::diagnostic::Result;
use remote::HostLedger;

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
    /// The users whose ledgers could not be read.
    pub(super) unread_users: Vec<String>,
}

impl HostLedgers {
    /// Returns true if the host has, or may have, a ledger that could not be read.
    #[doc(hidden)]
    pub fn is_incomplete(&self) -> bool {
        !self.unread_users.is_empty()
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
            let host_ledgers =
                futures::future::join_all(hosts.iter().map(async |host| {
                    (host.clone(), self.read_host_ledgers(host, &warnings).await)
                }))
                .await;
            warnings.emit(self);
            host_ledgers
        })
    }

    async fn read_host_ledgers(
        &self,
        host: &str,
        warnings: &GroupedWarnings,
    ) -> Result<HostLedgers> {
        let record = self.read_record(host).await?;
        record.warn_about_unread_parts(warnings);
        self.warn_if_renamed(&record);
        let mut users = Vec::new();
        for RecordPart { login, summary, .. } in record.parts {
            let _permit = self.limits.forks.acquire().await;
            let mut content = self.remotes.ledger(&login.0, login.1.as_ref()).await?;
            let run_hosts = content
                .ledger
                .runs
                .iter_mut()
                .flat_map(|run| &mut run.hosts)
                .map(|run| &mut run.host);
            let names = content.ledger.tasks.iter_mut().map(|task| &mut task.host).chain(run_hosts);
            names
                .filter(|name| **name == record.recorded_name)
                .for_each(|name| host.clone_into(name));
            users.push(UserLedger { content, summary, login });
        }
        Ok(HostLedgers {
            users,
            unread_users: record.unread.into_iter().map(|part| part.user).collect(),
        })
    }
}

//! Restarts agents that a reboot, a reset or a lost connection has ended.

use super::Remotes;
use super::agent::{Account, Agent};
use language::diagnostic::{Diagnostic, Kind, Result};
use std::sync::Arc;

impl Remotes {
    /// Restarts a host's ended agents, so that they can record the end of the run.
    pub async fn restart_ended_agents(&self, host: &str) {
        for login in self.shared.logins.of_host(host) {
            if let Err(error) = self.running_or_restarted(&login.account).await {
                tracing::debug!(
                    host,
                    error = error.summary,
                    "the next run will record this one from its journal"
                );
            }
        }
    }

    /// Returns the running agents of an account, one for each connection.
    pub(crate) fn agents_of(&self, account: &Account) -> Vec<Arc<Agent>> {
        let mut agents = self.live_agents(&account.host);
        agents.retain(|agent| agent.account() == *account);
        agents
    }

    /// Returns the running agents of an account, after starting one if there is none.
    pub(crate) async fn running_or_restarted(&self, account: &Account) -> Result<Vec<Arc<Agent>>> {
        let running = self.agents_of(account);
        if !running.is_empty() {
            return Ok(running);
        }
        let summary = format!("no connection to {} logs in as {}", account.host, account.user);
        let mut error = Box::new(Diagnostic::new(Kind::Failed, summary));
        let logins = self.shared.logins.of_host(&account.host);
        let Some(login) = logins.iter().find(|login| login.account == *account) else {
            return Err(error);
        };
        // Try a working connection first, because the run may have changed the port or the login.
        let hosts = self.hosts().named(&account.host).to_vec();
        let working = hosts.into_iter().find(|host| {
            *host.connection() != login.connection
                && host.live_agents().iter().any(|agent| agent.is_local() == account.is_local)
        });
        for host in working.into_iter().chain([self.host(&login.connection)]) {
            match host.agent(&self.shared, host.become_user(login.user.as_ref())).await {
                Ok(agent) if agent.account() == *account => return Ok(vec![agent]),
                Ok(_) => {}
                Err(start_error) => error = start_error,
            }
        }
        Err(error)
    }
}

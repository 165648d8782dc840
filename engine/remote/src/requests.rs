//! Sends requests to agents.

use crate::{Remotes, SentRequest, TaskOwners};
use language::diagnostic::Result;
use protocol::wire::{Request, Response, ToAgent};
use transport::{Become, Connection};

impl Remotes {
    /// Runs a request on a host as a user. On first use, connects, uploads the agent and starts it.
    /// Requests to one host are answered in order.
    ///
    /// # Errors
    /// Kind `Unreachable` if the host is unreachable, rejects the key or drops the connection; `Failed`
    /// or `NoUser` if privilege escalation fails.
    pub async fn run_request(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        request: Request,
    ) -> Result<Response> {
        self.send_request(connection, user, Box::new(request)).await?.wait().await
    }

    /// Like [`Remotes::run_request`], but returns without waiting for the result.
    ///
    /// # Errors
    /// As for [`Remotes::run_request`].
    pub async fn send_request(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        request: Box<Request>,
    ) -> Result<SentRequest> {
        self.host(connection).send_request(&self.shared, user, request).await
    }

    /// Begins the first connection to a host without waiting for it. The next request gets the result.
    pub fn begin_connecting(&self, connection: &Connection) {
        self.host(connection).begin_connecting(&self.shared);
    }

    /// Sends a request to every live or suspended agent of a host, without waiting for the results.
    pub async fn send_to_running_agents(&self, host: &str, request: &Request) -> Vec<SentRequest> {
        let (hosts, mut sent) = (self.hosts().named(host).to_vec(), Vec::new());
        for host in hosts {
            host.resume_agents(&self.shared).await;
            sent.extend(host.send_to_running_agents(request).await);
        }
        sent
    }

    /// Records in a host's plan that a task may or may not run, so anything it would create may exist
    /// from now on. `description` names the task.
    ///
    /// # Errors
    /// As for [`Remotes::run_request`].
    pub async fn record_uncertain_task(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        request: Box<Request>,
        description: String,
    ) -> Result<()> {
        let message = ToAgent::PlanConditionalTask { request, description };
        self.host(connection).send_to_overlay_holder(&self.shared, user, message).await
    }

    /// Takes the project and host names under which the ledgers of a host's live agents have tasks.
    /// Agents report them after locking the host, so they are unavailable in a plan.
    pub async fn take_task_owners(&self, host: &str) -> Option<TaskOwners> {
        let connections = self.hosts().named(host).to_vec();
        for connection in connections {
            connection.resume_agents(&self.shared).await;
        }
        let mut all = TaskOwners::default();
        for agent in self.live_agents(host) {
            let owners = agent.take_task_owners().await?;
            all.names.extend(owners.names);
            all.inventories.extend(owners.inventories);
        }
        Some(all)
    }

    /// Returns the last runs in the ledgers of a host's live agents. It sends no message.
    pub async fn last_runs(&self, host: &str) -> Vec<protocol::wire::Encoded> {
        let mut runs = Vec::new();
        for agent in self.live_agents(host) {
            runs.extend(agent.task_owners().await.into_iter().flat_map(|owners| owners.last_runs));
        }
        runs
    }

    /// Sets the callback that returns a host's `become` settings. It is called only if the login user
    /// needs a root-owned agent.
    pub fn set_become_lookup(
        &self,
        lookup: impl Fn(&str) -> Option<Become> + Send + Sync + 'static,
    ) {
        *language::locks::lock(&self.shared.become_lookup) = Some(std::sync::Arc::new(lookup));
    }

    /// Sets how often to connect to a host again if its SSH connection fails.
    pub fn set_retries(&self, host: &str, retries: u32) {
        language::locks::lock(&self.shared.retries).insert(host.to_owned(), retries);
    }

    /// Makes all agents kill their programs and exit. Call it before an interrupted process exits, which the
    /// agents would take for a lost connection.
    pub async fn abort(&self) {
        // An uninterruptible program keeps its agent alive.
        const TIMEOUT: std::time::Duration = std::time::Duration::from_secs(1);
        let agents: Vec<_> =
            self.hosts().all().iter().flat_map(|host| host.live_agents()).collect();
        let stops =
            futures::future::join_all(agents.iter().map(|agent| agent.stop_with_timeout(TIMEOUT)));
        if tokio::time::timeout(2 * TIMEOUT, stops).await.is_err() {
            tracing::debug!("some agents may not have received the request to stop");
        }
    }
}

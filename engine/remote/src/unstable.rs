//! Sends requests to agents. This is not part of the public API.

use crate::Remotes;
pub use crate::agent::output_receivers::OutputReceiver;
pub use crate::agent::undeclared::TaskOwners;
pub use crate::host::SentRequest;
use language::diagnostic::Result;
use protocol::wire::{Completion, Request, ToAgent};
use transport::{Become, Connection};

/// Runs a request on a host as a user. On first use, connects, uploads the agent and starts it.
/// Requests to one host are answered in order.
///
/// # Errors
/// Kind `Unreachable` if the host is unreachable, rejects the key or drops the connection; `Failed`
/// or `NoUser` if privilege escalation fails.
pub async fn run_request(
    remotes: &Remotes,
    connection: &Connection,
    user: Option<&Become>,
    request: Request,
) -> Result<Completion> {
    send_request(remotes, connection, user, Box::new(request)).await?.wait().await
}

/// Like [`run_request`], but returns without waiting for the result.
///
/// # Errors
/// As for [`run_request`].
pub async fn send_request(
    remotes: &Remotes,
    connection: &Connection,
    user: Option<&Become>,
    request: Box<Request>,
) -> Result<SentRequest> {
    remotes.host(connection).send_request(&remotes.shared, user, request).await
}

/// Begins the first connection to a host without waiting for it. The next request gets the result.
pub fn begin_connecting(remotes: &Remotes, connection: &Connection) {
    remotes.host(connection).begin_connecting(&remotes.shared);
}

/// Sends a request to every live or suspended agent of a host, without waiting for the results.
pub async fn send_to_running_agents(
    remotes: &Remotes,
    host: &str,
    request: &Request,
) -> Vec<SentRequest> {
    let (hosts, mut sent) = (remotes.hosts().named(host).to_vec(), Vec::new());
    for host in hosts {
        host.resume_agents(&remotes.shared).await;
        sent.extend(host.send_to_running_agents(request).await);
    }
    sent
}

/// Records in a host's plan that a task may or may not run, so anything it would create may exist
/// from now on. `description` names the task.
///
/// # Errors
/// As for [`run_request`].
pub async fn record_uncertain_task(
    remotes: &Remotes,
    connection: &Connection,
    user: Option<&Become>,
    request: Box<Request>,
    description: String,
) -> Result<()> {
    let message = ToAgent::PlanConditionalTask { request, description };
    remotes.host(connection).send_to_overlay_holder(&remotes.shared, user, message).await
}

/// Like [`Remotes::take_task_owners`], with their inventories.
pub async fn take_task_owners(remotes: &Remotes, host: &str) -> Option<TaskOwners> {
    let connections = remotes.hosts().named(host).to_vec();
    for connection in connections {
        connection.resume_agents(&remotes.shared).await;
    }
    let mut all = TaskOwners::default();
    for agent in remotes.live_agents(host) {
        let owners = agent.take_task_owners().await?;
        all.names.extend(owners.names);
        all.inventories.extend(owners.inventories);
    }
    Some(all)
}

/// Returns the last runs in the ledgers of a host's live agents. It sends no message.
pub async fn last_runs(remotes: &Remotes, host: &str) -> Vec<protocol::wire::Encoded> {
    let mut runs = Vec::new();
    for agent in remotes.live_agents(host) {
        runs.extend(agent.task_owners().await.into_iter().flat_map(|owners| owners.last_runs));
    }
    runs
}

/// Sets the callback that returns a host's `become` settings. It is called only if the login user
/// needs a root-owned agent.
pub fn set_become_lookup(
    remotes: &Remotes,
    lookup: impl Fn(&str) -> Option<Become> + Send + Sync + 'static,
) {
    *language::locks::lock(&remotes.shared.become_lookup) = Some(std::sync::Arc::new(lookup));
}

/// Sets how often to connect to a host again if its SSH connection fails.
pub fn set_retries(remotes: &Remotes, host: &str, retries: u32) {
    language::locks::lock(&remotes.shared.retries).insert(host.to_owned(), retries);
}

/// Makes all agents kill their programs and exit. Call it before an interrupted process exits, which the
/// agents would take for a lost connection.
pub async fn abort(remotes: &Remotes) {
    // An uninterruptible program keeps its agent alive.
    const TIMEOUT: std::time::Duration = std::time::Duration::from_secs(1);
    let agents: Vec<_> = remotes.hosts().all().iter().flat_map(|host| host.live_agents()).collect();
    let stops =
        futures::future::join_all(agents.iter().map(|agent| agent.stop_with_timeout(TIMEOUT)));
    if tokio::time::timeout(2 * TIMEOUT, stops).await.is_err() {
        tracing::debug!("some agents may not have received the request to stop");
    }
}

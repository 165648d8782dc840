//! The released functions that take or return the released requests and responses. They convert to
//! those of `protocol::wire`.

use crate::Remotes;
use crate::unstable::{self, SentRequest};
use language::diagnostic::Result;
use protocol::messages::{Request, Response};
use protocol::wire::released;
use transport::{Become, Connection};

impl Remotes {
    /// Runs a module on a host as a user. On first use, connects, uploads the agent and starts it.
    /// Requests to one host are answered in order.
    ///
    /// # Errors
    /// Kind `Unreachable` if the host is unreachable, rejects the key or drops the connection;
    /// `Failed` or `NoUser` if privilege escalation fails.
    pub async fn run(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        request: Request,
    ) -> Result<Response> {
        unstable::run_request(self, connection, user, request.into()).await.map(released::response)
    }

    /// Sends a module request as `run` does, but returns without waiting for the response.
    ///
    /// # Errors
    /// As for [`Remotes::run`].
    pub async fn send_request(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        request: Box<Request>,
    ) -> Result<PendingResponse> {
        let request = Box::new((*request).into());
        unstable::send_request(self, connection, user, request).await.map(PendingResponse::new)
    }

    /// Sends a request to every live agent of a host, and returns without waiting for the
    /// responses.
    pub async fn send_to_running_agents(
        &self,
        host: &str,
        request: &Request,
    ) -> Vec<PendingResponse> {
        let sent = unstable::send_to_running_agents(self, host, &request.clone().into()).await;
        sent.into_iter().map(PendingResponse::new).collect()
    }

    /// Records in a host's plan that a task may or may not run, so anything it would create may
    /// exist from now on. `description` names the task.
    ///
    /// # Errors
    /// As for [`Remotes::run`].
    pub async fn record_uncertain_task(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        request: Box<Request>,
        description: String,
    ) -> Result<()> {
        let request = Box::new((*request).into());
        unstable::record_uncertain_task(self, connection, user, request, description).await
    }
}

/// The pending response to a module request.
pub struct PendingResponse {
    request: SentRequest,
    /// True if the host is the controller.
    pub here: bool,
}

impl PendingResponse {
    fn new(request: SentRequest) -> PendingResponse {
        PendingResponse { here: request.is_local, request }
    }

    /// Waits for the module's response.
    ///
    /// # Errors
    /// Kind `Unreachable` when the connection died.
    pub async fn wait(self) -> Result<Response> {
        self.request.wait().await.map(released::response)
    }
}

/// Returns true if a request removes a user account.
pub fn removes_user(request: &Request) -> bool {
    let request = protocol::wire::Request::from(request.clone());
    let argument = |name: &str| request.args.get(name).and_then(|value| value.as_str());
    request.is_live()
        && request.module == "user"
        && argument("state") == Some("absent")
        && argument("name").or(argument("user")).is_some()
}

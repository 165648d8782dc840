//! The requests that an agent had not answered when its connection was lost.

use super::{Agent, PendingRequests, agent_exited_error, await_response};
use data_encoding::HEXLOWER;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::lock;
use protocol::wire::{FromAgent, Request, Response, ToAgent};
use tokio::sync::oneshot;

/// A copy of a request, and how many more connections may be tried for it.
pub(super) struct Retry {
    pub(super) request: Box<Request>,
    pub(super) retries: u32,
}

struct UnansweredRequest {
    /// The ID that the lost agent knew it by.
    number: u64,
    retry: Retry,
    reply: oneshot::Sender<Result<Response>>,
}

/// A lost agent's unanswered requests, in the order in which they were sent.
pub(crate) struct Interruption {
    token: String,
    requests: Vec<UnansweredRequest>,
    /// How the connection was lost.
    pub(crate) error: Box<Diagnostic>,
}

impl Interruption {
    /// Takes the requests that may be retried. Returns `None` if the agent keeps no results.
    pub(super) fn take_from(
        pending: &mut PendingRequests,
        error: &Diagnostic,
    ) -> Option<Interruption> {
        let token = pending.results_token.take()?;
        let retried = pending.requests.extract_if(|_, request| request.retry.is_some());
        let mut requests: Vec<UnansweredRequest> = retried
            .filter_map(|(number, it)| {
                Some(UnansweredRequest { number, retry: it.retry?, reply: it.reply })
            })
            .collect();
        requests.sort_by_key(|request| request.number);
        Some(Interruption { token, requests, error: Box::new(error.clone()) })
    }

    /// Returns how many connections may be tried, or `None` if no request waits for one.
    pub(crate) fn retries(&self) -> Option<u32> {
        self.requests.first().map(|request| request.retry.retries)
    }

    /// Fails all requests with the error of the lost connection.
    pub(crate) fn fail(self) {
        for request in self.requests {
            // The caller may have been cancelled.
            let _ = request.reply.send(Err(self.error.clone()));
        }
    }

    /// Answers the requests that the lost agent has run, and sends the others to its successor.
    pub(crate) async fn complete(self, mut results: Vec<Response>, successor: &Agent) {
        for (index, UnansweredRequest { number, retry, reply }) in
            self.requests.into_iter().enumerate()
        {
            if let Some(at) = results.iter().position(|result| result.id == number) {
                let mut response = results.swap_remove(at);
                response.id = retry.request.id;
                let _ = reply.send(Ok(response));
                continue;
            }
            // The oldest request may be what breaks each connection, as a large upload can.
            let sent = successor
                .send_with_retries(retry.request, retry.retries - u32::from(index == 0))
                .await;
            tokio::spawn(async move { reply.send(async { await_response(sent?).await }.await) });
        }
    }
}

impl Agent {
    pub(super) async fn ask_to_keep_results(&self) -> Result<()> {
        let message = {
            let mut pending = lock(&self.pending);
            let token = pending.results_token.clone().map_or_else(random_token, Ok)?;
            pending.results_token = Some(token.clone());
            let oldest = pending.requests.keys().min().copied();
            ToAgent::KeepResults {
                token,
                answered_below: oldest.unwrap_or(pending.last_request_number + 1),
            }
        };
        self.send(&message).await
    }

    /// Waits for the lost agent to finish its request, and returns its results. Returns `None` if it is
    /// gone, for example after a reboot.
    pub(crate) async fn collect_results(
        &self,
        interruption: &Interruption,
    ) -> Result<Option<Vec<Response>>> {
        match self.query_agent(&ToAgent::CollectResults(interruption.token.clone())).await? {
            FromAgent::CollectedResults(results) => Ok(results),
            _ => Err(agent_exited_error()),
        }
    }
}

fn random_token() -> Result<String> {
    let bytes = formats::random::bytes::<16>().map_err(|error| {
        Diagnostic::new(Kind::System, "cannot read random bytes").note(error.to_string())
    })?;
    Ok(HEXLOWER.encode(&bytes))
}

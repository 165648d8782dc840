//! What the agent does if its connection is lost.
//!
//! A lost connection is no request to stop. A command that is killed halfway leaves partial work, which
//! its `creates` then takes for complete. The running request therefore finishes and is journalled, and no
//! other request starts.
//!
//! A controller that reconnects (`retries`) must learn which of its unanswered requests have run. The
//! journal cannot tell, because it omits secrets and some runs have none. The agent therefore keeps those
//! results in memory, and passes them to its successor over a local socket.

use super::Event;
use super::contents::Delivery;
use host::abstract_socket_address;
use protocol::wire::{self, QueuePosition, Request, Response};
use serde::{Deserialize, Serialize};
use std::io::{self, Write};
use std::os::unix::net::{SocketAddr, UnixListener, UnixStream};
use std::sync::mpsc::{Sender, SyncSender};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// How long an agent without a connection waits for its successor.
const SUCCESSOR_TIMEOUT: Duration = Duration::from_secs(600);

/// The state of the connection, which all threads share.
pub(super) struct Link {
    state: Mutex<State>,
    changed: Condvar,
    /// Wakes a module that waits for the controller.
    deliveries: SyncSender<Delivery>,
    events: Sender<Event>,
}

#[derive(Default)]
struct State {
    is_lost: bool,
    /// Describes the running request, if it must finish.
    unfinished: Option<String>,
    /// True if the running request needed an answer that can no longer arrive.
    has_missed_answer: bool,
    kept: Option<KeptResults>,
}

/// What a successor needs to continue.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct KeptResults {
    token: String,
    pub(super) responses: Vec<Response>,
    /// The most recent step that failed, after which speculative requests are refused.
    pub(super) last_failed: Option<QueuePosition>,
}

impl Link {
    pub(super) fn new(deliveries: SyncSender<Delivery>, events: Sender<Event>) -> Arc<Link> {
        Arc::new(Link { state: Mutex::default(), changed: Condvar::new(), deliveries, events })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records that the connection is lost. Returns true if the running request must finish.
    pub(super) fn lose(&self) -> bool {
        let mut state = self.state();
        state.is_lost = true;
        // If the channel is full, the module notices the loss before it waits again.
        let _ = self.deliveries.try_send(Delivery::ConnectionLost);
        state.unfinished.is_some()
    }

    /// Records that the agent ends for another reason, so that nothing is finished or passed on.
    pub(super) fn close(&self) {
        let mut state = self.state();
        (state.unfinished, state.kept) = (None, None);
        drop(state);
        self.lose();
        self.changed.notify_all();
    }

    pub(super) fn is_lost(&self) -> bool {
        self.state().is_lost
    }

    /// Describes the request that must finish, if one is running.
    pub(super) fn unfinished_request(&self) -> Option<String> {
        self.state().unfinished.clone()
    }

    /// Returns false if the request must not start.
    pub(super) fn begin_request(&self, request: &Request) -> bool {
        let mut state = self.state();
        if !state.is_lost && request.process.outlives_connection {
            state.unfinished = Some(describe(request));
        }
        !state.is_lost
    }

    /// Records that the running request cannot get an answer from the controller.
    pub(super) fn miss_answer(&self) {
        self.state().has_missed_answer = true;
    }

    /// Keeps a request's result if the controller has asked for that. Returns false if the connection is
    /// lost.
    pub(super) fn end_request(
        &self,
        response: &Response,
        last_failed: Option<QueuePosition>,
    ) -> bool {
        let mut state = self.state();
        // Any other request may have been cut short, and its successor repeats it.
        let is_complete = !state.is_lost || state.unfinished.is_some() && !state.has_missed_answer;
        if let Some(kept) = state.kept.as_mut().filter(|_| is_complete) {
            kept.responses.push(response.clone());
            kept.last_failed = last_failed;
        }
        state.unfinished = None;
        self.changed.notify_all();
        !state.is_lost
    }

    /// Starts keeping results under a token, and discards those that the controller has received.
    pub(super) fn keep_results(self: &Arc<Self>, token: String, answered_below: u64) {
        if let Some(kept) = &mut self.state().kept {
            return kept.responses.retain(|done| done.id >= answered_below);
        }
        self.restore(KeptResults { token, ..KeptResults::default() });
    }

    /// Returns what the full agent needs to continue keeping results.
    pub(super) fn kept_results(&self) -> Option<KeptResults> {
        self.state().kept.clone()
    }

    /// Keeps these results, and offers them to a successor.
    pub(super) fn restore(self: &Arc<Self>, kept: KeptResults) {
        match address(&kept.token).and_then(|address| UnixListener::bind_addr(&address)) {
            Ok(listener) => {
                self.state().kept = Some(kept);
                let link = self.clone();
                std::thread::spawn(move || link.serve_successor(&listener));
            }
            // The successor finds nobody, and the controller reports the lost connection.
            Err(error) => tracing::debug!(%error, "results cannot be kept for a successor"),
        }
    }

    fn serve_successor(&self, listener: &UnixListener) {
        for mut successor in listener.incoming().map_while(Result::ok).filter(is_own_user) {
            // A connection that has died silently is only known to be lost now.
            self.lose();
            let _ = self.events.send(Event::ConnectionLost(io::ErrorKind::UnexpectedEof.into()));
            let state = self.changed.wait_while(self.state(), |state| state.unfinished.is_some());
            let Some(kept) = state.unwrap_or_else(PoisonError::into_inner).kept.clone() else {
                return;
            };
            match wire::frames::encode(&kept).and_then(|frame| successor.write_all(&frame)) {
                Ok(()) => return self.close(),
                Err(error) => tracing::debug!(%error, "the successor has lost its connection too"),
            }
        }
    }

    /// Waits until a successor has collected the kept results, if there are any.
    pub(super) fn wait_for_successor(&self) {
        drop(
            self.changed
                .wait_timeout_while(self.state(), SUCCESSOR_TIMEOUT, |state| state.kept.is_some()),
        );
    }
}

/// Waits for the agent that keeps its results under a token to finish its request, and returns them.
///
/// # Errors
/// That agent is gone.
pub(super) fn collect_results(token: &str) -> io::Result<KeptResults> {
    let mut predecessor = UnixStream::connect_addr(&address(token)?)?;
    if !is_own_user(&predecessor) {
        return Err(io::ErrorKind::PermissionDenied.into());
    }
    wire::frames::read_frame(&mut predecessor)?.ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
}

fn address(token: &str) -> io::Result<SocketAddr> {
    abstract_socket_address(format!("engine results {token}"))
}

/// Any user can see and use the address, and results may be secret.
#[cfg(target_os = "linux")]
fn is_own_user(peer: &UnixStream) -> bool {
    rustix::net::sockopt::socket_peercred(peer).is_ok_and(|it| it.uid == rustix::process::geteuid())
}

#[cfg(not(target_os = "linux"))]
fn is_own_user(_peer: &UnixStream) -> bool {
    false
}

/// Returns the start of a request's command line, or else its task or module.
fn describe(request: &Request) -> String {
    const MAX_CHARACTERS: usize = 60;
    let line = ["_raw_params", "cmd"].iter().find_map(|name| request.args.get(*name)?.as_str());
    // A URL may contain a password.
    let line = line.filter(|line| !request.secrecy.has_secrets && !line.contains("://"));
    let task = request.recording.task.as_ref().map(|task| task.name.as_str());
    let text = line.or(task).unwrap_or(&request.module).trim();
    let start: String = text.lines().take(1).flat_map(str::chars).take(MAX_CHARACTERS).collect();
    if start.len() < text.len() { start + "…" } else { start }
}

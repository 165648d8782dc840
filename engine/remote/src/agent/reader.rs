//! Reads an agent's messages: routes responses to their callers and serves content requests.

use super::interruption::Interruption;
use super::{Callbacks, PendingRequest, PendingRequests, agent_exited_error, upcoming_contents};
use crate::compression::{Compression, Link};
use crate::contents::ContentStore;
use crate::frames::{read_frame, send_content, send_full_agent};
use crate::package_archives::{ArchiveClaims, SharedArchives};
use crate::startup::executable::Executable;
use language::diagnostic::{Diagnostic, Kind};
use language::locks::lock;
use protocol::wire::{FromAgent, Response, Status, ToAgent};
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::io::AsyncRead;
use tokio::sync::mpsc;
use transport::{ExitCodeFuture, Tail, connection_lost_error};

/// Reads and dispatches an agent's messages.
pub(super) struct Reader {
    pub(super) host: String,
    pub(super) link: Arc<Link>,
    // Weak, so that the agent exits when the last `Agent` is dropped.
    pub(super) frames: mpsc::WeakSender<Vec<u8>>,
    pub(super) pending: Arc<Mutex<PendingRequests>>,
    pub(super) contents: Arc<ContentStore>,
    pub(super) packages: Arc<SharedArchives>,
    pub(super) archive_claims: ArchiveClaims,
    pub(super) callbacks: Callbacks,
    /// The full agent executable for the host's platform.
    pub(super) full_agent: Option<Arc<Executable>>,
}

impl Reader {
    /// Dispatches the agent's messages until its stdout ends, then fails or refuses all requests
    /// that still wait.
    pub(super) async fn read(
        self,
        mut stdout: impl AsyncRead + Unpin,
        stderr_tail: Tail,
        exit_code: ExitCodeFuture,
    ) {
        let error = loop {
            match read_frame(&mut stdout).await {
                Ok(Some(message)) => self.handle_message(message),
                Ok(None) => break None,
                Err(e) => break Some(e),
            }
        };
        let error = Box::new(exit_error(&self.host, &stderr_tail, exit_code, error.as_ref()).await);
        let pending = &mut *lock(&self.pending);
        // If the agent announced its exit, it has not started any of these requests.
        let none_started = pending.exit_error.is_some();
        // The host learns of this before anybody can see that the agent is dead, and start another.
        if let Some(host) = self.callbacks.host.as_ref().filter(|_| !none_started)
            && let Some(interruption) = Interruption::take_from(pending, &error)
        {
            host.recover(interruption);
        }
        pending.exit_error = Some(error.clone());
        for (_, PendingRequest { id, reply, .. }) in pending.requests.drain() {
            let refused_response =
                || Response { id, status: Status::Refused, ..Response::default() };
            let _ =
                reply.send(if none_started { Ok(refused_response()) } else { Err(error.clone()) });
        }
        for reply in pending.queries.drain(..).chain(pending.immediate_queries.drain(..)) {
            let _ = reply.send(Err(error.clone()));
        }
    }

    /// Handles one message from the agent: routes a reply to its caller, or serves a request for
    /// content or package information.
    fn handle_message(&self, message: FromAgent) {
        match message {
            FromAgent::Done(mut response) => {
                tracing::debug!(
                    host = self.host,
                    request = response.id,
                    status = status_name(&response.status),
                    "received a response"
                );
                super::shared_facts::share(&mut response.returns);
                let run = lock(&self.pending).requests.remove(&response.id);
                if let Some(PendingRequest {
                    id, reply, mut partial_changes, content_hash, ..
                }) = run
                {
                    if let Some(hash) = content_hash
                        && !matches!(response.status, Status::Refused)
                    {
                        lock(&self.pending).upcoming_contents.remove(&hash);
                    }
                    response.id = id;
                    if !partial_changes.is_empty() {
                        partial_changes.append(&mut response.changes);
                        response.changes = partial_changes;
                    }
                    let _ = reply.send(Ok(response));
                }
            }
            FromAgent::Changes { id, after, changes } => {
                if let Some(run) = lock(&self.pending).requests.get_mut(&id) {
                    run.partial_changes.truncate(after);
                    run.partial_changes.extend(changes);
                }
            }
            FromAgent::Output(id, lines) => {
                let id = lock(&self.pending).requests.get(&id).map(|request| request.id);
                if let Some(id) = id {
                    self.callbacks.output.deliver(id, lines);
                }
            }
            // The agent announces that it is about to exit.
            FromAgent::Aborting => lock(&self.pending).exit_error = Some(agent_exited_error()),
            // Replies to queries, which arrive in the order in which they were sent.
            answer @ (FromAgent::Overlay(_)
            | FromAgent::Handlers(_)
            | FromAgent::Suspended { .. }
            | FromAgent::RunEndRecorded(_)
            | FromAgent::InterruptedRuns(_)
            | FromAgent::RollbackTimerState(_)
            | FromAgent::BootGuarded(_)
            | FromAgent::SshPortOpened(_)
            | FromAgent::PredictedLockout(_)
            | FromAgent::Locked(..)
            | FromAgent::CollectedResults(_)
            | FromAgent::TaskOwners { .. }
            | FromAgent::PlanUseRecorded(_)
            | FromAgent::PlanUse(_)
            | FromAgent::ProjectRenamed(_)) => {
                let reply = lock(&self.pending).queries.pop_front();
                if let Some(reply) = reply {
                    let _ = reply.send(Ok(answer));
                }
            }
            answer @ FromAgent::AccessRolledBack(_) => {
                let reply = lock(&self.pending).immediate_queries.pop_front();
                if let Some(reply) = reply {
                    let _ = reply.send(Ok(answer));
                }
            }
            FromAgent::ClaimArchives(keys) => {
                let claimed = self.packages.claim(keys, &self.archive_claims);
                self.reply_with(async { ToAgent::ClaimedArchives(claimed) });
            }
            FromAgent::ShareArchive(key, contents) => self.archive_claims.share(&key, contents),
            FromAgent::NeedArchive(key) => {
                let packages = self.packages.clone();
                self.reply_with(async move { ToAgent::Archive(packages.wait_for(&key).await) });
            }
            FromAgent::NeedFullAgent => {
                if let Some((frames, full)) = self.frames.upgrade().zip(self.full_agent.clone()) {
                    tokio::spawn(async move { send_full_agent(&full, &frames).await });
                }
            }
            FromAgent::AboutToChange => {
                let host = self.callbacks.host.clone();
                self.reply_with(async move {
                    if let Some(host) = host {
                        host.prepare_change().await;
                    }
                    ToAgent::Proceed
                });
            }
            FromAgent::NeedSession => {
                let host = self.callbacks.host.clone();
                self.reply_with(async move {
                    let Some(host) = host else { return ToAgent::Session(None) };
                    ToAgent::Session(host.new_session().await.map(Box::new))
                });
            }
            FromAgent::NeedLaterPackages => {
                // An agent runs requests in order, so the oldest is the current request.
                let id = lock(&self.pending)
                    .requests
                    .iter()
                    .min_by_key(|(number, _)| **number)
                    .map(|(_, run)| run.id);
                let later_packages = self.callbacks.later_packages.clone();
                self.reply_with(async move {
                    let names = tokio::task::spawn_blocking(move || later_packages.names(id));
                    ToAgent::LaterPackages(names.await.unwrap_or_default())
                });
            }
            FromAgent::NeedApproval { id, changes } => {
                let id = lock(&self.pending).requests.get(&id).map(|request| request.id);
                let approvals = self.callbacks.approvals.clone();
                self.reply_with(async move {
                    ToAgent::Approval(match id {
                        Some(id) if !changes.is_empty() => approvals.decide(id, changes).await,
                        _ => false,
                    })
                });
            }
            // Use a separate task, because the agent may need to write more before it reads.
            FromAgent::NeedBlob { hash, max_bytes } => {
                tracing::debug!(host = self.host, files = 1, "the agent requests content");
                if let Some(frames) = self.frames.upgrade() {
                    let (contents, mut compression) =
                        (self.contents.clone(), Compression::new(self.link.clone()));
                    let upcoming = lock(&self.pending).upcoming_contents.take_along_with(&hash);
                    tokio::task::spawn_blocking(move || {
                        // Sent first, because the agent reads only until it has what it requested.
                        let blobs = upcoming_contents::read_small(&contents, upcoming);
                        if !blobs.is_empty()
                            && let Ok(frame) = ToAgent::SmallBlobs(blobs).to_frame()
                        {
                            // If the agent has exited, it needs no content.
                            let _ = frames.blocking_send(compression.maybe_compress(frame));
                        }
                        send_content(&contents, hash, max_bytes, &frames, compression)
                    });
                }
            }
            FromAgent::NeedSmallBlobs(hashes) => {
                tracing::debug!(
                    host = self.host,
                    files = hashes.len(),
                    "the agent requests content"
                );
                if let Some(frames) = self.frames.upgrade() {
                    let (contents, mut compression) =
                        (self.contents.clone(), Compression::new(self.link.clone()));
                    tokio::task::spawn_blocking(move || {
                        // The agent never requests more than fits in one message.
                        let encoded =
                            ToAgent::SmallBlobs(contents.read_small_contents(hashes)).to_frame();
                        let _ = encoded
                            .map(|frame| frames.blocking_send(compression.maybe_compress(frame)));
                    });
                }
            }
            FromAgent::Hello(_) => {}
        }
    }

    /// Computes a reply in a separate task, and sends it.
    fn reply_with(&self, reply: impl Future<Output = ToAgent> + Send + 'static) {
        let frames = self.frames.clone();
        tokio::spawn(async move {
            let frame = reply.await.to_frame();
            if let Some((frames, frame)) = frames.upgrade().zip(frame.ok()) {
                // If the agent has exited, it no longer needs a reply.
                let _ = frames.send(frame).await;
            }
        });
    }
}

/// Names a status for the log. Its message is left out, because it may quote arguments.
fn status_name(status: &Status) -> &'static str {
    match status {
        Status::Done => "done",
        Status::Skipped => "skipped",
        Status::Failed(_) => "failed",
        Status::Unknown(_) => "unknown",
        Status::Refused => "refused",
    }
}

/// Waits for an agent's exit, and returns the error that explains it from its exit code and last
/// lines of stderr.
pub(super) async fn exit_error(
    host: &str,
    stderr_tail: &Tail,
    exit_code: ExitCodeFuture,
    error: Option<&io::Error>,
) -> Diagnostic {
    stderr_tail.wait_for_eof().await;
    let code = tokio::time::timeout(Duration::from_secs(2), exit_code).await.unwrap_or(255);
    tracing::debug!(host, code, "the agent exited");
    let diagnostic = match code {
        255 | 0 => connection_lost_error(host),
        137 => Diagnostic::new(Kind::Unreachable, format!("the agent on {host} was killed"))
            .hint("did the host run out of memory? check `dmesg` on the host"),
        126 => Diagnostic::new(Kind::Unreachable, format!("{host} refuses to execute the agent"))
            .hint("a policy such as fapolicyd, SELinux or sudo's NOEXEC may forbid it: an administrator must allow this user to run the agent (see \"Hardened hosts\" in the manual)"),
        127 => {
            Diagnostic::new(Kind::Unreachable, format!("the agent does not start on {host}"))
        }
        code => Diagnostic::new(
            Kind::Unreachable,
            format!("the agent on {host} exited unexpectedly with exit code {code}"),
        ),
    };
    let diagnostic = stderr_tail.last_lines().into_iter().fold(diagnostic, Diagnostic::note);
    error.map_or(diagnostic.clone(), |error| diagnostic.note(error.to_string()))
}

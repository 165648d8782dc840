//! The handover from the core agent to the full agent, at the first request that the core agent
//! cannot handle.
//!
//! The core agent requests the full agent from the controller, saves it next to its own executable,
//! and replaces itself with `exec`. The process stays the same, and so do the connection, the user
//! and the run lock. In-memory state is passed on as a [`Handover`]. The controller only sees the
//! download request, and may keep sending requests throughout.

use super::link::{KeptResults, Link};
use super::runner::RunnerState;
use super::{Event, log, streams};
use data_encoding::HEXLOWER;
use formats::sealed_stream::StreamKey;
use host::Host;
use host::files::sync_directories;
use host::replacement::{self, HostHandover};
use host::rollback;
use host::state::run_lock;
use protocol::outcome::Failure;
use protocol::wire::FromAgent;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::io;
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, Sender};

/// The state that the full agent needs to continue.
#[derive(Serialize, Deserialize)]
pub(super) struct Handover {
    host: HostHandover,
    runner_state: RunnerState,
    /// True if requests that were sent ahead must not be started.
    is_run_stopped: bool,
    stream_key: Option<StreamKey>,
    kept_results: Option<KeptResults>,
}

impl Handover {
    /// Consumes the host, which removes its temporary directories, and collects the state that the
    /// full agent needs.
    pub(super) fn new(
        host: Host,
        runner_state: RunnerState,
        link: &Link,
        is_run_stopped: bool,
    ) -> Handover {
        Handover {
            host: host.into_handover(),
            runner_state,
            is_run_stopped,
            stream_key: streams::KEY.get().copied(),
            kept_results: link.kept_results(),
        }
    }

    /// Reads the state that the core agent left in a file descriptor.
    pub(super) fn read(descriptor: &str) -> io::Result<Handover> {
        replacement::read_inherited_state(descriptor)
    }

    /// Restores the core agent's state in a new host and in this process. Returns the runner's
    /// state, and whether the run was stopped.
    pub(super) fn restore(
        self,
        host: &mut Host,
        link: &Arc<Link>,
    ) -> io::Result<(RunnerState, bool)> {
        let Handover {
            host: host_state,
            mut runner_state,
            is_run_stopped: was_run_stopped,
            stream_key,
            kept_results,
        } = self;
        if let Some(kept) = kept_results {
            link.restore(kept);
        }
        if let Some(key) = stream_key {
            streams::KEY.get_or_init(|| key);
        }
        runner_state.records.journal.reopen()?;
        if let Some(claim) = &runner_state.records.journal.claim {
            run_lock::bind_liveness_socket(&claim.run);
            rollback::access::expect_heartbeats();
        }
        host.restore_handover(host_state)?;
        Ok((runner_state, was_run_stopped))
    }
}

/// The full agent as received from the controller.
struct ReceivedAgent {
    /// The SHA-256 of the executable, in hex.
    hash: String,
    /// Its bytes, compressed with zstd.
    compressed: Vec<u8>,
    /// No input is read until this is dropped.
    pause: Sender<()>,
}

/// Creates the channel that passes the downloaded full agent from the thread that reads the wire to
/// the one that runs modules.
pub(super) fn channel() -> (Download, FullAgentFetcher) {
    let (to_runner, downloads) = mpsc::channel();
    (Download { compressed: Vec::new(), to_runner }, FullAgentFetcher { downloads })
}

/// The download of the full agent in progress.
pub(super) struct Download {
    compressed: Vec<u8>,
    to_runner: Sender<Result<ReceivedAgent, String>>,
}

impl Download {
    /// Adds a chunk of the full agent's binary. After the last one it blocks, so that the rest of
    /// the input is left for the full agent, and returns only if the handover fails.
    pub(super) fn add_chunk(&mut self, hash: String, chunk: &[u8], is_last: bool) -> Option<()> {
        self.compressed.extend_from_slice(chunk);
        if !is_last {
            return Some(());
        }
        let (pause, paused) = mpsc::channel();
        self.to_runner
            .send(Ok(ReceivedAgent {
                hash,
                compressed: std::mem::take(&mut self.compressed),
                pause,
            }))
            .ok()?;
        paused.recv().ok()
    }

    /// Aborts the download and passes the reason to the runner; `None` if that has ended.
    pub(super) fn fail(&mut self, why: String) -> Option<()> {
        self.compressed.clear();
        self.to_runner.send(Err(why)).ok()
    }
}

/// A handle for fetching the full agent from the controller.
pub(super) struct FullAgentFetcher {
    downloads: Receiver<Result<ReceivedAgent, String>>,
}

impl FullAgentFetcher {
    /// Downloads the full agent from the controller, and verifies it. No input is read while the
    /// result lives.
    pub(super) fn fetch(&self, events: &Sender<Event>) -> Result<VerifiedFullAgent, Failure> {
        let failure = |why: &str| {
            Failure::new(format!(
                "the part of the agent that this task needs could not be transferred to the host: {why}"
            ))
        };
        // If the receiver is gone, the download below fails too.
        let _ = events.send(Event::send(FromAgent::NeedFullAgent));
        let received =
            self.downloads.recv().unwrap_or_else(|_| Err("the connection ended".to_owned()));
        let ReceivedAgent { hash, compressed, pause } = received.map_err(|why| failure(&why))?;
        let program = zstd::decode_all(&compressed[..]).map_err(|e| failure(&e.to_string()))?;
        if hash != HEXLOWER.encode(&Sha256::digest(&program)) {
            return Err(failure("it arrived damaged")
                .hint("was its file on the controller replaced during the run? Run again"));
        }
        // The controller's bootstrap script looks for it under the same name.
        Ok(VerifiedFullAgent { name: format!("agent-{hash}"), program, _pause: pause })
    }
}

/// The full agent, ready to be started.
pub(super) struct VerifiedFullAgent {
    name: String,
    program: Vec<u8>,
    _pause: Sender<()>,
}

impl VerifiedFullAgent {
    /// Replaces this process with the full agent. Returns only if that fails.
    pub(super) fn exec(self, handover: &Handover) -> io::Error {
        // Sync now, because the full agent has no record of which directories have changed.
        sync_directories();
        tracing::debug!("handing over to the full agent");
        let arguments: &[&str] = if log::is_started() {
            &["agent", log::FLAG, "--take-over"]
        } else {
            &["agent", "--take-over"]
        };
        replacement::replace_process(&self.name, &self.program, arguments, handover)
    }
}

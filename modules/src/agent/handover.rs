//! How the full agent takes over from the core agent, at the first request that this one cannot do.
//!
//! The core agent asks `engine` for the full one, puts it beside its own file, and replaces itself by `exec`. So the process stays the same,
//! and with it the connection, the user, and the lock of the run. What it has in memory goes along as a [`Handover`]. `engine` notices nothing
//! but the question, and may go on sending requests all the while.

use super::{Event, log};
use super::runner::Progress;
use host::Host;
use host::files::sync_directories;
use host::replacement::{self, HostMemory};
use host::rollback;
use host::state::run_lock;
use protocol::messages::{FULL_AGENT, FromAgent};
use protocol::outcome::Failure;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::io;
use std::sync::mpsc::{self, Receiver, Sender};

/// What the full agent has to know to go on.
#[derive(Serialize, Deserialize)]
pub(super) struct Handover {
    host: HostMemory,
    progress: Progress,
    /// Whether nothing is to be begun that was asked ahead.
    is_held: bool,
}

impl Handover {
    /// Consumes the host, which removes its temporary folders, and collects the state that the full agent needs.
    pub(super) fn of(host: Host, progress: Progress, is_held: bool) -> Handover {
        Handover { host: host.into_memory(), progress, is_held }
    }

    /// Reads what the core agent has left behind a file descriptor.
    pub(super) fn read(descriptor: &str) -> io::Result<Handover> {
        replacement::inherited(descriptor)
    }

    /// Brings a new host and this process to where the core agent was. Returns its progress, and whether it was held.
    pub(super) fn restore(self, host: &mut Host) -> io::Result<(Progress, bool)> {
        let Handover { host: memory, mut progress, is_held } = self;
        progress.log.steps.reopen()?;
        if let Some(claim) = &progress.log.steps.claim {
            run_lock::show(&claim.run);
            rollback::access::expect();
        }
        host.restore(memory)?;
        Ok((progress, is_held))
    }
}

/// The full agent as it came over the wire.
struct Arrived {
    /// The name of its file, which holds its digest.
    name: String,
    /// Its bytes, packed by zstd.
    packed: Vec<u8>,
    /// The wire is not read as long as this lives.
    pause: Sender<()>,
}

/// Creates the channel that passes the downloaded full agent from the thread that reads the wire to the one that runs modules.
pub(super) fn channel() -> (Download, FullAgent) {
    let (to_runner, arrivals) = mpsc::channel();
    (Download { packed: Vec::new(), to_runner }, FullAgent { arrivals })
}

/// The full agent while it arrives.
pub(super) struct Download {
    packed: Vec<u8>,
    to_runner: Sender<Result<Arrived, String>>,
}

impl Download {
    /// Adds a piece of the full agent's binary. After the last one it blocks, so that the rest of the input is left for the full agent, and
    /// returns only if the handover fails.
    pub(super) fn add(&mut self, name: String, piece: &[u8], is_last: bool) -> Option<()> {
        self.packed.extend_from_slice(piece);
        if !is_last {
            return Some(());
        }
        let (pause, paused) = mpsc::channel();
        self.to_runner.send(Ok(Arrived { name, packed: std::mem::take(&mut self.packed), pause })).ok()?;
        paused.recv().ok()
    }

    /// Aborts the download and passes the reason to the runner; `None` if that has ended.
    pub(super) fn fail(&mut self, why: String) -> Option<()> {
        self.packed.clear();
        self.to_runner.send(Err(why)).ok()
    }
}

/// The full agent, to be had from `engine`.
pub(super) struct FullAgent {
    arrivals: Receiver<Result<Arrived, String>>,
}

impl FullAgent {
    /// Downloads the full agent from the controller, and verifies it. No input is read while the result lives.
    pub(super) fn fetch(&self, events: &Sender<Event>) -> Result<Successor, Failure> {
        let failure = |why: &str| Failure::new(format!("the part of the agent that this task needs did not get onto the host: {why}"));
        // Where nobody listens, nothing arrives either.
        let _ = events.send(Event::say(FromAgent::NeedBlob { hash: FULL_AGENT.to_owned(), most: u64::MAX }));
        let arrived = self.arrivals.recv().unwrap_or_else(|_| Err("the connection ended".to_owned()));
        let Arrived { name, packed, pause } = arrived.map_err(|why| failure(&why))?;
        let program = zstd::decode_all(&packed[..]).map_err(|e| failure(&e.to_string()))?;
        if name != format!("{FULL_AGENT}{:x}", Sha256::digest(&program)) {
            return Err(failure("it arrived damaged").hint("was its file on the controller replaced during the run? Run again"));
        }
        Ok(Successor { name, program, _pause: pause })
    }
}

/// The full agent, ready to be started.
pub(super) struct Successor {
    name: String,
    program: Vec<u8>,
    _pause: Sender<()>,
}

impl Successor {
    /// Makes this process the full agent. Returns only if that fails.
    pub(super) fn start(self, handover: &Handover) -> io::Error {
        // The full agent does not know which of them have changed.
        sync_directories();
        tracing::debug!("handing over to the full agent");
        let arguments: &[&str] = if log::is_started() { &["agent", log::FLAG, "--take-over"] } else { &["agent", "--take-over"] };
        replacement::replace_with(&self.name, &self.program, arguments, handover)
    }
}

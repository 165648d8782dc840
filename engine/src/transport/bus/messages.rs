//! What goes through a tunnel, and what is said before there is one.

use crate::error::{Diagnostic, Kind};
use crate::transport::Connection;
use modules::wire::bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// Changes where an older program would not understand what is said. Both sides name it before they begin.
pub(super) const PROTOCOL: u32 = 1;
/// Where controllers ask who is there.
pub(super) const WORKERS: &str = "engine.workers";

/// A worker tells who it is, to everybody who asks. Its key counts only if it is trusted, and the tunnel proves that it has it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Announcement {
    pub(super) name: String,
    #[serde(with = "bytes")]
    pub(super) key: Vec<u8>,
    /// The site whose hosts it reaches; none for hosts that name no site.
    pub(super) site: Option<String>,
    /// Whether it is a host itself, and reaches no other.
    pub(super) is_host: bool,
    pub(super) protocol: u32,
}

/// A controller begins a tunnel.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Hello {
    /// A name for its subjects that nobody has chosen before.
    pub(super) id: String,
    pub(super) protocol: u32,
    #[serde(with = "bytes")]
    pub(super) noise: Vec<u8>,
}

/// The answer of a worker.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Welcome {
    Accepted(#[serde(with = "bytes")] Vec<u8>),
    Refused(String),
}

/// A part of what is written to a program. What was sent before is named by its number, so that it crosses the bus once for each worker.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Piece {
    New(#[serde(with = "bytes")] Vec<u8>),
    Again(u64),
}

/// What a controller tells a worker.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum ToWorker {
    /// Open the way to a host under this number.
    Connect {
        route: u32,
        connection: Box<Connection>,
    },
    /// Start `sh -c SCRIPT` there.
    Start {
        route: u32,
        channel: u32,
        script: String,
    },
    Input {
        channel: u32,
        piece: Piece,
    },
    /// Nothing more will be written.
    InputEnd {
        channel: u32,
    },
    /// So many bytes of a stream were taken up: as many may follow.
    Room {
        channel: u32,
        stream: Stream,
        bytes: u32,
    },
    /// End the connection to the host.
    Shut {
        route: u32,
    },
    /// Nothing more will come.
    Leave,
}

/// What a worker tells a controller.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum FromWorker {
    /// What came of `Connect` or `Start`, by the number of the route or channel.
    Answer {
        number: u32,
        trouble: Option<Trouble>,
    },
    Output {
        channel: u32,
        stream: Stream,
        #[serde(with = "bytes")]
        data: Vec<u8>,
    },
    OutputEnd {
        channel: u32,
        stream: Stream,
    },
    /// So many bytes of the input were taken up: as many may follow.
    Room {
        channel: u32,
        bytes: u32,
    },
    /// The program has ended with this exit code.
    Ended {
        channel: u32,
        code: i32,
    },
}

/// The two streams of a program.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Stream {
    Output,
    Errors,
}

/// An error that a worker met, for people.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Trouble {
    kind: u8,
    summary: String,
    notes: Vec<String>,
    hints: Vec<String>,
}

const KINDS: [Kind; 4] = [Kind::Unreachable, Kind::Failed, Kind::System, Kind::Input];

impl Trouble {
    pub(super) fn of(error: &Diagnostic) -> Trouble {
        let kind = KINDS.iter().position(|kind| *kind == error.kind).unwrap_or_default() as u8;
        Trouble { kind, summary: error.summary.clone(), notes: error.notes.clone(), hints: error.hints.clone() }
    }

    /// Converts the error back into a diagnostic, with a note that names the worker that reported it.
    pub(super) fn told_by(self, worker: &str) -> Diagnostic {
        let kind = KINDS.get(usize::from(self.kind)).copied().unwrap_or(Kind::Unreachable);
        let error = self.notes.into_iter().fold(Diagnostic::new(kind, self.summary), Diagnostic::note);
        self.hints.into_iter().fold(error.note(format!("worker `{worker}`")), Diagnostic::hint)
    }
}

pub(super) fn encode(message: &impl Serialize) -> Vec<u8> {
    // All of it has a form in MessagePack, and memory is all it takes.
    rmp_serde::to_vec_named(message).unwrap_or_default()
}

pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    rmp_serde::from_slice(bytes).ok()
}

//! The messages for the handshake and the tunnel.

use crate::Connection;
use language::diagnostic::{Cause, Diagnostic, Kind};
use protocol::wire::bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The protocol version, exchanged before a tunnel opens. It changes with every incompatible change
/// to the messages.
pub(super) const PROTOCOL_VERSION: u32 = 1;

/// Returns the subjects on which a worker and its controller receive a tunnel's packets. With the
/// worker's `name`, NATS can keep them from other workers; its tunnels then share the subject.
pub(super) fn tunnel_subjects(id: &str, name: Option<&str>) -> [String; 2] {
    let token = name.map_or_else(|| id.to_owned(), super::keys::subject_token);
    [format!("engine.tunnel.{token}.in"), format!("engine.tunnel.{id}.out")]
}

/// A controller's request to open a tunnel.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Hello {
    /// A unique ID for the tunnel's subjects.
    pub(super) id: String,
    pub(super) protocol: u32,
    #[serde(with = "bytes")]
    pub(super) noise: Vec<u8>,
    /// True if the worker should receive on a subject with its name. Older workers ignore this.
    #[serde(default)]
    pub(super) names_subject: bool,
}

/// A worker's reply to `Hello`.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum HelloReply {
    Accepted(#[serde(with = "bytes")] Vec<u8>),
    Refused(String),
}

/// What a worker supports beyond the first version of the protocol. It is the payload of the
/// worker's handshake message, which older workers leave empty.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Features {
    /// True if a host dials the bus again when it is asked for a new connection.
    pub(super) tests_new_connections: bool,
    /// True if it has followed `Hello::names_subject`.
    pub(super) names_subject: bool,
}

/// A chunk of a command's input. A repeated chunk is sent by number, so that its data crosses the
/// bus only once per worker.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum InputChunk {
    New(#[serde(with = "bytes")] Vec<u8>),
    /// The number of an identical chunk that the worker has cached.
    #[serde(rename = "Again")]
    Cached(u64),
}

/// A message from a controller to a worker.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum ToWorker {
    /// Connect to a host, identified by `route` from now on.
    Connect {
        route: u32,
        connection: Box<Connection>,
    },
    /// Start `sh -c SCRIPT` on the host.
    Start {
        route: u32,
        channel: u32,
        script: String,
    },
    Input {
        channel: u32,
        piece: InputChunk,
    },
    /// Close the command's stdin.
    InputEnd {
        channel: u32,
    },
    /// Flow-control credit: this many bytes of a stream were consumed, and as many more may be
    /// sent.
    #[serde(rename = "Room")]
    Credit {
        channel: u32,
        stream: Stream,
        bytes: u32,
    },
    /// Close the connection to the host.
    #[serde(rename = "Shut")]
    Disconnect {
        route: u32,
    },
    /// The controller is done.
    #[serde(rename = "Leave")]
    EndSession,
}

/// A message from a worker to a controller.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum FromWorker {
    /// The result of `Connect` or `Start`, identified by the route or channel number.
    #[serde(rename = "Answer")]
    Reply {
        number: u32,
        /// The error, if the request failed.
        #[serde(rename = "trouble")]
        error: Option<WorkerError>,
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
    /// Flow-control credit: this many bytes of input were consumed, and as many more may be sent.
    #[serde(rename = "Room")]
    Credit {
        channel: u32,
        bytes: u32,
    },
    /// The command exited with this code.
    #[serde(rename = "Ended")]
    Exited {
        channel: u32,
        code: i32,
        /// True if the connection to the host was lost. A command can also exit with 255 by itself.
        #[serde(default)]
        #[serde(rename = "lost")]
        is_connection_lost: bool,
    },
}

/// A command's stdout or stderr.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Stream {
    #[serde(rename = "Output")]
    Stdout,
    #[serde(rename = "Errors")]
    Stderr,
}

/// A user-facing error from a worker.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct WorkerError {
    kind: u8,
    summary: String,
    notes: Vec<String>,
    hints: Vec<String>,
    #[serde(default)]
    has_no_channel: bool,
}

const KINDS: [Kind; 4] = [Kind::Unreachable, Kind::Failed, Kind::System, Kind::Input];

impl WorkerError {
    pub(super) fn of(error: &Diagnostic) -> WorkerError {
        let kind = KINDS.iter().position(|kind| *kind == error.kind).unwrap_or_default() as u8;
        WorkerError {
            kind,
            summary: error.summary.clone(),
            notes: error.notes.clone(),
            hints: error.hints.clone(),
            has_no_channel: error.cause == Some(Cause::NoSshChannel),
        }
    }

    /// Converts the error back into a diagnostic, with a note that names the worker that reported
    /// it.
    pub(super) fn into_diagnostic(self, worker: &str) -> Diagnostic {
        let kind = KINDS.get(usize::from(self.kind)).copied().unwrap_or(Kind::Unreachable);
        let cause = self.has_no_channel.then_some(Cause::NoSshChannel);
        let error = Diagnostic { cause, notes: self.notes, ..Diagnostic::new(kind, self.summary) };
        self.hints.into_iter().fold(error.note(format!("worker `{worker}`")), Diagnostic::hint)
    }
}

pub(super) fn encode(message: &impl Serialize) -> Vec<u8> {
    // All messages are representable in MessagePack, and encoding to memory cannot fail.
    rmp_serde::to_vec_named(message).unwrap_or_default()
}

pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    rmp_serde::from_slice(bytes).ok()
}

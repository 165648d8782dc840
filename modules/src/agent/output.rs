//! Writes the agent's messages. Responses in quick succession are batched into one write, because
//! each write wakes sshd on the host, and ssh and `engine` on the controller. That costs more than
//! many tasks do.

use super::work::failure_response;
use protocol::outcome::Failure;
use protocol::wire::FromAgent;
use std::io::{self, BufWriter, Write};
use std::time::{Duration, Instant};

/// How long a response is held back to wait for the next ones.
const BATCH_DELAY: Duration = Duration::from_millis(2);
/// The maximum number of buffered bytes.
const BUFFER_BYTES: usize = 16 << 10;

/// The connection to the controller.
pub(super) struct MessageWriter<W: Write> {
    writer: BufWriter<W>,
    /// The deadline for writing the oldest buffered message.
    flush_deadline: Option<Instant>,
}

impl<W: Write> MessageWriter<W> {
    pub(super) fn new(writer: W) -> MessageWriter<W> {
        MessageWriter {
            writer: BufWriter::with_capacity(BUFFER_BYTES, writer),
            flush_deadline: None,
        }
    }

    /// Writes a message immediately, after any buffered ones.
    pub(super) fn send(&mut self, message: FromAgent) -> io::Result<()> {
        self.writer.write_all(&encode_frame(message)?)?;
        self.flush()
    }

    /// Buffers a message. The caller must call `flush` by `flush_deadline`.
    pub(super) fn send_batched(&mut self, message: FromAgent) -> io::Result<()> {
        self.flush_deadline.get_or_insert_with(|| Instant::now() + BATCH_DELAY);
        self.writer.write_all(&encode_frame(message)?)
    }

    /// Returns the deadline for writing the buffered messages; `None` if there are none.
    pub(super) fn flush_deadline(&self) -> Option<Instant> {
        self.flush_deadline
    }

    /// Writes the buffered messages.
    pub(super) fn flush(&mut self) -> io::Result<()> {
        self.flush_deadline = None;
        self.writer.flush()
    }
}

/// Encodes a message. A module response that is too large is replaced by a failure that reports
/// this.
fn encode_frame(message: FromAgent) -> io::Result<Vec<u8>> {
    match (message.to_frame(), message) {
        (Err(error), FromAgent::Done(done)) if error.kind() == io::ErrorKind::InvalidData => {
            let failure = Failure::new(format!("the module's result is too large to send: {error}"))
                .hint("the changes were not rolled back; make the command write its output to a file instead");
            let (id, changes) = (done.id, done.changes);
            FromAgent::Done(failure_response(id, failure.clone(), changes))
                .to_frame()
                .or_else(|_| FromAgent::Done(failure_response(id, failure, Vec::new())).to_frame())
        }
        (frame, _) => frame,
    }
}

//! Writes what the agent says. Answers that follow each other closely leave in one write: each write wakes sshd here, and ssh and `engine`
//! on the controller, which costs them more than many tasks cost the agent.

use super::work::failed;
use protocol::messages::{self, FromAgent};
use protocol::outcome::Failure;
use std::io::{self, BufWriter, Write};
use std::time::{Duration, Instant};

/// How long an answer waits for those behind it.
const DELAY: Duration = Duration::from_millis(2);
/// How many bytes may wait.
const ROOM: usize = 16 << 10;

/// Standard output without the buffer of [`io::stdout`], which takes frames for lines and writes each in two parts.
pub(super) struct Unbuffered;

impl Write for Unbuffered {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        Ok(rustix::io::write(io::stdout(), bytes)?)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The wire to the controller.
pub(super) struct Output<W: Write> {
    wire: BufWriter<W>,
    /// When the oldest message that waits is to be written.
    due: Option<Instant>,
}

impl<W: Write> Output<W> {
    pub(super) fn new(wire: W) -> Output<W> {
        Output { wire: BufWriter::with_capacity(ROOM, wire), due: None }
    }

    /// Writes a message now, after those that wait.
    pub(super) fn say(&mut self, message: FromAgent) -> io::Result<()> {
        self.wire.write_all(&frame(message)?)?;
        self.flush()
    }

    /// Lets a message wait for the next one. The caller has to call `flush` when it is `due`.
    pub(super) fn say_soon(&mut self, message: FromAgent) -> io::Result<()> {
        self.due.get_or_insert_with(|| Instant::now() + DELAY);
        self.wire.write_all(&frame(message)?)
    }

    /// When the messages that wait are to be written; `None` if there are none.
    pub(super) fn due(&self) -> Option<Instant> {
        self.due
    }

    /// Writes the messages that wait.
    pub(super) fn flush(&mut self) -> io::Result<()> {
        self.due = None;
        self.wire.flush()
    }
}

/// Encodes a message. A module's response that is too large is replaced by a failure that says so.
fn frame(message: FromAgent) -> io::Result<Vec<u8>> {
    match (messages::encode(&message), message) {
        (Err(error), FromAgent::Done(response)) if error.kind() == io::ErrorKind::InvalidData => {
            let failure = Failure::new(format!("the module's answer is too large to send: {error}"))
                .hint("what was changed stays changed; let the command write its output to a file instead");
            let (id, changes) = (response.id, response.changes);
            messages::encode(&FromAgent::Done(failed(id, failure.clone(), changes)))
                .or_else(|_| messages::encode(&FromAgent::Done(failed(id, failure, Vec::new()))))
        }
        (frame, _) => frame,
    }
}

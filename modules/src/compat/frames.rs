//! Lets a controller that sends the released messages use the agent, by translating the frames in
//! both directions. The controller's first frame shows whether that is necessary.

use protocol::messages::{self, encode, read_frame};
use protocol::wire::{FromAgent, ToAgent, released};
use std::io::{self, Cursor, Read, Write};
use std::sync::{Arc, OnceLock};

/// Set once the first frame has arrived: true if the controller sends the released messages.
type IsReleased = Arc<OnceLock<bool>>;

/// Wraps the two directions of a connection.
pub(crate) fn translate<R: Read, W: Write>(input: R, output: W) -> (Input<R>, Output<W>) {
    let is_released = IsReleased::default();
    (
        Input { inner: input, is_released: is_released.clone(), frame: Cursor::default() },
        Output { inner: output, is_released, unsent: Vec::new() },
    )
}

/// The frames from the controller.
pub(crate) struct Input<R> {
    inner: R,
    is_released: IsReleased,
    /// The translated frame that is being read.
    frame: Cursor<Vec<u8>>,
}

impl<R: Read> Input<R> {
    /// Reads and translates the next frame; `None` at the end of the stream.
    fn next_message(&mut self) -> io::Result<Option<ToAgent>> {
        if self.is_released.get().is_some() {
            return Ok(read_frame::<messages::ToAgent>(&mut self.inner)?.map(ToAgent::from));
        }
        // A frame starts with its length, so this stops within a frame that is not `Begin`.
        let (begin, mut start) = (ToAgent::Begin.to_frame()?, Vec::new());
        while start.len() < begin.len() && begin.starts_with(&start) {
            if self.inner.by_ref().take(1).read_to_end(&mut start)? == 0 {
                return Ok(None);
            }
        }
        if *self.is_released.get_or_init(|| start != begin) {
            let mut first_frame = start.as_slice().chain(&mut self.inner);
            Ok(read_frame::<messages::ToAgent>(&mut first_frame)?.map(ToAgent::from))
        } else {
            Ok(Some(ToAgent::Begin))
        }
    }
}

impl<R: Read> Read for Input<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.frame.position() == self.frame.get_ref().len() as u64 {
            if self.is_released.get() == Some(&false) {
                return self.inner.read(buffer);
            }
            let Some(message) = self.next_message()? else { return Ok(0) };
            self.frame = Cursor::new(message.to_frame()?);
        }
        self.frame.read(buffer)
    }
}

/// The frames to the controller.
pub(crate) struct Output<W> {
    inner: W,
    is_released: IsReleased,
    /// The start of a frame, which is translated once it is complete.
    unsent: Vec<u8>,
}

impl<W: Write> Write for Output<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // Only the handshake precedes the controller's first frame, and any controller can read it.
        if self.is_released.get() != Some(&true) {
            return self.inner.write(bytes);
        }
        self.unsent.extend_from_slice(bytes);
        while let Some((length, rest)) = self.unsent.split_first_chunk::<4>()
            && let Some(payload) = rest.get(..u32::from_le_bytes(*length) as usize)
        {
            let (message, frame_bytes) =
                (FromAgent::from_payload(payload)?, length.len() + payload.len());
            self.unsent.drain(..frame_bytes);
            for message in released::from_agent(message) {
                self.inner.write_all(&encode(&message)?)?;
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

#[cfg(test)]
mod tests;

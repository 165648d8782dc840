//! Converts messages to frames and back.
//!
//! The functions in [`frames`] are generic, so each crate that calls them compiles the
//! serialisation of every message again. These are not generic, and must not be inlined.

use super::{FromAgent, ToAgent, frames};
use std::io::{self, Read};

impl ToAgent {
    /// Encodes the message as a frame, including its length prefix.
    #[inline(never)]
    pub fn to_frame(&self) -> io::Result<Vec<u8>> {
        let content_bytes = match self {
            ToAgent::Blob { data, .. } => data.len(),
            _ => 0,
        };
        frames::encode_with_capacity(self, content_bytes)
    }

    /// Reads one frame; `None` at the end of the stream.
    #[inline(never)]
    pub fn read_frame(mut reader: &mut dyn Read) -> io::Result<Option<ToAgent>> {
        frames::read_frame(&mut reader)
    }
}

impl FromAgent {
    /// Encodes the message as a frame, including its length prefix.
    #[inline(never)]
    pub fn to_frame(&self) -> io::Result<Vec<u8>> {
        frames::encode(self)
    }

    /// Decodes a message from a frame's payload.
    #[inline(never)]
    pub fn from_payload(payload: &[u8]) -> io::Result<FromAgent> {
        frames::decode(payload)
    }
}

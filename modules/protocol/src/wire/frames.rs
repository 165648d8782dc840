//! The wire format: MessagePack frames.
//!
//! A frame is a length (u32, little endian, at most [`FRAME_LIMIT`]) followed by that many bytes of
//! MessagePack. The controller may compress a frame with zstd, which is indicated by the highest
//! bit of the length.

use super::OUTPUT_LIMIT;
use serde::{Deserialize, Serialize};
use std::io::{self, Read, Write};

/// The maximum frame size in bytes, large enough for all of a program's captured output. Larger
/// content is split into several `Blob` frames.
pub const FRAME_LIMIT: usize = 2 * OUTPUT_LIMIT + (16 << 20);
/// The maximum size of a content chunk.
pub const MAX_CONTENT_CHUNK_BYTES: usize = 1 << 20;
/// The bit in a frame's length that marks a compressed message.
const COMPRESSED_FLAG: u32 = 1 << 31;
/// The minimum size of a message to compress. Smaller ones fit in a few packets anyway.
const MIN_COMPRESSED_BYTES: usize = 4096;

/// Writes one frame and flushes.
pub fn write_frame<T: Serialize>(writer: &mut impl Write, message: &T) -> io::Result<()> {
    let bytes = encode(message)?;
    writer.write_all(&bytes)?;
    writer.flush()
}

/// Encodes a message as a frame, including its length prefix.
pub fn encode<T: Serialize>(message: &T) -> io::Result<Vec<u8>> {
    encode_with_capacity(message, 0)
}

/// Like [`encode`], but preallocates room for `content_bytes` bytes. A growing buffer would be
/// copied, and could end up twice as large.
pub(crate) fn encode_with_capacity<T: Serialize>(
    message: &T,
    content_bytes: usize,
) -> io::Result<Vec<u8>> {
    // Most messages fit.
    let mut bytes = Vec::with_capacity(512 + content_bytes);
    bytes.extend([0; 4]);
    rmp_serde::encode::write_named(&mut bytes, message).map_err(io::Error::other)?;
    let length = bytes.len() - 4;
    if length > FRAME_LIMIT {
        return Err(io::Error::new(
            io::ErrorKind::InvalidData,
            format!("a message of {length} bytes exceeds the limit of {FRAME_LIMIT}"),
        ));
    }
    bytes[..4].copy_from_slice(&(length as u32).to_le_bytes());
    Ok(bytes)
}

/// Compresses a frame's message if that makes it smaller. Only the controller compresses, so the
/// agent does not include a compressor.
pub fn compress_frame(frame: Vec<u8>) -> Vec<u8> {
    let message = frame.get(4..).unwrap_or_default();
    if message.len() < MIN_COMPRESSED_BYTES {
        return frame;
    }
    match zstd::bulk::compress(message, 1) {
        Ok(compressed) if compressed.len() < message.len() / 16 * 15 => {
            [&(compressed.len() as u32 | COMPRESSED_FLAG).to_le_bytes()[..], &compressed].concat()
        }
        _ => frame,
    }
}

fn decompress(message: &[u8]) -> io::Result<Vec<u8>> {
    let size = zstd::zstd_safe::get_frame_content_size(message)
        .ok()
        .flatten()
        .and_then(|size| usize::try_from(size).ok());
    let size = size.filter(|size| *size <= FRAME_LIMIT);
    let invalid_frame = || {
        io::Error::new(io::ErrorKind::InvalidData, "a compressed message is damaged, or too large")
    };
    zstd::bulk::decompress(message, size.ok_or_else(invalid_frame)?)
}

/// Reads one frame; `None` at the end of the stream.
pub fn read_frame<T: for<'de> Deserialize<'de>>(reader: &mut impl Read) -> io::Result<Option<T>> {
    let mut length = [0; 4];
    match reader.read_exact(&mut length) {
        Err(e) if e.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
        other => other?,
    }
    let length = u32::from_le_bytes(length);
    let (is_compressed, length) =
        (length & COMPRESSED_FLAG != 0, (length & !COMPRESSED_FLAG) as usize);
    if length > FRAME_LIMIT {
        return Err(io::Error::new(
            io::ErrorKind::InvalidData,
            format!("a message of {length} bytes exceeds the limit of {FRAME_LIMIT}"),
        ));
    }
    let mut bytes = vec![0; length];
    reader.read_exact(&mut bytes)?;
    if is_compressed {
        bytes = decompress(&bytes)?;
    }
    decode(&bytes).map(Some)
}

/// Decodes a message from a frame's payload.
pub fn decode<T: for<'de> Deserialize<'de>>(bytes: &[u8]) -> io::Result<T> {
    rmp_serde::from_slice(bytes).map_err(|e| io::Error::new(io::ErrorKind::InvalidData, e))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::ToAgent;

    #[test]
    fn messages_round_trip() {
        let mut frames = Vec::new();
        let data: Vec<u8> = (0..=255).collect();
        write_frame(
            &mut frames,
            &ToAgent::Blob { hash: "h".into(), data: data.clone(), last: true },
        )
        .expect("written");
        assert!(frames.len() < data.len() + 40, "bytes travel as bytes: {}", frames.len());
        write_frame(&mut frames, &ToAgent::PutOverlay(data.clone())).expect("written");
        write_frame(&mut frames, &ToAgent::Stop).expect("written");
        let mut from = frames.as_slice();
        let mut next = || read_frame::<ToAgent>(&mut from).expect("whole");
        assert!(matches!(next(), Some(ToAgent::Blob { data: got, last: true, .. }) if got == data));
        assert!(matches!(next(), Some(ToAgent::PutOverlay(got)) if got == data));
        assert!(matches!(next(), Some(ToAgent::Stop)));
        assert!(next().is_none());
    }

    #[test]
    fn messages_are_compressed_if_smaller() {
        let blob = |data: Vec<u8>| {
            encode(&ToAgent::Blob { hash: "h".into(), data, last: true }).expect("encoded")
        };
        let mut state = 1_u32;
        let mut noise = || {
            state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            (state >> 24) as u8
        };
        let plain = [
            vec![b'x'; MIN_COMPRESSED_BYTES / 2],
            (0..MAX_CONTENT_CHUNK_BYTES).map(|_| noise()).collect(),
        ];
        for data in plain {
            assert_eq!(compress_frame(blob(data.clone())), blob(data));
        }
        let data = "a line\n".repeat(MAX_CONTENT_CHUNK_BYTES / 7).into_bytes();
        let mut frames = compress_frame(blob(data.clone()));
        assert!(frames.len() < data.len() / 100, "{}", frames.len());
        frames.extend(encode(&ToAgent::Stop).expect("encoded"));
        let mut from = frames.as_slice();
        assert!(
            matches!(read_frame(&mut from), Ok(Some(ToAgent::Blob { data: got, last: true, .. })) if got == data)
        );
        assert!(matches!(read_frame(&mut from), Ok(Some(ToAgent::Stop))));
    }

    #[test]
    fn broken_frames_are_refused() {
        let too_long = (FRAME_LIMIT as u32 + 1).to_le_bytes();
        for bytes in [
            &too_long[..],
            &[5, 0, 0, 0, 1][..],
            &[1, 0, 0, 0, 0xc1][..],
            &[1, 0, 0, 0x80, 0xc1][..],
            &[1, 0][..],
        ] {
            let mut from = bytes;
            // A truncated length is the end of the stream: the other side has died.
            let read = read_frame::<ToAgent>(&mut from);
            assert!(matches!(read, Err(_) | Ok(None)), "{bytes:?}");
        }
        assert!(encode(&"x".repeat(FRAME_LIMIT)).is_err());
    }
}

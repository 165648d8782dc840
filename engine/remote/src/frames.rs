//! Reads and writes the frames between the controller and an agent, and sends content in chunks.

use super::compression::{Compression, Link};
use super::contents::ContentStore;
use super::startup::executable::{Executable, UploadFormat};
use super::startup::sealing::seal;
use formats::sealed_stream::StreamKey;
use protocol::wire::frames::{FRAME_LIMIT, MAX_CONTENT_CHUNK_BYTES};
use protocol::wire::{FromAgent, ToAgent};
use std::io::{self, BufRead, BufReader, Read};
use std::sync::Arc;
use std::time::Instant;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::mpsc;

/// Queued frames are coalesced into one write up to this size. Content chunks are not worth the
/// copy.
const MAX_COALESCED_BYTES: usize = 64 << 10;

/// Writes frames until all senders are dropped or an empty frame closes stdin.
pub(super) async fn write_frames(
    mut stdin: Box<dyn AsyncWrite + Send + Unpin>,
    mut frames: mpsc::Receiver<Vec<u8>>,
    link: Arc<Link>,
    key: Option<StreamKey>,
) {
    while let Some(frame) = frames.recv().await {
        let Ok(mut frame) = seal(key.as_ref(), frame) else { return };
        let mut is_closing = frame.is_empty();
        if !is_closing && frame.len() < MAX_COALESCED_BYTES {
            // Let other tasks queue their frames first, or each frame would need a separate write.
            tokio::task::yield_now().await;
        }
        while !is_closing
            && frame.len() < MAX_COALESCED_BYTES
            && let Ok(next_frame) = frames.try_recv()
        {
            let Ok(next_frame) = seal(key.as_ref(), next_frame) else { return };
            is_closing = next_frame.is_empty();
            frame.extend(next_frame);
        }
        let started_at = Instant::now();
        if stdin.write_all(&frame).await.is_err() || stdin.flush().await.is_err() {
            return;
        }
        link.record_send(frame.len(), started_at.elapsed());
        if is_closing {
            break;
        }
    }
    // Without this message, the agent would take the end of its input for a lost connection. If it
    // cannot be sent, the connection is lost, or the agent has exited.
    if let Ok(abort) = ToAgent::Abort.to_frame().and_then(|frame| seal(key.as_ref(), frame)) {
        let _ = stdin.write_all(&abort).await;
    }
    let _ = stdin.shutdown().await;
}

/// Reads one frame; `None` at the end of the stream.
pub(super) async fn read_frame(
    reader: &mut (impl AsyncRead + Unpin),
) -> io::Result<Option<FromAgent>> {
    let mut length = [0; 4];
    match reader.read_exact(&mut length).await {
        Err(e) if e.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
        other => other?,
    };
    let length = u32::from_le_bytes(length) as usize;
    if length > FRAME_LIMIT {
        return Err(io::Error::new(
            io::ErrorKind::InvalidData,
            format!("a message of {length} bytes exceeds the limit of {FRAME_LIMIT}"),
        ));
    }
    let mut bytes = vec![0; length];
    reader.read_exact(&mut bytes).await?;
    FromAgent::from_payload(&bytes).map(Some)
}

/// Streams content in chunks. If it exceeds `max_bytes` bytes, only its size is sent.
pub(super) fn send_content(
    contents: &ContentStore,
    hash: String,
    max_bytes: u64,
    frames: &mpsc::Sender<Vec<u8>>,
    mut compression: Compression,
) {
    let send =
        |frame: io::Result<Vec<u8>>| frame.is_ok_and(|frame| frames.blocking_send(frame).is_ok());
    let result = contents.reader(&hash).and_then(|(size, reader)| {
        if size > max_bytes {
            send(ToAgent::LargeBlob { hash: hash.clone(), size }.to_frame());
            return Ok(());
        }
        let mut reader = BufReader::new(reader);
        loop {
            let chunk_size = compression.chunk_size() as u64;
            let mut data = Vec::with_capacity(size.min(chunk_size) as usize);
            let remaining = reader
                .by_ref()
                .take(chunk_size)
                .read_to_end(&mut data)
                .and_then(|_| reader.fill_buf());
            let last = remaining.map_err(|e| e.to_string())?.is_empty();
            let frame = ToAgent::Blob { hash: hash.clone(), data, last }.to_frame();
            if !send(frame.map(|frame| compression.maybe_compress(frame))) || last {
                return Ok(());
            }
            // Read only one chunk ahead: a full queue of chunks per host would exhaust memory.
            drop(
                tokio::runtime::Handle::current()
                    .block_on(frames.reserve_many(frames.max_capacity())),
            );
        }
    });
    if let Err(why) = result {
        send(ToAgent::NoBlob { hash, why }.to_frame());
    }
}

/// Sends the full agent to a core agent that has asked for it.
pub(super) async fn send_full_agent(agent: &Executable, frames: &mpsc::Sender<Vec<u8>>) {
    tracing::debug!(machine = agent.machine.name, "uploading the full agent");
    let send = async |message: ToAgent| {
        if let Ok(frame) = message.to_frame() {
            // If the agent has exited, it no longer needs a reply.
            let _ = frames.send(frame).await;
        }
    };
    let (identity, packed) =
        match tokio::try_join!(agent.identity(), agent.compressed(UploadFormat::Zstd)) {
            Ok(pair) => pair,
            Err(error) => return send(ToAgent::NoFullAgent(error.summary)).await,
        };
    let mut chunks = packed.chunks(MAX_CONTENT_CHUNK_BYTES);
    while let Some(chunk) = chunks.next() {
        let (hash, last) = (identity.hash.clone(), chunks.len() == 0);
        send(ToAgent::FullAgent { hash, data: chunk.to_vec(), last }).await;
    }
}

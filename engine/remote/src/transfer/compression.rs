//! Compresses content for remote hosts if that speeds up the transfer.

use protocol::wire;
use protocol::wire::frames::MAX_CONTENT_CHUNK_BYTES;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// The number of chunks sent uncompressed after an incompressible chunk, since the following data
/// is probably similar.
const CHUNKS_TO_SKIP: usize = 60;

/// The smallest write that measures link speed. Smaller writes are absorbed by buffers.
const MIN_MEASURED_BYTES: usize = MAX_CONTENT_CHUNK_BYTES / 4;

/// Speed estimates for the link to a host.
#[derive(Debug)]
pub(crate) struct Link {
    /// True if the host is the controller.
    pub(crate) is_local: bool,
    send_time: MovingAverage,
    compress_time: MovingAverage,
}

/// A moving average of nanoseconds per chunk; 0 until the first measurement.
#[derive(Debug, Default)]
struct MovingAverage(AtomicU64);

impl MovingAverage {
    /// Adds a measurement to the moving average.
    fn record(&self, bytes: usize, elapsed: Duration) {
        let sample = (elapsed.as_nanos() as u64).saturating_mul(MAX_CONTENT_CHUNK_BYTES as u64)
            / bytes as u64;
        let previous = self.0.load(Ordering::Relaxed);
        // Smooth out slow outliers caused by concurrent work.
        let smoothed = if previous == 0 { sample } else { previous - previous / 4 + sample / 4 };
        self.0.store(smoothed.max(1), Ordering::Relaxed);
    }

    /// Returns the average nanoseconds per chunk, or `None` before the first measurement.
    fn nanos_per_chunk(&self) -> Option<u64> {
        Some(self.0.load(Ordering::Relaxed)).filter(|nanoseconds| *nanoseconds > 0)
    }
}

impl Link {
    pub(crate) fn new(is_local: bool) -> Link {
        Link {
            is_local,
            send_time: MovingAverage::default(),
            compress_time: MovingAverage::default(),
        }
    }

    /// Records that sending `bytes` took this long, to estimate the link's speed. Small writes are
    /// ignored.
    pub(crate) fn record_send(&self, bytes: usize, elapsed: Duration) {
        if bytes >= MIN_MEASURED_BYTES {
            self.send_time.record(bytes, elapsed);
        }
    }

    /// Returns true if compressing takes at most half as long as sending. The margin leaves CPU
    /// time for ssh.
    fn is_slow(&self) -> bool {
        let averages = self.send_time.nanos_per_chunk().zip(self.compress_time.nanos_per_chunk());
        !self.is_local
            && averages.is_none_or(|(send_time, compress_time)| compress_time * 2 <= send_time)
    }
}

/// Compresses the chunks of one blob.
#[derive(Debug)]
pub(crate) struct Compression {
    link: Arc<Link>,
    chunks_to_skip: usize,
}

impl Compression {
    pub(crate) fn new(link: Arc<Link>) -> Compression {
        Compression { link, chunks_to_skip: 0 }
    }

    /// Returns the size of the next chunk. Each host has a few in memory, so they are only large if
    /// they will be compressed.
    pub(crate) fn chunk_size(&self) -> usize {
        if self.chunks_to_skip == 0 && self.link.is_slow() {
            MAX_CONTENT_CHUNK_BYTES
        } else {
            MIN_MEASURED_BYTES
        }
    }

    /// Returns the frame to send: compressed if the link is slow and recent frames shrank, else
    /// unchanged.
    pub(crate) fn maybe_compress(&mut self, frame: Vec<u8>) -> Vec<u8> {
        if self.chunks_to_skip > 0 {
            self.chunks_to_skip -= 1;
            return frame;
        }
        if !self.link.is_slow() {
            return frame;
        }
        let (size, started_at) = (frame.len(), Instant::now());
        let compressed = wire::frames::compress_frame(frame);
        if compressed.len() == size {
            self.chunks_to_skip = CHUNKS_TO_SKIP;
        } else {
            self.link.compress_time.record(size, started_at.elapsed());
        }
        compressed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame() -> Vec<u8> {
        wire::frames::encode(&"a line\n".repeat(MAX_CONTENT_CHUNK_BYTES / 6)).unwrap()
    }

    #[test]
    fn slow_links_use_more_compression() {
        let (link, size) = (Arc::new(Link::new(false)), frame().len());
        let sent = || Compression::new(link.clone()).maybe_compress(frame()).len();
        assert!(sent() < size / 10, "nobody knows yet");
        link.record_send(MAX_CONTENT_CHUNK_BYTES, Duration::from_nanos(1));
        assert_eq!(sent(), size, "it takes longer to compress than to send");
        link.record_send(100, Duration::from_secs(60));
        assert_eq!(sent(), size, "what little takes says nothing");
        link.record_send(MAX_CONTENT_CHUNK_BYTES, Duration::from_secs(60));
        assert!(sent() < size / 10);
        assert_eq!(
            Compression::new(Arc::new(Link::new(true))).maybe_compress(frame()).len(),
            size,
            "it stays here"
        );
    }

    #[test]
    fn incompressible_data_pauses_compression() {
        let mut compression = Compression::new(Arc::new(Link::new(false)));
        let noise = (0..MAX_CONTENT_CHUNK_BYTES as u64 / 8)
            .flat_map(|n| n.wrapping_mul(0x9E37_79B9_7F4A_7C15).wrapping_pow(3).to_le_bytes());
        compression.maybe_compress(noise.collect());
        let size = frame().len();
        let first =
            (0..=CHUNKS_TO_SKIP).position(|_| compression.maybe_compress(frame()).len() < size);
        assert_eq!(first, Some(CHUNKS_TO_SKIP));
    }
}

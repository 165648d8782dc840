//! Deduplicates chunks on the bus, since the agent and large files are sent to many hosts through
//! one worker.

use super::messages::InputChunk;
use ring::digest::{SHA256, digest};
use std::collections::{HashMap, VecDeque};

/// Smaller chunks cost as much to look up as to send.
const MIN_CACHED_BYTES: usize = 4 << 10;
/// The number of chunks that a worker caches. Both sides count identically, so they evict the same
/// chunks.
const MAX_CACHED_CHUNKS: usize = 1024;

/// The controller's record of the chunks that a worker has cached.
#[derive(Default)]
pub(super) struct SentChunks {
    numbers_by_digest: HashMap<[u8; 32], u64>,
    order: VecDeque<[u8; 32]>,
    next_number: u64,
}

impl SentChunks {
    /// Returns a back-reference (`Cached`) if the worker still has the same bytes cached, and
    /// otherwise the bytes themselves.
    pub(super) fn deduplicate(&mut self, data: Vec<u8>) -> InputChunk {
        if data.len() < MIN_CACHED_BYTES {
            return InputChunk::New(data);
        }
        let mut key = [0; 32];
        key.copy_from_slice(digest(&SHA256, &data).as_ref());
        if let Some(number) = self.numbers_by_digest.get(&key) {
            return InputChunk::Cached(*number);
        }
        self.numbers_by_digest.insert(key, self.next_number);
        self.order.push_back(key);
        self.next_number += 1;
        if self.order.len() > MAX_CACHED_CHUNKS
            && let Some(oldest) = self.order.pop_front()
        {
            self.numbers_by_digest.remove(&oldest);
        }
        InputChunk::New(data)
    }
}

/// A worker's cache of the chunks received from a controller.
#[derive(Default)]
pub(super) struct ReceivedChunks {
    cached: VecDeque<Vec<u8>>,
    /// The number of the oldest cached chunk.
    oldest_number: u64,
}

impl ReceivedChunks {
    /// Returns the bytes of a chunk, caching large new ones and resolving back-references
    /// (`Cached`). Returns `None` for a reference that is not in the cache.
    pub(super) fn resolve(&mut self, piece: InputChunk) -> Option<Vec<u8>> {
        match piece {
            InputChunk::Cached(number) => self
                .cached
                .get(usize::try_from(number.checked_sub(self.oldest_number)?).ok()?)
                .cloned(),
            InputChunk::New(data) => {
                if data.len() >= MIN_CACHED_BYTES {
                    self.cached.push_back(data.clone());
                }
                if self.cached.len() > MAX_CACHED_CHUNKS {
                    self.cached.pop_front();
                    self.oldest_number += 1;
                }
                Some(data)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_sides_keep_the_same_cache() {
        let (mut sent, mut received) = (SentChunks::default(), ReceivedChunks::default());
        let mut again = 0;
        // Repeat some chunks soon, some after eviction, and some immediately.
        for number in (0..3000_u32).chain(2500..3000).chain(0..10).chain([7, 7]) {
            let data: Vec<u8> =
                number.to_le_bytes().repeat(if number % 5 == 0 { 2 } else { MIN_CACHED_BYTES });
            let piece = sent.deduplicate(data.clone());
            again += usize::from(matches!(piece, InputChunk::Cached(_)));
            assert_eq!(received.resolve(piece), Some(data), "{number}");
        }
        assert_eq!((again, received.cached.len()), (400 + 2, MAX_CACHED_CHUNKS));
        assert_eq!(received.resolve(InputChunk::Cached(0)), None);
    }
}

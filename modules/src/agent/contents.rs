//! File content for modules: requested by its digest, or bundled with an async job.

use super::Event;
use super::link::Link;
use formats::digest::{self, ContentHasher};
use host::BlobSource;
use host::files::content::large_content::{LargeContent, LargeContentWriter};
use host::processes::background;
use protocol::change::Change;
use protocol::listing::{Listing, ListingEntry, ListingEntryKind};
use protocol::outcome::{Failure, ModuleError};
use protocol::wire::frames::MAX_CONTENT_CHUNK_BYTES;
use protocol::wire::{Encoded, FromAgent, MAX_BATCHED_BLOB_BYTES, SmallBlob};
use std::collections::{HashMap, HashSet, VecDeque};
use std::io::{self, Write};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender};

/// The size of the content cache in bytes.
const CACHE_BYTES: usize = 64 << 20;
/// The estimated memory overhead of each cache entry.
const ENTRY_OVERHEAD_BYTES: usize = 1 << 10;
/// The maximum number of blobs to prefetch at once.
const MAX_PREFETCH: usize = 512;
/// The number of chunks that are buffered if the disk is slower than the connection.
pub(super) const MAX_BUFFERED_CHUNKS: usize = 8;

/// A response from the controller to the running module.
pub(super) enum Delivery {
    /// A response to the request for the content with this digest.
    Chunk { hash: String, data: ChunkData },
    /// Complete small blobs that were requested together.
    SmallBlobs(Vec<SmallBlob>),
    /// The keys of the package archives that this agent is to read.
    ClaimedArchives(Vec<String>),
    /// The contents of an archive that another agent has read.
    Archive(Option<Encoded>),
    /// The packages that later tasks install.
    LaterPackages(Vec<String>),
    /// True if the submitted changes may be made.
    Approval(bool),
    /// The announced change may begin.
    Proceed,
    /// No more responses follow.
    ConnectionLost,
}

pub(super) enum ChunkData {
    /// The next chunk, and whether it is the last.
    Bytes(Vec<u8>, bool),
    /// The content exceeds the requested limit, and has this size.
    TooLarge(u64),
    /// The content is unavailable, for this reason.
    Unavailable(String),
}

/// Fetches content from the controller by digest, verifies it, and caches it.
pub(super) struct ContentFetcher {
    events: Sender<Event>,
    chunks: Receiver<Delivery>,
    link: Arc<Link>,
    cache: ContentCache,
    /// The listing that the task is processing and the bytes left in it, used to prefetch the next
    /// files.
    current_listing: Option<(Listing, usize)>,
    prefetch: Prefetch,
}

/// A cache of recently received content.
#[derive(Default)]
struct ContentCache {
    contents: HashMap<String, LargeContent>,
    /// Oldest first.
    order: VecDeque<String>,
    size: usize,
}

impl ContentCache {
    /// Caches content by its digest, evicting the oldest beyond `CACHE_BYTES` bytes. Content over
    /// half that size is not cached.
    fn insert(&mut self, hash: &str, content: &LargeContent) {
        if content.len() > CACHE_BYTES / 2
            || self.contents.insert(hash.to_string(), content.clone()).is_some()
        {
            return;
        }
        self.order.push_back(hash.to_string());
        self.size += content.len() + ENTRY_OVERHEAD_BYTES;
        while self.size > CACHE_BYTES
            && let Some(oldest) = self.order.pop_front()
        {
            self.size -= self
                .contents
                .remove(&oldest)
                .map_or(0, |content| content.len() + ENTRY_OVERHEAD_BYTES);
        }
    }
}

/// Adapts the prefetch size to how much of the last batch was used.
#[derive(Default)]
struct Prefetch {
    count: usize,
    last_batch_size: usize,
    /// The blobs of the last batch that no task has used yet.
    unused: HashSet<String>,
}

impl Prefetch {
    /// Returns how many blobs to prefetch next: four times as many, from 1 up to `MAX_PREFETCH`, if
    /// at least half of the last batch was used; otherwise none.
    fn next_batch_size(&mut self) -> usize {
        self.count = if self.unused.len() * 2 <= self.last_batch_size {
            (self.count * 4).clamp(1, MAX_PREFETCH)
        } else {
            0
        };
        (self.last_batch_size, self.unused) = (0, HashSet::new());
        self.count
    }
}

impl ContentFetcher {
    pub(super) fn new(
        events: Sender<Event>,
        chunks: Receiver<Delivery>,
        link: Arc<Link>,
    ) -> ContentFetcher {
        ContentFetcher {
            events,
            chunks,
            link,
            cache: ContentCache::default(),
            current_listing: None,
            prefetch: Prefetch::default(),
        }
    }

    /// Sends a question and waits for the delivery that `select` accepts. Any other is left over
    /// from an abandoned transfer. Returns `None` if the connection ends.
    fn ask<T>(&self, question: FromAgent, select: fn(Delivery) -> Option<T>) -> Option<T> {
        self.events.send(Event::send(question)).ok()?;
        std::iter::from_fn(|| self.next_delivery()).find_map(select)
    }

    /// Waits for the next delivery. Returns `None` if the connection ends.
    fn next_delivery(&self) -> Option<Delivery> {
        let delivery = if self.link.is_lost() { None } else { self.chunks.recv().ok() };
        let delivery = delivery.filter(|delivery| !matches!(delivery, Delivery::ConnectionLost));
        if delivery.is_none() {
            self.link.miss_answer();
        }
        delivery
    }

    /// Returns content from the cache, first fetching it in a batch if it is the next small file of
    /// the directory being copied. `None` if it has to be fetched separately.
    fn get_cached(&mut self, hash: &str) -> Result<Option<LargeContent>, ModuleError> {
        if !self.cache.contents.contains_key(hash) {
            self.prefetch_small_blobs(hash)?;
        }
        self.prefetch.unused.remove(hash);
        Ok(self.cache.contents.get(hash).cloned())
    }

    /// Fetches the content `hash` into the cache together with the small files that follow it in
    /// the current listing, to save round trips. Does nothing unless it is the listing's next entry
    /// and small.
    fn prefetch_small_blobs(&mut self, hash: &str) -> Result<(), ModuleError> {
        let Some((listing, bytes_left)) = &self.current_listing else { return Ok(()) };
        let small_file = |listed: Result<ListingEntry<'_>, _>| match listed {
            Ok(ListingEntry { kind: ListingEntryKind::File { hash, size }, .. })
                if size <= MAX_BATCHED_BLOB_BYTES =>
            {
                Some((hash.to_string(), size as usize))
            }
            _ => None,
        };
        let mut entries = listing.entries_in_tail(*bytes_left);
        if entries.next().and_then(small_file).is_none_or(|(first, _)| first != hash) {
            return Ok(());
        }
        let (max_blobs, mut size, mut wanted) =
            (self.prefetch.next_batch_size(), 0, vec![hash.to_string()]);
        for (next, bytes) in entries.filter_map(small_file).take(MAX_PREFETCH) {
            size += bytes;
            if wanted.len() > max_blobs || size > MAX_CONTENT_CHUNK_BYTES {
                break;
            }
            if !self.cache.contents.contains_key(&next)
                && !self.prefetch.unused.contains(&next)
                && next != hash
            {
                self.prefetch.unused.insert(next.clone());
                wanted.push(next);
            }
        }
        self.prefetch.last_batch_size = wanted.len() - 1;
        self.events
            .send(Event::send(FromAgent::NeedSmallBlobs(wanted)))
            .map_err(|_| connection_lost())?;
        loop {
            // Anything else is left over from an abandoned transfer.
            let Delivery::SmallBlobs(all) = self.next_delivery().ok_or_else(connection_lost)?
            else {
                continue;
            };
            self.cache_blobs(all);
            return Ok(());
        }
    }

    fn cache_blobs(&mut self, blobs: Vec<SmallBlob>) {
        for SmallBlob { hash, data } in blobs {
            // A blob that arrived damaged is requested again separately.
            if digest::content_hash(&data) == hash {
                self.cache.insert(&hash, &data.into());
            }
        }
    }

    /// Requests content and writes it as it arrives.
    fn receive(
        &mut self,
        hash: &str,
        max_bytes: u64,
        writer: &mut dyn Write,
    ) -> Result<FetchResult, ModuleError> {
        self.events
            .send(Event::send(FromAgent::NeedBlob { hash: hash.to_string(), max_bytes }))
            .map_err(|_| connection_lost())?;
        let (mut hasher, mut write_result) = (ContentHasher::default(), Ok(()));
        loop {
            let data = match self.next_delivery().ok_or_else(connection_lost)? {
                Delivery::Chunk { hash: received, data } if received == hash => data,
                // The controller adds the content of upcoming requests.
                Delivery::SmallBlobs(blobs) => {
                    self.cache_blobs(blobs);
                    continue;
                }
                // Left over from an abandoned transfer.
                _ => continue,
            };
            match data {
                ChunkData::Bytes(data, last) => {
                    // After a write error, the remaining chunks are already in flight and must
                    // still be read.
                    write_result = write_result
                        .and_then(|()| hasher.write_all(&data))
                        .and_then(|()| writer.write_all(&data));
                    if last {
                        break;
                    }
                }
                ChunkData::TooLarge(size) => return Ok(FetchResult::TooLarge(size)),
                ChunkData::Unavailable(why) => {
                    return Err(ModuleError::failed(format!(
                        "cannot fetch the file's content: {why}"
                    )));
                }
            }
        }
        if let Err(e) = write_result {
            return Ok(FetchResult::WriteFailed(e));
        }
        let actual_hash = hasher.hex_digest();
        if actual_hash != hash {
            return Err(Failure::new(format!(
                "the content of the file arrived damaged: its digest is {actual_hash}, not {hash}"
            ))
            .hint("did the file change on the controller while it was sent? Run again")
            .into());
        }
        Ok(FetchResult::Complete)
    }
}

/// Returns the error for a connection that ended while content was being fetched.
fn connection_lost() -> ModuleError {
    ModuleError::failed("the connection to this host ended during a file transfer")
}

/// The result of a content request.
enum FetchResult {
    /// It was written completely.
    Complete,
    /// It exceeds the requested limit, and has this size.
    TooLarge(u64),
    /// It could not be written.
    WriteFailed(io::Error),
}

impl BlobSource for ContentFetcher {
    fn fetch(&mut self, hash: &str) -> Result<LargeContent, ModuleError> {
        self.fetch_at_most(hash, u64::MAX)?
            .map_err(|size| ModuleError::failed(format!("the content is too large ({size} bytes)")))
    }

    fn fetch_at_most(
        &mut self,
        hash: &str,
        max_bytes: u64,
    ) -> Result<Result<LargeContent, u64>, ModuleError> {
        if let Some(content) = self.get_cached(hash)? {
            return Ok(Ok(content));
        }
        let mut content = LargeContentWriter::default();
        let buffered = match self.receive(hash, max_bytes, &mut content)? {
            FetchResult::Complete => content.finish(),
            FetchResult::WriteFailed(e) => Err(e),
            FetchResult::TooLarge(size) => return Ok(Err(size)),
        };
        let content = buffered.map_err(|e| {
            Failure::new(format!("cannot store the file's content on this host: {e}"))
                .hint("check the free space in /var/tmp")
        })?;
        self.cache.insert(hash, &content);
        Ok(Ok(content))
    }

    fn fetch_into(
        &mut self,
        hash: &str,
        writer: &mut dyn Write,
    ) -> Result<io::Result<()>, ModuleError> {
        if let Some(content) = self.get_cached(hash)? {
            return Ok(writer.write_all(&content));
        }
        Ok(match self.receive(hash, u64::MAX, writer)? {
            FetchResult::Complete => Ok(()),
            FetchResult::WriteFailed(e) => Err(e),
            FetchResult::TooLarge(size) => {
                Err(io::Error::other(format!("the content is too large ({size} bytes)")))
            }
        })
    }

    /// Records the directory listing being copied and how many of its bytes are unread, so that the
    /// next files can be prefetched.
    fn read_along(&mut self, current_listing: Option<(&Listing, usize)>) {
        self.current_listing =
            current_listing.map(|(listing, bytes_left)| (listing.clone(), bytes_left));
    }

    fn claim_archives(&mut self, keys: Vec<String>) -> Vec<String> {
        let answer = self.ask(FromAgent::ClaimArchives(keys), |delivery| match delivery {
            Delivery::ClaimedArchives(keys) => Some(keys),
            _ => None,
        });
        answer.unwrap_or_default()
    }

    fn share_archive(&mut self, key: String, contents: Option<Encoded>) {
        // If the connection has ended, the controller has released the claim.
        let _ = self.events.send(Event::send(FromAgent::ShareArchive(key, contents)));
    }

    fn shared_archive(&mut self, key: String) -> Option<Encoded> {
        self.ask(FromAgent::NeedArchive(key), |delivery| match delivery {
            Delivery::Archive(contents) => Some(contents),
            _ => None,
        })?
    }

    fn announce_change(&mut self) {
        if super::announcement::record_change() {
            // Without an answer the connection has ended, and so have the other agents.
            self.ask(FromAgent::AboutToChange, |delivery| {
                matches!(delivery, Delivery::Proceed).then_some(())
            });
        }
    }

    fn request_approval(&mut self, request: u64, changes: Vec<Change>) -> bool {
        let question = FromAgent::NeedApproval { id: request, changes };
        let answer = self.ask(question, |delivery| match delivery {
            Delivery::Approval(is_approved) => Some(is_approved),
            _ => None,
        });
        answer == Some(true)
    }

    /// Asks the controller which packages later tasks install.
    fn later_packages(&mut self) -> Vec<String> {
        let answer = self.ask(FromAgent::NeedLaterPackages, |delivery| match delivery {
            Delivery::LaterPackages(names) => Some(names),
            _ => None,
        });
        answer.unwrap_or_default()
    }
}

/// The content bundled with an async job, which cannot request more.
pub(super) struct BundledContents(pub(super) Vec<background::BundledContent>);

impl BlobSource for BundledContents {
    fn fetch(&mut self, hash: &str) -> Result<LargeContent, ModuleError> {
        let found = self.0.iter().find(|content| content.hash == hash);
        found.map(|content| content.data.clone().into()).ok_or_else(|| {
            ModuleError::failed("a background task cannot fetch further file content")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::listing::ListingBuilder;
    use std::path::PathBuf;
    use std::sync::mpsc::{channel, sync_channel};

    /// Fetches the files of a listing, of which `damaged` is corrupted the first time. Returns the
    /// numbers of batch requests and of single requests.
    fn count_requests(
        texts: &[String],
        wanted: impl Fn(usize) -> bool,
        damaged: Option<usize>,
    ) -> (usize, usize) {
        let (events, last_batch_size) = channel();
        let (send, chunks) = sync_channel(MAX_BUFFERED_CHUNKS);
        let known: HashMap<String, Vec<u8>> = texts
            .iter()
            .map(|text| (digest::content_hash(text.as_bytes()), text.clone().into_bytes()))
            .collect();
        let mut listing = ListingBuilder::default();
        let hashes: Vec<String> =
            texts.iter().map(|text| digest::content_hash(text.as_bytes())).collect();
        for (text, hash) in texts.iter().zip(&hashes) {
            let kind = ListingEntryKind::File { hash, size: text.len() as u64 };
            listing.add(&ListingEntry { path: PathBuf::from(&hash[..9]), mode: 0o644, kind });
        }
        let (listing, damaged) = (listing.finish(), damaged.map(|at| hashes[at].clone()));
        let engine = std::thread::spawn(move || {
            let (mut several, mut single) = (0, 0);
            while let Ok(Event::Send(message)) = last_batch_size.recv() {
                match *message {
                    FromAgent::NeedSmallBlobs(all) => {
                        several += 1;
                        let wrong = |hash: &String| {
                            if damaged.as_ref() == Some(hash) {
                                b"wrong".to_vec()
                            } else {
                                known[hash].clone()
                            }
                        };
                        let all = all
                            .into_iter()
                            .map(|hash| SmallBlob { data: wrong(&hash), hash })
                            .collect();
                        send.send(Delivery::SmallBlobs(all)).unwrap();
                    }
                    FromAgent::NeedBlob { hash, .. } => {
                        single += 1;
                        let data = ChunkData::Bytes(known[&hash].clone(), true);
                        send.send(Delivery::Chunk { hash, data }).unwrap();
                    }
                    other => panic!("{other:?}"),
                }
            }
            (several, single)
        });
        let link = Link::new(std::sync::mpsc::sync_channel(1).0, events.clone());
        let mut contents = ContentFetcher::new(events, chunks, link);
        let mut entries = listing.entries();
        for (at, text) in texts.iter().enumerate() {
            let bytes_left = entries.bytes_left();
            entries.next();
            contents.read_along(Some((&listing, bytes_left)));
            if wanted(at) {
                assert_eq!(&*contents.fetch(&hashes[at]).unwrap(), text.as_bytes());
            }
        }
        drop(contents);
        engine.join().unwrap()
    }

    #[test]
    fn upcoming_content_is_prefetched() {
        let texts: Vec<String> = (0..3000).map(|at| format!("text {at}")).collect();
        let (several, single) = count_requests(&texts, |_| true, Some(700));
        assert!((5..20).contains(&several) && single == 1, "{several} {single}");
        // If most files already exist, little is prefetched needlessly.
        let (several, single) = count_requests(&texts, |at| at % 100 == 0, None);
        assert!((several, single) == (30, 0), "{several} {single}");
    }

    #[test]
    fn oldest_content_is_evicted() {
        let (mut cache, content) =
            (ContentCache::default(), LargeContent::from(vec![0; CACHE_BYTES / 4]));
        for name in ["a", "b", "c", "d", "a"] {
            cache.insert(name, &content);
        }
        assert_eq!(
            (cache.order.len(), cache.contents.len(), cache.size),
            (3, 3, 3 * (content.len() + ENTRY_OVERHEAD_BYTES))
        );
        assert!(!cache.contents.contains_key("b") && cache.contents.contains_key("a"));
    }
}

//! A store of file content that agents can request by hash.

use formats::digest::{self, ContentHasher};
use indexmap::IndexSet;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::files::file_cache::FileCache;
use protocol::byte_text;
use protocol::wire::{MAX_BATCHED_BLOB_BYTES, SmallBlob};
use std::collections::{HashMap, VecDeque};
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// File content that agents can request by its hex digest. Shared by the whole run.
#[derive(Default)]
pub struct ContentStore {
    storage: Mutex<HashMap<String, Storage>>,
    /// Cached hashes of files and strings, so that content sent to many hosts is hashed once.
    files: FileCache<String>,
    texts: Mutex<VecDeque<(Arc<str>, String)>>,
}

/// The buffer size for hashing a file. Every host may be hashing one at the same time.
const HASH_BUFFER_BYTES: usize = 64 << 10;
/// The number of recent strings whose hashes are cached.
const MAX_CACHED_TEXTS: usize = 8;
/// A file up to this size is verified in memory, so that it cannot change while it is being sent.
const MAX_SNAPSHOT_BYTES: u64 = 1 << 20;

/// The size of some content, and a reader for it.
type SizedReader = (u64, Box<dyn io::Read + Send>);

/// Where content is stored.
enum Storage {
    Memory(Arc<Vec<u8>>),
    /// All files that have had the content. A task may remove or rewrite its own file once its host
    /// is done, while other hosts still need theirs.
    Files(IndexSet<PathBuf>),
}

impl ContentStore {
    /// Stores bytes and returns their hash.
    pub fn store(&self, bytes: Vec<u8>) -> String {
        let hash = digest::content_hash(&bytes);
        let mut storage = self.lock();
        if !matches!(storage.get(&hash), Some(Storage::Memory(_))) {
            storage.insert(hash.clone(), Storage::Memory(Arc::new(bytes)));
        }
        hash
    }
    /// Like `store`, for a shared string. The hashes of recent strings are cached, since many hosts
    /// receive the same one.
    pub fn store_text(&self, text: &Arc<str>) -> String {
        let texts = || self.texts.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, hash)) = texts().iter().find(|(cached, _)| Arc::ptr_eq(cached, text)) {
            return hash.clone();
        }
        let hash = self.store(byte_text::to_raw_bytes(text));
        let mut texts = texts();
        texts.push_front((text.clone(), hash.clone()));
        texts.truncate(MAX_CACHED_TEXTS);
        hash
    }
    /// Registers a file on the controller and returns its hash. The file is read again on request.
    ///
    /// # Errors
    /// Kind `Input` if the file cannot be read.
    pub fn store_file(&self, path: &Path) -> Result<String> {
        Ok(self.register_file(path, self.hash_file(path)?))
    }

    /// Like `store_file`, for a file whose content the caller has just read.
    pub fn store_read_file(&self, path: &Path, content: &[u8]) -> String {
        self.register_file(path, digest::content_hash(content))
    }

    fn register_file(&self, path: &Path, hash: String) -> String {
        language::files::inputs::record_digest(path, hash.clone());
        if let Storage::Files(paths) =
            self.lock().entry(hash.clone()).or_insert_with(|| Storage::Files(IndexSet::new()))
        {
            paths.insert(path.to_owned());
        }
        hash
    }
    fn hash_file(&self, path: &Path) -> Result<String> {
        self.files.get_or_compute(path, || {
            let mut hasher = ContentHasher::default();
            // Most files are small, and allocating a large buffer would take longer than reading
            // them.
            let buffer_size = |file: &File| {
                file.metadata().map_or(HASH_BUFFER_BYTES, |metadata| {
                    (metadata.len() as usize + 1).clamp(1 << 10, HASH_BUFFER_BYTES)
                })
            };
            let copied = File::open(path).and_then(|file| {
                io::copy(&mut io::BufReader::with_capacity(buffer_size(&file), file), &mut hasher)
            });
            copied.map_err(|e| language::files::file_read_error(path, &e))?;
            Ok(hasher.hex_digest())
        })
    }
    /// Returns whether content is stored under a hash.
    pub fn contains(&self, hash: &str) -> bool {
        self.lock().contains_key(hash)
    }
    /// Returns the content stored under a hash.
    ///
    /// # Errors
    /// Kind `Input` if the hash is unknown, or its file has changed or cannot be read.
    pub fn bytes(&self, hash: &str) -> Result<Vec<u8>> {
        let mut bytes = Vec::new();
        let (_, mut reader) = self.reader(hash).map_err(|why| Box::new(Diagnostic::input(why)))?;
        reader.read_to_end(&mut bytes).map_err(|e| {
            Box::new(Diagnostic::new(Kind::Input, "cannot read content again").note(e.to_string()))
        })?;
        if digest::content_hash(&bytes) != hash {
            return Err(Box::new(
                Diagnostic::input("a file changed while it was in use")
                    .note(format!("its digest was {hash}")),
            ));
        }
        Ok(bytes)
    }
    /// Returns the size of the content under a hash and a reader for it. A file may have changed
    /// since, which the agent detects by its hash.
    pub(crate) fn reader(&self, hash: &str) -> Result<SizedReader, String> {
        let mut untried_count = usize::MAX;
        loop {
            let path = match self.lock().get(hash) {
                None => return Err(format!("no content is stored under {hash}")),
                Some(Storage::Memory(bytes)) => return Ok(memory_reader(bytes.clone())),
                // The newest file is the most likely to still exist.
                Some(Storage::Files(paths)) => {
                    untried_count = untried_count.min(paths.len()) - 1;
                    paths[untried_count].clone()
                }
            };
            if untried_count == 0 {
                // There is no alternative, so verifying the file here would only cost time.
                return file_reader(&path)
                    .map_err(|e| format!("cannot read `{}`: {e}", path.display()));
            }
            match self.verified_reader(&path, hash) {
                Some(reader) => return Ok(reader),
                None => tracing::debug!(?path, hash, "the file no longer has this content"),
            }
        }
    }
    /// Opens a file if it is readable and still has this hash.
    fn verified_reader(&self, path: &Path, hash: &str) -> Option<SizedReader> {
        let (size, mut reader) = file_reader(path).ok()?;
        if size > MAX_SNAPSHOT_BYTES {
            return (self.hash_file(path).ok()? == hash).then_some((size, reader));
        }
        let mut bytes = Vec::new();
        reader.read_to_end(&mut bytes).ok()?;
        (digest::content_hash(&bytes) == hash).then(|| memory_reader(Arc::new(bytes)))
    }
    /// Reads the contents under these hashes for one batch. Omits those that are unreadable or
    /// exceed `MAX_BATCHED_BLOB_BYTES`; the agent then requests them individually.
    pub(crate) fn read_small_contents(&self, hashes: Vec<String>) -> Vec<SmallBlob> {
        let read = |hash: String| {
            let (size, reader) = self.reader(&hash).ok()?;
            let mut data = Vec::with_capacity(size.min(MAX_BATCHED_BLOB_BYTES) as usize + 1);
            let length = reader.take(MAX_BATCHED_BLOB_BYTES + 1).read_to_end(&mut data).ok()?;
            (length as u64 <= MAX_BATCHED_BLOB_BYTES).then_some(SmallBlob { hash, data })
        };
        hashes.into_iter().filter_map(read).collect()
    }
    fn lock(&self) -> std::sync::MutexGuard<'_, HashMap<String, Storage>> {
        self.storage.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn file_reader(path: &Path) -> io::Result<SizedReader> {
    let file = File::open(path)?;
    Ok((file.metadata()?.len(), Box::new(file)))
}

fn memory_reader(bytes: Arc<Vec<u8>>) -> SizedReader {
    (bytes.len() as u64, Box::new(MemoryReader { bytes, position: 0 }))
}

/// A reader over shared bytes.
struct MemoryReader {
    bytes: Arc<Vec<u8>>,
    position: usize,
}

impl io::Read for MemoryReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = io::Read::read(&mut &self.bytes[self.position..], buffer)?;
        self.position += length;
        Ok(length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn content_is_retrieved_by_hash() {
        let contents = ContentStore::default();
        let hash = contents.store(b"abc".to_vec());
        assert_eq!(hash, "6437b3ac38465133ffb63b75273a8db548c558465d79db03fd359c6cd5bd9d85");
        assert_eq!(contents.bytes(&hash).unwrap(), b"abc");
        assert!(contents.bytes("00").is_err());
    }

    #[test]
    fn a_file_that_changes_is_noticed() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("f");
        std::fs::write(&path, "one").unwrap();
        let contents = ContentStore::default();
        let hash = contents.store_file(&path).unwrap();
        assert_eq!(contents.bytes(&hash).unwrap(), b"one");
        std::fs::write(&path, "two").unwrap();
        assert!(contents.bytes(&hash).unwrap_err().summary.contains("changed"));
        assert!(contents.store_file(&dir.path().join("none")).is_err());
        let other = dir.path().join("other");
        std::fs::copy(&path, &other).unwrap();
        let (hash, same) =
            (contents.store_file(&path).unwrap(), contents.store_file(&other).unwrap());
        std::fs::remove_file(&path).unwrap();
        assert_eq!(
            (same, contents.bytes(&hash).unwrap()),
            (hash, b"two".to_vec()),
            "the same content elsewhere"
        );
    }

    #[test]
    fn removed_and_rewritten_files_of_other_hosts_are_skipped() {
        for size in [1, MAX_SNAPSHOT_BYTES as usize + 1] {
            let (dir, contents) = (tempfile::tempdir().unwrap(), ContentStore::default());
            let paths = ["first", "kept", "removed", "rewritten"].map(|name| dir.path().join(name));
            let content = vec![1; size];
            for path in &paths {
                std::fs::write(path, &content).unwrap();
                contents.store_file(path).unwrap();
            }
            std::fs::remove_file(&paths[0]).unwrap();
            std::fs::remove_file(&paths[2]).unwrap();
            std::fs::write(&paths[3], vec![2; size]).unwrap();
            assert!(contents.bytes(&digest::content_hash(&content)).unwrap() == content);
        }
    }

    #[test]
    fn stored_bytes_do_not_depend_on_an_earlier_file() {
        let (file, contents) = (tempfile::NamedTempFile::new().unwrap(), ContentStore::default());
        std::fs::write(&file, "same").unwrap();
        contents.store_file(file.path()).unwrap();
        drop(file);
        assert_eq!(contents.bytes(&contents.store(b"same".to_vec())).unwrap(), b"same");
    }

    #[test]
    fn identical_content_is_found_at_any_path() {
        let dir = tempfile::tempdir().unwrap();
        let [one, other] = ["one", "other"].map(|name| dir.path().join(name));
        [&one, &other].into_iter().for_each(|path| std::fs::write(path, "same").unwrap());
        // Wait until the files are old enough for their hashes to be cached.
        std::thread::sleep(std::time::Duration::from_secs(3));
        let contents = ContentStore::default();
        [&one, &other].into_iter().for_each(|path| drop(contents.store_file(path).unwrap()));
        std::fs::remove_file(&other).unwrap();
        assert_eq!(contents.bytes(&contents.store_file(&one).unwrap()).unwrap(), b"same");
    }
}

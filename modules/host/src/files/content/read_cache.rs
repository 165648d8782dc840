//! Caches file contents and digests until the files change, because consecutive tasks often read
//! the same files.

use crate::files::content::stamp::FileStamp;
use crate::files::system::open;
use formats::digest;
use std::collections::HashMap;
use std::io::{self, Read};
use std::path::Path;

/// Contents are cached for files up to this size, up to `MAX_CACHE_BYTES` bytes in total. For
/// larger files, only digests are cached.
const MAX_CACHED_FILE_BYTES: u64 = 1 << 20;
const MAX_CACHE_BYTES: usize = 4 << 20;
/// The maximum number of files in the cache.
const MAX_CACHED_FILES: usize = 4096;
/// The read cache for the host's files.
#[derive(Debug, Default)]
pub(crate) struct ReadCache {
    /// Keyed by device and inode.
    files: HashMap<(u64, u64), CacheEntry>,
    cached_bytes: usize,
}

#[derive(Debug)]
struct CacheEntry {
    stamp: FileStamp,
    content: Option<Vec<u8>>,
    digests: Vec<(String, String)>,
}

impl ReadCache {
    /// Reads a whole file, from the cache if it has not changed.
    pub(crate) fn read(&mut self, path: &Path) -> io::Result<Vec<u8>> {
        let mut file = open(path)?;
        let stamp = FileStamp::of(&file)?;
        if let Some(CacheEntry { content: Some(content), .. }) =
            stamp.and_then(|stamp| self.fresh_entry(stamp))
        {
            return Ok(content.clone());
        }
        let mut content = Vec::new();
        file.read_to_end(&mut content)?;
        if let Some(stamp) = stamp {
            self.cache_content(stamp, &content);
        }
        Ok(content)
    }

    /// Returns at most the first `max_bytes` bytes of a file. A file that is no longer than that is
    /// read whole and cached.
    pub(super) fn read_prefix(&mut self, path: &Path, max_bytes: u64) -> io::Result<Vec<u8>> {
        let file = open(path)?;
        let stamp = FileStamp::of(&file)?;
        if let Some(CacheEntry { content: Some(content), .. }) =
            stamp.and_then(|stamp| self.fresh_entry(stamp))
        {
            return Ok(content[..content.len().min(max_bytes as usize)].to_vec());
        }
        if stamp.is_some_and(|stamp| stamp.size <= max_bytes) {
            return self.read(path);
        }
        let mut content = Vec::new();
        file.take(max_bytes).read_to_end(&mut content)?;
        Ok(content)
    }

    /// Returns a file's hex digests by these algorithms, computed in one pass and cached while it
    /// does not change.
    pub(crate) fn digests(&mut self, path: &Path, algorithms: &[&str]) -> io::Result<Vec<String>> {
        let file = open(path)?;
        let Some(stamp) = FileStamp::of(&file)? else {
            return digest::compute_in_parallel(file, algorithms);
        };
        let cached_digests = |cached: &mut CacheEntry| {
            let digest = |name: &&str| {
                cached
                    .digests
                    .iter()
                    .find(|(cached_algorithm, _)| cached_algorithm == name)
                    .map(|(_, digest)| digest.clone())
            };
            algorithms.iter().map(digest).collect::<Option<Vec<String>>>()
        };
        if let Some(all) = self.fresh_entry(stamp).and_then(cached_digests) {
            return Ok(all);
        }
        let digests = match stamp.size {
            ..=MAX_CACHED_FILE_BYTES => digest::compute(self.read(path)?.as_slice(), algorithms)?,
            _ => digest::compute_in_parallel(file, algorithms)?,
        };
        let cached = self.entry(stamp);
        cached
            .digests
            .extend(algorithms.iter().map(ToString::to_string).zip(digests.iter().cloned()));
        Ok(digests)
    }

    /// Returns the cache entry for a file's device and inode (`stamp.place`), unless it is stale.
    fn fresh_entry(&mut self, stamp: FileStamp) -> Option<&mut CacheEntry> {
        self.files.get_mut(&stamp.place).filter(|cached| cached.stamp == stamp)
    }

    /// Returns the cache entry for a file, replacing a stale one. Clears the cache if it is full.
    fn entry(&mut self, stamp: FileStamp) -> &mut CacheEntry {
        if self.fresh_entry(stamp).is_none() {
            if self.files.len() >= MAX_CACHED_FILES {
                *self = ReadCache::default();
            }
            let old = self.files.remove(&stamp.place);
            self.cached_bytes -= old.and_then(|old| old.content).map_or(0, |content| content.len());
        }
        self.files.entry(stamp.place).or_insert_with(|| CacheEntry {
            stamp,
            content: None,
            digests: Vec::new(),
        })
    }

    /// Caches a small file's content, dropping all other cached contents if they would exceed
    /// `MAX_CACHE_BYTES`.
    fn cache_content(&mut self, stamp: FileStamp, content: &[u8]) {
        // The file may have grown since it was stamped.
        if content.len() as u64 > MAX_CACHED_FILE_BYTES {
            return;
        }
        if self.cached_bytes + content.len() > MAX_CACHE_BYTES {
            self.files.values_mut().for_each(|cached| cached.content = None);
            self.cached_bytes = 0;
        }
        let before = self.entry(stamp).content.replace(content.to_vec());
        self.cached_bytes =
            self.cached_bytes + content.len() - before.map_or(0, |content| content.len());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::content::stamp::TIMESTAMP_GRANULARITY_SECS;
    use std::time::Duration;

    #[test]
    fn changed_files_are_reread() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("f");
        let mut seen = ReadCache::default();
        std::fs::write(&path, "one").unwrap();
        assert_eq!(seen.read(&path).unwrap(), b"one");
        assert!(seen.files.is_empty(), "it may change again in the same moment");
        std::thread::sleep(Duration::from_secs(TIMESTAMP_GRANULARITY_SECS as u64 + 1));
        assert_eq!(seen.read(&path).unwrap(), b"one");
        let digests = seen.digests(&path, &["md5", "sha1"]).unwrap();
        assert_eq!(
            digests,
            ["f97c5d29941bfb1b2fdab0874906ab82", "fe05bcdcdc4928012781a5f1a2a77cbb5398e106"]
        );
        // Tamper with the cached content to prove that the file is not read again.
        let known = seen.files.values_mut().next().unwrap();
        known.content = Some(b"kept".to_vec());
        assert_eq!(
            (seen.read(&path).unwrap(), seen.digests(&path, &["sha1"]).unwrap()),
            (b"kept".to_vec(), vec![digests[1].clone()])
        );
        assert_eq!(seen.read_prefix(&path, 2).unwrap(), b"ke");
        std::fs::write(&path, "two").unwrap();
        assert_eq!(seen.read(&path).unwrap(), b"two");
        assert_ne!(seen.digests(&path, &["sha1"]).unwrap(), digests[1..]);
    }

    #[test]
    fn cache_size_is_bounded() {
        let (mut seen, most) = (ReadCache::default(), vec![0; MAX_CACHED_FILE_BYTES as usize]);
        let stamp = |inode, size| FileStamp { place: (0, inode), size, changed: (0, 0) };
        for inode in 1..=5 {
            seen.cache_content(stamp(inode, 1), &most);
        }
        let kept =
            |seen: &ReadCache| seen.files.values().filter(|known| known.content.is_some()).count();
        assert_eq!((seen.cached_bytes, kept(&seen)), (most.len(), 1));
        seen.cache_content(stamp(5, 1), &most);
        assert_eq!(seen.cached_bytes, most.len());
        seen.entry(stamp(5, 2));
        assert_eq!((seen.cached_bytes, kept(&seen)), (0, 0));
    }

    #[test]
    fn kernel_files_are_not_cached() {
        let mut seen = ReadCache::default();
        for path in
            ["/proc/uptime", "/sys/kernel/mm/transparent_hugepage/enabled", "/sys/kernel/notes"]
        {
            if let Ok(content) = seen.read(Path::new(path)) {
                assert!(!content.is_empty() && seen.files.is_empty(), "{path}");
            }
        }
    }
}

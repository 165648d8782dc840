//! Caches the SHA-256 of agent files between runs. Hashing them would add a tenth or more to a
//! short run.

use language::files::{trust, user_cache_dir, write};
use std::fs::{self, File};
use std::io::{self, Seek};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// Smaller files are hashed in about a millisecond.
const MIN_CACHED_BYTES: u64 = 1 << 20;

/// Returns the SHA-256 of a file in hex, and its size.
pub(super) fn hash_and_size(path: &Path) -> io::Result<(String, u64)> {
    hash_and_size_with(path, cache_directory().as_deref())
}

/// Returns true if an earlier run has hashed this file.
pub(super) fn contains(path: &Path) -> bool {
    let hash = || Entry::for_file(path, &path.metadata().ok()?, &cache_directory()?)?.read();
    hash().is_some()
}

fn cache_directory() -> Option<PathBuf> {
    user_cache_dir().map(|cache| cache.join("digests"))
}

fn hash_and_size_with(path: &Path, cache: Option<&Path>) -> io::Result<(String, u64)> {
    let mut file = File::open(path)?;
    let metadata = file.metadata()?;
    let entry = cache.and_then(|cache| Entry::for_file(path, &metadata, cache));
    if let Some(hash) = entry.as_ref().and_then(Entry::read) {
        return Ok((hash, metadata.len()));
    }
    let hash = formats::digest::compute(&mut file, &["sha256"])?.concat();
    if let Some((cache, entry)) = cache.zip(entry)
        && let Err(error) = fs::create_dir_all(cache)
            .and_then(|()| write::write_private(&entry.path, (entry.stamp + &hash).as_bytes()))
    {
        tracing::debug!(%error, "cannot cache the digest of {}", path.display());
    }
    Ok((hash, file.stream_position()?))
}

/// A file in the cache, which holds the stamp of an agent file and its hash.
struct Entry {
    path: PathBuf,
    stamp: String,
}

impl Entry {
    fn for_file(path: &Path, metadata: &fs::Metadata, cache: &Path) -> Option<Entry> {
        // Any write changes the ctime, which programs cannot set back.
        let stamp = format!(
            "{} {} {} {}.{} ",
            metadata.dev(),
            metadata.ino(),
            metadata.len(),
            metadata.ctime(),
            metadata.ctime_nsec()
        );
        let path = cache.join(path.file_name()?);
        (metadata.len() >= MIN_CACHED_BYTES).then_some(Entry { path, stamp })
    }

    /// Returns the hash, unless the entry is missing, outdated or untrusted.
    fn read(&self) -> Option<String> {
        if trust::distrust_reason(&self.path).is_some() {
            return None;
        }
        let line = fs::read_to_string(&self.path).ok()?;
        let hash = line.strip_prefix(&self.stamp)?;
        let is_sha256 = hash.len() == 64 && hash.bytes().all(|digit| digit.is_ascii_hexdigit());
        is_sha256.then(|| hash.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sha2::{Digest, Sha256};

    #[test]
    fn the_cached_digest_is_used_until_the_file_is_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let (agent, cache) = (dir.path().join("agent"), dir.path().join("cache"));
        let install = |byte: u8| {
            let content = vec![byte; 1 << 20];
            write::write_private(&agent, &content).unwrap();
            data_encoding::HEXLOWER.encode(&Sha256::digest(content))
        };
        let hash = || hash_and_size_with(&agent, Some(&cache)).unwrap().0;
        let first = install(1);
        assert_eq!(hash(), first);

        let (entry, planted) = (cache.join("agent"), "0".repeat(64));
        fs::write(&entry, fs::read_to_string(&entry).unwrap().replace(&first, &planted)).unwrap();
        assert_eq!(hash(), planted);

        let second = install(2);
        assert_eq!(hash(), second);
    }
}

//! Caches the SHA-256 of agent files between runs. Hashing them would add a tenth or more to a
//! short run.

use crate::transfer::contents::hex;
use language::files::{trust, user_cache_dir, write};
use sha2::{Digest, Sha256};
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Smaller files are hashed in about a millisecond.
const MIN_CACHED_BYTES: u64 = 1 << 20;

/// Returns the SHA-256 of a file in hex, and its size.
pub(super) fn hash_and_size(path: &Path) -> io::Result<(String, u64)> {
    hash_and_size_with(path, user_cache_dir().map(|cache| cache.join("digests")).as_deref())
}

fn hash_and_size_with(path: &Path, cache: Option<&Path>) -> io::Result<(String, u64)> {
    let mut file = File::open(path)?;
    let metadata = file.metadata()?;
    // Any write changes the ctime, which programs cannot set back.
    let stamp = format!(
        "{} {} {} {}.{} ",
        metadata.dev(),
        metadata.ino(),
        metadata.len(),
        metadata.ctime(),
        metadata.ctime_nsec()
    );
    let entry = cache
        .filter(|_| metadata.len() >= MIN_CACHED_BYTES)
        .zip(path.file_name())
        .map(|(cache, name)| cache.join(name));
    let cached = entry
        .as_ref()
        .filter(|entry| trust::distrust_reason(entry).is_none())
        .and_then(|entry| fs::read_to_string(entry).ok());
    let is_sha256 =
        |hash: &&str| hash.len() == 64 && hash.bytes().all(|digit| digit.is_ascii_hexdigit());
    if let Some(hash) = cached.as_ref().and_then(|line| line.strip_prefix(&stamp)).filter(is_sha256)
    {
        return Ok((hash.to_owned(), metadata.len()));
    }
    let mut hasher = Sha256::new();
    let size = io::copy(&mut file, &mut hasher)?;
    let hash = hex(&hasher.finalize());
    if let Some((cache, entry)) = cache.zip(entry)
        && let Err(error) = fs::create_dir_all(cache)
            .and_then(|()| write::write_private(&entry, (stamp + &hash).as_bytes()))
    {
        tracing::debug!(%error, "cannot cache the digest of {}", path.display());
    }
    Ok((hash, size))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cached_digest_is_used_until_the_file_is_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let (agent, cache) = (dir.path().join("agent"), dir.path().join("cache"));
        let install = |byte: u8| {
            let content = vec![byte; 1 << 20];
            write::write_private(&agent, &content).unwrap();
            hex(&Sha256::digest(content))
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

//! Computes digests, selecting the algorithm by the name used in tasks.

use data_encoding::HEXLOWER;
use sha2::Digest;
use std::io::{self, Read};
use std::sync::Arc;
use std::sync::mpsc::sync_channel;

/// The read size for inputs that may be large.
const CHUNK_BYTES: u64 = 1 << 20;

/// The algorithm that identifies content sent to hosts and compares it with existing files. It is
/// about twenty times faster than SHA-256 on processors without SHA instructions.
pub const CONTENT_ALGORITHM: &str = "blake3";

/// Returns the hex BLAKE3 hash that identifies `bytes` as content.
pub fn content_hash(bytes: &[u8]) -> String {
    HEXLOWER.encode(blake3::hash(bytes).as_bytes())
}

/// Computes the content hash incrementally.
#[derive(Default)]
pub struct ContentHasher(blake3::Hasher);

impl ContentHasher {
    /// Returns the BLAKE3 hash, in hex, of everything written so far.
    pub fn hex_digest(&self) -> String {
        HEXLOWER.encode(self.0.finalize().as_bytes())
    }
}

impl io::Write for ContentHasher {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Returns the hex digest of `bytes`, or `None` if the algorithm is unknown.
pub fn hex(algorithm: &str, bytes: &[u8]) -> Option<String> {
    compute(bytes, &[&algorithm.to_ascii_lowercase()]).ok()?.pop()
}

/// Returns the hex digests of a reader for several algorithms, in a single pass.
///
/// # Errors
/// Fails on a read error or an unknown algorithm.
pub fn compute(mut source: impl Read, algorithms: &[&str]) -> io::Result<Vec<String>> {
    let mut hashers =
        algorithms.iter().map(|name| new_hasher(name)).collect::<io::Result<Vec<_>>>()?;
    let mut buffer = vec![0; 64 << 10];
    loop {
        match source.read(&mut buffer) {
            Ok(0) => break,
            Ok(n) => hashers.iter_mut().for_each(|hasher| hasher.add(&buffer[..n])),
            Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
            Err(e) => return Err(e),
        }
    }
    Ok(hashers.into_iter().map(IncrementalHasher::finish_hex).collect())
}

/// Like `compute`, but uses one thread per algorithm if the input is large, because hashing is
/// slower than reading.
///
/// # Errors
/// See [`compute`].
pub fn compute_in_parallel(mut source: impl Read, algorithms: &[&str]) -> io::Result<Vec<String>> {
    let mut head = Vec::new();
    (&mut source).take(CHUNK_BYTES).read_to_end(&mut head)?;
    if algorithms.len() < 2 || (head.len() as u64) < CHUNK_BYTES {
        return compute(head.as_slice().chain(source), algorithms);
    }
    let hashers = algorithms.iter().map(|name| new_hasher(name)).collect::<io::Result<Vec<_>>>()?;
    std::thread::scope(|scope| {
        let workers = hashers.into_iter().map(|mut hasher| {
            let (sender, pieces) = sync_channel::<Arc<Vec<u8>>>(4);
            let worker = move || {
                pieces.iter().for_each(|piece| hasher.add(&piece));
                hasher.finish_hex()
            };
            (sender, scope.spawn(worker))
        });
        let workers: Vec<_> = workers.collect();
        let mut piece = Arc::new(head);
        while !piece.is_empty() {
            // A send fails only if the worker has failed, and joining it below reports that error.
            workers.iter().for_each(|(sender, _)| drop(sender.send(piece.clone())));
            let mut next = Vec::new();
            (&mut source).take(CHUNK_BYTES).read_to_end(&mut next)?;
            piece = Arc::new(next);
        }
        let results = workers.into_iter().map(|(sender, worker)| {
            drop(sender);
            worker.join().map_err(|_| io::ErrorKind::Other.into())
        });
        results.collect()
    })
}

/// An incremental hasher.
trait IncrementalHasher: Send {
    fn add(&mut self, bytes: &[u8]);

    /// Finishes the digest and returns it in hex.
    fn finish_hex(self: Box<Self>) -> String;
}

impl<D: Digest + Send> IncrementalHasher for D {
    fn add(&mut self, bytes: &[u8]) {
        self.update(bytes);
    }

    fn finish_hex(self: Box<Self>) -> String {
        HEXLOWER.encode(&self.finalize())
    }
}

impl IncrementalHasher for ContentHasher {
    fn add(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    fn finish_hex(self: Box<Self>) -> String {
        self.hex_digest()
    }
}

/// On processors without SHA instructions, ring is much faster than the sha2 crate. A first apply
/// waits for the SHA-256 of the agents.
struct Sha256Hasher(ring::digest::Context);

impl IncrementalHasher for Sha256Hasher {
    fn add(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    fn finish_hex(self: Box<Self>) -> String {
        HEXLOWER.encode(self.0.finish().as_ref())
    }
}

/// Returns a hasher for the algorithm's name, or an error if it is unknown.
fn new_hasher(algorithm: &str) -> io::Result<Box<dyn IncrementalHasher>> {
    Ok(match algorithm {
        "md5" => Box::new(md5::Md5::new()),
        "sha1" => Box::new(sha1::Sha1::new()),
        "sha224" => Box::new(sha2::Sha224::new()),
        "sha256" => Box::new(Sha256Hasher(ring::digest::Context::new(&ring::digest::SHA256))),
        "sha384" => Box::new(sha2::Sha384::new()),
        "sha512" => Box::new(sha2::Sha512::new()),
        "sha3_224" => Box::new(sha3::Sha3_224::new()),
        "sha3_256" => Box::new(sha3::Sha3_256::new()),
        "sha3_384" => Box::new(sha3::Sha3_384::new()),
        "sha3_512" => Box::new(sha3::Sha3_512::new()),
        "blake2b" => Box::new(blake2::Blake2b512::new()),
        "blake2s" => Box::new(blake2::Blake2s256::new()),
        CONTENT_ALGORITHM => Box::new(ContentHasher::default()),
        _ => {
            let supported =
                "md5, sha1, sha224, sha256, sha384, sha512, sha3_256, blake2b or similar";
            return Err(io::Error::new(
                io::ErrorKind::InvalidInput,
                format!("unknown digest algorithm `{algorithm}`: use {supported}"),
            ));
        }
    })
}

/// Computes HMAC-SHA1 (RFC 2104).
pub fn hmac_sha1(key: &[u8], message: &[u8]) -> Vec<u8> {
    const BLOCK: usize = 64;
    let key = if key.len() > BLOCK { sha1::Sha1::digest(key).to_vec() } else { key.to_vec() };
    let pad = |pad_byte: u8| {
        (0..BLOCK).map(|at| key.get(at).copied().unwrap_or(0) ^ pad_byte).collect::<Vec<u8>>()
    };
    let inner = sha1::Sha1::digest([pad(0x36).as_slice(), message].concat());
    sha1::Sha1::digest([pad(0x5c).as_slice(), inner.as_slice()].concat()).to_vec()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_digests() {
        assert_eq!(hex("md5", b"x").as_deref(), Some("9dd4e461268c8034f5c8564e155c67a6"));
        assert_eq!(hex("SHA1", b"x").as_deref(), Some("11f6ad8ec52a2984abaafd7c3b516503785c2072"));
        assert_eq!(
            hex("sha3_256", b"").as_deref(),
            Some("a7ffc6f8bf1ed76651c14756a061d662f580ff4de43b49fa82d80a4b80f8434a")
        );
        assert_eq!(
            hex("blake2s", b"").as_deref(),
            Some("69217a3079908094e11121d042354a7c1f55b6482ca1a51e1b250dfd1ed0eef9")
        );
        assert_eq!(
            hex("blake3", b"").as_deref(),
            Some("af1349b9f5f9a1a6a0404dea36dcc9499bcb25c9adc112b7cc9a93cae41f3262")
        );
        assert_eq!(hex("crc", b"x"), None);
        for length in [0, 1 << 20, (5 << 20) + 1] {
            let bytes: Vec<u8> = (0..length).map(|at: u32| (at >> 7) as u8).collect();
            let all = ["md5", "sha1", CONTENT_ALGORITHM];
            assert_eq!(
                compute_in_parallel(bytes.as_slice(), &all).unwrap(),
                compute(bytes.as_slice(), &all).unwrap()
            );
        }
        let keyed: String = hmac_sha1(b"Jefe", b"what do ya want for nothing?")
            .iter()
            .map(|byte| format!("{byte:02x}"))
            .collect();
        assert_eq!(keyed, "effcdf6ae5eb2fa2d27416d5f184df9c259a7c79");
    }
}

//! Potentially large byte buffers. They are shared instead of copied, and spill to an anonymous
//! temporary file above a size limit.

use memmap2::Mmap;
use protocol::outcome::Failure;
use protocol::wire;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::ops::{Deref, Range};
use std::path::PathBuf;
use std::sync::Arc;

/// The maximum number of bytes held in memory.
pub(crate) const MAX_IN_MEMORY_BYTES: usize = 8 << 20;

/// The size of the largest file that a module reads into memory, to edit or parse it.
pub(crate) const MAX_READ_BYTES: usize = 256 << 20;

/// Fails if `subject` has more than `limit` bytes, and so would take too much of the host's memory.
///
/// # Errors
/// The size exceeds the limit.
pub fn require_size(subject: &str, size: u64, limit: usize) -> Result<(), Failure> {
    if size <= limit as u64 {
        return Ok(());
    }
    let (size, limit) = (size.div_ceil(1 << 20), limit >> 20);
    let message = format!("{subject} has {size} MiB, but this task reads at most {limit} MiB");
    Err(Failure::new(message).hint("`copy`, `fetch` and `get_url` transfer files of any size"))
}

/// A cheaply cloneable byte buffer, or a slice of one.
#[derive(Clone)]
pub struct LargeContent {
    backing: Arc<Storage>,
    range: Range<usize>,
    /// True if a file with this content gets holes in place of its blocks of zeros.
    pub(crate) is_sparse: bool,
}

enum Storage {
    Memory(Vec<u8>),
    File(Mmap),
}

impl LargeContent {
    /// Reads a reader to its end. Content larger than `MAX_IN_MEMORY_BYTES` spills to an anonymous
    /// temporary file.
    ///
    /// # Errors
    /// Fails on a read error, or if the disk is full.
    pub fn read(mut from: impl Read) -> io::Result<LargeContent> {
        let mut writer = LargeContentWriter::default();
        io::copy(&mut from, &mut writer)?;
        writer.finish()
    }

    /// Like [`LargeContent::read`], for the content of a sparse file. Its zeros take no space, here or
    /// in a file that it is written to.
    pub fn read_sparse(mut from: impl Read) -> io::Result<LargeContent> {
        let Some(mut file) = anonymous_temp_file() else {
            return Ok(LargeContent { is_sparse: true, ..LargeContent::read(from)? });
        };
        let mut chunk = Vec::new();
        while from.by_ref().take(MAX_IN_MEMORY_BYTES as u64).read_to_end(&mut chunk)? > 0 {
            append_with_holes(&mut file, &chunk)?;
            chunk.clear();
        }
        let writer = LargeContentWriter { file: Some(file), ..Default::default() };
        Ok(LargeContent { is_sparse: true, ..writer.finish()? })
    }

    /// Returns a range of the bytes without copying them.
    ///
    /// # Panics
    /// Panics if the range is out of bounds.
    pub fn slice(&self, range: Range<usize>) -> LargeContent {
        assert!(range.start <= range.end && range.end <= self.len(), "range out of bounds");
        LargeContent {
            backing: self.backing.clone(),
            range: self.range.start + range.start..self.range.start + range.end,
            is_sparse: self.is_sparse,
        }
    }

    /// Converts the content to an in-memory vector.
    pub fn into_vec(self) -> Vec<u8> {
        let LargeContent { backing: storage, range, .. } = self;
        match Arc::try_unwrap(storage) {
            Ok(Storage::Memory(bytes)) if range == (0..bytes.len()) => bytes,
            Ok(storage) => storage.bytes()[range].to_vec(),
            Err(shared) => shared.bytes()[range].to_vec(),
        }
    }
}

impl Storage {
    fn bytes(&self) -> &[u8] {
        match self {
            Storage::Memory(bytes) => bytes,
            Storage::File(bytes) => bytes,
        }
    }
}

impl Deref for LargeContent {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.backing.bytes()[self.range.clone()]
    }
}

impl AsRef<[u8]> for LargeContent {
    fn as_ref(&self) -> &[u8] {
        self
    }
}

impl Default for LargeContent {
    fn default() -> LargeContent {
        Vec::new().into()
    }
}

impl std::fmt::Debug for LargeContent {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} bytes", self.len())
    }
}

impl PartialEq for LargeContent {
    fn eq(&self, other: &LargeContent) -> bool {
        **self == **other
    }
}

impl From<Vec<u8>> for LargeContent {
    fn from(bytes: Vec<u8>) -> LargeContent {
        let range = 0..bytes.len();
        LargeContent { backing: Arc::new(Storage::Memory(bytes)), range, is_sparse: false }
    }
}

impl From<String> for LargeContent {
    fn from(text: String) -> LargeContent {
        text.into_bytes().into()
    }
}

impl From<&str> for LargeContent {
    fn from(text: &str) -> LargeContent {
        text.as_bytes().to_vec().into()
    }
}

impl Serialize for LargeContent {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(self)
    }
}

impl<'de> Deserialize<'de> for LargeContent {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<LargeContent, D::Error> {
        wire::bytes::deserialize(deserializer).map(LargeContent::from)
    }
}

/// A writer that builds a `LargeContent`.
#[derive(Debug, Default)]
pub struct LargeContentWriter {
    memory: Vec<u8>,
    file: Option<File>,
    length: usize,
}

impl LargeContentWriter {
    /// Returns the number of bytes written.
    pub fn length(&self) -> usize {
        self.length
    }

    /// Returns all bytes written, memory-mapped if they spilled to a temporary file.
    ///
    /// # Errors
    /// Fails if the file cannot be mapped.
    pub fn finish(self) -> io::Result<LargeContent> {
        let Some(file) = self.file else { return Ok(self.memory.into()) };
        // SAFETY: A mapped file must not change. This file has no name, was never opened by anyone
        // else, and is not written after this point.
        let mapped = unsafe { Mmap::map(&file)? };
        let range = 0..mapped.len();
        Ok(LargeContent { range, backing: Arc::new(Storage::File(mapped)), is_sparse: false })
    }
}

impl Write for LargeContentWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.file.is_none() && self.memory.len() + bytes.len() > MAX_IN_MEMORY_BYTES {
            // If no temporary file can be created, keep using memory.
            self.file = anonymous_temp_file();
            if let Some(file) = &mut self.file {
                file.write_all(&std::mem::take(&mut self.memory))?;
            }
        }
        match &mut self.file {
            Some(file) => file.write_all(bytes)?,
            None => self.memory.extend_from_slice(bytes),
        }
        self.length += bytes.len();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Writes `bytes` at the end of a file, with a hole for each block of zeros.
pub(crate) fn append_with_holes(file: &mut File, bytes: &[u8]) -> io::Result<()> {
    const ZEROS: [u8; 4096] = [0; 4096];
    let is_hole = |block: &&[u8]| **block == ZEROS[..block.len()];
    let mut rest = bytes;
    while !rest.is_empty() {
        let hole: usize = rest.chunks(ZEROS.len()).take_while(is_hole).map(<[u8]>::len).sum();
        file.seek_relative(hole as i64)?;
        let blocks = rest[hole..].chunks(ZEROS.len()).take_while(|block| !is_hole(block));
        let (data, after) = rest[hole..].split_at(blocks.map(<[u8]>::len).sum());
        file.write_all(data)?;
        rest = after;
    }
    let length = file.stream_position()?;
    file.set_len(length)
}

/// Creates a temporary file that is deleted when closed, or returns `None` on failure. Tries
/// `/var/tmp` first, because `/tmp` is often in memory.
fn anonymous_temp_file() -> Option<File> {
    [PathBuf::from("/var/tmp"), std::env::temp_dir()]
        .iter()
        .find_map(|directory| tempfile::tempfile_in(directory).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_and_small_content_behave_alike() {
        for length in [0, 1, MAX_IN_MEMORY_BYTES, MAX_IN_MEMORY_BYTES + 1, 3 * MAX_IN_MEMORY_BYTES]
        {
            let bytes: Vec<u8> = (0..length).map(|at| at as u8).collect();
            let bulk = LargeContent::read(bytes.as_slice()).unwrap();
            assert_eq!(matches!(*bulk.backing, Storage::File(_)), length > MAX_IN_MEMORY_BYTES);
            assert!(*bulk == *bytes && bulk.clone().into_vec() == bytes);
            let half = bulk.slice(length / 3..length / 2);
            assert!(*half == bytes[length / 3..length / 2] && half.slice(0..half.len()) == half);
            let sent = rmp_serde::to_vec(&half).unwrap();
            assert!(rmp_serde::from_slice::<LargeContent>(&sent).unwrap() == half);
        }
    }
}

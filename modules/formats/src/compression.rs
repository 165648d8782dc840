//! Recognises compressed data by its first bytes, and decompresses it.

use std::io::{self, Read, Write};

/// A compression format that is built in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are those of the programs")]
pub enum Compression {
    Bzip2,
    Gzip,
    Lz4,
    Lzip,
    Lzma,
    Xz,
    Zstd,
}

impl Compression {
    /// Returns the format that the data starts with.
    pub fn of(data: &[u8]) -> Option<Compression> {
        Some(match data {
            [b'B', b'Z', b'h', b'1'..=b'9', ..] => Compression::Bzip2,
            [0x1f, 0x8b, ..] => Compression::Gzip,
            [0x04, 0x22, 0x4d, 0x18, ..] | [0x02, 0x21, 0x4c, 0x18, ..] => Compression::Lz4,
            [b'L', b'Z', b'I', b'P', 0 | 1, ..] => Compression::Lzip,
            // This format has no magic number. These are the properties of all presets.
            [0x5d, 0, 0, ..] => Compression::Lzma,
            [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => Compression::Xz,
            // `pzstd` starts with a skippable frame.
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Compression::Zstd,
            _ => return None,
        })
    }

    /// Decompresses all streams in `data`, one after another. They may be followed by zeros, with
    /// which `bsdtar` fills the last block.
    ///
    /// # Errors
    /// The data is damaged, or has more than `max_bytes` bytes when decompressed.
    pub fn decompress(
        self,
        mut data: &[u8],
        out: &mut dyn Write,
        max_bytes: u64,
    ) -> io::Result<()> {
        let mut remaining = max_bytes;
        while data.iter().any(|byte| *byte != 0) {
            let length = io::copy(&mut self.read_stream(&mut data)?.take(remaining + 1), out)?;
            remaining = remaining.checked_sub(length).ok_or_else(|| too_large(max_bytes))?;
        }
        Ok(())
    }

    /// Returns a reader for the first stream, which advances `data` no further than that stream's end.
    fn read_stream<'a>(self, data: &'a mut &[u8]) -> io::Result<Box<dyn Read + 'a>> {
        Ok(match self {
            Compression::Bzip2 => Box::new(bzip2::bufread::BzDecoder::new(data)),
            Compression::Gzip => Box::new(flate2::bufread::GzDecoder::new(data)),
            Compression::Lz4 => Box::new(lz4_flex::frame::FrameDecoder::new(data)),
            Compression::Lzip => Box::new(lzma_rust2::LzipReader::new(data)),
            Compression::Lzma => {
                Box::new(lzma_rust2::LzmaReader::new_mem_limit(data, u32::MAX, None)?)
            }
            Compression::Xz => Box::new(lzma_rust2::XzReader::new(data, true)),
            Compression::Zstd => Box::new(zstd::Decoder::with_buffer(data)?.single_frame()),
        })
    }
}

/// Returns the error for data that unpacks to more than `max_bytes`, a whole number of GiB.
pub fn too_large(max_bytes: u64) -> io::Error {
    let message = format!("it unpacks to more than {} GiB", max_bytes >> 30);
    io::Error::new(io::ErrorKind::FileTooLarge, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decompress(data: &[u8], max_bytes: u64) -> io::Result<Vec<u8>> {
        let mut out = Vec::new();
        Compression::of(data).unwrap().decompress(data, &mut out, max_bytes).map(|()| out)
    }

    /// Returns the bytes that a Python expression gives.
    #[expect(clippy::disallowed_methods, reason = "Python makes the reference data")]
    fn from_python(expression: &str) -> Vec<u8> {
        let script = format!("import bz2, gzip, lzma, sys; sys.stdout.buffer.write({expression})");
        std::process::Command::new("python3").args(["-c", &script]).output().unwrap().stdout
    }

    #[test]
    fn streams_may_be_concatenated_and_padded() {
        let zstd = [b"\x50\x2a\x4d\x18\x01\0\0\0x", &*zstd::encode_all(&b"data"[..], 1).unwrap()];
        let streams =
            ["gzip", "bz2", "lzma"].map(|it| from_python(&format!("{it}.compress(b'data')")));
        for stream in streams.into_iter().chain([zstd.concat()]) {
            let data = [&stream[..], &stream, &[0; 512]].concat();
            assert_eq!(decompress(&data, 8).unwrap(), b"datadata");
            assert_eq!(decompress(&data, 7).unwrap_err().kind(), io::ErrorKind::FileTooLarge);
            assert!(decompress(&stream[..stream.len() - 3], 8).is_err());
            assert!(decompress(&[&stream[..], b"something else"].concat(), 8).is_err());
        }
        let lzma = from_python("lzma.compress(b'data', lzma.FORMAT_ALONE)");
        assert_eq!(decompress(&lzma, 8).unwrap(), b"data");
    }
}

//! Compresses an agent in both of the formats in which it is sent to hosts:
//! `engine-packer MACHINE AGENT ZSTD XZ`.
//!
//! `engine/build.rs` runs this program for builds that embed agents. If it were part of that
//! script, every build would have to compile zstd and liblzma first, although only builds with
//! `ENGINE_AGENTS` embed agents.

use liblzma::stream::{Check, Filters, LzmaOptions, PRESET_EXTREME, Stream};
use liblzma::write::XzEncoder;
use std::error::Error;
use std::io::Write;

fn main() -> Result<(), Box<dyn Error>> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [machine, agent, zstd, xz] = &args[..] else {
        return Err("usage: engine-packer MACHINE AGENT ZSTD XZ".into());
    };
    let bytes = std::fs::read(agent)?;
    std::fs::write(zstd, compress_zstd(&bytes)?)?;
    std::fs::write(xz, compress_xz(machine, &bytes)?)?;
    Ok(())
}

/// Compresses with zstd, which decompresses ten times as fast as xz on hosts that have it.
fn compress_zstd(bytes: &[u8]) -> Result<Vec<u8>, Box<dyn Error>> {
    let mut compressor = zstd::bulk::Compressor::new(22)?;
    compressor.include_checksum(true)?;
    Ok(compressor.compress(bytes)?)
}

/// Compresses with xz and the branch filter for this architecture, which gives the smallest result.
fn compress_xz(arch: &str, bytes: &[u8]) -> Result<Vec<u8>, Box<dyn Error>> {
    let mut filters = Filters::new();
    // The branch filter makes calls to the same function byte-identical.
    match arch {
        "x86_64" | "i686" => filters.x86(),
        "armv7" => filters.arm(),
        _ => &mut filters,
    };
    let mut options = LzmaOptions::new_preset(9 | PRESET_EXTREME)?;
    // Keep the dictionary no larger than the input needs, because hosts need that much memory to
    // decompress.
    options.dict_size(u32::try_from(bytes.len())?.next_power_of_two());
    filters.lzma2(&options);
    let stream = Stream::new_stream_encoder(&filters, Check::Crc32)?;
    let mut encoder = XzEncoder::new_stream(Vec::new(), stream);
    encoder.write_all(bytes)?;
    Ok(encoder.finish()?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Read;

    #[test]
    fn both_forms_unpack_to_the_agent() {
        let agent: Vec<u8> =
            (0..50_000_u32).flat_map(|number| (number / 7).to_le_bytes()).collect();
        for machine in ["x86_64", "armv7", "aarch64"] {
            let (zstd, xz) =
                (compress_zstd(&agent).unwrap(), compress_xz(machine, &agent).unwrap());
            assert!(zstd.len() < agent.len() / 2 && xz.len() < agent.len() / 2);
            assert_eq!(zstd::decode_all(&zstd[..]).unwrap(), agent);
            let mut unpacked = Vec::new();
            liblzma::read::XzDecoder::new(&xz[..]).read_to_end(&mut unpacked).unwrap();
            assert_eq!(unpacked, agent, "{machine}");
        }
    }
}

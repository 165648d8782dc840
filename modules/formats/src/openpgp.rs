//! Parses OpenPGP public keys (RFC 4880, RFC 9580) far enough to compute fingerprints, so that
//! hosts do not need gpg.

use crate::key_id::abbreviates;
use base64::Engine;
use sha1::{Digest, Sha1};
use sha2::Sha256;

/// One key in a keyring.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Key {
    /// The raw packets, from the public key packet up to the next key.
    pub packets: Vec<u8>,
    /// The fingerprint of the primary key, in uppercase hex.
    pub fingerprint: String,
    /// The fingerprints of the subkeys.
    pub(crate) subkeys: Vec<String>,
}

impl Key {
    /// Returns true if `id`, with or without `0x`, identifies the key or one of its subkeys.
    pub fn matches_id(&self, id: &str) -> bool {
        let id = normalise_key_id(id);
        std::iter::once(&self.fingerprint).chain(&self.subkeys).any(|key| abbreviates(&id, key))
    }
}

/// Normalises a key ID: converts it to uppercase and removes whitespace and the `0x` prefix.
pub fn normalise_key_id(id: &str) -> String {
    let id: String = id.chars().filter(|c| !c.is_whitespace()).collect::<String>().to_uppercase();
    id.strip_prefix("0X").unwrap_or(&id).to_string()
}

/// Parses an ASCII-armored or binary keyring. Returns `None` if it is invalid or has no keys.
pub fn parse_keyring(content: &[u8]) -> Option<Vec<Key>> {
    let text = String::from_utf8_lossy(content);
    if text.contains("-----BEGIN PGP PUBLIC KEY BLOCK-----") {
        let mut found = Vec::new();
        for block in text.split("-----BEGIN PGP PUBLIC KEY BLOCK-----").skip(1) {
            found.extend(parse_binary_keyring(&dearmor(block)?)?);
        }
        return Some(found).filter(|f| !f.is_empty());
    }
    parse_binary_keyring(content).filter(|f| !f.is_empty())
}

/// Returns true if a keyring is ASCII-armored.
pub fn is_armored(content: &[u8]) -> bool {
    content.windows(35).any(|w| w == b"-----BEGIN PGP PUBLIC KEY BLOCK----")
}

/// Encodes public key packets as ASCII armor, with the checksum that older programs require (RFC
/// 4880, 6.1 and 6.2).
pub fn armor(packets: &[u8]) -> String {
    let encoded = |bytes: &[u8]| base64::engine::general_purpose::STANDARD.encode(bytes);
    let shift = |crc: u32, _| if crc & 0x80_0000 == 0 { crc << 1 } else { (crc << 1) ^ 0x186_4CFB };
    let crc = packets
        .iter()
        .fold(0xB7_04CE, |crc: u32, byte| (0..8).fold(crc ^ (u32::from(*byte) << 16), shift));
    let lines: String = packets.chunks(48).map(|line| encoded(line) + "\n").collect();
    format!(
        "-----BEGIN PGP PUBLIC KEY BLOCK-----\n\n{lines}={}\n-----END PGP PUBLIC KEY BLOCK-----\n",
        encoded(&crc.to_be_bytes()[1..])
    )
}

/// Decodes one armored block, given the text after its `BEGIN` marker.
fn dearmor(block: &str) -> Option<Vec<u8>> {
    let body = block.split("-----END").next()?;
    // Headers (`Version: …`) end with an empty line; the checksum starts with `=`.
    let lines: Vec<&str> = body.lines().map(str::trim).skip(1).collect();
    let start = lines.iter().position(|l| !l.contains(':')).unwrap_or(0);
    let data: String = lines[start..].iter().filter(|l| !l.starts_with('=')).copied().collect();
    base64::engine::general_purpose::STANDARD
        .decode(
            data.trim_end_matches('=').to_string()
                + &"=".repeat((4 - data.trim_end_matches('=').len() % 4) % 4),
        )
        .ok()
}

fn parse_binary_keyring(content: &[u8]) -> Option<Vec<Key>> {
    const PUBLIC: u8 = 6;
    const SUBKEY: u8 = 14;
    let mut found: Vec<Key> = Vec::new();
    let mut offset = 0;
    while offset < content.len() {
        let packet = Packet::read(&content[offset..])?;
        let packet_bytes = &content[offset..offset + packet.length];
        match (packet.tag, found.last_mut()) {
            (PUBLIC, _) => {
                let fingerprint = fingerprint(packet.body)?;
                found.push(Key {
                    packets: packet_bytes.to_vec(),
                    fingerprint,
                    subkeys: Vec::new(),
                });
            }
            (tag, Some(key)) => {
                key.packets.extend_from_slice(packet_bytes);
                key.subkeys.extend((tag == SUBKEY).then(|| fingerprint(packet.body)).flatten());
            }
            (_, None) => return None,
        }
        offset += packet.length;
    }
    Some(found)
}

struct Packet<'a> {
    tag: u8,
    body: &'a [u8],
    /// The packet length, including the header.
    length: usize,
}

impl Packet<'_> {
    /// Parses the packet at the start of `input`, with an old-format or new-format header. Returns
    /// `None` if it is truncated, or has a partial or indeterminate length.
    fn read(input: &[u8]) -> Option<Packet<'_>> {
        let first = *input.first()?;
        if first & 0x80 == 0 {
            return None;
        }
        let number = |bytes: &[u8]| bytes.iter().fold(0_usize, |n, b| (n << 8) | usize::from(*b));
        let (tag, header, size) = if first & 0x40 == 0 {
            let width = match first & 3 {
                0 => 1,
                1 => 2,
                2 => 4,
                _ => return None,
            };
            ((first >> 2) & 15, 1 + width, number(input.get(1..1 + width)?))
        } else {
            match *input.get(1)? {
                short @ 0..=191 => (first & 63, 2, usize::from(short)),
                high @ 192..=223 => (
                    first & 63,
                    3,
                    ((usize::from(high) - 192) << 8) + usize::from(*input.get(2)?) + 192,
                ),
                255 => (first & 63, 6, number(input.get(2..6)?)),
                _ => return None,
            }
        };
        Some(Packet {
            tag,
            body: input.get(header..header.checked_add(size)?)?,
            length: header + size,
        })
    }
}

/// Computes the fingerprint of a public key packet, using the algorithm for its version.
fn fingerprint(body: &[u8]) -> Option<String> {
    let hex = |bytes: &[u8]| bytes.iter().map(|b| format!("{b:02X}")).collect::<String>();
    match body.first()? {
        4 => {
            let length = u16::try_from(body.len()).ok()?.to_be_bytes();
            Some(hex(&Sha1::new()
                .chain_update([0x99])
                .chain_update(length)
                .chain_update(body)
                .finalize()))
        }
        version @ (5 | 6) => {
            let start = if *version == 5 { 0x9a } else { 0x9b };
            let length = u32::try_from(body.len()).ok()?.to_be_bytes();
            Some(hex(&Sha256::new()
                .chain_update([start])
                .chain_update(length)
                .chain_update(body)
                .finalize()))
        }
        _ => None,
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::test_support::{ARMORED_KEY, FINGERPRINT};

    #[test]
    fn reads_what_gpg_exports() {
        let found = parse_keyring(ARMORED_KEY.as_bytes()).expect("a key");
        assert_eq!(found.len(), 1);
        assert_eq!(found[0].fingerprint, FINGERPRINT.trim());
        assert_eq!(found[0].subkeys.len(), 1);
        let short = &FINGERPRINT.trim()[32..];
        assert!(
            found[0].matches_id(short)
                && found[0].matches_id(&format!("0x{}", short.to_lowercase()))
                && !found[0].matches_id("DEADBEEF")
        );
        assert_eq!(parse_keyring(&found[0].packets).expect("binary"), found);
        assert!(is_armored(ARMORED_KEY.as_bytes()) && !is_armored(&found[0].packets));
    }

    #[test]
    fn refuses_invalid_keys() {
        for content in
            [&b"xx"[..], b"", b"-----BEGIN PGP PUBLIC KEY BLOCK-----\n\n!!!\n-----END", b"<html>"]
        {
            assert_eq!(parse_keyring(content), None);
        }
    }
}

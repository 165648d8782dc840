//! Decrypts age messages with X25519 recipients.
//!
//! Source: <https://github.com/C2SP/C2SP/blob/main/age.md>.

use base64::Engine;
use base64::prelude::{BASE64_STANDARD, BASE64_STANDARD_NO_PAD};
use curve25519_dalek::MontgomeryPoint;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use ring::{hkdf, hmac};

const FIRST_LINE: &str = "age-encryption.org/v1";
/// The size of an encrypted chunk: 64 KiB plus the authentication tag.
const CHUNK_BYTES: usize = (64 << 10) + 16;

/// An X25519 key pair.
pub(super) struct Identity {
    private: [u8; 32],
    public: [u8; 32],
}

impl Identity {
    /// Parses the secret keys in `age-keygen` output, one per line. Other lines are ignored.
    pub(super) fn all(text: &str) -> Vec<Identity> {
        let keys = text.lines().map(str::trim).filter(|line| line.starts_with("AGE-SECRET-KEY-1"));
        keys.filter_map(|line| Some(Identity::new(bech32(&line.to_ascii_lowercase())?))).collect()
    }

    fn new(private: [u8; 32]) -> Identity {
        Identity { private, public: MontgomeryPoint::mul_base_clamped(private).to_bytes() }
    }
}

/// Decodes the 32 bytes of a string such as `age-secret-key-1…`. The checksum is not verified,
/// because a mistyped key simply fails to decrypt.
fn bech32(text: &str) -> Option<[u8; 32]> {
    const LETTERS: &str = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
    let data = text.rsplit_once('1')?.1;
    let (mut bits, mut count, mut bytes) = (0_u32, 0, Vec::new());
    for letter in data.get(..data.len().checked_sub(6)?)?.chars() {
        bits = (bits << 5) | u32::try_from(LETTERS.find(letter)?).ok()?;
        count += 5;
        if count >= 8 {
            count -= 8;
            bytes.push(u8::try_from((bits >> count) & 0xff).ok()?);
        }
    }
    bytes.try_into().ok()
}

/// Derives a 32-byte key from a secret by HKDF-SHA256.
fn derive_key(secret: &[u8], salt: &[u8], info: &[u8]) -> Option<[u8; 32]> {
    let mut key = [0; 32];
    let info = [info];
    let made = hkdf::Salt::new(hkdf::HKDF_SHA256, salt).extract(secret);
    made.expand(&info, hkdf::HKDF_SHA256).ok()?.fill(&mut key).ok()?;
    Some(key)
}

/// Decrypts with ChaCha20-Poly1305; `None` if authentication fails.
fn decrypt_chacha20_poly1305(
    key: &[u8; 32],
    nonce: [u8; 12],
    mut sealed: Vec<u8>,
) -> Option<Vec<u8>> {
    let key = LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, key).ok()?);
    let plain =
        key.open_in_place(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut sealed).ok()?;
    Some(plain.to_vec())
}

/// Decrypts an ASCII-armoured age message; `None` if no identity matches or it is corrupt.
pub(super) fn decrypted(message: &str, identities: &[Identity]) -> Option<Vec<u8>> {
    let armored = message
        .trim()
        .strip_prefix("-----BEGIN AGE ENCRYPTED FILE-----")?
        .strip_suffix("-----END AGE ENCRYPTED FILE-----")?;
    let bytes = BASE64_STANDARD.decode(armored.split_whitespace().collect::<String>()).ok()?;
    let end = bytes.windows(5).position(|window| window == b"\n--- ")? + 4;
    let header = std::str::from_utf8(&bytes[..end]).ok()?;
    let line_end = end + bytes[end..].iter().position(|byte| *byte == b'\n')?;
    let code = BASE64_STANDARD_NO_PAD.decode(&bytes[end + 1..line_end]).ok()?;
    let mut lines = header.lines();
    if lines.next() != Some(FIRST_LINE) {
        return None;
    }
    let lines: Vec<&str> = lines.collect();
    let file_key = lines.windows(2).find_map(|lines| {
        let share: [u8; 32] = BASE64_STANDARD_NO_PAD
            .decode(lines[0].strip_prefix("-> X25519 ")?)
            .ok()?
            .try_into()
            .ok()?;
        let wrapped = BASE64_STANDARD_NO_PAD.decode(lines[1]).ok()?;
        identities.iter().find_map(|identity| unwrap_file_key(&share, &wrapped, identity))
    })?;
    let key = hmac::Key::new(hmac::HMAC_SHA256, &derive_key(&file_key, &[], b"header")?);
    hmac::verify(&key, &bytes[..end], &code).ok()?;

    let (nonce, body) = bytes[line_end + 1..].split_at_checked(16)?;
    let key = derive_key(&file_key, nonce, b"payload")?;
    let (mut plain, last) = (Vec::new(), body.chunks(CHUNK_BYTES).count().checked_sub(1)?);
    for (number, chunk) in body.chunks(CHUNK_BYTES).enumerate() {
        let mut nonce = [0; 12];
        nonce[3..11].copy_from_slice(&u64::try_from(number).ok()?.to_be_bytes());
        nonce[11] = u8::from(number == last);
        plain.extend(decrypt_chacha20_poly1305(&key, nonce, chunk.to_vec())?);
    }
    Some(plain)
}

/// Decrypts the file key of an X25519 recipient stanza; `None` if `identity` does not match.
fn unwrap_file_key(share: &[u8; 32], wrapped: &[u8], identity: &Identity) -> Option<Vec<u8>> {
    let secret = MontgomeryPoint(*share).mul_clamped(identity.private).to_bytes();
    // A low-order point would yield a publicly known secret.
    if secret == [0; 32] {
        return None;
    }
    let key = derive_key(
        &secret,
        &[share.as_slice(), &identity.public].concat(),
        b"age-encryption.org/v1/X25519",
    )?;
    decrypt_chacha20_poly1305(&key, [0; 12], wrapped.to_vec())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The key and the message were generated with `age-keygen` and `age` 1.1.1.
    const KEY: &str = "# created: 2026-12-22T13:41:24Z\nAGE-SECRET-KEY-1PWK4SCZNUUFAWVGVX6MFL0FU5DWHQTF46PXVV0DDGX5MJFJC4L0QU3EKYS\n";
    const MESSAGE: &str = "-----BEGIN AGE ENCRYPTED FILE-----
YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSA5RmJMT0pYNzBLTStXR2lU
WnVFUmlwa1VnNkFuOUxHak1EdjZQM1R3dUJrClppa1pQV3l2SUV0LzVENG83TkxQ
bVR0SFlnVDR4c2RiVld0L3pGYVloWTgKLS0tIFJpUU4xOWxlRTlTenJtdkRjUXFU
Nm1QQzN5KzZ5bm5ZQVZqK05XUmcvTk0K+VUX7STcrZHcJNC7R5uw548oaN/NWIYz
ZPy5S3OyRsnzCvJGjeHNkPcqiwXK5dHuVkKTX+0=
-----END AGE ENCRYPTED FILE-----\n";

    #[test]
    fn opens_what_age_has_written() {
        let plain = decrypted(MESSAGE, &Identity::all(KEY)).unwrap();
        assert_eq!(plain, b"the text of a message");
        let other = "AGE-SECRET-KEY-1PWK4SCZNUUFAWVGVX6MFL0FU5DWHQTF46PXVV0DDGX5MJFJC4L0Q000000";
        assert_eq!(
            decrypted(&MESSAGE.replace("+VUX7", "+VUX8"), &Identity::all(KEY)),
            None,
            "a changed message"
        );
        assert_eq!(
            decrypted(MESSAGE, &Identity::all(&other.replace("PWK4", "PWK5"))),
            None,
            "another key"
        );
        assert_eq!(decrypted("no message", &Identity::all(KEY)), None);
    }
}

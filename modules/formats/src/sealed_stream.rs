//! Encrypts the messages between the controller and an agent, so that sudo's I/O log stores no
//! secrets. SSH, not this format, authenticates the two sides.
//!
//! The controller passes a one-time public key as the agent's argument. The agent's output starts
//! with its own public key, or with [`DECLINED`]. Each record then consists of a length, a line of
//! plain text for the log, a nonce and the encrypted bytes.

use base64::prelude::{BASE64_STANDARD, Engine};
use protocol::wire::frames::FRAME_LIMIT;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::agreement::{EphemeralPrivateKey, UnparsedPublicKey, X25519, agree_ephemeral};
use ring::error::Unspecified;
use ring::rand::SystemRandom;
use serde::{Deserialize, Serialize};
use std::io;

/// The agent's option whose value is the controller's public key.
pub const FLAG: &str = "--seal";
/// An X25519 public key.
pub type PublicKey = [u8; 32];
/// The agent's reply if nothing can log its streams, which then stay unencrypted.
pub const DECLINED: PublicKey = [0; 32];

/// One side's keys for one connection.
pub struct KeyPair {
    private: EphemeralPrivateKey,
    /// The key to send to the other side.
    pub public: PublicKey,
}

impl KeyPair {
    /// Generates a random pair.
    pub fn generate() -> io::Result<KeyPair> {
        let private =
            EphemeralPrivateKey::generate(&X25519, &SystemRandom::new()).map_err(failure)?;
        let public = private.compute_public_key().map_err(failure)?;
        Ok(KeyPair { private, public: public.as_ref().try_into().map_err(io::Error::other)? })
    }

    /// Returns the public key as the value of [`FLAG`]. It needs no quoting in a shell.
    pub fn argument(&self) -> String {
        BASE64_STANDARD.encode(self.public)
    }

    /// Derives the connection's key from the value of [`FLAG`].
    pub fn agree_with_argument(self, argument: &str) -> io::Result<StreamKey> {
        self.agree(&BASE64_STANDARD.decode(argument).map_err(io::Error::other)?)
    }

    /// Derives the connection's key from the other side's public key.
    pub fn agree(self, other: &[u8]) -> io::Result<StreamKey> {
        let derive = |secret: &[u8]| StreamKey(blake3::derive_key("engine sealed stream", secret));
        agree_ephemeral(self.private, &UnparsedPublicKey::new(&X25519, other), derive)
            .map_err(failure)
    }
}

/// The key of one connection. Nonces are random, so an agent's successor needs nothing else.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct StreamKey([u8; 32]);

impl StreamKey {
    /// Returns a record, including its length. `log_line` stays readable, and must have no newline.
    pub fn seal(&self, log_line: &str, bytes: &[u8]) -> io::Result<Vec<u8>> {
        let nonce: [u8; NONCE_LEN] =
            ring::rand::generate(&SystemRandom::new()).map_err(failure)?.expose();
        let mut record = [&[0; 4][..], log_line.as_bytes(), b"\n", &nonce, bytes].concat();
        let start = record.len() - bytes.len();
        let nonce = Nonce::assume_unique_for_key(nonce);
        let tag = self.cipher()?.seal_in_place_separate_tag(
            nonce,
            Aad::from(log_line),
            &mut record[start..],
        );
        record.extend(tag.map_err(failure)?.as_ref());
        let length = u32::try_from(record.len() - 4).map_err(io::Error::other)?;
        record[..4].copy_from_slice(&length.to_le_bytes());
        Ok(record)
    }

    /// Decrypts a record, which is given without its length.
    pub fn open(&self, mut record: Vec<u8>) -> io::Result<Vec<u8>> {
        let line_end = record.iter().position(|byte| *byte == b'\n').unwrap_or(record.len());
        let start = line_end + 1 + NONCE_LEN;
        let (head, sealed) =
            record.split_at_mut_checked(start).ok_or_else(|| failure(Unspecified))?;
        let nonce = Nonce::try_assume_unique_for_key(&head[line_end + 1..]).map_err(failure)?;
        let length = self
            .cipher()?
            .open_in_place(nonce, Aad::from(&head[..line_end]), sealed)
            .map_err(failure)?
            .len();
        record.truncate(start + length);
        record.drain(..start);
        Ok(record)
    }

    fn cipher(&self) -> io::Result<LessSafeKey> {
        UnboundKey::new(&CHACHA20_POLY1305, &self.0).map(LessSafeKey::new).map_err(failure)
    }
}

/// Returns a buffer for the record that follows these bytes.
pub fn record_buffer(length: [u8; 4]) -> io::Result<Vec<u8>> {
    const MAX_OVERHEAD_BYTES: usize = 1 << 10;
    let length = u32::from_le_bytes(length) as usize;
    if length > FRAME_LIMIT + MAX_OVERHEAD_BYTES {
        return Err(failure(Unspecified));
    }
    Ok(vec![0; length])
}

fn failure(_: Unspecified) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "cannot encrypt or decrypt the agent's messages")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_log_line_is_readable() {
        let (controller, agent) = (KeyPair::generate().unwrap(), KeyPair::generate().unwrap());
        let reply = agent.public;
        let receiver = agent.agree_with_argument(&controller.argument()).unwrap();
        let record = controller.agree(&reply).unwrap().seal("copy", b"a\npassword").unwrap();
        let text = String::from_utf8_lossy(&record);
        assert!(text.contains("copy\n") && !text.contains("password"));
        assert_eq!(receiver.open(record[4..].to_vec()).unwrap(), b"a\npassword");
        assert!((4..record.len()).all(|end| receiver.open(record[4..end].to_vec()).is_err()));
    }
}

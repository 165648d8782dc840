//! Ansible Vault's AES256 cipher: PBKDF2 key derivation, AES in counter mode, and an HMAC of the
//! ciphertext.

use aes::Aes256;
use aes::cipher::{KeyIvInit, StreamCipher};
use ctr::Ctr128BE;
use hmac::{Hmac, KeyInit, Mac};
use ring::pbkdf2::{self, PBKDF2_HMAC_SHA256};
use sha2::Sha256;
use std::io::{self};
use std::num::NonZeroU32;

const PBKDF2_ROUNDS: NonZeroU32 = NonZeroU32::new(10_000).expect("the round count is not zero");
const BLOCK_BYTES: usize = 16;

/// Why decryption failed.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum DecryptError {
    /// The password is wrong, or the ciphertext was modified.
    Password,
    /// The plaintext has invalid padding.
    Padding,
}

struct Keys {
    aes_key: [u8; 32],
    hmac_key: [u8; 64],
    iv: [u8; BLOCK_BYTES],
}

impl Keys {
    fn new(password: &[u8], salt: &[u8]) -> Keys {
        let mut derived = [0; 80];
        pbkdf2::derive(PBKDF2_HMAC_SHA256, PBKDF2_ROUNDS, salt, password, &mut derived);
        let mut keys = Keys { aes_key: [0; 32], hmac_key: [0; 64], iv: [0; BLOCK_BYTES] };
        keys.aes_key.copy_from_slice(&derived[..32]);
        // HMAC pads its key with zeros.
        keys.hmac_key[..32].copy_from_slice(&derived[32..64]);
        keys.iv.copy_from_slice(&derived[64..]);
        keys
    }

    /// Applies the AES-256-CTR keystream in place, which both encrypts and decrypts.
    fn apply(&self, bytes: &mut [u8]) {
        Ctr128BE::<Aes256>::new(&self.aes_key.into(), &self.iv.into()).apply_keystream(bytes);
    }

    fn mac(&self, bytes: &[u8]) -> Hmac<Sha256> {
        Hmac::<Sha256>::new(&self.hmac_key.into()).chain_update(bytes)
    }
}

/// Returns 32 random bytes.
pub(super) fn random_salt() -> io::Result<[u8; 32]> {
    formats::random::bytes()
}

/// Returns the encrypted bytes and their HMAC.
pub(super) fn encrypt(plaintext: &[u8], password: &[u8], salt: &[u8]) -> (Vec<u8>, Vec<u8>) {
    let keys = Keys::new(password, salt);
    // PKCS #7: pad to a whole block, with each padding byte equal to the padding length.
    let padding_len = BLOCK_BYTES - plaintext.len() % BLOCK_BYTES;
    let mut text = plaintext.to_vec();
    text.resize(plaintext.len() + padding_len, padding_len as u8);
    keys.apply(&mut text);
    let hmac = keys.mac(&text).finalize().into_bytes().to_vec();
    (text, hmac)
}

/// Verifies the HMAC, decrypts, and removes the PKCS #7 padding.
pub(super) fn decrypt(
    text: &[u8],
    expected_mac: &[u8],
    password: &[u8],
    salt: &[u8],
) -> Result<Vec<u8>, DecryptError> {
    let keys = Keys::new(password, salt);
    keys.mac(text).verify_slice(expected_mac).map_err(|_| DecryptError::Password)?;
    let mut plaintext = text.to_vec();
    keys.apply(&mut plaintext);
    let padding_len = plaintext.last().copied().map_or(0, usize::from);
    let length = plaintext
        .len()
        .checked_sub(padding_len)
        .filter(|_| (1..=BLOCK_BYTES).contains(&padding_len))
        .ok_or(DecryptError::Padding)?;
    if plaintext[length..].iter().any(|b| usize::from(*b) != padding_len) {
        return Err(DecryptError::Padding);
    }
    plaintext.truncate(length);
    Ok(plaintext)
}

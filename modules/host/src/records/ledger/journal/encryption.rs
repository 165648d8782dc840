//! Encrypts and decrypts the secret results in a host's journal. Only the user who started the run
//! has the key.

use crate::state_files::store;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::rand::{SecureRandom, SystemRandom};

/// Returns the current user's key on this machine, generating it on first use. `None` if no key can
/// be stored.
pub fn load_or_create_key() -> Option<Vec<u8>> {
    let file = store::state_file_path("key")?;
    let generate_if_missing = |key: &mut Vec<u8>| {
        if key.len() != 32 {
            *key = vec![0; 32];
            // If no random numbers are available, the key stays empty and the next call tries
            // again.
            SystemRandom::new().fill(key).unwrap_or_else(|_| key.clear());
        }
    };
    store::edit(&file, generate_if_missing, Vec::is_empty).ok()?;
    store::read::<Vec<u8>>(&file).ok().filter(|key| key.len() == 32)
}

fn cipher_key(key_bytes: &[u8]) -> Option<LessSafeKey> {
    UnboundKey::new(&CHACHA20_POLY1305, key_bytes).ok().map(LessSafeKey::new)
}

/// Encrypts `text` with ChaCha20-Poly1305 under the 32-byte key `key_bytes`, and prepends the
/// random nonce. `None` if the key's length is wrong or no random numbers are available.
pub(super) fn encrypt(key_bytes: &[u8], mut text: Vec<u8>) -> Option<Vec<u8>> {
    let mut nonce = [0; NONCE_LEN];
    SystemRandom::new().fill(&mut nonce).ok()?;
    cipher_key(key_bytes)?
        .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut text)
        .ok()?;
    Some([&nonce[..], &text].concat())
}

/// Decrypts what `encrypt` encrypted with the key `key_bytes`. `None` if the key is wrong or the
/// data damaged.
pub(super) fn decrypt(key_bytes: &[u8], ciphertext: Vec<u8>) -> Option<Vec<u8>> {
    let (nonce, text) = ciphertext.split_at_checked(NONCE_LEN)?;
    let mut text = text.to_vec();
    let plaintext = cipher_key(key_bytes)?
        .open_in_place(Nonce::try_assume_unique_for_key(nonce).ok()?, Aad::empty(), &mut text)
        .ok()?;
    Some(plaintext.to_vec())
}

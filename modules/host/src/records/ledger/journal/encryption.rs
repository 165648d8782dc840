//! Encrypts what a host keeps in journals and undo data. The controller sends the keys with each
//! request, and the host never stores them.

use crate::state_files::store;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::rand::{SecureRandom, SystemRandom};
use serde::{Deserialize, Serialize};
use std::num::NonZeroU32;

const KEY_BYTES: usize = 32;
const TAG_BYTES: usize = 16;
const WRAPPED_KEY_BYTES: usize = NONCE_LEN + KEY_BYTES + TAG_BYTES;
/// Five times the rounds of Ansible Vault, since a host could try to guess the password.
const PBKDF2_ROUNDS: NonZeroU32 = NonZeroU32::new(50_000).expect("the round count is not zero");

/// A list of keys, each of which decrypts what the list has encrypted.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordKeys(#[serde(with = "protocol::wire::bytes")] pub Vec<u8>);

impl std::fmt::Debug for RecordKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "RecordKeys({})", self.0.len() / KEY_BYTES)
    }
}

impl RecordKeys {
    /// Derives one key from each password, for the run with this ID. This is slow on purpose.
    pub fn derive(passwords: &[&[u8]], run: &str) -> RecordKeys {
        let salt = format!("engine records {run}");
        let derive = |password: &&[u8]| {
            let (algorithm, mut key) = (ring::pbkdf2::PBKDF2_HMAC_SHA256, [0; KEY_BYTES]);
            ring::pbkdf2::derive(algorithm, PBKDF2_ROUNDS, salt.as_bytes(), password, &mut key);
            key
        };
        RecordKeys(passwords.iter().flat_map(derive).collect())
    }

    /// Derives the key for the run with this ID from a random key, which nobody can guess.
    pub fn from_random_key(key: &[u8], run: &str) -> RecordKeys {
        RecordKeys(blake3::derive_key("engine undo data", &[key, run.as_bytes()].concat()).into())
    }

    /// Returns keys that reveal nothing about those of other hosts.
    #[must_use]
    pub fn for_host(&self, host: &str) -> RecordKeys {
        let keys = self.0.as_chunks::<KEY_BYTES>().0.iter();
        RecordKeys(
            keys.flat_map(|key| *blake3::keyed_hash(key, host.as_bytes()).as_bytes()).collect(),
        )
    }

    /// Returns the number of keys, a random content key encrypted with each, and the encrypted
    /// text. `None` if there is no key, or no random numbers are available.
    pub(in crate::records::ledger) fn encrypt(&self, text: Vec<u8>) -> Option<Vec<u8>> {
        let keys = self.0.as_chunks::<KEY_BYTES>().0.iter();
        let mut output = vec![u8::try_from(keys.len()).ok().filter(|count| *count > 0)?];
        let mut content_key = [0; KEY_BYTES];
        SystemRandom::new().fill(&mut content_key).ok()?;
        for key in keys {
            output.extend(encrypt(key, content_key.to_vec())?);
        }
        output.extend(encrypt(&content_key, text)?);
        Some(output)
    }

    /// Returns `None` if no key fits, or the data is damaged.
    pub(in crate::records::ledger) fn decrypt(&self, data: &[u8]) -> Option<Vec<u8>> {
        let (count, rest) = data.split_first()?;
        let (wrapped, text) = rest.split_at_checked(usize::from(*count) * WRAPPED_KEY_BYTES)?;
        let content_key = wrapped.chunks(WRAPPED_KEY_BYTES).find_map(|wrapped| {
            self.0.as_chunks::<KEY_BYTES>().0.iter().find_map(|key| decrypt(key, wrapped))
        })?;
        decrypt(&content_key, text)
    }
}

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
fn encrypt(key_bytes: &[u8], mut text: Vec<u8>) -> Option<Vec<u8>> {
    let mut nonce = [0; NONCE_LEN];
    SystemRandom::new().fill(&mut nonce).ok()?;
    cipher_key(key_bytes)?
        .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut text)
        .ok()?;
    Some([&nonce[..], &text].concat())
}

/// Decrypts what `encrypt` encrypted with the key `key_bytes`. `None` if the key is wrong or the
/// data damaged.
pub(super) fn decrypt(key_bytes: &[u8], ciphertext: &[u8]) -> Option<Vec<u8>> {
    let (nonce, text) = ciphertext.split_at_checked(NONCE_LEN)?;
    let mut text = text.to_vec();
    let plaintext = cipher_key(key_bytes)?
        .open_in_place(Nonce::try_assume_unique_for_key(nonce).ok()?, Aad::empty(), &mut text)
        .ok()?;
    Some(plaintext.to_vec())
}

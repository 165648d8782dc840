//! Ed25519 keys in Tendermint's format, and the IDs derived from them.

use crate::links::random;
use base64::{Engine, engine::general_purpose::STANDARD as BASE64};
use data_encoding::HEXLOWER;
use ed25519_dalek::{Signature, Signer, SigningKey, Verifier, VerifyingKey};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

/// A key pair.
#[derive(Clone)]
pub(crate) struct Key(SigningKey);

/// Returns a public key's ID as Tendermint computes it: the first 20 bytes of its SHA-256, in
/// hexadecimal.
fn id_of(public: &[u8; 32]) -> String {
    HEXLOWER.encode(&Sha256::digest(public)[..20])
}

/// Returns the validator address of a public key in base64, or `None` if it is not a key.
pub(crate) fn address_of(public: &str) -> Option<String> {
    Some(id_of(&BASE64.decode(public).ok()?.try_into().ok()?).to_uppercase())
}

impl Key {
    /// Generates a random key.
    pub(crate) fn generate() -> std::io::Result<Key> {
        Ok(Key(SigningKey::from_bytes(&random::<32>()?)))
    }

    /// Returns the peer ID.
    pub(crate) fn id(&self) -> String {
        id_of(self.0.verifying_key().as_bytes())
    }

    /// The public key in base64.
    pub(crate) fn public(&self) -> String {
        BASE64.encode(self.0.verifying_key().as_bytes())
    }

    /// `{type, value}` of the public key.
    pub(crate) fn public_json(&self) -> Value {
        json!({"type": "tendermint/PubKeyEd25519", "value": self.public()})
    }

    /// `{type, value}` of the private key: the seed and the public key.
    pub(crate) fn private_json(&self) -> Value {
        json!({"type": "tendermint/PrivKeyEd25519", "value": BASE64.encode(self.0.to_keypair_bytes())})
    }

    /// Parses the output of `private_json`. Returns `None` if it is not a valid key.
    pub(crate) fn from_private_json(value: &Value) -> Option<Key> {
        let bytes = BASE64.decode(value.get("value")?.as_str()?).ok()?;
        SigningKey::from_keypair_bytes(bytes.as_slice().try_into().ok()?).ok().map(Key)
    }

    /// Signs a message and returns the signature in base64.
    pub(crate) fn sign(&self, message: &[u8]) -> String {
        BASE64.encode(self.0.sign(message).to_bytes())
    }
}

/// Verifies a signature with a base64 public key and returns the signer's ID. Returns `None` if the
/// key or signature is invalid.
pub(crate) fn verified_signer(public: &str, message: &[u8], signature: &str) -> Option<String> {
    let public: [u8; 32] = BASE64.decode(public).ok()?.try_into().ok()?;
    let signature = Signature::from_slice(&BASE64.decode(signature).ok()?).ok()?;
    VerifyingKey::from_bytes(&public).ok()?.verify(message, &signature).ok()?;
    Some(id_of(&public))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_round_trips_and_signs() {
        let key = Key::generate().unwrap();
        let again = Key::from_private_json(&key.private_json()).unwrap();
        assert_eq!(key.id(), again.id());
        assert_eq!(key.id().len(), 40);
        assert_eq!(verified_signer(&key.public(), b"hello", &again.sign(b"hello")), Some(key.id()));
    }

    #[test]
    fn invalid_proof_is_rejected() {
        let (key, other) = (Key::generate().unwrap(), Key::generate().unwrap());
        assert_eq!(verified_signer(&key.public(), b"hello", &key.sign(b"other")), None);
        assert_eq!(verified_signer(&key.public(), b"hello", &other.sign(b"hello")), None);
        assert_eq!(verified_signer("no key", b"hello", &key.sign(b"hello")), None);
        assert!(Key::from_private_json(&json!({"value": "AAAA"})).is_none());
    }
}

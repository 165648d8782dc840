//! Decrypts the single values of a verified SOPS file.

use crate::{Environment, Result};
use protocol::value::Value;

/// A SOPS file whose MAC has been verified.
pub struct DecryptedFile {
    /// Its documents, without secret marks.
    pub documents: Vec<Value>,
    key: Vec<u8>,
}

impl DecryptedFile {
    /// Decrypts the parsed documents of a file.
    ///
    /// # Errors
    /// No key decrypts the file, or it was modified without its key.
    pub fn new(documents: &[Value], environment: &Environment) -> Result<DecryptedFile> {
        let (documents, key) = super::decrypt_with_key(documents, environment)?;
        Ok(DecryptedFile { documents: documents.iter().map(Value::reveal_deep).collect(), key })
    }

    /// Decrypts a value or comment. Returns `None` unless it belongs below these keys.
    pub fn decrypt_at(&self, text: &str, path: &[String]) -> Option<Value> {
        super::decrypt_value(text, &self.key, &format!("{}:", path.join(":"))).ok()
    }
}

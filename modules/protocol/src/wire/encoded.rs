//! Parts of messages whose types this crate cannot name.

use crate::wire::bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// A value of a type of the `host` crate, as MessagePack. That crate depends on this one.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Encoded(#[serde(with = "bytes")] pub(crate) Vec<u8>);

impl Encoded {
    /// Encodes a value.
    pub fn new(value: &impl Serialize) -> Encoded {
        // Derived serialisation into memory cannot fail. If it did, the receiver would reject the
        // empty message.
        Encoded(rmp_serde::to_vec_named(value).unwrap_or_default())
    }

    /// Decodes the value.
    ///
    /// # Errors
    /// It is not a `T`.
    pub fn decode<T: DeserializeOwned>(&self) -> Result<T, String> {
        rmp_serde::from_slice(&self.0)
            .map_err(|error| format!("a message about the ledger cannot be read: {error}"))
    }
}

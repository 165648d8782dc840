//! The causes of an [`HttpError`]. That released enum cannot gain a variant, so only its message has
//! them.

use crate::clients::http::{HOST_NOT_FOUND, HttpError};

impl HttpError {
    /// Returns true if the server's host name has no address.
    pub fn is_host_not_found(&self) -> bool {
        matches!(self, HttpError::Request(why) if why == HOST_NOT_FOUND)
    }
}

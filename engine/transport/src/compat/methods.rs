//! Methods under the names that released versions had. Do not use them here.

use crate::Connection;
use crate::bus::NamedKey;

#[doc(hidden)]
impl Connection {
    /// Alias for `with_own_master`.
    #[must_use]
    pub fn anew(&self) -> Connection {
        self.with_own_master()
    }
}

#[doc(hidden)]
impl NamedKey {
    /// Alias for `key_base64`.
    pub fn key_text(&self) -> String {
        self.key_base64()
    }
}

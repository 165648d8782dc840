//! Methods under the names that released versions had. Do not use them here.

use crate::Connection;

#[doc(hidden)]
impl Connection {
    /// Alias for `with_own_master`.
    #[must_use]
    pub fn anew(&self) -> Connection {
        self.with_own_master()
    }
}

//! Methods under the names that released versions had. Do not use them here.

use crate::rest::Api;

#[doc(hidden)]
impl<'a> Api<'a> {
    /// Alias for `with_bearer_token`.
    #[must_use]
    pub fn bearing(self, token: &str) -> Api<'a> {
        self.with_bearer_token(token)
    }
}

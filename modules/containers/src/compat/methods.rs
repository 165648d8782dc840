//! Methods under the names that released versions had. Do not use them here.

use crate::docker::compare::{Shape, Strictness};

#[doc(hidden)]
impl Shape {
    /// Alias for `default_strictness`.
    pub fn usual(self) -> Strictness {
        self.default_strictness()
    }
}

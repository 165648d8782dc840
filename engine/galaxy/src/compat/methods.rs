//! Methods under the names that released versions had. Do not use them here.

use crate::lock::Locked;
use crate::version::Range;

#[doc(hidden)]
impl Locked {
    /// Alias for `is_in_range`.
    pub fn lies_in(&self, range: &Range, previews: bool) -> bool {
        self.is_in_range(range, previews)
    }
}

//! Methods under the names that released versions had. Do not use them here.

use crate::{Inventory, PlaybookVars};

#[doc(hidden)]
impl Inventory {
    /// Alias for `with_playbook_vars`.
    #[must_use]
    pub fn beside(self, playbook_vars: PlaybookVars) -> Inventory {
        self.with_playbook_vars(playbook_vars)
    }
}

//! Methods by the names that they had in release 0.1.0, for programs that call them.

use super::{ExpectedEffects, Fleet, HostScope, PendingView, UncertainNames};
use std::sync::Arc;

#[doc(hidden)]
impl PendingView {
    /// Is an alias of `new`.
    pub fn behind(effects: Vec<Arc<ExpectedEffects>>, other_hosts_pending: bool) -> PendingView {
        PendingView::new(effects, other_hosts_pending)
    }

    /// Is an alias of `set_sent`.
    pub fn ask(&self) {
        self.set_sent();
    }

    /// Is an alias of `was_sent`.
    pub fn was_asked(&self) -> bool {
        self.was_sent()
    }

    /// Is an alias of `invalidate`.
    pub fn fall(&self) {
        self.invalidate();
    }

    /// Is an alias of `settle`.
    pub fn lift(&self) {
        self.settle();
    }

    /// Is an alias of `is_valid`.
    pub fn is_clear(&self) -> bool {
        self.is_valid()
    }

    /// Is an alias of `depends_on_pending_hosts`.
    pub fn is_astray(&self) -> bool {
        self.depends_on_pending_hosts()
    }

    /// Is an alias of `require_settled`.
    pub fn is_over(&self) -> bool {
        self.require_settled()
    }
}

#[doc(hidden)]
impl HostScope {
    /// Is an alias of `with_pending`.
    #[must_use]
    pub fn seeing(self, pending: Option<Arc<PendingView>>) -> HostScope {
        self.with_pending(pending)
    }

    /// Is an alias of `behind_step`.
    #[must_use]
    pub fn behind(self, effects: Arc<ExpectedEffects>) -> HostScope {
        self.behind_step(effects)
    }
}

#[doc(hidden)]
impl Fleet {
    /// Notes in a plan that any variable of the host may be set: `add_uncertain` with `UncertainNames::Any`.
    pub fn leave_open(&self, host: &str, whence: String) {
        self.add_uncertain(host, UncertainNames::Any, whence);
    }
}

//! Methods kept under their 0.1.0 names for external users.

use crate::graph::dependencies::Dependencies;
use crate::vars::{ExpectedEffects, Fleet, HostScope, PendingView, UncertainNames};
use std::sync::Arc;

#[doc(hidden)]
impl PendingView {
    /// Alias for `new`.
    pub fn behind(effects: Vec<Arc<ExpectedEffects>>, other_hosts_pending: bool) -> PendingView {
        PendingView::new(effects, other_hosts_pending)
    }

    /// Alias for `set_sent`.
    pub fn ask(&self) {
        self.set_sent();
    }

    /// Alias for `was_sent`.
    pub fn was_asked(&self) -> bool {
        self.was_sent()
    }

    /// Alias for `invalidate`.
    pub fn fall(&self) {
        self.invalidate();
    }

    /// Alias for `settle`.
    pub fn lift(&self) {
        self.settle();
    }

    /// Alias for `is_valid`.
    pub fn is_clear(&self) -> bool {
        self.is_valid()
    }

    /// Alias for `depends_on_pending_hosts`.
    pub fn is_astray(&self) -> bool {
        self.depends_on_pending_hosts()
    }

    /// Alias for `require_settled`.
    pub fn is_over(&self) -> bool {
        self.require_settled()
    }
}

#[doc(hidden)]
impl HostScope {
    /// Alias for `with_pending`.
    #[must_use]
    pub fn seeing(self, pending: Option<Arc<PendingView>>) -> HostScope {
        self.with_pending(pending)
    }

    /// Alias for `behind_step`.
    #[must_use]
    pub fn behind(self, effects: Arc<ExpectedEffects>) -> HostScope {
        self.behind_step(effects)
    }
}

#[doc(hidden)]
impl Fleet {
    /// Alias of [`Dependencies::of`].
    pub fn outlook(&self) -> Arc<Dependencies> {
        Arc::new(Dependencies::of(self))
    }

    /// In a plan, records that any of the host's variables may be set. Equivalent to
    /// `add_uncertain` with `UncertainNames::Any`.
    pub fn leave_open(&self, host: &str, origin: String) {
        self.add_uncertain(host, UncertainNames::Any, origin);
    }
}
